"""The Nodes and Pods that the rows of a trace stand for. Pure."""

from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, PODS
from moorings_core.ports.objects import Object

from .trace import Row

NAMESPACE = "trace"
DEFAULT_PODS = 110


def node_of(row: Row, name: str) -> Object:
    """Return one machine of a row."""
    labels = {"kubernetes.io/hostname": name, **dict(row.labels)}
    return {
        "metadata": {"name": name, "labels": labels},
        "spec": {},
        "status": {"allocatable": {PODS: str(DEFAULT_PODS)} | _quantities(row)},
    }


def pod_spec(row: Row, *, preempts: bool = True) -> Object:
    """Return the spec that all tasks of a job share."""
    spec = {"containers": [{"name": "task", "resources": {"requests": _quantities(row)}}], "priority": row.priority}
    return spec | {"nodeSelector": dict(row.labels)} | ({} if preempts else {"preemptionPolicy": "Never"})


def pod_of(spec: Object, number: int) -> Object:
    """Return a task; its name is its number."""
    return {"metadata": {"name": str(number), "namespace": NAMESPACE, "uid": str(number)}, "spec": spec}


def _quantities(row: Row) -> dict[str, str]:
    return {name: f"{value}m" if name == CPU else str(value) for name, value in row.resources}
