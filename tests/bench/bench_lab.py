"""A lab from `moorings up` to an answer across nodes, then a pod's start, memory and `moorings down`, against the latest release.

CPU time is that of the commands and of the lab's cgroup. Each side's first lab is a warm-up: it fills the caches of images and bytecode.
"""

from __future__ import annotations

import asyncio
import os
import re
import sys
import time
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PODS
from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.host import leak_check
from tests.upgrades import release

from . import bench_pods
from .bench_lab_start import cpu_of_cgroup, cpu_of_commands
from .rounds import alternate, compare

PEER = release.LABEL
SERVE = "echo here > /index.html; exec httpd -f -p 80 -h /"
SERIAL_PODS = 5
FIGURES = (
    ("answer", "`moorings up` to an answer across nodes", "s", "<= 1.1 x"),
    ("cpu", "CPU time until that answer", "s", ""),
    ("pod", "One pod, from creation to Ready", "s", "<= 0.25 s"),
    ("agent", "Memory of an agent (PSS)", "MB", "<= 60 MB"),
    ("server", "Memory of the server (RSS)", "MB", "<= 150 MB"),
    ("down", "`moorings down`", "s", "<= 2 s"),
)


@dataclass
class Round:
    """The values of FIGURES for one lab."""

    answer: float = 0
    cpu: float = 0
    pod: float = 0
    agent: float = 0
    server: float = 0
    down: float = 0


def main() -> None:
    """Measure and print."""
    environments = {"moorings": Path(sys.prefix), PEER: release.install()}
    sides = {side: partial(measure, release.command(environment)) for side, environment in environments.items()}
    alternate(sides, rounds=1)
    own, other = alternate(sides).values()
    for field, name, unit, budget in FIGURES:
        compare(name, unit, [getattr(each, field) for each in own], PEER, [getattr(each, field) for each in other], budget=budget)


def measure(program: list[str]) -> Round:
    """Create the default lab, use it, and remove it."""
    name = f"bench{os.getpid()}"
    result = Round()
    cpu = cpu_of_commands()
    started = time.monotonic()
    try:
        run([*program, "up", "--name", name, "--no-merge", "--wait", "300"], timeout=600)
        lab = layout.find(name)
        address = asyncio.run(_start_servers(lab))
        answer = Cluster(name).exec("on-node-3", "sh", "-c", f"until wget -qO- http://{address}/; do sleep 0.01; done").stdout
        assert answer == "here\n", answer
        result.answer = time.monotonic() - started
        result.cpu = cpu_of_commands() - cpu + cpu_of_cgroup(lab.cgroup)
        result.pod = asyncio.run(_pod_start(lab))
        result.agent = max(_megabytes(pid, "Pss") for pid in leak_check.processes_of(lab.id, "moorings_core.cli agent"))
        result.server = max(_megabytes(pid, "Rss") for pid in leak_check.processes_of(lab.id, "moorings_core.cli server"))
    finally:
        started = time.monotonic()
        run([*program, "down", name], check=bool(result.answer), timeout=300)
        result.down = time.monotonic() - started
    return result


async def _start_servers(lab: layout.Layout) -> str:
    """Start a web server on the first node and one on the last, and return the address of the first."""
    pods = [bench_pods.pod(f"on-{node}") for node in ("node-1", "node-3")]
    for pod in pods:
        pod["spec"]["nodeName"] = pod["metadata"]["name"].removeprefix("on-")
        pod["spec"]["containers"][0]["command"] = ["sh", "-c", SERVE]
    client = HttpClient.from_kubeconfig(lab.kubeconfig)
    async with bench_pods.watching(client) as watcher:
        await asyncio.gather(*map(watcher.measure, pods))
        return str((await client.get(PODS, "on-node-1", bench_pods.NAMESPACE))["status"]["podIP"])


async def _pod_start(lab: layout.Layout) -> float:
    async with bench_pods.watching(HttpClient.from_kubeconfig(lab.kubeconfig)) as watcher:
        return median([await watcher.measure(bench_pods.pod(f"serial-{number}")) for number in range(SERIAL_PODS)])


def _megabytes(process: int, field: str) -> float:
    size = re.search(rf"^{field}:\s+(\d+) kB$", Path(f"/proc/{process}/smaps_rollup").read_text(), re.MULTILINE)
    assert size is not None, f"process {process} has no {field}"
    return int(size[1]) * 1024 / 1e6


if __name__ == "__main__":
    main()
