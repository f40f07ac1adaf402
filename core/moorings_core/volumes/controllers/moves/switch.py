"""The phase Switching of a move: both volumes are retained and name the claim, then one write to the claim chooses the new one."""

from moorings_core.base.component_helpers.volume_marks import HOLD, INCOMING, MOVED_FROM, OUTGOING, ROLE, role_of
from moorings_core.base.component_helpers.volume_nodes import reaches
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import OLD_PROVISIONER, PROVISIONER, SELECTED_NODE
from moorings_core.ports.objects import Object, annotation_of, name_of, uid_of
from moorings_core.volumes.volume_moves import POLICY

from .preflight import driver_of
from .state import MoveState, patch


def switching(state: MoveState, source: Object, target: Object) -> Result:
    """Do the next write; the claim still has the old volume."""
    claim = state.claim
    assert claim is not None
    if state.hold != state.token:
        return state.fail(f"the annotation {HOLD} was removed from the claim before it got the new volume")
    intents = []
    if role_of(source) != OUTGOING:
        intents.append(patch(PERSISTENT_VOLUMES, source, _retained(source, OUTGOING, claim)))
    if role_of(target) != INCOMING or (target["spec"].get("claimRef") or {}).get("uid") != uid_of(claim):
        intents.append(patch(PERSISTENT_VOLUMES, target, _retained(target, INCOMING, claim)))
    return state.do(intents or [patch(PERSISTENT_VOLUME_CLAIMS, claim, _switched(state, claim, target))])


def has_switched(state: MoveState) -> bool:
    """Whether the claim has the new volume."""
    return state.claim is not None and state.claim["spec"].get("volumeName", "") == state.side("target").get("volume")


def reference(claim: Object) -> Object:
    """Return a volume's claimRef, as a merge patch."""
    names = {field: claim["metadata"][field] for field in ("namespace", "name", "uid", "resourceVersion")}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **names}


def misplaced(state: MoveState, target: Object) -> list[Object]:
    """Return the claim's pods on nodes that do not reach the new volume."""
    nodes = ((pod, state.view.get(NODES, pod["spec"]["nodeName"])) for pod in state.users)
    return [pod for pod, node in nodes if node is not None and not reaches(node, target)]


def _retained(volume: Object, role: str, claim: Object) -> Object:
    policy = annotation_of(volume, POLICY) if role_of(volume) else volume["spec"].get("persistentVolumeReclaimPolicy", "Retain")
    return {
        "metadata": {"annotations": {ROLE: role, POLICY: policy}},
        "spec": {"persistentVolumeReclaimPolicy": "Retain", "claimRef": reference(claim)},
    }


def _switched(state: MoveState, claim: Object, target: Object) -> Object:
    """Pods that can't have the new volume stay held until they are deleted."""
    known = {PROVISIONER: driver_of(target), OLD_PROVISIONER: driver_of(target), SELECTED_NODE: state.side("target")["node"]}
    annotations: Object = {name: value or None for name, value in known.items() if annotation_of(claim, name)}
    annotations |= {MOVED_FROM: claim["spec"]["volumeName"]} | ({} if misplaced(state, target) else {HOLD: None})
    return {"metadata": {"annotations": annotations}, "spec": {"volumeName": name_of(target)}}
