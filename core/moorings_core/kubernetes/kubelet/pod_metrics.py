"""Pod and container metrics for /metrics, under the kubelet's names. Source: upstream's pkg/kubelet/metrics/metrics.go."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator

from moorings_core.base.monitoring.metrics import HistogramFamily, Metric
from moorings_core.ports.objects import Object, status_of

TYPES = {
    "containerStatuses": "container",
    "initContainerStatuses": "init_container",
    "ephemeralContainerStatuses": "ephemeral_container",
}


class PodMetrics:
    """Counts what begins and ends, as the statuses of pods say."""

    def __init__(self, pods: Callable[[], Iterable[Object]], node: str) -> None:
        self._pods = pods
        self._node = node
        self.relists = HistogramFamily("kubelet_pleg_relist_duration_seconds", "Time to list the runtime's pods")
        self._started: Counter[str] = Counter()
        self._ended: Counter[tuple[str, str, str]] = Counter()

    def count(self, before: Object, after: Object) -> None:
        """Count the runs of containers that have begun or ended between two statuses of a pod."""
        for field, kind in TYPES.items():
            old, new = before.get(field) or (), after.get(field) or ()
            self._started[kind] += len(_begun(new) - _begun(old))
            known = {end.get("containerID") for end in _ends(old)}
            ended = {end["containerID"]: end for end in _ends(new) if end.get("containerID")}
            self._ended.update((kind, str(end["exitCode"]), end["reason"]) for run, end in ended.items() if run not in known)

    def values(self) -> Iterator[Metric]:
        """Yield them."""
        running = [status for pod in self._pods() if (status := status_of(pod)).get("phase") == "Running"]
        alive = sum("running" in c["state"] for status in running for field in TYPES for c in status.get(field) or ())
        yield Metric("kubelet_node_name", "Always 1, with the node's name as a label", (("node", self._node),), 1, "gauge")
        yield from self.relists.samples()
        yield Metric("kubelet_running_pods", "Pods that run", (), len(running), "gauge")
        yield Metric("kubelet_running_containers", "Containers that run", (("container_state", "running"),), alive, "gauge")
        for kind, count in list(self._started.items()):
            yield Metric("kubelet_started_containers", "Containers that were started", (("container_type", kind),), count)
        for (kind, code, reason), count in list(self._ended.items()):
            labels = (("container_type", kind), ("exit_code", code), ("reason", reason))
            yield Metric("kubelet_terminated_containers", "Containers that have ended", labels, count)


def _begun(statuses: Iterable[Object]) -> set[str]:
    """Return the runs that statuses know of: a short one may never be seen running."""
    return {s["containerID"] for s in statuses if "containerID" in s} | {end.get("containerID", "") for end in _ends(statuses)} - {""}


def _ends(statuses: Iterable[Object]) -> Iterator[Object]:
    """Yield how the runs ended that a status tells of."""
    yield from (end for s in statuses for state in (s["state"], s.get("lastState") or {}) if (end := state.get("terminated")))
