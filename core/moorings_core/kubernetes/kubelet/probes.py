"""Liveness, readiness and startup probes of containers.

`ProberManager` starts them with a container's run, and stops them with it. `step` is pure; a task per run asks. A probe that could not be
carried out, as while the runtime is restarted, changes no streak.
Source: upstream's pkg/kubelet/prober: initialDelay, period, timeout, thresholds; liveness and readiness wait until the startup probe
has succeeded once.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from moorings_core.client.events import EventRecorder
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, status_of, uid_of

from .containers import container_event, container_named
from .handlers import HandlerResult, HandlerRunner
from .pod_actions import ProbeView
from .runtime_pod_status import RuntimePodStatus

KINDS = ("startupProbe", "readinessProbe", "livenessProbe")


@dataclass(frozen=True, slots=True)
class Streak:
    """The last verdict and how often it came in a row; `result` is what counts, None before the first decision."""

    last: bool | None = None
    count: int = 0
    result: bool | None = None


def step(streak: Streak, success: bool, success_threshold: int, failure_threshold: int) -> Streak:
    """Return the streak after one more answer."""
    count = streak.count + 1 if streak.last == success else 1
    needed = success_threshold if success else failure_threshold
    result = success if count >= needed else streak.result
    return Streak(success, count, result)


def reported(pod: Object, container_id: str) -> ProbeView:
    """Return what the pod's status says of one run: it holds until probes decide, so that a restart of the agent makes no pod unready.

    Source: upstream's pkg/kubelet/prober/prober_manager.go, isContainerStarted and setReadyStateOnKubeletRestart.
    """
    status = status_of(pod)
    known = (*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    mine = next((c for c in known if (c.get("containerID") or "").endswith(f"://{container_id}")), None)
    if mine is None:
        return ProbeView()
    ready = is_ready({"status": status})
    return ProbeView(started=bool(mine.get("started")), ready=ready and bool(mine.get("ready")))


Check = Callable[[Object], Awaitable[HandlerResult | None]]
"""check(probe) -> the answer, None if it does not count. Raises MooringsError where the probe could not be carried out."""
Report = Callable[[str, str], None]
"""report(reason, message): an event that warns"""


class ContainerProbes:
    """The probes of one run of a container; known: what an earlier agent found out about this run (`reported`)."""

    def __init__(self, container: Object, check: Check, changed: Callable[[], None], report: Report, known: ProbeView) -> None:
        self._container, self._check, self._changed, self._report = container, check, changed, report
        started = True if known.started or not container.get("startupProbe") else None
        self.view = ProbeView(started=started, ready=bool(known.ready), alive=None)
        self._started = asyncio.Event()
        if started:
            self._started.set()
        kinds = [kind for kind in KINDS if container.get(kind) and not (started and kind == "startupProbe")]
        self._tasks = {kind: asyncio.create_task(self._run(kind)) for kind in kinds}

    def stop(self, *kinds: str) -> None:
        """Ask no more by these kinds of probes; without any: by none."""
        for kind in kinds or KINDS:
            if kind in self._tasks:
                self._tasks.pop(kind).cancel()

    async def _run(self, kind: str) -> None:
        probe = self._container[kind]
        if kind != "startupProbe":
            await self._started.wait()
        await asyncio.sleep(probe.get("initialDelaySeconds", 0))
        streak = Streak()
        while True:
            answer = await self._ask(kind, probe)
            if answer is not None:
                streak = step(streak, answer.success, probe.get("successThreshold", 1), probe.get("failureThreshold", 3))
                if self._take(kind, streak.result):
                    return
            await asyncio.sleep(probe.get("periodSeconds", 10))

    async def _ask(self, kind: str, probe: Object) -> HandlerResult | None:
        """Return what the container answered, None where it could not be asked."""
        word = kind.removesuffix("Probe").capitalize()
        try:
            answer = await self._check(probe)
        except MooringsError as error:
            self._report("Unhealthy", f"{word} probe errored and resulted in unknown state: {error}")
            return None
        if answer is None:
            return None
        if answer.warning:
            self._report("ProbeWarning", f"{word} probe warning: {answer.text}")
        elif not answer.success:
            self._report("Unhealthy", f"{word} probe failed: {answer.text}")
        return answer

    def _take(self, kind: str, result: bool | None) -> bool:
        """Note a decision; return whether this probe has nothing more to find out."""
        if result is None:
            return False
        before = self.view
        if kind == "startupProbe":
            self.view = replace(before, started=result, alive=None if result else False)
            if result:
                self._started.set()
        elif kind == "readinessProbe":
            self.view = replace(before, ready=result)
        else:
            self.view = replace(before, alive=result)
        if self.view != before:
            self._changed()
        return kind == "startupProbe" or self.view.alive is False


Address = Callable[[Object, RuntimePodStatus], str]
"""Returns where a pod's probes ask"""


class ProberManager:
    """Keeps probes for the running containers of all pods. changed: is called with the uid of a pod when a probe's result changes."""

    def __init__(self, handlers: HandlerRunner, address: Address, events: EventRecorder, changed: Callable[[str], None]) -> None:
        self._handlers, self._address, self._events, self._changed = handlers, address, events, changed
        self._suspended: set[str] = set()
        self._suspensions = 0

    @contextmanager
    def suspended(self, uid: str) -> Iterator[None]:
        """Keep the results of a pod's probes as they are, because it is frozen and can't answer."""
        self._suspended.add(uid)
        self._suspensions += 1
        try:
            yield
        finally:
            self._suspended.discard(uid)

    def watch(self, pod: Object, observed: RuntimePodStatus, probes: dict[str, ContainerProbes]) -> None:
        """Keep one prober for each running container that has probes. probes: those of the pod by container ID."""
        running = {run.state.id: run for run in observed.running}
        for container_id in [i for i in probes if i not in running]:
            probes.pop(container_id).stop()
        for container_id, run in running.items():
            container = container_named(pod, run.state.name)
            if container_id in probes or container is None:
                continue
            if any(container.get(kind) for kind in KINDS):
                probes[container_id] = self._prober(pod, container, container_id, self._address(pod, observed))

    def _prober(self, pod: Object, container: Object, container_id: str, address: str) -> ContainerProbes:
        uid = uid_of(pod)

        async def check(probe: Object) -> HandlerResult | None:
            if uid in self._suspended:
                return None
            suspensions = self._suspensions
            answer = await self._handlers.probe(probe, container, container_id, address)
            return answer if answer.success or suspensions == self._suspensions else None

        def report(reason: str, message: str) -> None:
            container_event(self._events, pod, container["name"], "Warning", reason, message)

        return ContainerProbes(container, check, lambda: self._changed(uid), report, reported(pod, container_id))
