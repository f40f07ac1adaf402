"""Admission plugin PersistentVolumeClaimResize: only claims whose class allows it may grow."""

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import MOVED_FROM
from moorings_core.base.values import quantity
from moorings_core.ports.objects import Key, Object, annotation_of, spec_of, status_of

from .attributes import Attributes
from .plugin import ClusterView, PluginStep


def check_expansion(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to expand a claim that is not bound, or whose class does not allow expansion."""
    old, new = a.old or {}, a.new
    if quantity.compare(_storage(new), _storage(old)) <= 0:
        return
    if status_of(old).get("phase") != "Bound":
        raise a.forbidden("Only bound persistent volume claims can be expanded")
    name = _class_of_moved_volume(cluster, old) or class_of(old)
    classes = cluster.cache.collection("storage.k8s.io", "storageclasses")
    found = classes.get(Key("", name)) if name and class_of(new) == class_of(old) else None
    if found is None or not found.object.get("allowVolumeExpansion"):
        text = "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"
        raise a.forbidden(text)


def _class_of_moved_volume(cluster: ClusterView, claim: Object) -> str:
    """A claim's class is immutable, so after a move only its volume names the class that serves it."""
    volume = cluster.cache.collection("", "persistentvolumes").get(Key("", claim["spec"].get("volumeName") or ""))
    return class_of(volume.object) if volume is not None and annotation_of(claim, MOVED_FROM) else ""


def _storage(claim: Object) -> str:
    resources = spec_of(claim).get("resources") or {}
    return str((resources.get("requests") or {}).get("storage", "0"))


RESIZE = (PluginStep("PersistentVolumeClaimResize", check_expansion, ("UPDATE",), ("", "persistentvolumeclaims")),)
