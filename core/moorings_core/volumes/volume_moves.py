"""VolumeMoves: phases, and the labels and annotations by which the controller, the agents and the command line know their objects."""

from moorings_core.base.component_helpers.volume_marks import FORGOTTEN, FORMER, ROLE, role_of
from moorings_core.ports.objects import Object, annotation_of, key_of, labels_of, resource_version_of, status_of, uid_of

PENDING = "Pending"
PROVISIONING = "Provisioning"
COPYING = "Copying"
HOLDING = "Holding"
SWITCHING = "Switching"
RESUMING = "Resuming"
COMPLETED = "Completed"
FAILED = "Failed"
FORMER_OF = "storage.moorings.dev/former-volume-of"
"""Label of a volume that is kept after a move: the uid of its claim"""
POLICY = "storage.moorings.dev/reclaim-policy"
"""Annotation of a volume with a role, which is retained meanwhile: its own reclaim policy"""
MOVED_AT = "storage.moorings.dev/moved-at"
KEEP_UNTIL = "storage.moorings.dev/keep-until"
INCOMPLETE = "storage.moorings.dev/incomplete"
"""Annotation of a former volume that a move back to it may have begun to overwrite: the uid of the first such move, or `true`"""
READ_ON = "storage.moorings.dev/read-on-node"
"""Annotation of a former volume: the node on which its move read it"""
RETURNED = "storage.moorings.dev/returned"
"""Annotation of a volume that a user has moved its claim back to, so that it differs from its class on purpose"""
SWAP = "storage.moorings.dev/swap"
"""Label of the moves of a BackendSwap, and annotation of the volumes that they leave: its uid, with `-back` in a rollback"""
ANY_SECTOR_SIZE = "storage.moorings.dev/allow-sector-size-change"
"""Annotation of a VolumeMove: with `true`, a raw block volume may get another logical sector size"""
GROUP = "storage.moorings.dev/move-group"
"""Annotation of the VolumeMoves of a namespace that pause their pods together: a name, a slash, and their number"""
GROUP_STALLED_AT = "storage.moorings.dev/group-stalled-at"
"""Annotation of a VolumeMove: since when another move of its group does not copy"""
PLANNED_NODE = "storage.moorings.dev/planned-node"
"""Annotation of a VolumeMove: where its plan has placed the volume. It counts if no pod is running, and the node still suits"""
FIRST_UID = "storage.moorings.dev/first-uid"
"""Annotation of a claim that a move has created again: the uid that it had at first, by which its former volumes still name it"""
RECREATED_BY = "storage.moorings.dev/recreated-by"
"""Annotation of a claim or a StatefulSet that a move has just created again: the move's uid"""
CLAIM_REQUEST = "storage.moorings.dev/claim-request"
"""Annotation of a former volume whose claim was created again: the size that the claim asked for, and asks for again on a return"""
MOVER_PATHS = {"source": "/volumes/source", "target": "/volumes/target"}
"""Where a mover with a container has the volumes"""
MAX_GROUP = 16
"""Each move of a group runs a copier process on the same node"""


def phase_of(move: Object) -> str:
    """Return the phase of a move."""
    return str(status_of(move).get("phase") or PENDING)


def uids_of(claim: Object) -> set[str]:
    """Return the uids by which moves and former volumes may name a claim."""
    return {uid_of(claim), annotation_of(claim, FIRST_UID) or uid_of(claim)}


def is_former(volume: Object) -> bool:
    """Whether a volume is kept for the claim that was moved away from it, and has not been given to another one since."""
    claim = (volume["spec"].get("claimRef") or {}).get("uid")
    return role_of(volume) == FORMER and claim is not None and labels_of(volume).get(FORMER_OF) == claim


def is_kept_for(volume: Object, claim: Object) -> bool:
    """Whether a volume is a former one of a claim. The name counts too, because users can copy FIRST_UID to another claim."""
    holder = volume["spec"].get("claimRef") or {}
    return is_former(volume) and holder["uid"] in uids_of(claim) and (holder.get("namespace"), holder.get("name")) == key_of(claim)


def forgetting(volume: Object) -> Object:
    """Return the patch by which a former volume gets its own reclaim policy back: with Delete, its driver deletes it."""
    metadata = {"annotations": {ROLE: FORGOTTEN, KEEP_UNTIL: None}, "labels": {FORMER_OF: None}}
    return {
        "metadata": {**metadata, "resourceVersion": resource_version_of(volume)},
        "spec": {"persistentVolumeReclaimPolicy": annotation_of(volume, POLICY) or "Retain"},
    }
