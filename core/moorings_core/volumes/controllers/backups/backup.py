"""The steps of one VolumeBackup: choose the node, give its agent orders as the capture of its set proceeds, and end with the set."""

from moorings_core.base.component_helpers.storage_class import class_of, is_encrypted_volume
from moorings_core.base.component_helpers.volume_marks import HOLD, awaits_data
from moorings_core.base.component_helpers.volume_matching import is_bound_to
from moorings_core.client.resources import PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotation_of, is_deleting, name_of, uid_of
from moorings_core.volumes.controllers.moves.placement import reading_nodes
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.volume_backups import COMPLETED, FAILED, PENDING, RUNNING, is_finished

from . import capture, pauses, snapshots
from .sets import CAPTURED, CUTTING, PLANNING, BackupSet
from .state import PARALLEL_TASKS, TaskState, is_bound

INCOMPLETE = "waiting for its set to be created"
CREATION_SECONDS = 60.0
"""How long the first VolumeBackup of a set waits for the others to be created"""


def follow_set(state: TaskState) -> Result | None:
    """Return the step that the set demands of a backup, or None if it can take its own."""
    backups = BackupSet.of(state)
    leader = backups.leader
    if leader.phase == COMPLETED and backups.is_stored(state):
        return finish(state)
    if failed := next((member for member in backups.members if member.phase == FAILED), None):
        is_consequence = failed.status["reason"] == "SetFailed"
        cause = (
            failed.status["message"] if is_consequence else f"claim {failed.claim_name} of its set has failed: {failed.status['message']}"
        )
        return state.fail("SetFailed", cause)
    if not backups.is_complete or is_finished(leader.task):
        if state.phase == PENDING and timestamps.since(timestamps.created(state.task), state.now) < CREATION_SECONDS:
            return state.wait(INCOMPLETE)
        return state.fail("SetIncomplete", "its set does not have one VolumeBackup for each claim: back up again")
    if state.status.get("message") == INCOMPLETE:
        return state.wait("")  # a task with a message has no place in the queue
    if state.phase == PENDING and state is not leader:
        return state.wait("waiting for the other backups of its set") if leader.phase == PENDING else begin(state)
    if state.phase == RUNNING and "order" not in state.status:  # a stored task of release 0.3.0 has none
        return None
    if state is leader and (step := capture.advance(backups)):
        return step
    if state.phase == RUNNING and (order := state.status["order"] | _changing_order(backups, state)) != state.status["order"]:
        return state.update(order=order)
    return None


def begin(state: TaskState) -> Result:
    """Choose the node that reads the volume."""
    claim, name = state.claim, state.claim_name
    if claim is None or is_deleting(claim):
        return state.fail("ClaimNotFound", f"claim {name} does not exist, or is being deleted")
    if awaits_data(claim):
        return state.fail("ClaimNotBound", f"claim {name} waits for its data: restore it first")
    volume = state.view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
    if volume is None or not is_bound(claim) or not is_bound_to(volume, claim):
        return state.fail("ClaimNotBound", f"claim {name} is not bound, so it has no data")
    if annotation_of(claim, HOLD):
        return state.wait(f"waiting until claim {name} has been moved or restored")
    try:
        nodes = reading_nodes(volume, state.users, state.view)
    except Refused as refusal:
        return state.wait(str(refusal))
    origin = {"volumeUID": uid_of(volume), "storageClass": class_of(volume), "encrypted": is_encrypted_volume(volume)}
    return state.prepare(state.best_node(nodes), claimUID=uid_of(claim), volume=name_of(volume), origin=origin)


def prepare(state: TaskState) -> Result:
    """Hand the backup to the agent once there is something to read, and it is its turn."""
    backups = BackupSet.of(state)
    if backups.step != CAPTURED and state.lost_volume:
        return state.fail("ClaimNotFound", state.lost_volume)
    startable = backups.readers + (backups.snapshotted if backups.step == CAPTURED else [])
    position = next((number for number, member in enumerate(startable) if member is state), None)
    if position is None or backups.step == PLANNING:
        return state.wait("waiting for its snapshot" if backups.step != PLANNING else "")
    # The first mover creates and repairs the repository. Until then the others could rely on data that is lost.
    is_checked = any(member.report.get("checked") for member in backups.members)
    busy = sum(not backups.is_ready(member) for member in startable[:position])
    if busy >= (PARALLEL_TASKS if is_checked else 1):
        return state.wait("waiting for the other backups of its set")
    order = {"checks": not is_checked, "seal": backups.leader.uid if backups.needs_seal else ""} | _changing_order(backups, state)
    if cause := backups.direct.get(state.claim_name):
        source = "live" if backups.capture["live"] else "paused"
        drafts = source == "paused" and bool(pauses.writers(backups))
        return state.run(snapshot={"unused": cause}, order=order | {"source": source, "drafts": drafts})
    if (copy := snapshots.copy_of(backups, state)) is None:
        return state.fail("ClaimNotFound", "the temporary claim was deleted")
    return state.run(snapshot={"volume": copy["spec"]["volumeName"]}, order=order | {"source": "snapshot"})


def is_set_advancing(state: TaskState, seconds: float) -> bool:
    """Whether the capture has taken a step within some time, or other backups of the set are being read, which may take any time."""
    backups = BackupSet.of(state)
    if backups.step == CAPTURED or (backups.capture and backups.seconds < seconds):
        return True
    return any(member.phase == RUNNING and not backups.is_stored(member) for member in backups.members)


def mounted_claims(state: TaskState) -> list[str]:
    """Return the claims of the mover pod."""
    return [snapshots.own_name(BackupSet.of(state), state) if state.status["snapshot"].get("volume") else state.claim_name]


def lost_source(state: TaskState) -> str:
    """Return why the volume that is being read no longer counts, or ""."""
    if state.status["snapshot"].get("volume"):
        return "" if snapshots.copy_of(BackupSet.of(state), state) else "the temporary claim was deleted"
    return state.lost_volume


def finish(state: TaskState) -> Result:
    """Complete a backup that the agent has stored."""
    entry, captured = state.report["backups"][0], BackupSet.of(state).capture
    cause = state.status["snapshot"].get("unused")
    if entry["source"] == "live":
        source = f"from the live volume ({cause}), so it is consistent only if nothing was writing"
    elif cause:
        source = f"without a snapshot ({cause})"
    else:
        source = "from a group snapshot" if captured.get("groupClass") else "from a snapshot"
    if captured.get("pods"):
        source += f", while the pods were paused for {captured['pauseMilliseconds'] / 1000:.1f} s"
    if compared := state.report.get("comparedFiles"):
        source += f"; a sample of {compared} files was restored and is the same"
    return state.complete(f"backup {entry['id'][:8]} was taken {source}")


def _changing_order(backups: BackupSet, state: TaskState) -> Object:
    order: Object = {"round": backups.round, "paused": backups.step == CUTTING}
    if state is backups.leader and backups.step == CAPTURED and all(map(backups.is_stored, backups.members)):
        order["members"] = [member.report["backups"][0]["id"] for member in backups.members]
    return order
