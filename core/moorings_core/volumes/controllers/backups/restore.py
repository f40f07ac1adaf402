"""The steps of a VolumeRestore. Its claim has the final name from the start, and is held until the data is complete."""

from moorings_core.base.component_helpers.volume_marks import HOLD, MOVE, awaits_data, filler_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotation_of, is_deleting, name_of, owner_references_of, status_of, uid_of
from moorings_core.volumes.controllers.mover_objects import create_held_claim
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.controllers.moves.state import patch
from moorings_core.volumes.volume_backups import FAILED

from . import new_volumes, waiting_claims
from .snapshots import unretained
from .state import TaskState

WAITING_POD_SECONDS = 10.0
NEW_CLUSTER_SECONDS = 60.0
"""Waiting claims are filled in clusters whose drivers may still be registering"""


def begin(state: TaskState) -> Result:
    """Choose the node of the new volume."""
    claim = waiting_claims.target(state)
    if claim is None and (obstacle := _obstacle(state)):
        return state.fail("ClaimExists", obstacle)
    if claim is not None and (misfit := waiting_claims.misfit(state, claim)):
        return state.fail("VolumeUnfit", f"claim {state.claim_name} can't be filled: {misfit}; --as restores into another claim")
    if claim is not None and waiting_claims.is_being_filled(claim, state.view):
        return state.wait("waiting for the end of another restore into the claim")
    try:
        chosen = new_volumes.storage_class(state, claim)
    except Refused as refusal:
        return state.fail("NoVolume", str(refusal))
    try:
        node = new_volumes.node(state, chosen, claim)
    except Refused as refusal:
        if claim is not None and timestamps.since(timestamps.created(state.task), state.now) < NEW_CLUSTER_SECONDS:
            return state.wait(str(refusal))
        return state.fail("NoVolume", str(refusal))
    identity = {"claimUID": uid_of(claim)} if claim else {}
    return state.prepare(node, classNote=new_volumes.class_note(state, chosen), **identity)


def prepare(state: TaskState) -> Result:
    """Create the claim or take the waiting one, and wait for its volume."""
    if "claimUID" in state.status:
        return _take_claim(state)
    claim = state.own_claim(state.claim_name)
    if claim is None:
        return state.fail("ClaimExists", obstacle) if (obstacle := _obstacle(state)) else _create_claim(state)
    return _await_volume(state, claim)


def _take_claim(state: TaskState) -> Result:
    claim = waiting_claims.target(state)
    if claim is None:
        return state.fail("ClaimNotFound", "the claim was deleted, or no longer waits for data")
    if filler_of(claim) == state.uid:
        return _await_volume(state, claim)
    if waiting_claims.is_being_filled(claim, state.view):
        return state.fail("ClaimExists", f"another restore is filling claim {state.claim_name}")
    return state.do([waiting_claims.take(state, claim)])


def _await_volume(state: TaskState, claim: Object) -> Result:
    events = f"`kubectl -n {state.namespace} events --for pvc/{name_of(claim)}`"
    volume = state.view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
    if volume is not None and status_of(claim).get("phase") == "Bound":
        if volume["metadata"]["creationTimestamp"] < claim["metadata"]["creationTimestamp"]:
            return state.fail("ClaimExists", f"the claim was bound to the existing volume {name_of(volume)}, which is left untouched")
        return state.run(claimUID=uid_of(claim), volume=name_of(volume))
    if not annotation_of(claim, SELECTED_NODE):  # how provisioners give a claim back
        return state.fail("NoVolume", f"the driver has refused the volume on {state.status['node']}: see {events}")
    return state.wait(f"waiting for the new volume: {events}")


def mounted_claims(state: TaskState) -> list[str]:
    """Return the claims of the mover pod."""
    return [state.spec["claimName"]]


def lost_target(state: TaskState) -> str:
    """Return why the volume that is being written no longer counts, or ""."""
    if state.claim is None or is_deleting(state.claim):
        return "the claim was deleted"
    return "the claim no longer waits for data" if filler_of(state.claim) and not awaits_data(state.claim) else ""


def finish(state: TaskState) -> Result:
    """Release the claim once the mover has unmounted its volume, and complete."""
    if lost := lost_target(state):
        return state.fail("ClaimNotFound", lost)
    if state.movers:
        return state.do(writes.delete(PODS, pod) for pod in state.movers if not is_deleting(pod))
    if (claim := state.own_claim(state.spec["claimName"])) is not None:
        owners = [owner for owner in owner_references_of(claim) if owner["uid"] != state.uid]
        release = {"annotations": {HOLD: None}, "labels": {MOVE: None}, "ownerReferences": owners or None}
        return state.do([patch(PERSISTENT_VOLUME_CLAIMS, claim, {"metadata": release})])
    if state.claim is not None and filler_of(state.claim) == state.uid:
        return state.do([waiting_claims.release(state.claim)])
    content = "a part" if state.spec.get("paths") or state.report.get("lost") else "the data"
    return state.complete(f"claim {state.claim_name} has {content} of backup {state.spec['backupID'][:8]}")


def clean_up(state: TaskState) -> Result | None:
    """Delete the claim of a failed restore. Return None when it is gone.

    It stays held while a pod names it: a StatefulSet would replace it with an empty one, and start the pod on that.
    """
    claim = state.own_claim(state.spec["claimName"])
    if claim is None or state.phase != FAILED:
        return None
    if intents := unretained(state, claim):
        return state.do(intents)
    is_foreign_volume = state.status.get("reason") == "ClaimExists"
    if new_volumes.waiting_pods(state) or is_foreign_volume or is_deleting(claim):
        return Result(requeue_after=WAITING_POD_SECONDS)
    return state.do([writes.delete(PERSISTENT_VOLUME_CLAIMS, claim)])


def _create_claim(state: TaskState) -> Result:
    try:
        storage_class = new_volumes.storage_class(state)
    except Refused as refusal:
        return state.fail("NoVolume", str(refusal))
    spec = {
        "storageClassName": name_of(storage_class),
        "accessModes": new_volumes.access_modes(state.spec),
        "volumeMode": state.spec.get("volumeMode", "Filesystem"),
        "resources": {"requests": {"storage": state.spec["size"]}},
    }
    return state.do([create_held_claim(state.metadata(state.spec["claimName"]), state.status["node"], state.uid, spec)])


def _obstacle(state: TaskState) -> str:
    """Return what has data under the claim's name already, or ""."""
    name = state.spec["claimName"]
    if state.view.get(PERSISTENT_VOLUME_CLAIMS, name, state.namespace) is not None:
        return f"claim {name} exists, and a restore never overwrites one: delete it, or choose another name with --as"
    for volume in state.view.all(PERSISTENT_VOLUMES):
        holder = volume["spec"].get("claimRef") or {}
        if (holder.get("namespace"), holder.get("name")) == (state.namespace, name) and not holder.get("uid"):
            return f"volume {name_of(volume)} is reserved for a claim {name}, and would be overwritten: choose another name with --as"
    return ""
