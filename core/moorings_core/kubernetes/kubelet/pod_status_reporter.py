"""Reports the statuses of pods: generated from what the runtime has and what the agent knows, written by the status manager.

Source: upstream's pkg/kubelet/kubelet_pods.go, generateAPIPodStatus.
"""

import time

from moorings_core.ports.objects import Object, uid_of

from .pod_devices import PodDevices
from .pod_metrics import PodMetrics
from .pod_state import PodSettings, PodState
from .pod_status import View, pod_status
from .runtime_pod_status import RuntimePodStatus
from .status_manager import StatusManager


class PodStatusReporter:
    """Reports on all pods of a node. states: what the agent knows of each, by uid."""

    def __init__(
        self, statuses: StatusManager, measures: PodMetrics, settings: PodSettings, states: dict[str, PodState], devices: PodDevices
    ) -> None:
        self._statuses, self._measures, self._settings, self._states = statuses, measures, settings, states
        self._devices = devices
        self.runtime_name = ""
        """The scheme of container ids"""

    def generate(self, pod: Object, observed: RuntimePodStatus, *, terminated: bool = False) -> Object:
        """Return the status of a pod. terminated: nothing of it will run again."""
        state = self._states[uid_of(pod)]
        view = View(
            observed,
            state.views,
            dict(state.waiting),
            state.memory,
            self._settings.addresses,
            self.runtime_name,
            time.time(),
            terminated,
            dict(state.messages),
            state.verdict,
            state.resizing,
            state.is_held,
            state.is_disrupted,
        )
        base = self._statuses.base(pod)
        return self._devices.with_devices(pod, pod_status(base, view), base["status"])

    def report(self, pod: Object, observed: RuntimePodStatus, *, terminated: bool = False) -> None:
        """Have the status of a pod written soon, if it has changed."""
        status = self.generate(pod, observed, terminated=terminated)
        self._measures.count(self._statuses.base(pod)["status"], status)
        self._statuses.want(pod, status)

    async def report_now(self, pod: Object, observed: RuntimePodStatus) -> None:
        """Write the status of a pod. Raises ApiError."""
        self.report(pod, observed)
        await self._statuses.flush(pod)

    async def report_end(self, pod: Object, observed: RuntimePodStatus) -> None:
        """Write the last status of a pod. Raises ApiError."""
        self.report(pod, observed, terminated=True)
        await self._statuses.flush(pod)
