"""Print for how many ms of CPU the event loop is held at most, while controllers count all pods of an object.

The worker thread holds it during a step in which the interpreter runs no other thread. It runs no signal handler then either, so the
thread's work is done here between the calls of a timer's handler, which other programs on the machine don't disturb. The collector of
cycles is off, as in the table.
"""

from __future__ import annotations

import argparse
import asyncio
import gc
import signal
import time
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import Future
from unittest.mock import patch

from moorings_core.client import large_objects
from moorings_core.client import resources as r
from moorings_core.ports.client import Write
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object
from tests.unit.controllers.simulator import at_once

from . import cluster
from .__main__ import sizes
from .controllers import World, named
from .fake_api import FakeApi
from .meter import Meter

TICK = 0.0005
CONTROLLERS = ("replicaset", "statefulset", "daemonset", "job", "endpoint-slice", "endpoint")
RELABELLED = {"spec": {"template": {"metadata": {"labels": {"new": "yes"}}}, "updateStrategy": {"type": "OnDelete"}}}
CHANGES: dict[str, Callable[[FakeApi], object]] = {
    "first Service of the namespace": lambda api: api.put(r.SERVICES, cluster.service("first", {"app": "small0"}, 0)),
    "Service of all pods": lambda api: api.put(r.SERVICES, cluster.service("all", {"tier": "all"}, 1)),
    "ReplicaSet's template": lambda api: api.change(r.REPLICA_SETS, "web", RELABELLED),
    "StatefulSet's template": lambda api: api.change(r.STATEFUL_SETS, "db", RELABELLED),
    "DaemonSet's template": lambda api: api.change(r.DAEMON_SETS, "logs", RELABELLED),
}


class _PacedApi(FakeApi):
    """Takes one write a turn, so that a turn has next to nothing of it."""

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        answers: list[Object | ApiError] = []
        for write in writes:
            await asyncio.sleep(0)
            answers += await super().commit([write])
        return answers


async def _settle(world: World) -> None:
    """Give each change and each tick a turn of its own."""
    while world.api.changes or any(len(loop.queue) for loop in world.loops):
        while world.api.changes:
            resource, old, new = world.api.changes.popleft()
            world.caches[resource].observe(old, new)
            await asyncio.sleep(0)
        for loop in world.loops:
            await loop.apply(loop.plan())
            await asyncio.sleep(0)


class _Holds:
    """The longest turn of the event loop, and the longest step of the worker thread, in seconds. It stands in for that thread."""

    def __init__(self) -> None:
        self.turn = self.step = self.in_thread = self._last = 0.0

    def submit(self, function: Callable, *arguments: object) -> Future:
        """Run a function as the executor would."""
        future: Future = Future()
        if signal.getitimer(signal.ITIMER_REAL)[1]:  # the thread gives itself more work
            future.set_result(function(*arguments))
            return future
        began = self._last = time.thread_time()
        signal.signal(signal.SIGALRM, self._tick)
        signal.setitimer(signal.ITIMER_REAL, TICK, TICK)
        try:
            future.set_result(function(*arguments))
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
        self.in_thread += time.thread_time() - began
        return future

    def _tick(self, number: int, frame: object) -> None:
        before, self._last = self._last, time.thread_time()
        self.step = max(self.step, self._last - before)

    async def during(self, work: Awaitable[None]) -> None:
        """Measure some work."""
        with patch.object(large_objects, "_worker", self):
            task = asyncio.ensure_future(work)
            while not task.done():
                before = time.thread_time() - self.in_thread
                await asyncio.sleep(0)
                self.turn = max(self.turn, time.thread_time() - self.in_thread - before)
            await task


async def measure(size: cluster.Size) -> None:
    """Print a line for each change, in a cluster without Services and budgets."""
    api = _PacedApi(size)
    for resource in (r.SERVICES, r.POD_DISRUPTION_BUDGETS):
        api.objects[resource].clear()
    world = World(api, named(CONTROLLERS), Meter())
    with patch.object(asyncio.get_running_loop(), "run_in_executor", at_once):
        await world.start()
    print("| after | turn of the event loop | worker thread | its longest step |\n| --- | ---: | ---: | ---: |")
    for name, change in CHANGES.items():
        change(api)
        await (holds := _Holds()).during(_settle(world))
        print(f"| {name} | {holds.turn * 1000:.1f} | {holds.in_thread * 1000:.0f} | {holds.step * 1000:.1f} |")


if __name__ == "__main__":
    parser = argparse.ArgumentParser("python -m tests.bench.growth.stalls", description=__doc__)
    parser.add_argument("size", type=sizes, help="NODES/PODS")
    gc.disable()
    asyncio.run(measure(parser.parse_args().size[0]))
