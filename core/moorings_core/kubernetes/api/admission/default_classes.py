"""Admission plugins DefaultStorageClass and DefaultIngressClass: the class that is marked as default, for objects that name none."""

from moorings_core.base.component_helpers.storage_class import DEFAULT, asks_for_class
from moorings_core.ports.objects import annotations_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep

INGRESS_DEFAULT = "ingressclass.kubernetes.io/is-default-class"

INGRESS_CLASS = "kubernetes.io/ingress.class"


def default_storage(cluster: ClusterView, a: Attributes) -> None:
    """Give a claim the default class."""
    spec = a.new["spec"]
    if not asks_for_class(a.new):
        name = _newest_default(cluster, ("storage.k8s.io", "storageclasses"), DEFAULT)
        if name:
            spec["storageClassName"] = name


def default_ingress(cluster: ClusterView, a: Attributes) -> None:
    """Give an Ingress the default class."""
    spec = a.new.setdefault("spec", {})
    if spec.get("ingressClassName") is None and INGRESS_CLASS not in annotations_of(a.new):
        name = _newest_default(cluster, ("networking.k8s.io", "ingressclasses"), (INGRESS_DEFAULT,))
        if name:
            spec["ingressClassName"] = name


def _newest_default(cluster: ClusterView, resource: tuple[str, str], marks: tuple[str, ...]) -> str:
    """Return the name of the class that is marked as default; of several the newest, of equally new ones the first by name."""
    classes = [s.object["metadata"] for s in cluster.cache.collection(*resource).select()]
    marked = [m for m in classes if any((m.get("annotations") or {}).get(mark) == "true" for mark in marks)]
    if not marked:
        return ""
    newest = max(m["creationTimestamp"] for m in marked)
    return str(min(m["name"] for m in marked if m["creationTimestamp"] == newest))


CLAIMS = ("", "persistentvolumeclaims")

STORAGE_CLASS = (PluginStep("DefaultStorageClass", default_storage, ("CREATE",), CLAIMS),)

INGRESS_CLASS_STEPS = (PluginStep("DefaultIngressClass", default_ingress, ("CREATE",), ("networking.k8s.io", "ingresses")),)
