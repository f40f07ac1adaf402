"""Admission plugin TaintNodesByCondition: new nodes are not ready."""

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

NOT_READY = "node.kubernetes.io/not-ready"


def taint_not_ready(cluster: ClusterView, a: Attributes) -> None:
    """Taint a new node as not ready."""
    spec = a.new.setdefault("spec", {})
    taints = spec.get("taints") or []
    if not any(t.get("key") == NOT_READY and t.get("effect") == "NoSchedule" for t in taints):
        spec["taints"] = [*taints, {"key": NOT_READY, "effect": "NoSchedule"}]


TAINTS = (PluginStep("TaintNodesByCondition", taint_not_ready, ("CREATE",), ("", "nodes")),)
