"""Rows of controllers: all that a server runs, on shared caches, so a new one has its row without a line here.

A row is a controller's mappings and reconciles, until the writes that follow from a change have come back. CACHES is what they share:
indexes and summaries.
"""

from __future__ import annotations

import asyncio
import dataclasses
from collections import deque
from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, patch

from moorings_core.client.resources import NODES, PODS
from moorings_core.kubernetes.controllers.framework import Cache, Controller, ControllerLoop, Result, View, Watch, WorkKey
from moorings_core.ports.cluster import ClusterConfig, ServerConfig
from moorings_core.ports.feature_gates import GENERIC_WORKLOAD
from moorings_core.ports.objects import Key, Resource
from moorings_core.processes.server.main import controller_manager
from tests.unit.controllers.simulator import START, Silent

from . import changes
from .cluster import Size
from .fake_api import FakeApi
from .meter import Meter
from .shapes import SHAPES

CACHES = "controllers: caches and indexes"
MOST_ROUNDS = 10_000


def of_a_server() -> Sequence[Controller]:
    """Return the controllers that a server with a CA runs."""
    config = ClusterConfig(server=ServerConfig(feature_gates={GENERIC_WORKLOAD: True}))
    config = dataclasses.replace(config, network=dataclasses.replace(config.network, pod_cidrs=("10.0.0.0/9",)))
    with patch.object(Path, "read_text", return_value="ca"):
        run = controller_manager(Mock(), config, Path(), Mock(), SimpleNamespace(sign=lambda *claims: "token"))
    return run.__self__.controllers


def row_of(controller: Controller) -> str:
    """Return the name of a controller's row."""
    return f"controller {type(controller).__module__.rpartition('.controllers.')[2]} ({controller.name.removesuffix('-controller')})"


def named(names: Sequence[str]) -> list[Controller]:
    """Return some of a server's controllers."""
    return [each for each in of_a_server() if each.name.removesuffix("-controller") in names]


def rows() -> list[str]:
    """Return the names of the rows."""
    return [*map(row_of, of_a_server()), CACHES, *SHAPES]


class _Metered:
    """A controller whose work is charged to its row."""

    def __init__(self, inner: Controller, meter: Meter, row: str) -> None:
        self.name, self._inner, self._meter, self._row = inner.name, inner, meter, row
        self.is_metered = False

    def __getattr__(self, name: str) -> object:
        return getattr(self._inner, name)

    def watches(self) -> Sequence[Watch]:
        return [dataclasses.replace(watch, keys=partial(self._keys, watch.keys)) for watch in self._inner.watches()]

    def _keys(self, keys: Callable, *change: object) -> Sequence[WorkKey]:
        if not self.is_metered:
            return keys(*change)
        self._meter.enter(self._row)
        try:
            return list(keys(*change))
        finally:
            self._meter.leave()

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        with self._meter.section(self._row):
            return self._inner.reconcile(key, view, now)


class World:
    """Controllers on a FakeApi. Time passes only for short retries. row: the one for all work, if there is one.

    lag: how many changes of pods the caches are behind.
    """

    def __init__(self, api: FakeApi, controllers: Sequence[Controller], meter: Meter, row: str = "", lag: int = 0) -> None:
        self._lag, self._late = lag, deque()
        self.api, self._meter, self._seconds, self._row = api, meter, 0.0, row or CACHES
        self._metered = [_Metered(controller, meter, row or row_of(controller)) for controller in controllers]
        clock, now = lambda: self._seconds, lambda: START + timedelta(seconds=self._seconds)
        self.caches = {watch.resource: Cache(watch.resource, clock) for each in controllers for watch in each.watches()}
        self.loops = [ControllerLoop(each, self.caches, api, Silent(), clock=clock, now=now) for each in self._metered]

    def adopt(self, resource: Resource) -> None:
        """Let all controllers watch a custom kind."""
        self.caches[resource] = Cache(resource, lambda: self._seconds)
        for loop in self.loops:
            loop.watch(loop.controller.adopt(resource))

    async def start(self) -> None:
        """Fill the caches, and let controllers look at everything but single pods and nodes, which are at rest."""
        self.api.changes.clear()
        for resource, cache in self.caches.items():
            for obj in self.api.objects[resource].values():
                cache.observe(None, obj)
        for loop in self.loops:
            loop.subscribe()
            await asyncio.sleep(0)
            self._forget_single(loop)
        await self.settle()
        for each in self._metered:
            each.is_metered = True

    def _forget_single(self, loop: ControllerLoop) -> None:
        pods, nodes = self.api.objects[PODS], self.api.objects[NODES]
        for key in loop.queue.take(len(loop.queue)):
            loop.queue.done(key)
            if Key(key[0], key[-1]) not in pods and Key(key[0], key[-1]) not in nodes:
                loop.queue.add(key)

    async def settle(self) -> None:
        """Run until nothing is left to do."""
        for _ in range(MOST_ROUNDS):
            self._deliver()
            await asyncio.sleep(0)  # the changes of large objects are mapped by tasks
            batches = [(loop, batch) for loop in self.loops if (batch := loop.plan()).keys]
            for loop, batch in batches:
                await loop.apply(batch)
            if not batches and not self._wait():
                return
        raise AssertionError(f"the controllers don't come to rest: {[loop.controller.name for loop, _ in batches]}")

    def _deliver(self) -> None:
        while self.api.changes:
            resource, old, new = self.api.changes.popleft()
            if resource == PODS:
                self._late.append((old, new))
                if len(self._late) <= self._lag:
                    continue
                old, new = self._late.popleft()
            if resource in self.caches:
                with self._meter.section(self._row):
                    self.caches[resource].observe(old, new)

    def _wait(self) -> bool:
        soon = [due for loop in self.loops if (due := loop.queue.next_due()) is not None and due < self._seconds + 0.5]
        self._seconds = max(min(soon, default=0), self._seconds) + 1e-6
        return bool(soon)

    async def make(self, change: changes.Change, number: int) -> None:
        """Make a change, and see it through."""
        for _ in change(self.api, number):
            await self.settle()


async def measure(size: Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows; only their controllers run."""
    if usual := [row for row in chosen if row not in SHAPES]:
        await _measure_usual(size, usual, meter)
    for row in (row for row in chosen if row in SHAPES):
        await _measure_shape(size, row, meter)


async def _measure_shape(size: Size, row: str, meter: Meter) -> None:
    api, shape = FakeApi(size), SHAPES[row]
    shape.prepare(api)
    world = World(api, named(shape.controllers), meter, row, shape.lag)
    for resource in shape.custom_kinds:
        world.adopt(resource)
    await world.start()
    for name, change in shape.changes.items():
        await meter.measure(name, [row], partial(world.make, change))


async def _measure_usual(size: Size, chosen: list[str], meter: Meter) -> None:
    world = World(FakeApi(size), [each for each in of_a_server() if row_of(each) in chosen or chosen == [CACHES]], meter)
    await world.start()
    for name, change in changes.ALL.items():
        await meter.measure(name, chosen, partial(world.make, change))
