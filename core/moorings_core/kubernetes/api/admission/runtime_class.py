"""Admission plugin RuntimeClass: the overhead and the scheduling constraints of a pod's RuntimeClass."""

from collections.abc import Mapping

from moorings_core.base.values import quantity
from moorings_core.ports.objects import Key, Object

from .attributes import Attributes
from .plugin import ClusterView, PluginStep


def apply_runtime_class(cluster: ClusterView, a: Attributes) -> None:
    """Give a pod the overhead and the scheduling constraints of its RuntimeClass. Raises Forbidden."""
    spec, found = a.new["spec"], _runtime(cluster, a)
    if found is None:
        return
    overhead = (found.get("overhead") or {}).get("podFixed")
    if overhead is not None:
        if spec.get("overhead") and not _same(overhead, spec["overhead"]):
            raise a.forbidden("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")
        spec["overhead"] = dict(overhead)
    scheduling = found.get("scheduling") or {}
    selector = dict(spec.get("nodeSelector") or {})
    for key, value in (scheduling.get("nodeSelector") or {}).items():
        if selector.setdefault(key, value) != value:
            pair = f"runtimeClass.scheduling.nodeSelector[{key}] = {value}; pod.spec.nodeSelector[{key}] = {selector[key]}"
            raise a.forbidden(f"conflict: {pair}")
    if selector:
        spec["nodeSelector"] = selector
    wanted = [t for t in scheduling.get("tolerations") or () if t not in (spec.get("tolerations") or ())]
    if wanted:
        spec["tolerations"] = [*(spec.get("tolerations") or ()), *wanted]


def check_overhead(cluster: ClusterView, a: Attributes) -> None:
    """Refuse an overhead that is not the class's."""
    given, found = a.new["spec"].get("overhead"), _runtime(cluster, a)
    wanted = ((found or {}).get("overhead") or {}).get("podFixed")
    if wanted is not None and not _same(wanted, given or {}):
        raise a.forbidden("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")
    if wanted is None and given is not None:
        raise a.forbidden("pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")


def _runtime(cluster: ClusterView, a: Attributes) -> Object | None:
    name = a.new["spec"].get("runtimeClassName")
    if name is None:
        return None
    found = cluster.cache.collection("node.k8s.io", "runtimeclasses").get(Key("", name))
    if found is None:
        raise a.forbidden(f'pod rejected: RuntimeClass "{name}" not found')
    return found.object


def _same(a: Mapping[str, str], b: Mapping[str, str]) -> bool:
    return a.keys() == b.keys() and all(quantity.compare(a[k], b[k]) == 0 for k in a)


MUTATE = (PluginStep("RuntimeClass", apply_runtime_class, ("CREATE",), ("", "pods")),)

VALIDATE = (PluginStep("RuntimeClass", check_overhead, ("CREATE",), ("", "pods")),)
