"""`moorings export logs`: a directory with logs of nodes and pods, API objects and the output of doctor; no Secrets."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
from collections.abc import Iterable
from pathlib import Path

import yaml

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import (
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    EVENTS,
    JOBS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    REPLICA_SETS,
    SERVICES,
    STATEFUL_SETS,
)
from moorings_core.config import passwords
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_labs.host import doctor
from moorings_labs.lab import Lab

from . import lab_status

RESOURCES = (
    NODES, PODS, EVENTS, SERVICES, ENDPOINT_SLICES, DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS, JOBS,
    PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES,
)  # fmt: skip
API_SECONDS = 10.0


class NotExported(MooringsError):
    """The directory can't be written to, or has files that an export would overwrite."""


async def logs(lab: Lab, target: Path) -> list[str]:
    """Write a lab's logs and objects below a directory; return what could not be had. Raises NotExported."""
    try:
        _require_free(target)
        target.mkdir(parents=True, exist_ok=True)
        await asyncio.to_thread(_files, lab, target)
        _write(target / "status.json", json.dumps(await lab_status.status(lab), indent=2))
        findings = await asyncio.to_thread(doctor.examine, doctor.CHECKS)
        _write(target / "doctor.txt", "".join(f"{f.verdict:8}{f.name}: {f.problem or 'ok'}\n" for f in findings))
        return await _objects(lab, target / "objects")
    except OSError as error:
        raise NotExported(f"{error.filename or target}: {error.strerror}") from error


def preview(target: Path) -> str:
    """Describe what an export would do to a directory. Raises NotExported."""
    _require_free(target)
    return f"would {'overwrite the export in' if (target / 'status.json').exists() else 'write to'} {target.absolute()}"


def _require_free(target: Path) -> None:
    """Only an earlier export is overwritten: a cluster.yaml alone is probably the user's own."""
    taken = [name for name in ("cluster.yaml", "status.json", "doctor.txt", "nodes", "objects") if os.path.lexists(target / name)]
    if taken and not {"status.json", "doctor.txt"}.issubset(taken):
        raise NotExported(f"{target / taken[0]} exists and is not from an earlier export: name another directory")


def _files(lab: Lab, target: Path) -> None:
    _write(target / "cluster.yaml", passwords.extract_passwords(lab.layout.cluster_file.read_text())[0])
    for root in sorted(lab.layout.root.glob("nodes/*")):
        _copy(root.glob("logs/*.log"), root / "logs", target / "nodes" / root.name)
        _copy(root.glob("agent/logs/*/*/*.log*"), root / "agent" / "logs", target / "nodes" / root.name / "pods")


def _copy(files: Iterable[Path], root: Path, target: Path) -> None:
    for file in files:
        place = target / file.relative_to(root)
        place.parent.mkdir(parents=True, exist_ok=True)
        try:
            shutil.copyfile(file, place)
        except FileNotFoundError:
            continue  # its pod went meanwhile


async def _objects(lab: Lab, target: Path) -> list[str]:
    client = HttpClient.from_kubeconfig(lab.layout.kubeconfig)
    problems: list[str] = []
    try:
        for resource in RESOURCES:
            try:
                async with asyncio.timeout(API_SECONDS):
                    items = list((await client.list(resource)).items)
            except (ApiError, OSError) as error:
                problems.append(f"{resource.plural}: {error or 'the server does not answer'}")
                if not isinstance(error, ApiError):
                    break  # each of the others would take as long
                continue
            _write(target / f"{resource.plural}.yaml", yaml.safe_dump_all(items, sort_keys=False))
    finally:
        await client.close()
    return problems


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
