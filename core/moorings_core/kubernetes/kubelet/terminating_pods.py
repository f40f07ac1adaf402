"""The end of pods: their containers stop, the last status is written, then what they hold is cleaned up.

Source: upstream's pkg/kubelet/kubelet.go, SyncTerminatingPod and SyncTerminatedPod.
"""

from collections.abc import Callable

from moorings_core.base.component_helpers.pod_claims import has_claims
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import PODS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.objects import Object, name_of, status_of, uid_of
from moorings_core.ports.runtime import RuntimeFailure, RuntimeUnreachable

from .pleg import PodLifecycleEventGenerator
from .pod_devices import PodDevices
from .pod_phase import has_ended
from .pod_state import PodSettings, PodState
from .pod_status_reporter import PodStatusReporter
from .runtime_pod_status import RuntimePodStatus
from .termination import Drain, Terminator
from .termination_message import read_termination_messages
from .volumes.volume_manager import VolumeManager


class TerminatingPods:
    """Brings pods of one node to their end."""

    def __init__(
        self,
        client: Client,
        terminator: Terminator,
        observer: PodLifecycleEventGenerator,
        reporter: PodStatusReporter,
        volumes: VolumeManager,
        devices: PodDevices,
        settings: PodSettings,
        events: EventRecorder,
        drain: Callable[[Object, RuntimePodStatus, float], Drain | None],
    ) -> None:
        """drain(pod, observed, grace) returns what the stop signal of a pod waits for, if anything."""
        self._client, self._terminator, self._observer, self._reporter = client, terminator, observer, reporter
        self._volumes, self._settings, self._events, self._drain = volumes, settings, events, drain
        self._devices = devices

    async def wind_down(self, pod: Object, observed: RuntimePodStatus, state: PodState) -> None:
        """Stop what still runs of a pod that has come to its end; its containers stay for their logs until it is deleted.

        Its volumes go only once the API has its last status: after a crash before that it might run again. Of an evicted pod everything
        goes, also while the API server is away: the node needs the room.
        """
        if observed.running:
            given = float(pod["spec"].get("terminationGracePeriodSeconds", 30))
            grace = given if state.grace is None else state.grace
            if drain := self._drain(pod, observed, grace):  # no deletion tells its Services
                state.is_held = True
                self._reporter.report(pod, observed)
            observed = await self._stop(pod, observed, state, grace, drain)
        state.stop_probes()
        uid, reason = uid_of(pod), state.verdict[0] if state.verdict else status_of(pod).get("reason")
        try:
            await self._release_devices(pod, observed)
            if observed.runs or not has_ended(pod):  # else whatever is known of it is said
                await self._reporter.report_end(pod, observed)
        finally:
            if reason == "Evicted":
                await self._terminator.end(uid, keep=False)
                state.removed.set()
        if reason != "Evicted":
            await self._terminator.end(uid, keep=True)
            await self._volumes.unmount(uid)

    async def terminate(self, pod: Object, observed: RuntimePodStatus, state: PodState) -> None:
        """End a deleted pod: its last status, then its clean-up. Its object is still to be deleted."""
        grace = deletion_grace(pod)
        observed = await self._stop(pod, observed, state, grace, self._drain(pod, observed, grace))
        await self._release_devices(pod, observed)
        await self._reporter.report_end(pod, observed)
        await self._terminator.end(uid_of(pod), keep=False)

    async def hold(self, pod: Object, state: PodState) -> None:
        """Stop the containers of a pod that goes on, with its grace period; they start again without a back-off.

        Raises ApiError, RuntimeFailure.
        """
        observed = await self._observer.observe(uid_of(pod))
        if any(run.unknown for runs in observed.runs.values() for run in runs):
            raise RuntimeFailure("UNKNOWN", f"the runtime can't tell whether the containers of pod {name_of(pod)} run")
        if not observed.running:
            return
        state.memory.replaced |= {run.state.id for run in observed.running}
        state.is_held = True
        try:
            await self._reporter.report_now(pod, observed)
            await self._stop(pod, observed, state, float(pod["spec"].get("terminationGracePeriodSeconds", 30)))
        finally:
            state.is_held = False

    async def delete(self, pod: Object) -> None:
        """Take the object of an ended pod out of the API. Raises ApiError; it may stay, for its finalizers."""
        metadata = pod["metadata"]
        try:
            await self._client.delete(PODS, metadata["name"], metadata["namespace"], uid=metadata["uid"], grace=0)
        except NotFound:
            return
        except ApiError as error:
            if error.code != 409:
                raise

    async def read_last_words(self, pod: Object, observed: RuntimePodStatus, state: PodState) -> None:
        """Read the termination messages of containers that have ended."""
        files = self._volumes.pod_directory(uid_of(pod)) / "containers"
        await read_termination_messages(pod, observed, files, self._settings.log_directory(pod), state.messages)

    async def _release_devices(self, pod: Object, observed: RuntimePodStatus) -> None:
        """Unprepare claims before the last status, which lets other pods have their devices. The sandbox may hold some, too."""
        if not has_claims(pod):
            return
        await self._terminator.end(uid_of(pod), keep=True)
        try:
            await self._devices.unprepare(uid_of(pod), pod)
        except (MooringsError, OSError):
            self._reporter.report(pod, observed)  # it may wait long for its driver, and must not be Ready meanwhile
            raise

    async def _stop(
        self, pod: Object, observed: RuntimePodStatus, state: PodState, grace: float, drain: Drain | None = None
    ) -> RuntimePodStatus:
        """Stop what runs of a pod, and return what the runtime has then. Until then its readiness is followed: it may still serve."""
        uid = uid_of(pod)
        state.stop_probes("startupProbe", "livenessProbe")
        state.ending = observed
        try:
            await self._terminator.stop_all(pod, observed, grace, drain)
        except RuntimeUnreachable:
            raise  # its restart ends no pod
        except RuntimeFailure as error:
            self._events.event(pod, "Warning", "FailedKillPod", f"error killing pod: {error}")
            raise
        finally:
            state.ending = None
        state.stop_probes()
        stopped = await self._observer.observe(uid)
        if stopped.running:  # the runtime started one late, after it was asked what there is to stop
            await self._terminator.end(uid, keep=True)
            stopped = await self._observer.observe(uid)
        await self.read_last_words(pod, stopped, state)
        return stopped


def deletion_grace(pod: Object) -> float:
    """Return the seconds that a deleted pod has to end."""
    return float(pod["metadata"].get("deletionGracePeriodSeconds") or 0)
