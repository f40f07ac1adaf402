"""Priority: resolves the priority class of a pod or a PodGroup, and allows one global default class at most."""

from moorings_core.ports.objects import Key, Object, name_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep


def resolve(cluster: ClusterView, a: Attributes) -> None:
    """Give a new pod the priority and the preemption policy of its class. Raises Forbidden."""
    spec = a.new["spec"]
    chosen = _chosen(cluster, a, spec.get("priorityClassName") or "")
    if chosen is not None:
        spec["priorityClassName"] = name_of(chosen)
    value = chosen["value"] if chosen else 0
    policy = chosen.get("preemptionPolicy", "PreemptLowerPriority") if chosen else "PreemptLowerPriority"
    computed = "must not be provided in pod spec; priority admission controller computed"
    if spec.get("priority", value) != value:
        raise a.forbidden(f"the integer value of priority ({spec['priority']}) {computed} {value} from the given PriorityClass name")
    if spec.get("preemptionPolicy", policy) != policy:
        text = f"the string value of PreemptionPolicy ({spec['preemptionPolicy']}) {computed} {policy} from the given PriorityClass name"
        raise a.forbidden(text)
    spec["priority"], spec["preemptionPolicy"] = value, policy


def resolve_of_group(cluster: ClusterView, a: Attributes) -> None:
    """Give a new PodGroup the priority of its class. Raises Forbidden."""
    spec = a.new["spec"]
    chosen = _chosen(cluster, a, spec.get("priorityClassName") or "")
    value = chosen["value"] if chosen else 0
    if spec.get("priority", value) != value:
        computed = f"must match the priority computed ({value}) based on the priority class set in the spec"
        raise a.forbidden(f"priority set in the pod group ({spec['priority']}) {computed}")
    spec |= {"priority": value} | ({"priorityClassName": name_of(chosen)} if chosen else {})


def restore_priority(cluster: ClusterView, a: Attributes) -> None:
    """Restore the priority that an update left out."""
    spec, old = a.new["spec"], (a.old or {}).get("spec", {})
    for field in ("priority", "preemptionPolicy"):
        if spec.get(field) is None and old.get(field) is not None:
            spec[field] = old[field]


def check_global_default(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a second class with globalDefault."""
    default = _default(cluster) if a.new.get("globalDefault") else None
    if default is not None and (a.operation == "CREATE" or name_of(default) != a.key.name):
        raise a.forbidden(f"PriorityClass {name_of(default)} is already marked as default. Only one default can exist")


def _chosen(cluster: ClusterView, a: Attributes, name: str) -> Object | None:
    if not name:
        return _default(cluster)
    found = cluster.cache.collection("scheduling.k8s.io", "priorityclasses").get(Key("", name))
    if found is None:
        raise a.forbidden(f"no PriorityClass with name {name} was found")
    return found.object


def _default(cluster: ClusterView) -> Object | None:
    classes = cluster.cache.collection("scheduling.k8s.io", "priorityclasses").select()
    return min((s.object for s in classes if s.object.get("globalDefault")), key=lambda c: c["value"], default=None)


MUTATE = (
    PluginStep("Priority", resolve_of_group, ("CREATE",), ("scheduling.k8s.io", "podgroups")),
    PluginStep("Priority", resolve, ("CREATE",), ("", "pods")),
    PluginStep("Priority", restore_priority, ("UPDATE",), ("", "pods")),
)
VALIDATE = (PluginStep("Priority", check_global_default, ("CREATE", "UPDATE"), ("scheduling.k8s.io", "priorityclasses")),)
