"""StorageClass of a claim or a volume: its field, or the older annotation, which takes precedence.

Source: k8s.io/component-helpers/storage/volume, GetPersistentVolumeClaimClass and PersistentVolumeClaimHasClass.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from moorings_core.ports.objects import Object

DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")
ANNOTATION = "volume.beta.kubernetes.io/storage-class"
MADE_WITH = "storage.moorings.dev/class-parameters"
"""Annotation of a volume: the parameters of the StorageClass that made it, as JSON"""


def class_of(obj: Object) -> str:
    """Return the name of the StorageClass of a PersistentVolumeClaim or a PersistentVolume; "" without one."""
    annotated = (obj["metadata"].get("annotations") or {}).get(ANNOTATION)
    return str((obj["spec"].get("storageClassName") or "") if annotated is None else annotated)


def asks_for_class(claim: Object) -> bool:
    """Whether a claim specifies a class, even an empty one: the others get the default."""
    return claim["spec"].get("storageClassName") is not None or ANNOTATION in (claim["metadata"].get("annotations") or {})


def is_default(storage_class: Object) -> bool:
    """Whether claims that ask for no class get this one."""
    annotations = storage_class["metadata"].get("annotations") or {}
    return any(annotations.get(mark) == "true" for mark in DEFAULT)


def allows_topology(topologies: Sequence[Object], topology: Mapping[str, str]) -> bool:
    """Whether a class' allowedTopologies admit the labels of a node or a driver; none admit every place."""
    if not topologies:
        return True
    return any(all(topology.get(e["key"]) in e["values"] for e in term.get("matchLabelExpressions") or ()) for term in topologies)
