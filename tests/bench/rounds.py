"""Rounds that alternate between moorings and a peer, and their figures as median and range. Every published figure is measured this way.

    rates = alternate({"vxlan": measure_vxlan, "veth": measure_veth})
    compare("TCP between two nodes", "Gbit/s", rates["vxlan"], "plain veth pair", rates["veth"], budget=">= 0.6 x")

A machine's speed drifts, so a ratio is taken within each round and never between two medians.
"""

from __future__ import annotations

import json
import os
import statistics
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TypeVar

PUBLISHED_ROUNDS = 5
"""The fewest rounds of a figure that goes into the documentation"""
ROUNDS = int(os.environ.get("MOORINGS_BENCH_ROUNDS", PUBLISHED_ROUNDS))
RESULTS = "MOORINGS_BENCH_RESULTS"
"""Names the file that collects comparisons, one JSON object per line"""

Sample = TypeVar("Sample")


@dataclass(frozen=True)
class Comparison:
    """One value per round for moorings, and for the peer if there is one."""

    name: str
    unit: str
    values: list[float]
    peer: str
    peer_values: list[float]

    def cells(self) -> tuple[str, str, str]:
        """Return the figures of moorings, of the peer, and of their ratio; the last two may be empty."""
        ours = summary(self.values, self.unit)
        if not self.peer:
            return ours, "", ""
        theirs = f"{self.peer}: {summary(self.peer_values, self.unit)}"
        if not all(self.peer_values):
            return ours, theirs, ""
        return ours, theirs, summary([value / other for value, other in zip(self.values, self.peer_values, strict=True)], "x")


def alternate(sides: Mapping[str, Callable[[], Sample]], rounds: int = ROUNDS) -> dict[str, list[Sample]]:
    """Call every side once per round, in reverse order every other round, and return the results by side."""
    samples: dict[str, list[Sample]] = {name: [] for name in sides}
    for number in range(rounds):
        for name in reversed(list(sides)) if number % 2 else sides:
            samples[name].append(sides[name]())
    return samples


def compare(name: str, unit: str, values: Sequence[float], peer: str = "", peer_values: Sequence[float] = (), *, budget: str = "") -> None:
    """Print a figure and record it for the documentation. The budget is only printed."""
    comparison = Comparison(name, unit, list(values), peer, list(peer_values))
    print(f"{name}:", "; ".join(filter(None, (*comparison.cells(), budget and f"budget {budget}"))), flush=True)
    if results := os.environ.get(RESULTS):
        with Path(results).open("a") as lines:
            lines.write(json.dumps(asdict(comparison)) + "\n")


def summary(values: Sequence[float], unit: str) -> str:
    """Return "median unit (lowest to highest)"."""
    median = f"{_digits(statistics.median(values))} {unit}".strip()
    return f"{median} ({_digits(min(values))} to {_digits(max(values))})"


def _digits(number: float) -> str:
    return f"{number:,.0f}" if number >= 100 else f"{number:.3g}"
