"""Admission plugins NodeDeclaredFeatureValidator and PodResizeValidator: what the node of a running pod can change."""

from moorings_core.base.component_helpers.node_features import missing_features, required_for_update
from moorings_core.base.component_helpers.resource_lists import ZERO, parse_resources, total_pod_resources
from moorings_core.base.values.quantity import to_int, to_milli
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Key, Object, labels_of, name_of, status_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep


def check_features(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a change of a pod that needs a feature which its node does not declare. Raises Forbidden."""
    if not _changes_on_a_node(a):
        return
    needed = required_for_update((a.old or {})["spec"], a.new["spec"])
    missing = missing_features(needed, _node_of(cluster, a)) if needed else []
    if missing:
        name = a.new["spec"]["nodeName"]
        raise a.forbidden(f'pod update requires features {", ".join(missing)} which are not available on node "{name}"')


def check_resize(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to resize a pod beyond its node's allocatable resources: waiting would not help. Raises Forbidden."""
    if not _changes_on_a_node(a):
        return
    node = _node_of(cluster, a)
    system = labels_of(node).get("kubernetes.io/os", "linux")
    if system != "linux":
        why = f'pod resize is only supported on linux nodes, node "{name_of(node)}" is "{system}"'
        raise _refused(a, why, "UnsupportedPlatform")
    room, wanted = parse_resources(status_of(node).get("allocatable")), total_pod_resources(a.new, "requests", overhead=True)
    lacking = [
        f"{resource}, requested: {whole(str(wanted[resource]))}, allocatable: {whole(str(room.get(resource, ZERO)))}"
        for resource, whole in (("cpu", to_milli), ("memory", to_int))
        if resource in wanted and wanted[resource].value > room.get(resource, ZERO).value
    ]
    if lacking:
        raise _refused(a, f"node didn't have enough allocatable resources: {'; '.join(lacking)}", "NodeCapacity")


def _changes_on_a_node(a: Attributes) -> bool:
    """Whether the spec of a scheduled pod changes."""
    changed = a.old is not None and a.old["metadata"].get("generation") != a.new["metadata"].get("generation")
    return changed and bool(a.new["spec"].get("nodeName"))


def _node_of(cluster: ClusterView, a: Attributes) -> Object:
    name = a.new["spec"]["nodeName"]
    node = cluster.cache.collection("", "nodes").get(Key("", name))
    if node is None:
        raise a.forbidden(f'node "{name}" not found')
    return node.object


def _refused(a: Attributes, why: str, cause: str) -> Forbidden:
    error = a.forbidden(why)
    error.details = {**error.details, "causes": [{"reason": cause}]}
    return error


FEATURES = (PluginStep("NodeDeclaredFeatureValidator", check_features, ("UPDATE",), ("", "pods"), ("", "resize")),)

RESIZES = (PluginStep("PodResizeValidator", check_resize, ("UPDATE",), ("", "pods"), ("resize",)),)
