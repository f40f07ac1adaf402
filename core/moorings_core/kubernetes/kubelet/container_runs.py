"""Finds the run of a container that a client means: for its log, for exec and for port-forwarding."""

from dataclasses import dataclass
from pathlib import Path

from moorings_core.ports.errors import BadRequest, NotFound
from moorings_core.ports.objects import Object, name_of, uid_of
from moorings_core.ports.runtime import Runtime, RuntimeFailure

from .pleg import PodLifecycleEventGenerator
from .pod_state import PodSettings
from .runtime_pod_status import ContainerRun, RuntimePodStatus
from .status_manager import StatusManager

PULLS = {"ErrImagePull": "image can't be pulled", "ImagePullBackOff": "trying and failing to pull image"}
"""The error for a container that waits for its image; for all other waits it is the reason itself"""


@dataclass(frozen=True, slots=True)
class ContainerRunLog:
    """A run of a container as clients ask for it."""

    container: str
    log: Path


class ContainerRuns:
    """What the runtime has of containers and sandboxes, by the names of the API."""

    def __init__(self, runtime: Runtime, observer: PodLifecycleEventGenerator, statuses: StatusManager, settings: PodSettings) -> None:
        self._runtime, self._observer, self._statuses, self._settings = runtime, observer, statuses, settings

    async def container_id(self, pod: Object, container: str) -> str:
        """Return the id of a container's latest run. Raises NotFound."""
        run = (await self._observer.observe(uid_of(pod))).latest(container)
        if run is None:
            raise NotFound(f'container "{container}" in pod "{name_of(pod)}" is not available')
        return run.state.id

    async def sandbox_id(self, pod: Object) -> str:
        """Return the id of a pod's living sandbox. Raises NotFound."""
        observed = await self._observer.observe(uid_of(pod))
        if observed.sandbox is None:
            raise NotFound(f'pod "{name_of(pod)}" is not running')
        return observed.sandbox.id

    async def find(self, pod: Object, container: str, previous: bool) -> ContainerRunLog:
        """Return a container's latest run, or the one before. Raises BadRequest."""
        observed = await self._observer.observe(uid_of(pod))
        run = run_of(pod, self._statuses.base(pod)["status"], observed, container, previous=previous)
        return ContainerRunLog(run.state.id, self._settings.log_directory(pod) / f"{container}/{run.state.attempt}.log")

    async def is_running(self, run: ContainerRunLog) -> bool:
        """Whether a run goes on."""
        try:
            return (await self._runtime.inspect(run.container)).state == "running"
        except RuntimeFailure as error:
            return error.code != "NOT_FOUND"  # a runtime that is restarted ends no container


def run_of(pod: Object, status: Object, observed: RuntimePodStatus, container: str, *, previous: bool) -> ContainerRun:
    """Return a container's latest run that has begun, or the one before. status: the pod's. Raises BadRequest.

    A container that waits for its next run has its last one behind it: that is the previous one where there is no other.
    Source: upstream's pkg/kubelet/kubelet_pods.go, validateContainerLogStatus.
    """
    where = f'container "{container}" in pod "{name_of(pod)}"'
    every = [s for kind in ("c", "initC", "ephemeralC") for s in status.get(f"{kind}ontainerStatuses") or ()]
    waiting = next((s["state"].get("waiting") for s in every if s["name"] == container), None)
    latest, before = observed.latest(container), observed.previous(container)
    begun = latest if latest is not None and (latest.running or latest.exited or latest.unknown) else None
    if previous:
        if (found := before or (begun if waiting else None)) is None:
            raise BadRequest(f"previous terminated {where} not found")
        return found
    if (found := begun or before) is None:
        reason = (waiting or {}).get("reason") or "ContainerCreating"
        raise BadRequest(f"{where} is waiting to start: {PULLS.get(reason, reason)}")
    return found
