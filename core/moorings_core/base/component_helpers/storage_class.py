"""StorageClass of a claim or a volume: its field, or the older annotation, which takes precedence.

Source: k8s.io/component-helpers/storage/volume, GetPersistentVolumeClaimClass and PersistentVolumeClaimHasClass.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress

from moorings_core.ports.objects import Object, annotations_of, name_of

DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")
ANNOTATION = "volume.beta.kubernetes.io/storage-class"
MADE_WITH = "storage.moorings.dev/class-parameters"
"""Annotation of a volume: the parameters of the StorageClass that made it, as JSON"""
STAGE_SECRET = ("csi.storage.k8s.io/node-stage-secret-name", "csi.storage.k8s.io/node-stage-secret-namespace")


def class_of(obj: Object) -> str:
    """Return the name of the StorageClass of a PersistentVolumeClaim or a PersistentVolume; "" without one."""
    annotated = annotations_of(obj).get(ANNOTATION)
    return str((obj["spec"].get("storageClassName") or "") if annotated is None else annotated)


def noted_parameters(volume: Object) -> dict[str, str] | None:
    """Return the class parameters that a volume was created with, or None if it has no valid note of them."""
    with suppress(ValueError, TypeError, RecursionError):
        return dict(json.loads(annotations_of(volume).get(MADE_WITH, "")))
    return None


def encrypts(parameters: Mapping[str, str]) -> bool:
    """Whether the parameters of a class ask for encryption."""
    return any(str(parameters.get(switch)).lower() == "true" for switch in ("encrypted", "luks"))


def is_encrypted_volume(volume: Object) -> bool:
    """Whether a volume was created with encryption."""
    attributes = (volume["spec"].get("csi") or {}).get("volumeAttributes") or {}
    return encrypts(noted_parameters(volume) or {}) or encrypts(attributes)


def restoring_class(volume: Object, classes: Iterable[Object]) -> Object | None:
    """Return the best class of a volume's driver for a copy from its snapshot, or None.

    The volume's own class may have been replaced since. A copy of an encrypted volume opens only with its source's Secret.
    """
    noted = noted_parameters(volume)

    def has_secret(storage_class: Object) -> bool:
        return noted is None or all((storage_class.get("parameters") or {}).get(name) == noted.get(name) for name in STAGE_SECRET)

    def rank(storage_class: Object) -> tuple[bool, bool, str]:
        name = name_of(storage_class)
        return name != class_of(volume), (storage_class.get("parameters") or {}) != noted, name

    return min(filter(has_secret, classes), key=rank, default=None)


def asks_for_class(claim: Object) -> bool:
    """Whether a claim specifies a class, even an empty one: the others get the default."""
    return claim["spec"].get("storageClassName") is not None or ANNOTATION in annotations_of(claim)


def is_default(storage_class: Object) -> bool:
    """Whether claims that ask for no class get this one."""
    annotations = annotations_of(storage_class)
    return any(annotations.get(mark) == "true" for mark in DEFAULT)


def allows_topology(topologies: Sequence[Object], topology: Mapping[str, str]) -> bool:
    """Whether a class' allowedTopologies admit the labels of a node or a driver; none admit every place."""
    if not topologies:
        return True
    return any(all(topology.get(e["key"]) in e["values"] for e in term.get("matchLabelExpressions") or ()) for term in topologies)
