"""Removes from a backup what was under way when it was taken. Pure.

That work may have ended since. A move that went on from its recorded phase would copy the old volume over the one in use.
"""

from dataclasses import replace

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.volume_marks import (
    AWAITS_DATA,
    HOLD,
    INCOMING,
    MOVE,
    OUTGOING,
    ROLE,
    is_task_reference,
    move_of,
    role_of,
)
from moorings_core.client import resources
from moorings_core.client.resources import CONFIG_MAPS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_RESTORES
from moorings_core.ports.objects import Key, Object, annotation_of, annotations_of, key_of, labels_of, name_of, uid_of
from moorings_core.swaps.backend_swap import phase_of
from moorings_core.volumes import cluster_backups, volume_backups
from moorings_core.volumes.cluster_backups import BackupRecord
from moorings_core.volumes.pod_pauses import PAUSE
from moorings_core.volumes.volume_moves import KEEP_UNTIL, POLICY

from .archive import Archive, remove_annotations

NOTES = ("moorings-cloud-intents", "moorings-health-before-")
"""How the names of ConfigMaps begin in which controllers and commands note what they are doing"""


def remove_unfinished_work(archive: Archive) -> None:
    """Remove swaps, moves and backup tasks with what they had created, and the traces of the former servers."""
    archive.remove(resources.BACKEND_SWAPS, lambda swap: not phase_of(swap).is_final)
    archive.remove(resources.VOLUME_MOVES)
    restores = set(map(uid_of, archive.remove(VOLUME_RESTORES)))
    for resource in resources.BACKUP_TASKS.values():
        archive.remove(resource, lambda task: not volume_backups.is_finished(task))
    archive.remove(resources.PODS, volume_marks.is_mover)
    for pod in archive.all(resources.PODS):
        remove_annotations(pod, [PAUSE])
    _release_claims(archive, restores)
    archive.remove(CONFIG_MAPS, lambda note: key_of(note).namespace == "kube-system" and name_of(note).startswith(NOTES))
    if config_map := archive.get(CONFIG_MAPS, cluster_backups.NAME, cluster_backups.NAMESPACE):
        config_map["data"] = replace(BackupRecord.of(config_map), runner="", problem="").data()
    archive.remove(resources.EVENTS)
    archive.remove(resources.LEASES, lambda lease: "apiserver.kubernetes.io/identity" in labels_of(lease))
    for resource in (resources.ENDPOINTS, resources.ENDPOINT_SLICES):
        archive.by_key(resource).pop(Key("default", "kubernetes"), None)


def _release_claims(archive: Archive, restores: set[str]) -> None:
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        if move_of(claim) in restores or volume_marks.awaits_data(claim):
            _mark_unfilled(claim)
        else:
            remove_annotations(claim, [AWAITS_DATA])
        remove_annotations(claim, [HOLD])
    temporary = {claim["spec"].get("volumeName") for claim in archive.remove(PERSISTENT_VOLUME_CLAIMS, volume_marks.owning_moves)}
    bound = {claim["spec"].get("volumeName") for claim in archive.all(PERSISTENT_VOLUME_CLAIMS)}
    for volume in archive.all(PERSISTENT_VOLUMES):
        remove_annotations(volume, [KEEP_UNTIL])  # the claim may have moved back to this volume
        is_moving = role_of(volume) in (INCOMING, OUTGOING)
        if name_of(volume) not in bound and (is_moving or name_of(volume) in temporary):
            del archive.by_key(PERSISTENT_VOLUMES)[key_of(volume)]
        elif is_moving:
            volume["spec"]["persistentVolumeReclaimPolicy"] = annotation_of(volume, POLICY) or "Retain"
            remove_annotations(volume, [ROLE, POLICY])


def _mark_unfilled(claim: Object) -> None:
    metadata = claim["metadata"]
    metadata["annotations"] = {**annotations_of(claim), AWAITS_DATA: "true"}
    metadata["labels"] = {name: value for name, value in labels_of(claim).items() if name != MOVE}
    metadata["ownerReferences"] = [owner for owner in metadata.get("ownerReferences") or () if not is_task_reference(owner)]
