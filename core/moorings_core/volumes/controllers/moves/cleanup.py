"""Clean-up of a move: after the switch, and of one that has failed or was deleted before it. Each function returns the next writes."""

from datetime import timedelta

from moorings_core.base.component_helpers.volume_marks import FORMER, INCOMING, OUTGOING, ROLE, role_of
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.component_helpers.volume_nodes import is_released
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotation_of, is_deleting, labels_of, status_of
from moorings_core.volumes.volume_moves import (
    CLAIM_REQUEST,
    FORMER_OF,
    INCOMPLETE,
    KEEP_UNTIL,
    MOVED_AT,
    POLICY,
    READ_ON,
    RETURNED,
    SWAP,
    is_former,
)

from .objects import SNAPSHOT
from .state import NEW, MoveState, patch
from .switch import misplaced

UNMARKED: Object = {
    "annotations": dict.fromkeys((ROLE, POLICY, INCOMPLETE, MOVED_AT, KEEP_UNTIL, READ_ON, CLAIM_REQUEST)),
    "labels": {FORMER_OF: None},
}


def replace_pods(state: MoveState) -> list[Intent]:
    """Delete the pods that can't have the new volume: their owners make new ones, which are scheduled beside it."""
    target = state.volume("target")
    return [writes.delete(PODS, pod) for pod in (misplaced(state, target) if target else ()) if not is_deleting(pod)]


def drop_own(state: MoveState) -> list[Intent]:
    """Delete the move's pods and claims; the claims are protected until the pods have gone."""
    own = [(PODS, pod) for pod in state.movers]
    own += [(PERSISTENT_VOLUME_CLAIMS, claim) for part in (NEW, SNAPSHOT) if (claim := state.own_claim(part)) is not None]
    return [writes.delete(resource, obj) for resource, obj in own if not is_deleting(obj)]


def drop_snapshot_claim(state: MoveState) -> list[Intent]:
    """Delete the claim into which the snapshot was restored. The snapshot itself goes when the move ends."""
    claim = state.own_claim(SNAPSHOT)
    return [writes.delete(PERSISTENT_VOLUME_CLAIMS, claim)] if claim is not None and not is_deleting(claim) else []


def settle_switched(state: MoveState) -> list[Intent]:
    """Keep the old volume, and make the new one an ordinary one. It is retained if the old one was."""
    source, target, claim = state.volume("source"), state.volume("target"), state.claim
    intents = []
    if source is not None and role_of(source) == OUTGOING:
        intents.append(patch(PERSISTENT_VOLUMES, source, {"metadata": kept(state)}))
    # With the policy Delete a volume that is still marked as Released would be deleted.
    if target is not None and role_of(target) == INCOMING and (claim is None or (_is_bound(target) and _is_bound(claim))):
        policy = "Retain" if source is not None and annotation_of(source, POLICY) == "Retain" else annotation_of(target, POLICY)
        is_chosen = state.spec.get("volumeName") and SWAP not in labels_of(state.move)
        metadata = UNMARKED | {"annotations": UNMARKED["annotations"] | ({RETURNED: "true"} if is_chosen else {})}
        intents.append(patch(PERSISTENT_VOLUMES, target, {"metadata": metadata, "spec": {"persistentVolumeReclaimPolicy": policy}}))
    if target is not None and claim is not None and size(_capacity(claim["status"])) != size(_capacity(target["spec"])):
        status = {"capacity": target["spec"]["capacity"], "allocatedResources": None}
        intents.append(patch(PERSISTENT_VOLUME_CLAIMS, claim, {"status": status}, "status"))
    return intents


def start_expiry(state: MoveState) -> list[Intent]:
    """Start the time for which the old volume of a completed move is kept."""
    source = state.volume("source")
    if "keepSeconds" not in state.spec or source is None or not is_former(source) or annotation_of(source, KEEP_UNTIL):
        return []
    until = timestamps.stamp(state.now + timedelta(seconds=state.spec["keepSeconds"]))
    return [patch(PERSISTENT_VOLUMES, source, {"metadata": {"annotations": {KEEP_UNTIL: until}}})]


def is_occupied(state: MoveState) -> bool:
    """Whether the new volume had files before the copy. They are not the move's to overwrite or delete."""
    return bool(state.side("receiver").get("foundFiles"))


def retain_occupied(state: MoveState) -> list[Intent]:
    """Keep the files of such a volume from going with the move's claim."""
    target = state.volume("target")
    if target is None or not is_occupied(state) or target["spec"].get("persistentVolumeReclaimPolicy") == "Retain":
        return []
    return [patch(PERSISTENT_VOLUMES, target, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})]


def awaits_binding(state: MoveState) -> bool:
    """Whether the claim keeps its old volume, which is still marked as Released: with the policy Delete it would be deleted."""
    source = state.volume("source")
    return state.claim is not None and source is not None and role_of(source) == OUTGOING and is_released(source)


def settle_undone(state: MoveState) -> list[Intent]:
    """Make the old volume an ordinary one again. The new one is deleted whatever its class says; a former one is kept as before."""
    source, target = state.volume("source"), state.volume("target")
    intents = []
    if source is not None and role_of(source) == OUTGOING:
        policy = {"persistentVolumeReclaimPolicy": annotation_of(source, POLICY)}
        intents.append(patch(PERSISTENT_VOLUMES, source, {"metadata": UNMARKED, "spec": policy}))
    if target is None or is_occupied(state) or "successorUID" in state.status:  # pods may have written to it
        return intents
    if state.spec.get("volumeName"):
        named = {"name": state.spec["claimName"], "uid": state.status["claimUID"]}
        is_intact = annotation_of(target, INCOMPLETE) == state.uid and _wrote_nothing(state)
        back = {"metadata": {"annotations": {ROLE: FORMER, **({INCOMPLETE: None} if is_intact else {})}}, "spec": {"claimRef": named}}
        return [*intents, *([patch(PERSISTENT_VOLUMES, target, back)] if role_of(target) == INCOMING else [])]
    if role_of(target) or target["spec"].get("persistentVolumeReclaimPolicy") != "Delete":
        intents.append(patch(PERSISTENT_VOLUMES, target, {"metadata": UNMARKED, "spec": {"persistentVolumeReclaimPolicy": "Delete"}}))
    return intents


def _wrote_nothing(state: MoveState) -> bool:
    """Whether no sender has begun, or the first one has refused the target. A later attempt may have dropped a sender's status."""
    sender = state.side("sender")
    return state.status.get("attempt") == 1 and (not sender or (bool(sender.get("failed")) and sender.get("round") == 0))


def kept(state: MoveState) -> Object:
    """Return the metadata that make the old volume a former one."""
    annotations = {ROLE: FORMER, MOVED_AT: state.now.isoformat(timespec="milliseconds")}
    if not state.spec.get("discardChanges"):
        annotations[READ_ON] = state.side("source")["node"]
    return {"annotations": annotations, "labels": {FORMER_OF: state.status["claimUID"]}}


def _is_bound(obj: Object) -> bool:
    return status_of(obj).get("phase") == "Bound"


def _capacity(part: Object) -> str:
    return str((part.get("capacity") or {}).get("storage", "0"))
