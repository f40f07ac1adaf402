"""A search for victims in several turns of the event loop: it visits all nodes while every candidate violates a disruption budget. Pure."""

from __future__ import annotations

import heapq
from collections.abc import Mapping

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Integers

from .candidate_cache import Cost, cost
from .victims import Victims

# Violating candidates in one turn; the best of them are searched again later, as the cluster changes in between
TURN = 24
FINALISTS = 4


class Unfinished(Exception):
    """The search has used its turn; the decision is made again with the same progress."""


class SearchProgress:
    """The candidates that earlier turns have ruled out."""

    def __init__(self) -> None:
        self._beaten: list[int] = []

    def remaining(self, positions: Integers) -> Integers:
        """Return the nodes that are still to be searched."""
        return positions[~np.isin(positions, self._beaten)] if self._beaten else positions

    def end_turn(self, found: Mapping[int, Victims], *, has_result: bool) -> None:
        """Take in a turn's candidates by position. Raises Unfinished if another turn has to follow."""
        if len(found) >= TURN and all(each.violations for each in found.values()):
            costs: dict[int, Cost] = {position: cost(each) for position, each in found.items()}
            self._beaten += costs.keys() - heapq.nsmallest(FINALISTS, costs, key=costs.__getitem__)
            raise Unfinished
        if self._beaten and not has_result:  # the finalists have changed
            self._beaten = []
            raise Unfinished
