"""Tells whether the machine was overloaded when something failed.

Source: the kernel's Documentation/accounting/psi.rst, through `patience`. Without it, getloadavg(3) has to do.
"""

from __future__ import annotations

import os
import time
from collections import deque
from dataclasses import dataclass
from itertools import pairwise

from moorings_core import patience

from .repeating import Repeater

PERIOD = 0.25
MAX_SAMPLES = 15_000
LEAD_SECONDS = 5.0
"""A timeout that has just expired began about this much earlier"""
MAX_STALLED_SHARE = 0.9
MAX_LOAD_PER_CPU = 3
MAX_SILENCE = 1.5
"""Seconds in which this process did not run, as when a virtual machine is paused or a laptop sleeps"""


@dataclass(frozen=True, slots=True)
class Sample:
    """stalled: the seconds since boot in which processes have waited for a CPU."""

    time: float
    stalled: float
    load_per_cpu: float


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
    if not last.stalled and last.load_per_cpu > MAX_LOAD_PER_CPU:
        return f"the load was {last.load_per_cpu:.1f} for each CPU"
    return ""


class Meter:
    """Samples the machine until `stop`."""

    def __init__(self) -> None:
        self._samples: deque[Sample] = deque(maxlen=MAX_SAMPLES)
        self._repeater = Repeater("overload", self._sample, PERIOD)

    def stop(self) -> None:
        """End the thread."""
        self._repeater.stop()

    def overload(self, start: float, end: float) -> str:
        """Return what shows an overload in or just before a time span, or ""."""
        samples = [*self._samples.copy(), _measure()]
        first = max((index for index, each in enumerate(samples) if each.time <= start - LEAD_SECONDS), default=0)
        last = min((index for index, each in enumerate(samples) if each.time >= end), default=len(samples))
        return overload_in(samples[first : last + 1])

    def _sample(self) -> None:
        self._samples.append(_measure())


def _measure() -> Sample:
    return Sample(time.time(), patience.stalled_seconds("cpu"), os.getloadavg()[0] / (os.cpu_count() or 1))
