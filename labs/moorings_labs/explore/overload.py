"""Tells whether the machine was overloaded when something failed.

The whole machine may wait for CPUs, or only the pods, as beside a server that starts.
Source: the kernel's Documentation/accounting/psi.rst, through `patience`, or else getloadavg(3); Documentation/scheduler/sched-stats.rst.
"""

import os
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from moorings_core.base import patience
from moorings_core.base.polling import poll
from moorings_labs.lab import Lab
from moorings_labs.node import sandboxes

from . import canaries, inventory
from .repeating import Repeater

PERIOD = 0.25
MAX_SAMPLES = 15_000
LEAD_SECONDS = 5.0
"""A timeout that has just expired began about this much earlier"""
LAG_SECONDS = 2.0
"""The kernel counts a process' wait when it has ended"""
MAX_STALLED_SHARE = 0.9
MAX_STARVED_SHARE = 0.25
LOOKUP_SECONDS = 2.0
MAX_LOAD_PER_CPU = 3
MAX_SILENCE = 1.5
"""Seconds in which this process did not run, as when a virtual machine is paused or a laptop sleeps"""


@dataclass(frozen=True, slots=True)
class Sample:
    """stalled: the seconds since boot in which processes have waited for a CPU. starved: the same for the slowest canary, so far."""

    time: float
    stalled: float
    load_per_cpu: float
    starved: float = 0


def overload_in(samples: list[Sample]) -> str:
    """Return what shows an overload between the first and the last of some samples, or ""."""
    if len(samples) < 2:
        return ""
    silence = max(later.time - earlier.time for earlier, later in pairwise(samples))
    if silence > MAX_SILENCE:
        return f"the search got no CPU time for {silence:.1f} s"
    first = samples[0]
    last = samples[-1]
    share = (last.stalled - first.stalled) / (last.time - first.time)
    if share > MAX_STALLED_SHARE:
        return f"processes waited for a CPU {min(share, 1):.0%} of the time"
    if (starved := last.starved - first.starved) > MAX_STARVED_SHARE * (last.time - first.time):
        return f"a canary waited {starved:.1f} s for a CPU"
    if not last.stalled and last.load_per_cpu > MAX_LOAD_PER_CPU:
        return f"the load was {last.load_per_cpu:.1f} for each CPU"
    return ""


class Meter:
    """Samples the machine and a lab until `stop`."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._delays: dict[int, float] = {}
        """by the canaries' processes: how long each has waited for a CPU"""
        self._looked_up = 0.0
        self._starved = 0.0
        self._samples: deque[Sample] = deque(maxlen=MAX_SAMPLES)
        self._repeater = Repeater("overload", self._sample, PERIOD)

    def stop(self) -> None:
        """End the thread."""
        self._repeater.stop()

    def overload(self, start: float, end: float) -> str:
        """Return what shows an overload in or just before a time span, or ""."""
        end += LAG_SECONDS
        poll(lambda: self._samples and self._samples[-1].time >= end, 2 * LAG_SECONDS + MAX_SILENCE, PERIOD)
        samples = list(self._samples.copy())
        first = max((index for index, each in enumerate(samples) if each.time <= start - LEAD_SECONDS), default=0)
        last = min((index for index, each in enumerate(samples) if each.time >= end), default=len(samples))
        return overload_in(samples[first : last + 1])

    def _sample(self) -> None:
        pids = set(self._delays)
        if time.monotonic() - self._looked_up > LOOKUP_SECONDS:
            self._looked_up = time.monotonic()
            pids = set(self._canaries())
        delays = {pid: delay for pid in pids if (delay := _run_delay(pid)) is not None}
        self._starved += max((delay - self._delays.get(pid, delay) for pid, delay in delays.items()), default=0)
        self._delays = delays
        load_per_cpu = os.getloadavg()[0] / (os.cpu_count() or 1)
        self._samples.append(Sample(time.time(), patience.stalled_seconds("cpu"), load_per_cpu, self._starved))

    def _canaries(self) -> Iterator[int]:
        """They do little, so their wait is never their own fault."""
        layout = self._lab.layout
        for node in inventory.nodes_of(self._lab):
            for sandbox in sandboxes.running(layout, node):
                if sandbox.namespace == canaries.NAMESPACE and sandbox.name.startswith(canaries.PROBE):
                    yield from sandboxes.pod_processes(layout, node, sandbox.uid)


def _run_delay(pid: int) -> float | None:
    """Return None for a process that has ended, and where the kernel keeps no such figures."""
    try:
        return int(Path(f"/proc/{pid}/schedstat").read_text().split()[1]) / 1e9
    except OSError:
        return None
