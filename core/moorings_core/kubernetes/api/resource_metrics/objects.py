"""NodeMetrics and PodMetrics. Source: Kubernetes' reference of metrics.k8s.io/v1beta1; metrics-server's pkg/api/pod.go."""

from moorings_core.base.scheme.kinds import Kind
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, Resource, key_of
from moorings_core.ports.timestamps import now

from .samples import NodeUsage, Usage

GROUP = "metrics.k8s.io"
VERSION = "v1beta1"
VERBS = ("get", "list")
NODE_METRICS = Resource(GROUP, VERSION, "nodes", "NodeMetrics", False)
POD_METRICS = Resource(GROUP, VERSION, "pods", "PodMetrics", True)
KINDS = (Kind(NODE_METRICS, "", VERBS), Kind(POD_METRICS, "", VERBS))


def node_metrics(node: Object, usage: NodeUsage) -> Object | None:
    """Return the metrics of a node, or None if they are unknown."""
    if usage.node is None:
        return None
    return _head(NODE_METRICS, node, usage.node) | {"usage": _quantities(usage.node)}


def pod_metrics(pod: Object, usage: NodeUsage) -> Object | None:
    """Return the metrics of a pod from the usage of its own node, or None if they are unknown."""
    containers = usage.pods.get(key_of(pod))
    if not containers:
        return None
    earliest = min(containers.values(), key=lambda container: container.at)
    entries = [{"name": name, "usage": _quantities(containers[name])} for name in sorted(containers)]
    return _head(POD_METRICS, pod, earliest) | {"containers": entries}


def _head(resource: Resource, subject: Object, usage: Usage) -> Object:
    metadata = {field: value for field, value in subject["metadata"].items() if field in ("name", "namespace", "labels")}
    return {
        "kind": resource.kind,
        "apiVersion": resource.api_version,
        "metadata": metadata | {"creationTimestamp": now()},
        "timestamp": timestamps.unix_stamp(usage.at),
        "window": f"{usage.window:.3f}s",
    }


def _quantities(usage: Usage) -> dict[str, str]:
    return {"cpu": f"{round(usage.cores * 1e9)}n", "memory": f"{usage.memory_bytes // 1024}Ki"}
