"""The volumes that exist after a loss, according to `moorings volume scan` on every host."""

from __future__ import annotations

import asyncio
import json
import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_volumes import identity_of
from moorings_core.base.polling import Attempts
from moorings_core.clusters.lifecycle.errors import StepFailed, listing
from moorings_core.clusters.lifecycle.hosts import Host, by_name
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.ports.objects import Key, Object

POLL_SECONDS = 2.0
MOUNT_PATHS = (
    re.compile(r"/pods/(?P<pod>[^/ ]+)/volumes/kubernetes\.io~csi/(?P<volume>[^/ ]+)/mount "),
    re.compile(r"/volumeDevices/publish/(?P<volume>[^/ ]+)/(?P<pod>[^/ ]+) "),
)


class Mount(NamedTuple):
    """The UID of a pod, and the name of a PersistentVolume."""

    pod: str
    volume: str


@dataclass(frozen=True, slots=True)
class FoundVolume:
    """state: as `volume scan` reports it. manifest: a PersistentVolume that adopts it."""

    claim: Key
    state: str
    created: str
    host: str
    manifest: Object
    attached_to: Sequence[str] = ()
    """The CSI node IDs of the machines that have a cloud's disk"""


async def read_mounts(hosts: Sequence[Host]) -> dict[str, set[Mount]]:
    """Return by host which pods have which volumes now. The paths are those of `kubelet.csi.node_stage_publish`. Raises MooringsError."""
    tables = await asyncio.gather(*(host.connection.read("cat /proc/self/mounts\n") for host in hosts))
    return {
        host.name: {Mount(**match.groupdict()) for pattern in MOUNT_PATHS for match in pattern.finditer(table)}
        for host, table in zip(hosts, tables, strict=True)
    }


async def scan(hosts: Sequence[Host], drivers: Collection[str], seconds: float) -> list[FoundVolume]:
    """Return all volumes, once these drivers have answered wherever they have any. Raises StepFailed."""
    answers: dict[str, Object] = {}

    async def ask(host: Host) -> None:
        command = [host.moorings("agent" if host.is_node else "server"), "volume", "scan", "-o", "json"]
        script = f'answer=$({shlex.join(command)}) || test -n "$answer"\nprintf %s "$answer"\n'  # 1 also stands for a silent driver
        answers[host.name] = json.loads(await host.connection.read(script))

    async for _ in Attempts(seconds, POLL_SECONDS):
        await for_all("looking for surviving volumes", by_name(hosts), ask)
        if not (silent := silent_drivers(answers, drivers)):
            break
    else:
        raise StepFailed(listing("it is not known which volumes have survived. Correct this, then repeat the command", silent))
    volumes = [_found(host, volume) for host, answer in answers.items() for volume in answer["volumes"]]
    return list({identity_of(volume.manifest): volume for volume in volumes}.values())


def silent_drivers(answers: Mapping[str, Object], drivers: Collection[str]) -> list[str]:
    """Return what is missing of the hosts' answers. Shared storage needs one complete answer, and local storage all. Pure."""
    problems = []
    for driver in sorted(drivers):
        reports = {host: report for host, answer in answers.items() for report in answer["drivers"] if report["name"] == driver}
        if not reports:
            problems.append(f"{driver} runs on no host")
        elif not any(report["shared"] and report["complete"] for report in reports.values()):
            problems += [f"{driver} on {host}: {report['error']}" for host, report in reports.items() if not report["complete"]]
    return problems


def _found(host: str, volume: Object) -> FoundVolume:
    return FoundVolume(
        Key(volume["namespace"], volume["claim"]),
        volume["state"],
        volume["created"],
        host,
        volume["persistentVolume"],
        volume["attachedTo"],
    )
