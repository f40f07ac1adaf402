"""The allocator's answers for one shape on every node, as columns; only nodes that have changed are asked about again.

What is taken of a wide pool changes no answer at once, as that would be a search on each of its nodes for each pod. Answers may thus be
too good, so the selected node is confirmed, and only if it fails are the pool's other nodes looked at.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable

import numpy as np

from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.large_objects import run_in_worker_thread
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans, Integers

from .catalog import DeviceCatalog
from .shape import Answer, Question, Shape, Verdict
from .structured.devices import PoolID
from .structured.errors import SearchTooLong
from .structured.usage import UNUSED

MAX_STEPS = 1_000_000
"""Of the search on one node"""
MAX_STEPS_ON_LOOP = 2_000
SLICE_SECONDS = 0.002


class Feasibility:
    """`verdicts` and `scores` by position; they count where `stale` is false."""

    def __init__(self, shape: Shape, catalog: DeviceCatalog) -> None:
        self._shape, self._catalog, self._nodes = shape, catalog, catalog.nodes
        self.stale: Booleans = np.zeros(0, bool)
        self.verdicts: Integers = np.zeros(0, np.int64)
        self.scores: Integers = np.zeros(0, np.int64)
        self.answers: dict[int, Answer] = {}
        self.prefers = shape.best_score > 0
        self._seen = (self._nodes.node_changes.last, catalog.changes.last, catalog.epoch)
        self._releases = dict(catalog.wide_releases)
        self._pools: set[PoolID] = set()
        """Those that have mattered on any node"""

    def refresh(self, wanted: Booleans, deadline: float) -> None:
        """Answer for the stale nodes among `wanted`, until the monotonic `deadline` at most."""
        for position in self.outdated(wanted):
            self._store(position, self._bounded(self._question(position), self.answers.get(position)))
            if time.monotonic() > deadline:
                return

    async def refresh_in_slices(self, wanted: Booleans, deadline: float) -> bool:
        """Do as `refresh` without holding up the event loop; return whether other tasks have run meanwhile."""
        waited, time_slice = False, TimeSlice(SLICE_SECONDS)
        for position in self.outdated(wanted):
            waited |= await self._answer(position)
            if time.monotonic() > deadline:
                await asyncio.sleep(0)
                return True
            waited |= await time_slice.maybe_yield()
        return waited

    def confirm(self, position: int) -> bool:
        """Whether the answer for a node is still as good; if not, those of all nodes that share a pool with it become stale."""
        before = self.answers.get(position)
        if before is None or before.verdict != Verdict.FITS:  # a profile has switched the filter off: nothing was promised
            return True
        try:
            self._store(position, self._shape.answer(self._question(position), before, MAX_STEPS_ON_LOOP))
            if self.verdicts[position] == Verdict.FITS and self.scores[position] >= before.score:
                return True
        except SearchTooLong:
            if self._is_current(before):
                return True
        self.stale |= self._viewers(view.id for view, _ in before.question)
        return False

    def outdated(self, wanted: Booleans) -> list[int]:
        """Take in the changes of nodes and devices, and return the stale positions among `wanted`."""
        self._grow()
        (nodes, devices, epoch), catalog = self._seen, self._catalog
        self._seen = (self._nodes.node_changes.last, catalog.changes.last, catalog.epoch)
        self.stale[self._nodes.node_changes.since(nodes)] = True
        self.stale[catalog.changes.since(devices)] = True
        if epoch != catalog.epoch:
            self.stale[:] = True
        if self._releases != catalog.wide_releases:
            self._take_in_releases()
        positions: list[int] = np.flatnonzero(self.stale[: len(wanted)] & wanted).tolist()
        return positions

    def _take_in_releases(self) -> None:
        before, self._releases = self._releases, dict(self._catalog.wide_releases)
        released = [pool for pool, count in self._releases.items() if before.get(pool) != count and pool in self._pools]
        improvable = (self.verdicts != Verdict.FITS.value) | (self.scores < self._shape.best_score)
        if released and (improvable & ~self.stale).any():
            self.stale |= improvable & self._viewers(released)

    def _viewers(self, pools: Iterable[PoolID]) -> Booleans:
        mask = np.zeros(len(self.stale), bool)
        for pool in pools:
            mask[list(self._catalog.viewers(pool))] = True
        return mask

    def _is_current(self, answer: Answer) -> bool:
        return all(self._catalog.usage.get(view.id, UNUSED) is usage for view, usage in answer.question)

    async def _answer(self, position: int) -> bool:
        """Answer for a node; return whether that took the worker thread."""
        question, before = self._question(position), self.answers.get(position)
        try:
            self._store(position, self._shape.answer(question, before, MAX_STEPS_ON_LOOP))
        except SearchTooLong:
            answer = await run_in_worker_thread(self._bounded, question, before)
            if self._question(position) == question:
                self._store(position, answer)
            return True
        return False

    def _bounded(self, question: Question, before: Answer | None) -> Answer:
        try:
            return self._shape.answer(question, before, MAX_STEPS)
        except SearchTooLong:
            return self._shape.remember(Answer(question, Verdict.TIMED_OUT))

    def _question(self, position: int) -> Question:
        return tuple((view, self._catalog.usage.get(view.id, UNUSED)) for view in self._catalog.views_at(position))

    def _store(self, position: int, answer: Answer) -> None:
        self.answers[position] = answer
        self.stale[position], self.verdicts[position], self.scores[position] = False, answer.verdict.value, answer.score
        self._pools.update(view.id for view, _ in answer.question)

    def _grow(self) -> None:
        if more := self._nodes.capacity - len(self.stale):
            self.stale = np.concatenate([self.stale, np.ones(more, bool)])
            self.verdicts, self.scores = (np.concatenate([each, np.zeros(more, np.int64)]) for each in (self.verdicts, self.scores))
