"""The labels and annotations of volume moves and backups that the kubelet, the scheduler, the binder and the provisioner obey."""

from moorings_core.ports.objects import Object, annotation_of, annotations_of, labels_of, owner_references_of

GROUP = "storage.moorings.dev"
TASK_PLURALS = {"VolumeBackup": "volumebackups", "VolumeRestore": "volumerestores", "RepositoryRequest": "repositoryrequests"}
AWAITS_DATA = f"{GROUP}/awaits-data"
"""Annotation of an unbound claim, with any value: it gets no volume and no pod until a VolumeRestore fills it"""
HOLD = f"{GROUP}/hold"
"""Annotation of a claim: while it is there no container starts with the volume. Of a move: its uid, a slash, and its attempt"""
FILLING = "restore/"
"""How HOLD starts on a waiting claim. The UID of the VolumeRestore follows"""
MOVE = "storage.moorings.dev/move"
"""Label of the pods, claims and snapshots that a move or a backup task makes: its uid"""
MOVED_FROM = "storage.moorings.dev/moved-from"
"""Annotation of a claim: the volume that it had before. It is written together with the new spec.volumeName"""
ROLE = "storage.moorings.dev/move-role"
"""Annotation of a volume that names a claim which has, or is about to get, another one"""
INCOMING = "incoming"
OUTGOING = "outgoing"
FORMER = "former"
FORGOTTEN = "forgotten"


def filler_of(claim: Object) -> str:
    """Return the UID of the last VolumeRestore that began to fill a waiting claim, or ""."""
    hold = annotation_of(claim, HOLD)
    return hold.removeprefix(FILLING) if hold.startswith(FILLING) else ""


def awaits_data(claim: Object) -> bool:
    """Whether a claim waits for a restore. The annotation means nothing on a claim that got its volume in another way."""
    return AWAITS_DATA in annotations_of(claim) and (not claim["spec"].get("volumeName") or bool(filler_of(claim)))


def is_task_reference(owner: Object) -> bool:
    """Whether an owner reference names a task. The group counts, because other products have kinds of these names."""
    return owner["kind"] in TASK_PLURALS and owner.get("apiVersion", "").startswith(f"{GROUP}/")


def move_of(obj: Object) -> str:
    """Return the uid of the move that has made an object, or ""."""
    return str(labels_of(obj).get(MOVE, ""))


def owning_moves(obj: Object) -> list[str]:
    """Return the uids of an object's owners of the kind VolumeMove, and of backup tasks, which use the same movers."""
    owners = owner_references_of(obj)
    return [owner["uid"] for owner in owners if owner["kind"] == "VolumeMove" or is_task_reference(owner)]


def is_mover(pod: Object) -> bool:
    """Whether a pod stands for an agent's copier: none of its containers is ever started."""
    return move_of(pod) in owning_moves(pod)


def role_of(volume: Object) -> str:
    """Return the role of a volume in a move, or ""."""
    return annotation_of(volume, ROLE)


def is_switched(new: Object, old: Object) -> bool:
    """Whether an update of a held claim gives it the new volume of a move."""
    had, has = old["spec"].get("volumeName"), new["spec"].get("volumeName")
    return bool(had and has and had != has and annotation_of(old, HOLD) and annotation_of(new, MOVED_FROM) == had)
