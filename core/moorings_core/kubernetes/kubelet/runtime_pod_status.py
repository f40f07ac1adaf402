"""The state of one pod in the container runtime: its sandboxes and the runs of its containers."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.ports.runtime import ContainerDetail, ContainerState, SandboxState

NAME = "io.kubernetes.pod.name"
NAMESPACE = "io.kubernetes.pod.namespace"
CONTAINER = "io.kubernetes.container.name"


@dataclass(frozen=True, slots=True)
class ContainerRun:
    """One run of a container."""

    state: ContainerState
    detail: ContainerDetail

    @property
    def running(self) -> bool:
        """Whether it runs now."""
        return self.detail.state == "running"

    @property
    def exited(self) -> bool:
        """Whether it ran and ended."""
        return self.detail.state == "exited"

    @property
    def unknown(self) -> bool:
        """Whether it may run: the runtime was restarted and can't reach it."""
        return self.detail.state == "unknown"


@dataclass(frozen=True, slots=True)
class RuntimePodStatus:
    """A pod's sandboxes, newest first, and the runs of each container, newest first."""

    sandboxes: Sequence[SandboxState] = ()
    runs: Mapping[str, Sequence[ContainerRun]] = field(default_factory=dict)
    addresses: tuple[str, ...] = ()
    cause: ContainerRun | None = None
    """The run whose end started all `renewed` containers again, see restart_all"""
    renewed: frozenset[str] = frozenset()

    @property
    def sandbox(self) -> SandboxState | None:
        """The running sandbox, or None."""
        return next((s for s in self.sandboxes if s.ready), None)

    def latest(self, container: str) -> ContainerRun | None:
        """Return the newest run of a container in the living sandbox, or the newest at all when none lives; not one that is over."""
        runs = [run for run in self.runs.get(container, ()) if not self.is_over(run)]
        living = self.sandbox
        if living is None:
            return runs[0] if runs else None
        return next((run for run in runs if run.state.sandbox == living.id), None)

    def newest(self, container: str) -> ContainerRun | None:
        """Return the newest run of a container in whatever sandbox; not one that is over."""
        return next((run for run in self.runs.get(container, ()) if not self.is_over(run)), None)

    def is_over(self, run: ContainerRun) -> bool:
        """Whether all containers were started again since a run was made."""
        return self.cause is not None and run.state.name in self.renewed and run.state.created <= self.cause.detail.finished

    def previous(self, container: str) -> ContainerRun | None:
        """Return the newest run that ended and is not the latest."""
        latest = self.latest(container)
        runs = self.runs.get(container, ())
        return next((run for run in runs if run is not latest and run.exited), None)

    def attempts(self, container: str) -> int:
        """Return the number of the next run."""
        runs = self.runs.get(container, ())
        return max((run.state.attempt + 1 for run in runs), default=0)

    @property
    def running(self) -> list[ContainerRun]:
        """Every container that runs."""
        return [run for runs in self.runs.values() for run in runs if run.running]
