"""The next actions for one pod (upstream's computePodActions): which sandbox and containers to create, start or kill. Pure.

Init containers run in order, each to its end; sidecars (restartPolicy Always) must have started; then all containers are started.
What ended is started again as the restart policy says, later each time. Source: upstream's pod lifecycle.
"""

import datetime
from collections.abc import Mapping
from dataclasses import dataclass, field

from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.restart_policy import should_restart
from moorings_core.base.component_helpers.sidecars import is_sidecar
from moorings_core.ports.objects import Object, status_of

from .restart_all_containers import WAITING_TEXT
from .runtime_pod_status import ContainerRun, RuntimePodStatus

BACKOFF_RESET = 600.0
"""A container that ran this long starts without delay again (seconds)."""


@dataclass(frozen=True, slots=True)
class CreateSandbox:
    """Make the pod's sandbox."""

    attempt: int


@dataclass(frozen=True, slots=True)
class StartContainer:
    """Run a container for the attempt-th time."""

    name: str
    attempt: int


@dataclass(frozen=True, slots=True)
class KillContainer:
    """End a run: probes say it is not well, or the runtime can't say whether it runs.

    grace: seconds, where the probe has its own; None: what the pod gives.
    """

    id: str
    name: str
    reason: str
    grace: float | None = None


Operation = CreateSandbox | StartContainer | KillContainer


@dataclass(frozen=True, slots=True)
class ProbeView:
    """What probes say of one run: None: not known yet."""

    started: bool | None = None
    ready: bool | None = None
    alive: bool | None = None


@dataclass(slots=True)
class RestartHistory:
    """What the agent remembers of a pod between looks: how often each container failed in a row, and until when it waits."""

    failures: dict[str, int] = field(default_factory=dict)
    counted: dict[str, str] = field(default_factory=dict)
    not_before: dict[str, float] = field(default_factory=dict)
    replaced: set[str] = field(default_factory=set)
    """ids of runs that were ended to start again at once, with other resources or another volume"""


@dataclass(frozen=True, slots=True)
class PodActions:
    """What to do now, and when to look again (seconds; None: when something happens)."""

    operations: tuple[Operation, ...] = ()
    after: float | None = None
    delayed: tuple[str, ...] = ()
    """The containers that are started again later, because they failed"""


def finished_phase(pod: Object, observed: RuntimePodStatus) -> str:
    """Return Succeeded or Failed once none of the pod's own work will run again, else ""; sidecars may still run."""
    spec = pod["spec"]
    policy = spec.get("restartPolicy", "Always")
    for container in spec.get("initContainers") or ():
        run = observed.latest(container["name"])
        code = run.detail.exit_code if run is not None and run.exited else 0
        if code and not is_sidecar(container) and not should_restart(container, policy, code):
            return "Failed"
    runs = [observed.newest(c["name"]) for c in spec["containers"]]
    if any(run is None or not run.exited for run in runs):
        return ""
    codes = [run.detail.exit_code for run in runs if run is not None]
    if any(should_restart(container, policy, code) for container, code in zip(spec["containers"], codes, strict=True)):
        return ""
    return "Failed" if any(codes) else "Succeeded"


def deadline_left(pod: Object, now: float) -> float | None:
    """Return the seconds until the pod has been active for too long, None where nothing limits it."""
    seconds, start = pod["spec"].get("activeDeadlineSeconds"), status_of(pod).get("startTime")
    if seconds is None or start is None:
        return None
    return datetime.datetime.fromisoformat(start).timestamp() + float(seconds) - now


def compute_pod_actions(
    pod: Object,
    observed: RuntimePodStatus,
    probes: Mapping[str, ProbeView],
    memory: RestartHistory,
    backoff: Backoff,
    now: float,
) -> PodActions:
    """Return the next operations for a pod that is to run; memory is brought up to date."""
    if observed.sandbox is None:
        attempt = max((s.attempt + 1 for s in observed.sandboxes), default=0)
        return PodActions((CreateSandbox(attempt),))
    over = [KillContainer(r.state.id, r.state.name, f"{WAITING_TEXT}: {r.state.name}", 0) for r in observed.running if observed.is_over(r)]
    if over:
        return PodActions(tuple(over))
    planner = _Planner(observed, probes, memory, backoff, now)
    planner.pod(pod["spec"])
    return PodActions(tuple(planner.operations), min(planner.waits.values(), default=None), tuple(planner.waits))


class _Planner:
    """Computes the actions for a pod with a running sandbox."""

    def __init__(
        self, observed: RuntimePodStatus, probes: Mapping[str, ProbeView], memory: RestartHistory, backoff: Backoff, now: float
    ) -> None:
        self._observed, self._probes, self._memory, self._backoff, self._now = observed, probes, memory, backoff, now
        self.operations: list[Operation] = []
        self.waits: dict[str, float] = {}

    def pod(self, spec: Object) -> None:
        """Plan all containers. Once a regular one has been started, initial ones hold nobody up any more."""
        for container in spec.get("ephemeralContainers") or ():
            if self._observed.newest(container["name"]) is None:
                self.operations.append(StartContainer(container["name"], 0))
        initialized = any(self._observed.latest(c["name"]) for c in spec["containers"])
        policy = spec.get("restartPolicy", "Always")
        done = True
        for container in spec.get("initContainers") or ():
            if is_sidecar(container):
                done = self._sidecar(container)
            elif not initialized:
                done = self._initial(container, policy)
            if not initialized and not done:
                return
        for container in spec["containers"]:
            self._regular(container, policy)

    def _sidecar(self, container: Object) -> bool:
        """Plan a sidecar; return whether it has started."""
        self._regular(container, "Always")
        run = self._observed.latest(container["name"])
        if run is None or not run.running:
            return False
        view = self._probes.get(run.state.id, ProbeView())
        return bool(view.started) if container.get("startupProbe") else True

    def _initial(self, container: Object, policy: str) -> bool:
        """Plan a container that runs to its end; return whether it got there."""
        run = self._observed.latest(container["name"])
        if run is not None and run.exited and run.detail.exit_code == 0:
            return True
        self._restart(container, run, policy)
        return False

    def _regular(self, container: Object, policy: str) -> None:
        run = self._observed.latest(container["name"])
        if run is not None and run.running:
            self._check(container, run)
        else:
            ended = run or self._observed.newest(container["name"])
            always = (container.get("restartPolicy") or policy) == "Always"
            self._restart(container, None if always and run is None else ended, policy)

    def _check(self, container: Object, run: ContainerRun) -> None:
        """Kill a run that its probes have given up."""
        view = self._probes.get(run.state.id, ProbeView())
        if view.alive is not False:
            return
        word = "startup" if view.started is False else "liveness"
        probe = container.get(f"{word}Probe") or {}
        reason = f"Container {container['name']} failed {word} probe, will be restarted"
        self.operations.append(KillContainer(run.state.id, container["name"], reason, probe.get("terminationGracePeriodSeconds")))

    def _restart(self, container: Object, run: ContainerRun | None, policy: str) -> None:
        """Start a container that does not run, if its policy or the pod's says so and its delay is over."""
        name: str = container["name"]
        if run is not None and run.running:
            return
        if run is not None and run.unknown:
            reason = f'Container {name} is in "unknown" state, try killing it before restart'
            self.operations.append(KillContainer(run.state.id, name, reason))
            return
        if run is not None and run.exited and run.state.id in self._memory.replaced:
            self.operations.append(StartContainer(name, self._observed.attempts(name)))
            return
        if run is not None and run.exited:
            if not should_restart(container, policy, run.detail.exit_code):
                return
            self._count(name, run)
        if run is None and self._observed.cause is not None and self._observed.cause.state.name == name:
            self._count(name, self._observed.cause)
        wait = self._memory.not_before.get(name, 0.0) - self._now
        if wait > 0:
            self.waits[name] = wait
            return
        self.operations.append(StartContainer(name, self._observed.attempts(name)))

    def _count(self, name: str, run: ContainerRun) -> None:
        """Note an ended run once: the first restart is immediate, the next ones wait twice as long each time."""
        memory, backoff = self._memory, self._backoff
        if memory.counted.get(name) == run.state.id:
            return
        memory.counted[name] = run.state.id
        if run.detail.started and run.detail.finished - run.detail.started > BACKOFF_RESET:  # one that can't be started has no start
            memory.failures[name] = 0
        failures = memory.failures.get(name, 0)
        memory.failures[name] = failures + 1
        if failures:
            memory.not_before[name] = run.detail.finished + backoff.delay(failures)
