"""`moorings up` of the default lab against the latest release, and of the example two-racks against that: medians of alternating runs.

`python -m tests.bench.bench_lab_start [ROUNDS]`. CPU time is that of the command and of the lab's cgroup; other load changes it little.
`up` returns when the routers have converged, and for two-racks also waits for the workloads of its manifests.
"""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

from moorings_labs.cluster import run
from moorings_labs.host.cgroups import ROOT
from moorings_labs.layout import Layout
from tests.upgrades import release

from .report import figure

ROUNDS = 7
RELEASED = f"default lab of {release.LABEL}"
BUDGETS = {"default lab": "<= 1", "two racks": "<= 3"}


class Start(NamedTuple):
    """In seconds."""

    elapsed: float
    cpu: float


def main() -> None:
    """Measure and print. The first round is left out: it fills the caches of images and bytecode."""
    ours = release.command(Path(sys.prefix))
    labs = {
        RELEASED: (release.command(release.install()), []),
        "default lab": (ours, []),
        "two racks": (ours, ["-f", "two-racks"]),
    }
    starts: dict[str, list[Start]] = {title: [] for title in labs}
    for number in range(1 + int(sys.argv[1] if sys.argv[1:] else ROUNDS)):
        for title in reversed(labs) if number % 2 else labs:
            starts[title].append(measure(*labs[title]))
    elapsed = {title: median(start.elapsed for start in values[1:]) for title, values in starts.items()}
    for title, values in starts.items():
        figure(f"{title}, up", elapsed[title], "s")
        figure(f"{title}, CPU time", median(start.cpu for start in values[1:]), "s")
    for title, budget in BUDGETS.items():
        figure(f"{title}, up, relative to the {RELEASED}", elapsed[title] / elapsed[RELEASED], "times", budget)


def measure(program: list[str], options: list[str]) -> Start:
    """Start a lab and take it down."""
    name = f"start{os.getpid()}"
    cpu = cpu_of_commands()
    started = time.monotonic()
    try:
        run([*program, "up", "--name", name, "--no-merge", "--wait", "300", *options], timeout=600)
        return Start(time.monotonic() - started, cpu_of_commands() - cpu + cpu_of_cgroup(Layout(name, 0).cgroup))
    finally:
        run([*program, "down", name], check=False, timeout=300)


def cpu_of_commands() -> float:
    """Return the CPU time of the commands that this process has waited for."""
    times = os.times()
    return times.children_user + times.children_system


def cpu_of_cgroup(name: str) -> float:
    """Source: the kernel's admin-guide, cgroup-v1/cpuacct.rst and cgroup-v2.rst."""
    usage = ROOT / "cpuacct" / name / "cpuacct.usage"
    if usage.exists():
        return int(usage.read_text()) / 1e9
    return int((ROOT / name / "cpu.stat").read_text().partition("usage_usec")[2].split()[0]) / 1e6


if __name__ == "__main__":
    main()
