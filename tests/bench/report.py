"""Prints the figures of single runs, one aligned line each. These are never published: see rounds.py."""

from __future__ import annotations

import os
import statistics
from collections.abc import Sequence

PEERS = "MOORINGS_BENCH_PEERS"
"""Set: upstream's programs are measured in the same run"""
PEER = "MOORINGS_BENCH_PEER"
"""Set to its name while upstream is measured: its figures have the names of ours"""


def figure(name: str, value: float, unit: str, budget: str = "") -> None:
    """Print a figure. budget: what it is held against, as the design words it ("<= 20", "" for none)."""
    peer = os.environ.get(PEER, "")
    print(f"{name:64} {value:12.3f}  {unit:8} {peer or budget}", flush=True)


def spread(name: str, values: Sequence[float], unit: str, budget: str = "") -> None:
    """Print the median, which the budget is about, and the ninth decile of at least two values."""
    figure(f"{name}, p50", statistics.median(values), unit, budget)
    figure(f"{name}, p90", statistics.quantiles(values, n=10)[8], unit)
