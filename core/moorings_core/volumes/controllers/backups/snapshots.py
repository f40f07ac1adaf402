"""The snapshots of a round, and the temporary claims through which they are read."""

from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.base.component_helpers.volume_matching import is_bound_to, size
from moorings_core.client.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    VOLUME_GROUP_SNAPSHOT_CLASSES,
    VOLUME_GROUP_SNAPSHOTS,
    VOLUME_SNAPSHOT_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent, View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import (
    Object,
    Resource,
    annotation_of,
    is_deleting,
    labels_of,
    name_of,
    owner_references_of,
    status_of,
    uid_of,
)
from moorings_core.volumes.controllers.mover_objects import BY_MOVE, create_held_claim
from moorings_core.volumes.controllers.moves.state import patch

from .methods import copy_class
from .sets import CUTTING, BackupSet
from .state import TaskState, is_bound

RESOURCES = (VOLUME_SNAPSHOTS, VOLUME_SNAPSHOT_CLASSES, VOLUME_SNAPSHOT_CONTENTS, VOLUME_GROUP_SNAPSHOTS, VOLUME_GROUP_SNAPSHOT_CLASSES)
CLAIM_UID = "storage.moorings.dev/claim-uid"
"""Label of a claim, because a VolumeGroupSnapshot selects only by labels. Its value never changes, so it can stay"""
# How long a snapshot may have no status, how long an error, since clouds limit their rate, and either while pods are paused
UNANSWERED_SECONDS = 15.0
ERROR_SECONDS = 60.0
PAUSED_SECONDS = 5.0


def are_watched(view: View) -> bool:
    """Whether the caches have all kinds of snapshots."""
    return all(each in view.caches and view.caches[each].has_index(BY_MOVE) for each in RESOURCES)


def own_name(backups: BackupSet, member: TaskState) -> str:
    """Return the name of a member's snapshot and temporary claim in this round."""
    return member.name_of("snapshot" if backups.round == 1 else f"snapshot-{backups.round}")


def copy_of(backups: BackupSet, member: TaskState) -> Object | None:
    """Return a member's temporary claim."""
    return member.own_claim(own_name(backups, member))


def requested(backups: BackupSet, member: TaskState) -> Object | None:
    """Return the VolumeSnapshot or VolumeGroupSnapshot that was created for a member."""
    resource, owner = (VOLUME_GROUP_SNAPSHOTS, backups.leader) if backups.capture["groupClass"] else (VOLUME_SNAPSHOTS, member)
    found = owner.view.get(resource, own_name(backups, owner), owner.namespace)
    return found if found is not None and move_of(found) == owner.uid else None


def is_cut(backups: BackupSet, member: TaskState) -> bool:
    """Whether a snapshot's content is fixed. A cloud uploads it afterwards (CSI specification, "The ready_to_use Parameter")."""
    status = _status(requested(backups, member))
    return bool(status.get("readyToUse") or status.get("creationTime"))


def label_claims(backups: BackupSet) -> list[Intent]:
    """Return the writes after which a group can select the claims."""
    claims = [member.claim for member in backups.members if member.claim]
    unlabelled = [claim for claim in claims if labels_of(claim).get(CLAIM_UID) != uid_of(claim)]
    return [patch(PERSISTENT_VOLUME_CLAIMS, claim, {"metadata": {"labels": {CLAIM_UID: uid_of(claim)}}}) for claim in unlabelled]


def take(backups: BackupSet) -> list[Intent]:
    """Create the snapshots that are missing."""
    missing = [member for member in backups.snapshotted if requested(backups, member) is None]
    if missing and backups.capture["groupClass"]:
        term = {"key": CLAIM_UID, "operator": "In", "values": [member.status["claimUID"] for member in missing]}
        spec = {"volumeGroupSnapshotClassName": backups.capture["groupClass"], "source": {"selector": {"matchExpressions": [term]}}}
        return [_create(VOLUME_GROUP_SNAPSHOTS, backups, backups.leader, spec)]
    creations = []
    for member in missing:
        spec = {"volumeSnapshotClassName": backups.capture["snapshotClasses"][member.claim_name]}
        spec["source"] = {"persistentVolumeClaimName": member.claim_name}
        creations.append(_create(VOLUME_SNAPSHOTS, backups, member, spec))
    return creations


def copy(backups: BackupSet, member: TaskState) -> list[Intent]:
    """Return the next writes towards a temporary claim with the data of a member's snapshot."""
    if (claim := copy_of(backups, member)) is not None:
        return unretained(member, claim)
    snapshot, volume = _snapshot_of(backups, member), member.existing_volume
    storage_class = copy_class(volume, member.view)
    if snapshot is None or storage_class is None:
        return []
    if (intents := _unretained_content(member, snapshot)) or not _status(snapshot).get("readyToUse"):
        return intents
    storage = max(str(volume["spec"]["capacity"]["storage"]), str(_status(snapshot).get("restoreSize") or 0), key=size)
    spec = {
        "storageClassName": name_of(storage_class),
        "accessModes": ["ReadWriteOnce"],
        "volumeMode": volume["spec"].get("volumeMode", "Filesystem"),
        "resources": {"requests": {"storage": storage}},
        "dataSource": {"apiGroup": VOLUME_SNAPSHOTS.group, "kind": VOLUME_SNAPSHOTS.kind, "name": name_of(snapshot)},
    }
    return [create_held_claim(member.metadata(own_name(backups, member)), member.status["node"], member.uid, spec)]


def problem(backups: BackupSet, member: TaskState) -> str:
    """Return why a member's snapshot or temporary claim is given up, or ""."""
    if (claim := copy_of(backups, member)) is not None:
        is_refused = not is_bound(claim) and not annotation_of(claim, SELECTED_NODE)  # how provisioners give a claim back
        return "the driver has refused a temporary volume for its snapshot" if is_refused else ""
    snapshot = requested(backups, member)
    status = _status(snapshot)
    is_paused = backups.capture["pauses"] and backups.step == CUTTING
    if status.get("error") and not status.get("readyToUse"):
        is_retried = status.get("boundVolumeSnapshotContentName") and backups.seconds < (PAUSED_SECONDS if is_paused else ERROR_SECONDS)
        return "" if is_retried else f"its snapshot has failed: {status['error'].get('message', '')[:300]}"
    if backups.seconds < (PAUSED_SECONDS if is_paused else UNANSWERED_SECONDS):
        return ""
    if member.refusal:
        return f"its snapshot or temporary claim was refused: {member.refusal[:300]}"
    if status.get("readyToUse") and backups.step != CUTTING and _snapshot_of(backups, member) is None:
        return "the group snapshot has left it out"
    return "" if status else "its driver takes no snapshots on this node"


def remove(state: TaskState) -> list[Intent]:
    """Return the next writes that delete a backup's temporary claims and snapshots, whatever their classes would retain."""
    intents: list[Intent] = []
    for claim in _own(state, PERSISTENT_VOLUME_CLAIMS):
        intents += unretained(state, claim) or [writes.delete(PERSISTENT_VOLUME_CLAIMS, claim)]
    for snapshot in _own(state, VOLUME_SNAPSHOTS):
        intents += _unretained_content(state, snapshot) or [writes.delete(VOLUME_SNAPSHOTS, snapshot)]
    return intents + [writes.delete(VOLUME_GROUP_SNAPSHOTS, group) for group in _own(state, VOLUME_GROUP_SNAPSHOTS)]


def unretained(state: TaskState, claim: Object) -> list[Intent]:
    """Return the write after which the volume that was provisioned for a task's claim is deleted with it, whatever its class says."""
    volume = state.view.get(PERSISTENT_VOLUMES, f"pvc-{uid_of(claim)}")
    if volume is None or not is_bound_to(volume, claim) or volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
        return []
    return [patch(PERSISTENT_VOLUMES, volume, {"spec": {"persistentVolumeReclaimPolicy": "Delete"}})]


def _unretained_content(state: TaskState, snapshot: Object) -> list[Intent]:
    content = state.view.get(VOLUME_SNAPSHOT_CONTENTS, _status(snapshot).get("boundVolumeSnapshotContentName") or "")
    if (
        content is None
        or content["spec"]["volumeSnapshotRef"].get("uid") != uid_of(snapshot)
        or content["spec"]["deletionPolicy"] == "Delete"
    ):
        return []
    return [patch(VOLUME_SNAPSHOT_CONTENTS, content, {"spec": {"deletionPolicy": "Delete"}})]


def _snapshot_of(backups: BackupSet, member: TaskState) -> Object | None:
    found = requested(backups, member)
    if found is None or not backups.capture["groupClass"]:
        return found
    for snapshot in member.view.within(VOLUME_SNAPSHOTS, member.namespace):
        owners = [owner["uid"] for owner in owner_references_of(snapshot)]
        if uid_of(found) in owners and snapshot["spec"]["source"].get("persistentVolumeClaimName") == member.claim_name:
            return snapshot
    return None


def _create(resource: Resource, backups: BackupSet, owner: TaskState, spec: Object) -> Intent:
    metadata = owner.metadata(own_name(backups, owner))
    snapshot = {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, "spec": spec}
    return Intent(Create(resource, snapshot), ignored_errors=(AlreadyExists,))


def _own(state: TaskState, resource: Resource) -> list[Object]:
    return [each for each in state.view.by_index(resource, BY_MOVE, f"{state.namespace}/{state.uid}") if not is_deleting(each)]


def _status(snapshot: Object | None) -> Object:
    return status_of(snapshot or {})
