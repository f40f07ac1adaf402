"""The scheduler: informers feed the scheduling queue and the cache; decisions are written in batches, one commit each.

A pod goes through `scheduling_cycle`, then through `binding_cycle` or `failure_handler`; `event_handlers` takes in what changes meanwhile.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence

from moorings_core.client.informer import Informer
from moorings_core.log import get_logger
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Resource

from .binding_cycle import BindingCycle
from .built_in_profiles import BUILT_IN
from .components import Components
from .failure_handler import FailureHandler
from .pending_writes import PendingWrites
from .preemption_executor import PreemptionExecutor
from .profile import Profile
from .recorders import Recorders
from .scheduling_queue import FLUSH_AFTER, QueuedPodInfo, SchedulingQueue

log = get_logger(__name__)
MAX_BATCH = 512
SLICE_SECONDS = 0.004
"""How long scheduling may block the event loop before it yields."""


class Scheduler:
    """Assigns nodes to the pods that name it as their scheduler."""

    def __init__(self, client: Client, profiles: Sequence[Profile] = BUILT_IN, *, seed: int = 0) -> None:
        self._client, self._queue, self._events = client, SchedulingQueue(), Recorders(client, [each.name for each in profiles])
        self._informers: dict[Resource, Informer] = {}
        parts = Components(self._informer, profiles, self._queue, seed)
        cache, queue, requeuer, evaluator = parts.cache, parts.queue, parts.requeuer, parts.preemption
        self._cache, self._scheduling, self._wake = cache, parts.cycle, parts.wake
        self._preemption = PreemptionExecutor(client, self._events, cache, queue, requeuer, evaluator)
        self._binding = BindingCycle(self._events, cache, queue, evaluator.nominations, parts.volumes)
        self._failures = FailureHandler(client, self._events, cache, queue, requeuer, evaluator, self._preemption)

    def _informer(self, resource: Resource) -> Informer:
        return self._informers.setdefault(resource, Informer(self._client, resource))

    async def run(self) -> None:
        """Schedule until cancelled."""
        informers = self._informers.values()
        async with asyncio.TaskGroup() as tasks:
            for informer in informers:
                tasks.create_task(informer.run())
            tasks.create_task(self._events.run())
            for informer in informers:
                await informer.synced()
            tasks.create_task(self._schedule())

    async def _schedule(self) -> None:
        while True:
            await self._wait_for_work()
            decided = await self._decide_batch()
            if decided:
                await self._write(decided)

    async def _wait_for_work(self) -> None:
        now = time.monotonic()
        if late := self._queue.flush(now):
            log.warning("unschedulable pods retried after timeout", count=late)
        due = self._queue.next_time(now)
        if due == 0:
            return
        try:
            async with asyncio.timeout(min(due, FLUSH_AFTER) if due is not None else FLUSH_AFTER):
                await self._wake.wait()
        except TimeoutError:
            pass  # a back-off ended, or the flush is due
        self._wake.clear()

    async def _decide_batch(self) -> list[PendingWrites]:
        decided: list[PendingWrites] = []
        slice_end = time.monotonic() + SLICE_SECONDS
        while len(decided) < MAX_BATCH and (waiting := self._queue.pop(time.monotonic())) is not None:
            try:
                result = await self._schedule_one(waiting)
            except Exception as error:
                self._failures.error(waiting, error)
                continue
            if result is not None:
                decided.append(result)
            if time.monotonic() > slice_end:
                await asyncio.sleep(0)
                slice_end = time.monotonic() + SLICE_SECONDS
        return decided

    async def _schedule_one(self, waiting: QueuedPodInfo) -> PendingWrites | None:
        if waiting.reserved and self._cache.is_assumed_pod(waiting.key):
            return self._binding.bind_when_ready(waiting)
        waiting.reserved = ()
        if not self._scheduling.may_enqueue(waiting.pod):
            self._cache.forget_pod(waiting.key)
            self._queue.hold(waiting, time.monotonic())
            return None
        pods = await self._scheduling.classify(waiting)
        if self._cache.is_assumed_pod(waiting.key):
            self._cache.forget_pod(waiting.key)
        decision = self._scheduling.schedule(waiting, pods)
        if decision.claims is None or not decision.result.node:
            return self._failures.unschedulable(decision)
        return self._binding.assume(decision, decision.claims)

    async def _write(self, decided: Sequence[PendingWrites]) -> None:
        """Store the writes of a batch; preemptions go on with the deletion of their victims."""
        results = iter(await self._client.commit([write for one in decided for write in one.writes]))
        preempting = []
        for one in decided:
            own = [next(results) for _ in one.writes]
            if not (one.preempts or one.post_filter):
                self._binding.finish(one, own)
                continue
            errors = [result for result in own if isinstance(result, ApiError)]
            if one.post_filter:
                self._queue.retry(one.waiting, time.monotonic())
            elif all(isinstance(error, NotFound) for error in errors):
                preempting.append(one)
            else:
                self._preemption.finish(one, errors)
        if preempting:
            await self._preemption.delete_victims(preempting)
