"""The snapshot from which the first round of a move reads, where the old volume's driver has a VolumeSnapshotClass.

It is restored into a claim of the move. Whatever goes wrong with it, the move reads the live volume instead.
"""

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.snapshot_classes import is_generated
from moorings_core.base.component_helpers.storage_class import restoring_class
from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.client.resources import STORAGE_CLASSES, VOLUME_SNAPSHOT_CLASSES, VOLUME_SNAPSHOTS
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, Result
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create, ObjectList
from moorings_core.ports.errors import AlreadyExists, ApiError
from moorings_core.ports.objects import Object, annotation_of, name_of, status_of

from . import groups
from .objects import SNAPSHOT, create_claim, metadata
from .state import MoveState

PATIENCE_SECONDS = 600.0
"""Clouds take minutes for the first snapshot of a large disk"""
UNANSWERED_SECONDS = 15.0
LOOK_SECONDS = 0.2


def prepare(state: MoveState, source: Object) -> Result:
    """Do the next step towards status.snapshot."""
    if groups.partners(state):
        return _unused(state, "it could take the room, quota or attachment that another move of the group needs")
    classes = [each for each in state.view.all(STORAGE_CLASSES) if each["provisioner"] == driver_of(source)]
    storage_class = restoring_class(source, classes)
    if not state.users or storage_class is None:
        return _unused(state, "no StorageClass restores it" if state.users else "no pod writes")
    if timestamps.since(state.status.get("startTime"), state.now) > PATIENCE_SECONDS:
        return _unused(state, f"it was not ready after {PATIENCE_SECONDS:g} s")
    if refusal := next((error for error in state.view.errors if error.code in (403, 422)), None):
        return _unused(state, str(refusal))
    if (restored := state.own_claim(SNAPSHOT)) is not None:
        return _restored(state, restored)
    reads = LiveRead(VOLUME_SNAPSHOT_CLASSES, ""), LiveRead(VOLUME_SNAPSHOTS, state.namespace, state.name_of(SNAPSHOT))
    kinds, snapshot = (state.view.answers.get(read) for read in reads)
    if kinds is None or snapshot is None:
        return Result(reads=reads)
    if isinstance(snapshot, ApiError | ObjectList):
        return _take(
            state, [each for each in (kinds.items if isinstance(kinds, ObjectList) else ()) if each["driver"] == driver_of(source)]
        )
    if move_of(snapshot) != state.uid:
        return _unused(state, f"another VolumeSnapshot has the name {state.name_of(SNAPSHOT)}")
    return _restore(state, snapshot, source, storage_class)


def _take(state: MoveState, kinds: list[Object]) -> Result:
    # A snapshot and its copy take room, and in a cloud minutes and money, so a move takes one only where a user has set them up.
    kinds = [each for each in kinds if not is_generated(each)]
    if not kinds:
        return _unused(state, "the driver has no VolumeSnapshotClass of your own")
    kind = min(kinds, key=lambda each: each["deletionPolicy"] != "Delete")
    if kind["deletionPolicy"] != "Delete":
        return _unused(state, "the driver's VolumeSnapshotClasses would retain it")
    spec = {"volumeSnapshotClassName": name_of(kind), "source": {"persistentVolumeClaimName": state.spec["claimName"]}}
    snapshot = {"apiVersion": VOLUME_SNAPSHOTS.api_version, "kind": "VolumeSnapshot", "metadata": metadata(state, SNAPSHOT), "spec": spec}
    return Result([Intent(Create(VOLUME_SNAPSHOTS, snapshot), ignored_errors=(AlreadyExists,))], requeue_after=LOOK_SECONDS)


def _restore(state: MoveState, snapshot: Object, source: Object, storage_class: Object) -> Result:
    status = status_of(snapshot)
    if status.get("error"):
        return _unused(state, status["error"].get("message", "it has failed"))
    if not status and timestamps.since(snapshot["metadata"]["creationTimestamp"], state.now) > UNANSWERED_SECONDS:
        return _unused(state, "no snapshotter has answered")
    if not status.get("readyToUse"):
        return Result(state.wait(f"waits for VolumeSnapshot {state.name_of(SNAPSHOT)}").intents, requeue_after=LOOK_SECONDS)
    if storage_class.get("reclaimPolicy", "Delete") != "Delete":
        return _unused(state, f"StorageClass {name_of(storage_class)} would retain its volume")
    origin = {"apiGroup": VOLUME_SNAPSHOTS.group, "kind": "VolumeSnapshot", "name": state.name_of(SNAPSHOT)}
    spec = {"storageClassName": name_of(storage_class), "accessModes": ["ReadWriteOnce"], "dataSource": origin}
    return state.do([create_claim(state, SNAPSHOT, state.side("source")["node"], str(source["spec"]["capacity"]["storage"]), spec)])


def _restored(state: MoveState, claim: Object) -> Result:
    if status_of(claim).get("phase") == "Bound":
        return state.update(snapshot={"volume": claim["spec"]["volumeName"]})
    if not annotation_of(claim, SELECTED_NODE):
        return _unused(state, "the driver has refused to restore it")
    return state.wait(f"waits for claim {state.name_of(SNAPSHOT)}")


def _unused(state: MoveState, why: str) -> Result:
    return state.update(snapshot={"unused": why[:1024]})
