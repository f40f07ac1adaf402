"""Chooses how the volumes of a set are captured: by one snapshot, by a group snapshot, or while their pods are paused."""

from __future__ import annotations

from collections.abc import Iterable

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.snapshot_classes import SnapshotSupport, generated_name, is_generated, support_annotation
from moorings_core.base.component_helpers.storage_class import class_of, restoring_class
from moorings_core.client.resources import CSI_NODES, STORAGE_CLASSES, VOLUME_GROUP_SNAPSHOT_CLASSES, VOLUME_SNAPSHOT_CLASSES
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.objects import Object, annotation_of, name_of

from .sets import BackupSet
from .state import TaskState

DEFAULT_MARKS = ("snapshot.storage.kubernetes.io/is-default-class", "groupsnapshot.storage.kubernetes.io/is-default-class")
COPYING_DRIVER = "hostpath.csi.moorings.dev"
"""It copies file by file, so its snapshots are not of one instant"""


def plan(backups: BackupSet) -> Object:
    """Return the fields of status.capture that say how a round works. What has failed in an earlier round is not tried again."""
    leader = backups.leader
    direct, classes = dict(backups.direct), {}
    for member in backups.snapshotted:
        volume = member.existing_volume
        chosen = best_class(leader.view.all(VOLUME_SNAPSHOT_CLASSES), volume)
        if obstacle := "as requested" if leader.spec.get("live") else snapshot_obstacle(volume, leader.view):
            direct[member.claim_name] = obstacle
        elif not chosen:
            direct[member.claim_name] = f"the driver {driver_of(volume)} has no VolumeSnapshotClass"
        elif _support(member) == SnapshotSupport.NONE:
            direct[member.claim_name] = f"its driver takes no snapshots on {member.status['node']}"
        else:
            classes[member.claim_name] = chosen
    is_live = bool(leader.spec.get("live"))
    group_class = "" if direct else _group_class(backups)
    is_atomic = not direct and (len(backups.members) == 1 or bool(group_class))
    return {"direct": direct, "snapshotClasses": classes, "groupClass": group_class, "live": is_live, "pauses": not (is_live or is_atomic)}


def best_class(classes: Iterable[Object], volume: Object) -> str:
    """Return the name of the snapshot class for a volume, or "". The users' own classes come before the generated ones."""

    def rank(candidate: Object) -> tuple[bool, ...]:
        is_default = any(annotation_of(candidate, mark) == "true" for mark in DEFAULT_MARKS)
        is_for_class = name_of(candidate) == generated_name(class_of(volume))
        return not is_default, is_generated(candidate), not is_for_class, candidate["deletionPolicy"] != "Delete"

    usable = [each for each in classes if each["driver"] == driver_of(volume)]
    return name_of(min(usable, key=rank)) if usable else ""


def snapshot_obstacle(volume: Object, view: View) -> str:
    """Return why a snapshot of a volume would be of no use, or ""."""
    if not _classes_of(volume, view):
        return "it has no CSI driver with a StorageClass"
    if copy_class(volume, view) is None:
        return "no StorageClass has the Secret that it was created with"
    return "its driver's snapshots are not of one instant" if driver_of(volume) == COPYING_DRIVER else ""


def copy_class(volume: Object, view: View) -> Object | None:
    """Return the class of the temporary volume through which a snapshot is read."""
    return restoring_class(volume, _classes_of(volume, view))


def _classes_of(volume: Object, view: View) -> list[Object]:
    return [each for each in view.all(STORAGE_CLASSES) if each["provisioner"] == driver_of(volume)]


def _group_class(backups: BackupSet) -> str:
    """Drivers hold writers by freezing file systems, which a raw block volume does not have."""
    first, *others = volumes = [member.existing_volume for member in backups.members]
    has_device = any(volume["spec"].get("volumeMode") == "Block" for volume in volumes)
    if not others or has_device or backups.capture.get("noGroup") or any(_place(other) != _place(first) for other in others):
        return ""
    if _support(backups.leader) == SnapshotSupport.SINGLE:
        return ""
    classes = backups.leader.view.all(VOLUME_GROUP_SNAPSHOT_CLASSES)
    return best_class((each for each in classes if each["deletionPolicy"] == "Delete"), first)


def _support(member: TaskState) -> str:
    """Return what the node says that its pool can do, or "". It knows nothing of controllers that run in the server or in pods."""
    volume, name = member.existing_volume, member.status["node"]
    terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms") or ()
    is_local = any(each.get("values") == [name] for term in terms for each in term.get("matchExpressions") or ())
    node = member.view.get(CSI_NODES, name)
    if node is None or not is_local or not driver_of(volume).endswith(".csi.moorings.dev"):
        return ""
    return annotation_of(node, support_annotation(driver_of(volume)))


def _place(volume: Object) -> tuple[str, object]:
    return driver_of(volume), volume["spec"].get("nodeAffinity")
