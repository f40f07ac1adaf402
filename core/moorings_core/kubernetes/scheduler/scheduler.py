"""The scheduler: informers feed the scheduling queue and the cache; decisions are written in batches, one commit each.

A pod goes through `scheduling_cycle`, then through `binding_cycle` or `failure_handler`; `event_handlers` takes in what changes meanwhile.
Pods that concern extenders are decided in a task of their own, so that no other pod waits for these.
"""

import asyncio
import itertools
import time
from collections.abc import Sequence

from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import register_source
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.informer import Informer
from moorings_core.client.resources import POD_GROUPS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Resource

from . import metrics
from .components import Components
from .configuration import Configuration
from .cycles.binding_cycle import BindingCycle
from .cycles.failure_handler import FailureHandler
from .cycles.pending_writes import PendingWrites
from .cycles.preemption_executor import PreemptionExecutor
from .cycles.recorders import Recorders
from .cycles.scheduling_cycle import Decision
from .extender import Extender, ExtenderError
from .extender_cycle import ExtenderCycle
from .gang_scheduling.gang_cycle import GangCycle
from .gang_scheduling.gang_reports import GroupReports, PodReports
from .gang_scheduling.gangs import gang_cycle
from .profiles.profile import Profile
from .scheduling_queue import FLUSH_AFTER, QueuedPodInfo, SchedulingQueue

log = get_logger(__name__)
MAX_BATCH = 512
SLICE_SECONDS = 0.004
"""How long scheduling may block the event loop before it yields."""
DEFAULT = Configuration()


class Scheduler:
    """Assigns nodes to the pods that name one of its profiles as their scheduler."""

    def __init__(self, client: Client, config: Configuration | Sequence[Profile] = DEFAULT, *, seed: int = 0, gangs: bool = False) -> None:
        """gangs: the API serves PodGroups."""
        config = config if isinstance(config, Configuration) else Configuration(config)
        self._client, self._events = client, Recorders(client, [each.name for each in config.profiles])
        self._informers: dict[Resource, Informer] = {}
        self._queue = queue = SchedulingQueue(*config.backoff, pops_early=True)
        parts = Components(self._informer, config.profiles, queue, seed)
        cache, requeuer, evaluator = parts.cache, parts.requeuer, parts.preemption
        self._cache, self._scheduling, self._wake = cache, parts.cycle, parts.wake
        self._preemption = PreemptionExecutor(client, self._events, cache, queue, requeuer, evaluator)
        self._binding = BindingCycle(self._events, cache, queue, evaluator.nominations, parts.volumes)
        self._failures = FailureHandler(client, self._events, cache, queue, requeuer, evaluator, self._preemption)
        self._extenders = [Extender(each) for each in config.extenders]
        self._extended, self._arrivals = ExtenderCycle(self._extenders, parts), itertools.count()
        self._to_extenders = asyncio.PriorityQueue[tuple[int, int, QueuedPodInfo]]()
        self._tasks, self._deciding, self._group_reports = asyncio.TaskGroup(), asyncio.Lock(), GroupReports(client)
        self._gangs = self._gang_cycle(parts, {each.name for each in config.profiles}) if gangs else None

    def _gang_cycle(self, parts: Components, names: set[str]) -> GangCycle:
        handlers = self._binding, self._extended, self._failures, self._preemption
        reports = PodReports(self._client, self._events, parts.preemption), self._group_reports
        return gang_cycle(parts, self._informer(POD_GROUPS), names, handlers, reports, self._deciding)

    def _informer(self, resource: Resource) -> Informer:
        return self._informers.setdefault(resource, Informer(self._client, resource))

    async def run(self) -> None:
        """Schedule until cancelled."""
        with register_source(metrics.samples):
            await self._run()

    async def _run(self) -> None:
        try:
            async with asyncio.TaskGroup() as self._tasks:
                for work in (*(informer.run() for informer in self._informers.values()), self._events.run(), self._ask_extenders()):
                    self._tasks.create_task(work)
                for informer in self._informers.values():
                    await informer.synced()
                self._tasks.create_task(self._schedule())
        finally:
            for extender in self._extenders:
                extender.disconnect()

    async def _schedule(self) -> None:
        if self._gangs is not None:
            self._tasks.create_task(self._group_reports.run())
            await self._write(await self._gangs.resume_interrupted(self._schedule_one))
        while True:
            if self._gangs is not None:
                await self._gangs.written()
            await self._wait_for_work()
            await self._write(await self._decide_batch())

    async def _wait_for_work(self) -> None:
        now = time.monotonic()
        if late := self._queue.flush(now):
            log.warning("unschedulable pods retried after timeout", count=late)
        due = self._queue.next_time(now)
        if due == 0:
            await asyncio.sleep(0)  # a batch without writes has not yielded
            return
        try:
            async with asyncio.timeout(min(due, FLUSH_AFTER) if due is not None else FLUSH_AFTER):
                await self._wake.wait()
        except TimeoutError:
            pass  # a back-off ended, or the flush is due
        self._wake.clear()

    async def _decide_batch(self) -> list[PendingWrites]:
        decided: list[PendingWrites] = []
        time_slice = TimeSlice(SLICE_SECONDS)
        for _ in range(MAX_BATCH):
            await time_slice.maybe_yield()
            if (waiting := self._queue.pop(time.monotonic())) is None:
                break
            try:
                if self._gangs is not None and "schedulingGroup" in waiting.pod["spec"]:
                    decided += await self._gangs.schedule(waiting, self._schedule_one)
                elif result := await self._schedule_one(waiting):
                    decided.append(result)
            except Exception as error:
                self._failures.error(waiting, error)
        return decided

    async def _schedule_one(self, waiting: QueuedPodInfo) -> PendingWrites | None:
        if self._cache.is_assumed_pod(waiting.key) and waiting.reserved:
            return self._binding.bind_when_ready(waiting)
        waiting.reserved = ()
        if not self._scheduling.may_enqueue(waiting.pod):
            self._cache.forget_pod(waiting.key)
            self._queue.hold(waiting, time.monotonic())
            return None
        if self._extenders and self._extended.with_verb(waiting.pod, "filterVerb", "prioritizeVerb", "preemptVerb"):
            self._to_extenders.put_nowait((-(waiting.pod["spec"].get("priority") or 0), next(self._arrivals), waiting))
            return None
        pods = await self._scheduling.classify(waiting)
        decision = await self._scheduling.decide(waiting, pods) if self._begin(waiting) else None
        return self._carry_out(decision) if decision is not None and self._queue.has(waiting) else None

    def _begin(self, waiting: QueuedPodInfo) -> bool:
        """Take a pod off the node where it has waited for its volumes; return False if it was deleted or bound meanwhile."""
        if not self._queue.has(waiting):
            return False
        if self._cache.is_assumed_pod(waiting.key):
            self._cache.forget_pod(waiting.key)
        return True

    def _carry_out(self, decision: Decision) -> PendingWrites | None:
        metrics.observe_decision(decision.waiting)
        if decision.claims is None or not decision.result.node:
            if self._gangs is not None:
                self._gangs.add_companions(decision)
            return self._failures.unschedulable(decision)
        return self._binding.assume(decision, decision.claims)

    async def _ask_extenders(self) -> None:
        while True:
            waiting = (await self._to_extenders.get())[2]
            try:
                async with self._deciding:
                    one = await self._schedule_with_extenders(waiting) if self._begin(waiting) else None
            except Exception as error:
                one = None
                self._failures.error(waiting, error)
            self._tasks.create_task(self._write_and_wake([one] if one else []))

    async def _schedule_with_extenders(self, waiting: QueuedPodInfo) -> PendingWrites | None:
        decision = await self._extended.schedule(waiting)
        if decision is None:
            self._queue.resume(waiting)
        return self._carry_out(decision) if decision is not None and self._queue.has(waiting) else None

    async def _write_and_wake(self, decided: Sequence[PendingWrites]) -> None:
        await self._write(decided)
        self._wake.set()  # pods may be active again, or in a back-off that the scheduling loop has not seen

    async def _bind_by_extender(self, one: PendingWrites, extender: Extender) -> None:
        try:
            await extender.bind(one.waiting.pod, one.node)
            self._binding.finish(one, ())
        except ExtenderError as error:
            self._failures.error(one.waiting, error)
            self._wake.set()

    def _is_left_to_extender(self, one: PendingWrites) -> bool:
        binders = self._extended.with_verb(one.waiting.pod, "bindVerb") if one.binds else ()
        for extender in binders:
            self._tasks.create_task(self._bind_by_extender(one, extender))
        return bool(binders)

    async def _write(self, decided: Sequence[PendingWrites]) -> None:
        """Store the writes of a batch; preemptions go on with the deletion of their victims."""
        decided = [one for one in decided if not self._is_left_to_extender(one)] if self._extenders else decided
        writes = [write for one in decided for write in one.writes]
        results, preempting = iter(await self._client.commit(writes) if writes else ()), []
        for one in decided:
            own = list(itertools.islice(results, len(one.writes)))
            if one.post_filter:
                self._queue.retry(one.waiting, time.monotonic())
            elif not one.preempts:
                self._binding.finish(one, own)
            elif errors := [result for result in own if isinstance(result, ApiError) and not isinstance(result, NotFound)]:
                self._preemption.finish(one, errors)
            else:
                preempting.append(one)
        if preempting:
            await self._preemption.delete_victims(preempting)
