"""Termination of pods and containers within the grace period: preStop hook and drain, stop signal, SIGKILL; then clean-up.

Whoever asks for less grace later gets it: a stop that is under way is cut short. Source: upstream's pod termination.
"""

from __future__ import annotations

import asyncio
import shutil
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.base.supervise import until
from moorings_core.client.events import EventRecorder
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import Runtime, RuntimeUnreachable

from .cgroups import PodCgroups
from .containers import container_event, container_named
from .handlers import HandlerRunner
from .pod_state import PodSettings
from .runtime_pod_status import ContainerRun, RuntimePodStatus
from .volumes.volume_manager import VolumeManager

LEAST_SECONDS = 2.0
"""What a container has from its stop signal to SIGKILL though nothing is left of the grace period.

Source: upstream's pkg/kubelet/kuberuntime/kuberuntime_manager.go, minimumGracePeriodInSeconds.
"""
Address = Callable[[Object], Awaitable[str]]
"""address(pod) -> where its hooks are sent to"""
Drain = Callable[[], Coroutine[Any, Any, None]]
"""Returns, within a bound of its own, when a pod is sent no more traffic"""


class Terminator:
    """Ends pods of one node."""

    def __init__(
        self,
        runtime: Runtime,
        handlers: HandlerRunner,
        volumes: VolumeManager,
        cgroups: PodCgroups,
        settings: PodSettings,
        events: EventRecorder,
        address: Address,
    ) -> None:
        self._runtime, self._handlers, self._volumes, self._cgroups = runtime, handlers, volumes, cgroups
        self._settings, self._events, self._address = settings, events, address
        self._deadlines: dict[str, _Deadline] = {}

    def shorten(self, uid: str, grace: float) -> None:
        """Let a pod whose end is under way have at most this many more seconds."""
        if uid in self._deadlines:
            self._deadlines[uid].shorten(grace)

    async def stop_all(self, pod: Object, observed: RuntimePodStatus, grace: float, drain: Drain | None = None) -> None:
        """Stop every container: regular ones at once, then sidecars in reverse order, in what is left of the time.

        All preStop hooks begin at once, those of sidecars, too, and the drain beside them: no signal is sent before its end.
        Source: upstream's pkg/kubelet/kuberuntime, killContainer; KEP-753.
        """
        if not observed.running:
            return
        uid, deadline = uid_of(pod), _Deadline(grace)
        self._deadlines[uid] = deadline
        for run in observed.running:
            container_event(self._events, pod, run.state.name, "Normal", "Killing", f"Stopping container {run.state.name}")
        last = [c["name"] for c in sidecars(pod["spec"])]
        hooks = {run.state.id: asyncio.create_task(self._before(pod, run, deadline)) for run in observed.running if run.state.name in last}
        draining = [asyncio.create_task(until(deadline.shortened, drain()))] if drain else []
        try:
            await asyncio.gather(*draining, *(self._stop(pod, r, deadline, *draining) for r in observed.running if r.state.id not in hooks))
            for name in reversed(last):
                for run in (r for r in observed.running if r.state.name == name):
                    await hooks[run.state.id]
                    await self._signal(run, deadline)
        finally:
            del self._deadlines[uid]
            for task in (*hooks.values(), *draining):
                task.cancel()
            await asyncio.gather(*hooks.values(), *draining, return_exceptions=True)

    async def stop_one(self, pod: Object, run: ContainerRun, grace: float | None) -> None:
        """Stop one container; grace None: what the pod gives; 0: kill it."""
        seconds = float(pod["spec"].get("terminationGracePeriodSeconds", 30)) if grace is None else grace
        uid, deadline = uid_of(pod), _Deadline(seconds, LEAST_SECONDS if seconds else 0)
        self._deadlines[uid] = deadline
        try:
            await self._stop(pod, run, deadline)
        finally:
            del self._deadlines[uid]

    async def stop_gone(self, uid: str) -> None:
        """Stop what still runs of a pod that the API has no more, as after a forced deletion. Raises RuntimeFailure."""
        running = [c for c in await self._runtime.containers(uid) if c.state == "running"]
        await asyncio.gather(*(self._runtime.stop_container(container.id, LEAST_SECONDS) for container in running))

    async def end(self, uid: str, *, keep: bool) -> None:
        """Stop the sandboxes of a pod and remove everything of it; with keep its containers and logs stay. Raises RuntimeFailure."""
        for sandbox in await self._runtime.sandboxes(uid):
            if sandbox.ready or not keep:
                await self._runtime.stop_sandbox(sandbox.id)
            if not keep:
                await self._runtime.remove_sandbox(sandbox.id)
        if keep:
            return
        await self._volumes.teardown(uid)
        await asyncio.to_thread(self._cgroups.remove, uid)
        for directory in self._settings.log_directories(uid):
            await asyncio.to_thread(shutil.rmtree, directory, ignore_errors=True)

    async def _stop(self, pod: Object, run: ContainerRun, deadline: _Deadline, *first: asyncio.Task[None]) -> None:
        await self._before(pod, run, deadline)
        await asyncio.gather(*first)
        await self._signal(run, deadline)

    async def _signal(self, run: ContainerRun, deadline: _Deadline) -> None:
        """Have the runtime stop a container: its stop signal, and SIGKILL when the time is over."""
        stopping = asyncio.create_task(self._runtime.stop_container(run.state.id, deadline.grace))
        shorter = asyncio.create_task(deadline.shortened.wait())
        try:
            await asyncio.wait((stopping, shorter), return_when=asyncio.FIRST_COMPLETED)
            if not stopping.done():
                await self._runtime.stop_container(run.state.id, deadline.grace)
            await stopping
        finally:
            shorter.cancel()
            stopping.cancel()

    async def _before(self, pod: Object, run: ContainerRun, deadline: _Deadline) -> None:
        """Run the preStop hook, if there is one and time for it. Raises RuntimeUnreachable."""
        container = container_named(pod, run.state.name)
        hook = ((container or {}).get("lifecycle") or {}).get("preStop")
        if container is None or not hook or not deadline.given:
            return
        running = asyncio.create_task(self._handlers.hook(hook, container, run.state.id, await self._address(pod)))
        shorter = asyncio.create_task(deadline.shortened.wait())
        try:
            await asyncio.wait((running, shorter), timeout=deadline.left, return_when=asyncio.FIRST_COMPLETED)
            if running.done() and not (answer := running.result()).success:
                self._hook_failed(pod, run, answer.text)
            elif not running.done():
                self._hook_failed(pod, run, "it did not end within the grace period")
        except RuntimeUnreachable:
            raise  # the stop could not be asked for either: both are done again
        except MooringsError as error:
            self._hook_failed(pod, run, str(error))
        finally:
            shorter.cancel()
            running.cancel()

    def _hook_failed(self, pod: Object, run: ContainerRun, text: str) -> None:
        text = "PreStopHook failed" + (f": {text}" if text else "")
        container_event(self._events, pod, run.state.name, "Warning", "FailedPreStopHook", text)


class _Deadline:
    """Until when containers may take their time."""

    def __init__(self, seconds: float, least: float = LEAST_SECONDS) -> None:
        self.given, self._least = seconds > 0, least
        self.shortened = asyncio.Event()
        self._end = time.monotonic() + seconds

    @property
    def left(self) -> float:
        """Seconds that are left."""
        return max(self._end - time.monotonic(), 0.0)

    @property
    def grace(self) -> float:
        """The seconds that a container gets if it is stopped now."""
        return max(self.left, self._least)

    def shorten(self, seconds: float) -> None:
        """End sooner, if that is sooner."""
        if time.monotonic() + seconds < self._end:
            self._end = time.monotonic() + seconds
            self.shortened.set()
