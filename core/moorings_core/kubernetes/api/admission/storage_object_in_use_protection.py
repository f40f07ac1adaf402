"""Admission plugin StorageObjectInUseProtection: finalizers that protect volumes, claims and classes in use."""

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

PROTECTION = {
    "persistentvolumes": "kubernetes.io/pv-protection",
    "persistentvolumeclaims": "kubernetes.io/pvc-protection",
    "volumeattributesclasses": "kubernetes.io/vac-protection",
}


def add_protection_finalizer(cluster: ClusterView, a: Attributes) -> None:
    """Add the finalizer that protects volumes and claims in use."""
    finalizer, metadata = PROTECTION[a.resource.plural], a.new["metadata"]
    given = metadata.get("finalizers") or []
    if finalizer not in given:
        metadata["finalizers"] = [*given, finalizer]


PROTECTED = (
    PluginStep("StorageObjectInUseProtection", add_protection_finalizer, ("CREATE",), ("", "persistentvolumeclaims")),
    PluginStep("StorageObjectInUseProtection", add_protection_finalizer, ("CREATE",), ("", "persistentvolumes")),
    PluginStep("StorageObjectInUseProtection", add_protection_finalizer, ("CREATE",), ("storage.k8s.io", "volumeattributesclasses")),
)
