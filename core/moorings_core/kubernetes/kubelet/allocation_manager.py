"""Carries out in-place resizes of this node's pods: allocates resources and updates containers."""

import asyncio
import time
from collections.abc import Callable, Iterable

from moorings_core.base.log import get_logger
from moorings_core.base.values.quantity import to_int
from moorings_core.client.events import EventRecorder
from moorings_core.ports.objects import Object, name_of, namespace_of, uid_of
from moorings_core.ports.runtime import Runtime, RuntimeFailure, RuntimeUnreachable

from . import resize_plan
from .cgroups import PodCgroups
from .container_spec import pod_resources
from .pod_state import PodSettings, PodState
from .resource_admission import insufficient_resource
from .runtime_pod_status import RuntimePodStatus
from .termination import Terminator

log = get_logger(__name__)
Others = Callable[[str], Iterable[Object]]
"""others(uid) -> the node's other pods that have not ended, each with what it was granted"""
AT_ONCE = 0.0
RETRY_SECONDS = 1.0
PENDING_SECONDS = 180.0


class AllocationManager:
    """Resizes pods of one node."""

    def __init__(
        self,
        runtime: Runtime,
        terminator: Terminator,
        cgroups: PodCgroups,
        settings: PodSettings,
        events: EventRecorder,
        others: Others,
        resized: Callable[[], None],
    ) -> None:
        """resized: called after each resize, which may have made room for what other pods wait for."""
        self._runtime, self._terminator, self._cgroups = runtime, terminator, cgroups
        self._settings, self._events, self._others, self._resized = settings, events, others, resized
        self._memory = to_int(settings.allocatable.get("memory", "0"))

    def grant(self, pod: Object, state: PodState) -> Object:
        """Return the pod as it is to run now: as asked for where the node has room, else as it was granted before."""
        resizing, wanted = state.resizing, resize_plan.asked(pod)
        if resizing.granted is None:
            resizing.granted = resize_plan.granted_before(pod)
        if resizing.granted == wanted:
            resizing.pending = ""
            return pod
        short = insufficient_resource(pod, self._others(uid_of(pod)), self._settings.allocatable, resize_plan.RESIZABLE)
        if short:
            self._defer(pod, state, str(short))
            return resize_plan.with_granted(pod, resizing.granted)
        resizing.before = resizing.before or resizing.granted
        resizing.granted, resizing.pending, resizing.running, resizing.error = wanted, "", True, ""
        self._events.event(pod, "Normal", "ResizeStarted", resize_plan.summary(pod, "Pod resize started"))
        return pod

    def grant_waiting(self, waiting: Iterable[tuple[Object, PodState]]) -> None:
        """Let pods that wait for room have what there is now, each in its turn."""
        for pod, state in sorted(waiting, key=lambda each: resize_plan.turn(each[0], each[1].resizing)):
            self.grant(pod, state)

    async def apply(self, pod: Object, observed: RuntimePodStatus, state: PodState) -> float | None:
        """Give the pod's runs what was granted; return after how many seconds to look again, None where that is not needed."""
        resizing, latest = state.resizing, (observed.latest(name) for name in observed.runs)
        state.memory.replaced &= {run.state.id for run in latest if run is not None}
        if resizing.before is not None and (text := await self._make_room(pod, observed, resizing.before)):
            self._fail(pod, state, text)
            return RETRY_SECONDS
        updates = resize_plan.plan(pod, observed, resizing.applied, self._memory)
        failed = [text for update in updates if (text := await self._apply(pod, update, state))]
        if failed:
            self._fail(pod, state, "; ".join(failed))
            return RETRY_SECONDS
        if any(update.restart for update in updates):
            return AT_ONCE
        if resizing.running and not state.memory.replaced:
            await asyncio.to_thread(self._cgroups.limit, pod)
            resizing.before, resizing.running, resizing.error = None, False, ""
            self._events.event(pod, "Normal", "ResizeCompleted", resize_plan.summary(pod, "Pod resize completed"))
            self._resized()
        return PENDING_SECONDS if resizing.pending else None

    async def _make_room(self, pod: Object, observed: RuntimePodStatus, before: resize_plan.Granted) -> str:
        """Let the pod as a whole have what its containers had and what they get; return why it can't have less, "" where it can."""
        had, wanted = pod_resources(resize_plan.with_granted(pod, before)), pod_resources(pod)
        if had == wanted:
            return ""
        runs = {run.state.id for run in observed.running}
        used = sum(u.memory for u in await self._runtime.usage() if u.container in runs) if wanted.memory else 0
        if reason := resize_plan.memory_below_usage(had, wanted, used):
            return reason
        await asyncio.to_thread(self._cgroups.limit, pod, resize_plan.wider(had, wanted))
        return ""

    async def _apply(self, pod: Object, update: resize_plan.Update, state: PodState) -> str:
        """Carry out one update; return what went wrong, "" where nothing did. Raises RuntimeUnreachable."""
        run, name = update.run, update.run.state.name
        if update.restart:
            self._events.event(pod, "Normal", "Killing", f"Container {name} resize requires restart")
            state.memory.replaced.add(run.state.id)
            await self._terminator.stop_one(pod, run, None)
            return ""
        try:
            if update.less_memory and (used := await self._used(run.state.id)) > update.limits.memory:
                text = f'attempting to set container "{name}" memory limit ({update.limits.memory}) below current usage ({used})'
                return f"cannot decrease memory limits: {text}"
            await self._runtime.update_container(run.state.id, update.limits)
        except RuntimeUnreachable:
            raise
        except RuntimeFailure as error:
            return f'container "{name}" not resized: {error}'
        state.resizing.applied[run.state.id] = resize_plan.Applied(update.limits, update.resources)
        return ""

    async def _used(self, container: str) -> int:
        return next((u.memory for u in await self._runtime.usage() if u.container == container), 0)

    def _defer(self, pod: Object, state: PodState, reason: str) -> None:
        if state.resizing.pending != reason:
            if not state.resizing.pending:
                state.resizing.waits_since = time.monotonic()
            state.resizing.pending = reason
            self._events.event(pod, "Warning", "ResizeDeferred", resize_plan.summary(pod, "Pod resize Deferred", reason))

    def _fail(self, pod: Object, state: PodState, error: str) -> None:
        if state.resizing.error != error:
            self._events.event(pod, "Warning", "ResizeError", resize_plan.summary(pod, "Pod resize error", error))
            log.warning("pod resize failed", pod=name_of(pod), namespace=namespace_of(pod), error=error)
        state.resizing.running, state.resizing.error = True, error
