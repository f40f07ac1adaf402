"""The workloads that have no pod now, but will: a change that looked only at pods would miss them. Pure."""

from collections.abc import Iterator, Mapping, Sequence

from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Object, status_of

from .pod_templates import makes_pods, pod_of


def idle_pods(workloads: Mapping[str, Sequence[Object]]) -> Iterator[tuple[ObjectName, Object]]:
    """Yield each CronJob, waiting Job and scaled-down workload with its next pod. workloads: by kind."""
    for kind, group in workloads.items():
        for workload in group:
            if makes_pods(kind, workload) and _is_idle(kind, workload):
                yield ObjectName.of(kind, workload, kind), pod_of(workload, "0" if kind == "StatefulSet" else "")


def _is_idle(kind: str, workload: Object) -> bool:
    if kind == "Job":
        return not status_of(workload).get("active")
    return kind == "CronJob" or workload["spec"].get("replicas") == 0
