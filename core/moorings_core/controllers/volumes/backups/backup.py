"""The steps of a VolumeBackup: choose the node, take a snapshot and restore it into a temporary claim, and remove both afterwards."""

from __future__ import annotations

from collections.abc import Iterable

from moorings_core.client.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    STORAGE_CLASSES,
    VOLUME_SNAPSHOT_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from moorings_core.component_helpers.storage_class import restoring_class
from moorings_core.component_helpers.volume_matching import size
from moorings_core.component_helpers.volume_moves import HOLD, move_of
from moorings_core.controllers import pods, timestamps, writes
from moorings_core.controllers.framework import Intent, LiveRead, Result
from moorings_core.controllers.volumes.mover_objects import BY_CLAIM, create_held_claim
from moorings_core.controllers.volumes.moves.placement import reading_nodes
from moorings_core.controllers.volumes.moves.preflight import Refused, driver_of
from moorings_core.controllers.volumes.moves.state import patch, users_of
from moorings_core.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.client import Create, ObjectList
from moorings_core.ports.errors import AlreadyExists, ApiError, NotFound
from moorings_core.ports.objects import Object, annotation_of, is_deleting, name_of

from .state import TaskState

SNAPSHOT = "snapshot"
DEFAULT_SNAPSHOT_CLASS = "snapshot.storage.kubernetes.io/is-default-class"
LOOK_SECONDS = 0.3
SNAPSHOT_ERROR_SECONDS = 60.0


def begin(state: TaskState) -> Result:
    """Choose the node that reads the volume."""
    claim, name = state.claim, state.spec["claimName"]
    if claim is None or is_deleting(claim):
        return state.fail("ClaimNotFound", f"claim {name} does not exist, or is being deleted")
    volume = state.view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
    if volume is None or not _is_bound(claim) or (volume["spec"].get("claimRef") or {}).get("uid") != claim["metadata"]["uid"]:
        return state.fail("ClaimNotBound", f"claim {name} is not bound, so it has no data")
    if annotation_of(claim, HOLD):
        return state.wait(f"waiting until claim {name} has been moved or restored")
    users = users_of(state.view.by_index(PODS, BY_CLAIM, f"{state.namespace}/{name}"))
    try:
        nodes = reading_nodes(volume, [pod for pod in users if not pods.is_finished(pod)], state.view)
    except Refused as refusal:
        return state.wait(str(refusal))
    usual = ((state.repository or {}).get("status") or {}).get("node")
    return state.prepare(usual if usual in nodes else min(nodes), claimUID=claim["metadata"]["uid"], volume=name_of(volume))


def prepare(state: TaskState) -> Result:
    """Do the next step towards a volume with the snapshot's data. A snapshot that fails is never replaced by the live volume."""
    volume = state.view.get(PERSISTENT_VOLUMES, state.status["volume"])
    if state.claim is None or volume is None:
        return state.fail("ClaimNotFound", "the claim or its volume was deleted")
    if state.spec.get("live"):
        return state.run(snapshot={"unused": "as requested"})
    classes = [each for each in state.view.all(STORAGE_CLASSES) if each["provisioner"] == driver_of(volume)]
    if not classes:
        return state.run(snapshot={"unused": "it has no CSI driver with a StorageClass"})
    storage_class = restoring_class(volume, classes)
    if storage_class is None:
        return state.run(snapshot={"unused": "no StorageClass has the Secret that it was created with"})
    if (copy := state.own_claim(state.name_of(SNAPSHOT))) is not None:
        return _await_copy(state, copy)
    reads = LiveRead(VOLUME_SNAPSHOT_CLASSES, ""), _snapshot_read(state)
    snapshot_classes, snapshot = (state.view.answers.get(read) for read in reads)
    if snapshot_classes is None or snapshot is None:
        return Result(reads=reads)
    for answer in (snapshot_classes, snapshot):
        if isinstance(answer, ApiError) and not isinstance(answer, NotFound):
            raise answer
    if not isinstance(snapshot, dict):
        return _take_snapshot(state, snapshot_classes.items if isinstance(snapshot_classes, ObjectList) else (), driver_of(volume))
    if move_of(snapshot) != state.uid:
        return _snapshot_failed(state, f"another VolumeSnapshot has the name {name_of(snapshot)}")
    return _copy_snapshot(state, snapshot, volume, storage_class)


def mounted_claims(state: TaskState) -> list[str]:
    """Return the claims of the mover pod."""
    return [state.name_of(SNAPSHOT) if state.status["snapshot"].get("volume") else state.spec["claimName"]]


def lost_source(state: TaskState) -> str:
    """Return why the volume that is being read no longer counts, or ""."""
    if state.status["snapshot"].get("volume"):
        return "" if state.own_claim(state.name_of(SNAPSHOT)) else "the temporary claim was deleted"
    if state.claim is None or is_deleting(state.claim):
        return "the claim was deleted"
    return "" if state.claim["spec"].get("volumeName") == state.status["volume"] else "the claim was moved to another volume meanwhile"


def finish(state: TaskState) -> Result:
    """Complete a backup that the agent has stored."""
    unused = state.status["snapshot"].get("unused")
    source = f"from the live volume ({unused}), so it is consistent only if nothing was writing" if unused else "from a snapshot"
    return state.complete(f"backup {state.report['backups'][0]['id'][:8]} was taken {source}")


def clean_up(state: TaskState) -> Result | None:
    """Delete the temporary claim, then the snapshot. Return None when both are gone."""
    if (copy := state.own_claim(state.name_of(SNAPSHOT))) is not None:
        deletion = [] if is_deleting(copy) else [writes.delete(PERSISTENT_VOLUME_CLAIMS, copy)]
        return Result(unretained(state, copy) or deletion)
    if "startTime" not in state.status or (state.status.get("snapshot") or {}).get("unused"):
        return None
    snapshot = state.view.answers.get(_snapshot_read(state))
    if snapshot is None:
        return Result(reads=[_snapshot_read(state)])
    if isinstance(snapshot, ApiError) and not isinstance(snapshot, NotFound):
        raise snapshot
    if isinstance(snapshot, dict) and move_of(snapshot) == state.uid and not is_deleting(snapshot):
        return _unretained_content(state, snapshot) or state.do([writes.delete(VOLUME_SNAPSHOTS, snapshot)])
    return None


def unretained(state: TaskState, claim: Object) -> list[Intent]:
    """Return the write after which the volume that was provisioned for a task's claim is deleted with it, whatever its class says."""
    volume = state.view.get(PERSISTENT_VOLUMES, f"pvc-{claim['metadata']['uid']}")
    if volume is None or (volume["spec"].get("claimRef") or {}).get("uid") != claim["metadata"]["uid"]:
        return []
    change = {"spec": {"persistentVolumeReclaimPolicy": "Delete"}}
    return [] if volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete" else [patch(PERSISTENT_VOLUMES, volume, change)]


def _take_snapshot(state: TaskState, snapshot_classes: Iterable[Object], driver: str) -> Result:
    usable = [each for each in snapshot_classes if each["driver"] == driver]
    if not usable:
        return state.run(snapshot={"unused": f"the driver {driver} has no VolumeSnapshotClass"})
    chosen = min(usable, key=lambda each: (annotation_of(each, DEFAULT_SNAPSHOT_CLASS) != "true", each["deletionPolicy"] != "Delete"))
    spec = {"volumeSnapshotClassName": name_of(chosen), "source": {"persistentVolumeClaimName": state.spec["claimName"]}}
    metadata = state.metadata(state.name_of(SNAPSHOT))
    snapshot = {"apiVersion": VOLUME_SNAPSHOTS.api_version, "kind": VOLUME_SNAPSHOTS.kind, "metadata": metadata, "spec": spec}
    creation = Intent(Create(VOLUME_SNAPSHOTS, snapshot), ignored_errors=(AlreadyExists,))
    return Result(state.do([creation]).intents, requeue_after=LOOK_SECONDS)


def _copy_snapshot(state: TaskState, snapshot: Object, volume: Object, storage_class: Object) -> Result:
    status = snapshot.get("status") or {}
    if step := _unretained_content(state, snapshot):
        return step
    if not status.get("readyToUse"):
        if error := (status.get("error") or {}).get("message"):  # snapshotters retry, and clouds limit their rate
            is_final = timestamps.since(snapshot["metadata"]["creationTimestamp"], state.now) > SNAPSHOT_ERROR_SECONDS
            return _snapshot_failed(state, error) if is_final else state.wait(f"waiting for VolumeSnapshot {name_of(snapshot)}: {error}")
        return Result(state.wait(f"waiting for VolumeSnapshot {name_of(snapshot)}").intents, requeue_after=LOOK_SECONDS)
    spec = {
        "storageClassName": name_of(storage_class),
        "accessModes": ["ReadWriteOnce"],
        "volumeMode": volume["spec"].get("volumeMode", "Filesystem"),
        "resources": {
            "requests": {"storage": max(str(volume["spec"]["capacity"]["storage"]), str(status.get("restoreSize") or 0), key=size)}
        },
        "dataSource": {"apiGroup": VOLUME_SNAPSHOTS.group, "kind": VOLUME_SNAPSHOTS.kind, "name": name_of(snapshot)},
    }
    return state.do([create_held_claim(state.metadata(state.name_of(SNAPSHOT)), state.status["node"], state.uid, spec)])


def _await_copy(state: TaskState, copy: Object) -> Result:
    if intents := unretained(state, copy):
        return state.do(intents)
    if _is_bound(copy):
        return state.run(snapshot={"volume": copy["spec"]["volumeName"]})
    events = f"`kubectl -n {state.namespace} events --for pvc/{name_of(copy)}`"
    if not annotation_of(copy, SELECTED_NODE):  # how provisioners give a claim back
        return _snapshot_failed(state, f"the driver has refused a temporary volume for it: see {events}")
    return state.wait(f"waiting for a temporary volume from the snapshot: {events}")


def _unretained_content(state: TaskState, snapshot: Object) -> Result | None:
    """Return the next step after which a snapshot's content is deleted with it, whatever its class says."""
    name = (snapshot.get("status") or {}).get("boundVolumeSnapshotContentName")
    if not name:
        return None
    read = LiveRead(VOLUME_SNAPSHOT_CONTENTS, "", name)
    content = state.view.answers.get(read)
    if content is None:
        return Result(reads=[read])
    is_own = isinstance(content, dict) and content["spec"]["volumeSnapshotRef"].get("uid") == snapshot["metadata"]["uid"]
    if isinstance(content, dict) and is_own and content["spec"]["deletionPolicy"] != "Delete":
        return state.do([patch(VOLUME_SNAPSHOT_CONTENTS, content, {"spec": {"deletionPolicy": "Delete"}})])
    return None


def _snapshot_failed(state: TaskState, cause: str) -> Result:
    return state.fail("SnapshotFailed", f"the snapshot failed: {cause}; --live reads the volume without one")


def _snapshot_read(state: TaskState) -> LiveRead:
    return LiveRead(VOLUME_SNAPSHOTS, state.namespace, state.name_of(SNAPSHOT))


def _is_bound(claim: Object) -> bool:
    return bool((claim.get("status") or {}).get("phase") == "Bound")
