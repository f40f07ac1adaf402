"""The table: which rows there are, their costs at each size, and which of them grow."""

from __future__ import annotations

import asyncio
import gc
import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple
from unittest.mock import patch

from tests.unit.controllers.simulator import at_once

from . import addons, agents, api, controllers, node_components, pod_network, proxies, scheduler
from .cluster import Size
from .meter import Costs, Meter

GROUPS = (controllers, api, scheduler, agents, pod_network, proxies, node_components, addons)
"""Modules with `rows()` and `measure(size, chosen, meter)`"""


class Line(NamedTuple):
    """The costs of one change to one row, by size."""

    row: str
    change: str
    costs: Sequence[float]

    def growth(self, floor: float) -> float:
        """Return the last cost over the first; floor: a cost that is too small to matter."""
        return max(self.costs[-1], floor) / max(self.costs[0], floor)


def rows(pattern: str = "") -> list[str]:
    """Return the rows that a regular expression finds."""
    return [row for group in GROUPS for row in group.rows() if re.search(pattern, row)]


async def measure(size: Size, chosen: Sequence[str], make_meter: Callable[[], Meter]) -> Costs:
    """Return the costs of rows at one size. The collector of cycles is off: a full collection would be charged to whatever runs."""
    meter = make_meter()
    for group in GROUPS:
        if own := [row for row in group.rows() if row in chosen]:
            gc.disable()
            try:
                with patch.object(asyncio.get_running_loop(), "run_in_executor", at_once):  # where the meter sees it
                    await group.measure(size, own, meter)
            finally:
                gc.enable()
                gc.collect()
    return meter.costs


def lines(row: str, measured: Sequence[Costs]) -> Iterator[Line]:
    """Yield a line for each change of a row."""
    for change in measured[0][row]:
        yield Line(row, change, [costs[row][change] for costs in measured])
