"""The snapshot classes that the server generates, and how nodes tell it which snapshots their drivers can take."""

import hashlib
from enum import StrEnum

from moorings_core.ports.objects import Object, labels_of

GENERATED = "storage.moorings.dev/generated"
"""Label of the VolumeSnapshotClasses and VolumeGroupSnapshotClasses that follow the cluster file"""
MAX_NAME = 253


class SnapshotSupport(StrEnum):
    """What a driver's controller on a node offers."""

    NONE = "none"
    SINGLE = "single"
    GROUPS = "groups"


def support_annotation(driver: str) -> str:
    """Return the annotation of a CSINode that holds a driver's `SnapshotSupport`."""
    return f"snapshots.storage.moorings.dev/{driver}"


def generated_name(storage_class: str) -> str:
    """Return the name of a StorageClass' snapshot classes. The prefix leaves the plain name to users' own manifests."""
    name = f"moorings-{storage_class}"
    if len(name) > MAX_NAME:
        return f"moorings-{hashlib.sha256(storage_class.encode()).hexdigest()}"
    return name


def is_generated(snapshot_class: Object) -> bool:
    """Whether the server has created a class, and not a user."""
    return GENERATED in labels_of(snapshot_class)
