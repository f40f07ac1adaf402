"""Admission plugin DefaultTolerationSeconds: pods tolerate a node that is not ready or unreachable for five minutes."""

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

NOT_READY = "node.kubernetes.io/not-ready"

LOST = (NOT_READY, "node.kubernetes.io/unreachable")


def add_default_tolerations(cluster: ClusterView, a: Attributes) -> None:
    """Add tolerations, so that a pod stays for a while on a node that is not ready or unreachable."""
    spec = a.new["spec"]
    tolerations, seconds = list(spec.get("tolerations") or ()), cluster.config.timing.eviction_toleration
    missing = [
        key for key in LOST if not any(t.get("key") in (key, "", None) and t.get("effect") in ("NoExecute", "", None) for t in tolerations)
    ]
    added = [{"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": seconds} for key in missing]
    if added:
        spec["tolerations"] = [*tolerations, *added]


TOLERATIONS = (PluginStep("DefaultTolerationSeconds", add_default_tolerations, ("CREATE", "UPDATE"), ("", "pods")),)
