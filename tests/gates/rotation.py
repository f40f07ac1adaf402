"""Chooses a part of many cases, so that all of them have their turn."""

from __future__ import annotations

import argparse
import functools
import itertools
import os
import re
import subprocess
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TypeVar

from .suite import ROOT

T = TypeVar("T")
SMALLEST_COST = 0.1
"""A last case that costs nothing would begin where the last part ends."""


@functools.cache
def offset() -> int:
    """Return MOORINGS_TEST_OFFSET, or else a number that depends on the commit; 0 outside a git checkout."""
    if given := os.environ.get("MOORINGS_TEST_OFFSET"):
        return int(given)
    commit = subprocess.run(["git", "rev-parse", "--verify", "HEAD"], cwd=ROOT, capture_output=True, text=True, check=False).stdout
    return int(commit[:8] or "0", 16)


def every_nth(cases: Sequence[T], step: int, start: int) -> Sequence[T]:
    """Return every step-th case, and at least one. Any `step` consecutive starts cover all cases."""
    return cases[start % min(step, len(cases) or 1) :: step]


@dataclass(frozen=True, slots=True)
class Part:
    """The value of a runner's `--part`; by default everything."""

    number: int = 1
    count: int = 1

    @classmethod
    def parse(cls, text: str) -> Part:
        """Read a text such as "2/5". Raises ArgumentTypeError."""
        match = re.fullmatch(r"(\d+)/(\d+)", text)
        if not match or not 1 <= int(match[1]) <= int(match[2]):
            raise argparse.ArgumentTypeError(f"{text!r} is not I/N with I from 1 to N")
        return cls(int(match[1]), int(match[2]))

    def of(self, cases: Sequence[T], cost: Callable[[T], float] = lambda _: 1) -> list[T]:
        """Return consecutive cases, which tend to share their lab and programs. All parts cost about the same."""
        *starts, total = itertools.accumulate((max(cost(case), SMALLEST_COST) for case in cases), initial=0)
        return [case for case, start in zip(cases, starts, strict=True) if start * self.count // total == self.number - 1]
