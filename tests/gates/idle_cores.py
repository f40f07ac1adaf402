"""Whether the cores have time for one more job. Source: proc_stat(5)."""

from __future__ import annotations

import os
import time
from dataclasses import dataclass
from pathlib import Path

WINDOW_SECONDS = 8
"""Longer than the pauses of a busy lab"""
IDLE_SHARE = 0.25


@dataclass(frozen=True, slots=True)
class Ticks:
    idle: int
    total: int


def ticks_in(stat: str, cores: set[int]) -> Ticks:
    """Return the sums for some cores. The columns after `steal` repeat parts of earlier ones."""
    names = {f"cpu{core}" for core in cores}
    lines = (line.split() for line in stat.splitlines())
    rows = [list(map(int, words[1:9])) for words in lines if words[0] in names]
    return Ticks(idle=sum(row[3] for row in rows), total=sum(map(sum, rows)))


class IdleCores:
    """Samples the cores that this process may use."""

    def __init__(self) -> None:
        self._sampled = time.monotonic()
        self._ticks = _ticks()
        self._are_idle = False

    def have_room(self) -> bool:
        """Whether they were idle for more than IDLE_SHARE of the last window."""
        if time.monotonic() >= self._sampled + WINDOW_SECONDS:
            before = self._ticks
            self._sampled = time.monotonic()
            self._ticks = _ticks()
            self._are_idle = self._ticks.idle - before.idle > IDLE_SHARE * (self._ticks.total - before.total)
        return self._are_idle


def _ticks() -> Ticks:
    return ticks_in(Path("/proc/stat").read_text(), os.sched_getaffinity(0))
