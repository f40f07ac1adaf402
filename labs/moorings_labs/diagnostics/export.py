"""`moorings export logs`: a directory with a lab's logs, objects, routes, rules, captures and timeline."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from pathlib import Path

import yaml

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
from moorings_core.ports.errors import MooringsError
from moorings_labs import call_log, journal
from moorings_labs.faults import records
from moorings_labs.host import doctor
from moorings_labs.instruments.loads import series
from moorings_labs.lab import Lab
from moorings_labs.lifecycle import lab_status
from moorings_labs.picture import scene, timeline_entries, timeline_page
from moorings_labs.picture.timeline_page import Failure

from . import network_state, objects

RESOURCES = (
    NODES, PODS, EVENTS, SERVICES, ENDPOINT_SLICES, DEPLOYMENTS, REPLICA_SETS, STATEFUL_SETS, DAEMON_SETS, JOBS,
    PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES,
)  # fmt: skip
"""Their files are named without the group, and are written even if empty"""
CONTENTS = (
    "cluster.yaml",
    "status.json",
    "doctor.txt",
    "faults.json",
    "timeline.html",
    "nodes",
    "objects",
    "network",
    "captures",
    call_log.FILE,
)


class NotExported(MooringsError):
    """The directory can't be written to, or has files that an export would overwrite."""


async def logs(lab: Lab, target: Path, failure: Failure | None = None) -> list[str]:
    """Write a lab's state below a directory; return what could not be had. Raises NotExported.

    failure: the test to which captures, faults and the timeline are limited.
    """
    problems: list[str] = []
    try:
        _require_free(target)
        for name in ("status.json", "doctor.txt"):  # they mark an export, so that an interrupted one can be repeated
            _write(target / name, "")
        collections, status, _ = await asyncio.gather(
            objects.read(lab, problems), lab_status.status(lab), asyncio.to_thread(_network, lab, target, problems)
        )
        _write(target / "status.json", json.dumps(status, indent=2))
        _objects(collections, target / "objects")
        _files(lab, target, problems)
        _captures(lab, target, failure.started if failure else 0, problems)
        with _reported("the timeline", problems):
            _timeline(lab, collections, target, failure, problems)
        findings = await asyncio.to_thread(doctor.examine, doctor.all_checks())
        _write(target / "doctor.txt", "".join(f"{doctor.VERDICTS[f.verdict]:8}{f.area}: {f.text or 'ok'}\n" for f in findings))
    except OSError as error:
        raise NotExported(f"{error.filename or target}: {error.strerror}") from error
    return problems


def preview(target: Path) -> str:
    """Describe what an export would do to a directory. Raises NotExported."""
    _require_free(target)
    return f"{'overwrite the export in' if (target / 'status.json').exists() else 'write to'} {target.absolute()}"


def _require_free(target: Path) -> None:
    """Only an earlier export is overwritten: a cluster.yaml alone is probably the user's own."""
    taken = [name for name in CONTENTS if os.path.lexists(target / name)]
    if taken and not {"status.json", "doctor.txt"}.issubset(taken):
        raise NotExported(f"{target / taken[0]} exists and is not from an earlier export: name another directory")


@contextmanager
def _reported(what: str, problems: list[str]) -> Iterator[None]:
    try:
        yield
    except (MooringsError, OSError) as error:
        problems.append(f"{what}: {error}")


def _network(lab: Lab, target: Path, problems: list[str]) -> None:
    with _reported("routes and rules", problems):
        network_state.write(lab, target / "network", problems)


def _captures(lab: Lab, target: Path, since: float, problems: list[str]) -> None:
    for file in lab.layout.root.glob("captures/*.pcapng"):
        with _reported(file.name, problems), suppress(FileNotFoundError):
            if file.stat().st_mtime >= since:
                _copy([file], lab.layout.root, target)


def _files(lab: Lab, target: Path, problems: list[str]) -> None:
    _write(target / "cluster.yaml", passwords.extract_passwords(lab.layout.cluster_file.read_text())[0])
    _copy(lab.layout.run.glob("links/*.log"), lab.layout.run / "links", target / "network")
    for root in sorted(lab.layout.root.glob("nodes/*")):
        with _reported(f"logs of {root.name}", problems):
            _copy(root.glob("logs/*.log"), root / "logs", target / "nodes" / root.name)
            pod_logs = root / lab.distribution.pod_logs
            _copy(pod_logs.glob("*/*/*.log*"), pod_logs, target / "nodes" / root.name / "pods")


def _copy(files: Iterable[Path], root: Path, target: Path) -> None:
    for file in files:
        place = target / file.relative_to(root)
        place.parent.mkdir(parents=True, exist_ok=True)
        try:
            shutil.copyfile(file, place)
        except FileNotFoundError:
            continue  # its pod went meanwhile


def _objects(collections: objects.Collections, target: Path) -> None:
    short_names = {scene.collection_name(resource): resource.plural for resource in RESOURCES}
    for name, items in collections.items():
        file = target / f"{short_names.get(name, name)[:240]}.yaml"
        if items or name in short_names or file.exists():
            _write(file, yaml.dump_all(items, Dumper=yaml.CSafeDumper, sort_keys=False))


def _timeline(lab: Lab, collections: objects.Collections, target: Path, failure: Failure | None, problems: list[str]) -> None:
    now = time.time()
    faults = records.history(lab)
    subject = scene.of_lab(lab, collections)
    if failure:
        faults = [fault for fault in faults if (fault.ended or now) >= failure.started]
        subject = replace(subject, faults=faults)
    _write(target / "faults.json", json.dumps([asdict(fault) for fault in faults], indent=2))
    calls = call_log.read(lab.layout, failure.started if failure else 0)
    if calls:
        _copy([lab.layout.root / call_log.FILE], lab.layout.root, target)
    entries = [
        *timeline_entries.of_faults(faults, now),
        *timeline_entries.of_calls(calls),
        *timeline_entries.of_journal(journal.read(lab.layout)),
        *timeline_entries.of_objects(subject, now),
        *timeline_entries.of_logs(target.glob("nodes/*/*.log")),
    ]
    _write(target / "timeline.html", timeline_page.render(subject, entries, now, problems, failure, series.read(lab.layout.run)))


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
