"""Creates a claim again under its name, bound to the new volume. The record in status.claim is the decision, which nothing takes back.

Both volumes are retained throughout. No volume names a claim that has another one, because upstream's binder would free it for any claim.
Source: upstream's pkg/controller/volume/persistentvolume/pv_controller.go, syncUnboundClaim and syncVolume.
"""

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import MOVED_FROM, OUTGOING, role_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent, Result
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import (
    BIND_COMPLETED,
    OLD_PROVISIONER,
    PROVISIONED_BY,
    PROVISIONER,
    SELECTED_NODE,
)
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotation_of, annotations_of, finalizers_of, is_deleting, name_of, uid_of
from moorings_core.volumes.controllers.moves import cleanup, records, templates
from moorings_core.volumes.controllers.moves.preflight import kubectl, requested
from moorings_core.volumes.controllers.moves.state import NEW, MoveState, holder_of, patch
from moorings_core.volumes.controllers.moves.switch import reference
from moorings_core.volumes.volume_moves import CLAIM_REQUEST, FAILED, FIRST_UID, RECREATED_BY

from .preflight import PROTECTION

RECORD = "claim"
RESIZER = "volume.kubernetes.io/storage-resizer"
OF_BINDING = (BIND_COMPLETED, PROVISIONER, OLD_PROVISIONER, SELECTED_NODE, RESIZER)
"""Annotations of a claim that describe its present volume"""


def successor(state: MoveState, record: Object, volume: Object) -> Object:
    """Return the claim to create. It names its volume, so that no provisioner makes an empty one."""
    claim = records.manifest_of(PERSISTENT_VOLUME_CLAIMS, record)
    annotations = {name: value for name, value in annotations_of(claim).items() if name not in OF_BINDING}
    annotations |= {FIRST_UID: state.status["claimUID"], RECREATED_BY: state.uid}
    if provisioner := annotation_of(volume, PROVISIONED_BY):
        annotations[PROVISIONER] = provisioner
    claim["metadata"]["annotations"] = annotations
    if name_of(volume) == claim["spec"]["volumeName"]:
        return claim
    annotations[MOVED_FROM] = claim["spec"]["volumeName"]
    claim = templates.with_class(claim, class_of(volume))
    claim = templates.with_size(claim, state.spec.get("size") or annotation_of(volume, CLAIM_REQUEST) or requested(claim))
    offered = volume["spec"]["accessModes"]
    keeps_modes = set(claim["spec"]["accessModes"]) <= set(offered) and "accessModes" not in state.spec
    return claim | {"spec": claim["spec"] | {"volumeName": name_of(volume)} | ({} if keeps_modes else {"accessModes": offered})}


def recreate(state: MoveState) -> Result:
    """Do the next step from the record to the bound successor."""
    record = state.side(RECORD)
    present = state.view.get(PERSISTENT_VOLUME_CLAIMS, name_of(record), state.namespace)
    target = _usable(state, "target")
    if present is not None and uid_of(present) == uid_of(record):
        if target is None and not is_deleting(present):
            return _fail(state, "the new volume was deleted")
        return _delete_claims(state, present)
    if state.own_claim(NEW) is not None:
        return _delete_claims(state, None)
    if present is None:
        has_run = "successorUID" in state.status  # pods may have written to the new volume, so the old one is stale
        return _create(state, target or (None if has_run else _usable(state, "source")))
    if state.claim is None or present["spec"].get("volumeName") not in (state.side("source")["volume"], state.side("target")["volume"]):
        advice = f"`{kubectl('delete pvc', present)}` lets the move continue"
        return _give_up(state) if is_deleting(state.move) else state.wait(f"another program has created the claim: {advice}")
    return _bind(state, present, target)


def _usable(state: MoveState, side: str) -> Object | None:
    volume = state.volume(side)
    return None if volume is None or is_deleting(volume) else volume


def _delete_claims(state: MoveState, old: Object | None) -> Result:
    """The movers go first: the attach/detach controller finds a deleted pod's volumes through its claims."""
    if movers := [pod for pod in state.movers if pod["metadata"].get("deletionGracePeriodSeconds") != 0]:
        return state.do(writes.delete(PODS, pod, grace=0) for pod in movers)
    intents = []
    if old is not None and not is_deleting(old):
        if records.record_of(old) != state.side(RECORD):
            return state.update(claim=records.record_of(old))
        intents.append(records.delete(PERSISTENT_VOLUME_CLAIMS, old))
    own = state.own_claim(NEW)
    if own is not None and not is_deleting(own):
        intents.append(writes.delete(PERSISTENT_VOLUME_CLAIMS, own))
    ending = [claim for claim in (old, own) if claim is not None and is_deleting(claim)]
    intents += [_unprotect(claim) for claim in ending if PROTECTION in finalizers_of(claim)]
    if intents:
        return state.do(intents)
    left = sorted({name for claim in ending for name in finalizers_of(claim)} - {"orphan"})
    return state.wait(f"waits for the finalizer {left[0]} of the old claim") if left else state.do(())


def _unprotect(claim: Object) -> Intent:
    """A pod that got a node after the hold has mounted nothing, but would keep the claim from going."""
    left = [name for name in finalizers_of(claim) if name != PROTECTION]
    return patch(PERSISTENT_VOLUME_CLAIMS, claim, {"metadata": {"finalizers": left}})


def _create(state: MoveState, volume: Object | None) -> Result:
    is_ending = templates.ending_namespace(state)
    if isinstance(is_ending, Result):
        return is_ending
    if is_ending or volume is None:
        return _give_up(state)
    return state.do([records.create(PERSISTENT_VOLUME_CLAIMS, successor(state, state.side(RECORD), volume))])


def _bind(state: MoveState, claim: Object, target: Object | None) -> Result:
    """The claim is written last, because a change of the volume alone does not wake the binder for it."""
    has_target = claim["spec"]["volumeName"] == state.side("target")["volume"]
    if has_target and target is None:
        return _give_up(state)
    if has_target and target is not None and holder_of(target) != uid_of(claim):
        return _hand_over(state, claim, target)
    if annotation_of(claim, RECREATED_BY):
        return state.do([records.restore_managers(PERSISTENT_VOLUME_CLAIMS, claim, state.side(RECORD), RECREATED_BY)])
    return state.update(claim=None) if has_target else _fail(state, "the new volume was deleted")


def _hand_over(state: MoveState, claim: Object, target: Object) -> Result:
    """The volume only ever names a uid that the move knows, also if successors are deleted."""
    noted = state.status.get("successorUID")
    if noted == uid_of(claim):
        return state.do([patch(PERSISTENT_VOLUMES, target, {"spec": {"claimRef": reference(claim)}})])
    if holder_of(target) == noted:
        return state.do([patch(PERSISTENT_VOLUMES, target, {"spec": {"claimRef": {"uid": state.status["claimUID"]}}})])
    return state.update(successorUID=uid_of(claim))


def _give_up(state: MoveState) -> Result:
    """The old volume is kept whatever its own policy says, and so is a new one that pods may have written to."""
    source = state.volume("source")
    if source is not None and role_of(source) == OUTGOING:
        former = {"metadata": cleanup.kept(state), "spec": {"claimRef": {"uid": state.status["claimUID"]}}}
        return state.do([patch(PERSISTENT_VOLUMES, source, former)])
    kept = [state.side("source")["volume"], *([state.side("target")["volume"]] if "successorUID" in state.status else [])]
    return _fail(state, f"the claim could not be created again; its data is retained in {' and '.join(kept)}")


def _fail(state: MoveState, why: str) -> Result:
    return state.update(claim=None, phase=FAILED, message=why, completionTime=timestamps.stamp(state.now))
