"""How a claim is held and gets its new volume. `Switch` is the interface, with what moorings' own API server and agents allow.

There, both volumes are retained and name the claim, and then one write to the claim chooses the new one. `upstream` does without that.
"""

from collections.abc import Sequence

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.volume_marks import HOLD, INCOMING, MOVED_FROM, OUTGOING, ROLE, role_of
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.component_helpers.volume_nodes import reaches
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.framework import Intent, Result, View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import OLD_PROVISIONER, PROVISIONER, SELECTED_NODE
from moorings_core.ports.objects import Object, annotation_of, name_of, uid_of
from moorings_core.volumes.volume_moves import POLICY

from .preflight import Wanted, requested
from .state import MoveState, patch


class Switch:
    """The steps that differ between cores. Each returns its next writes, and is called again until it has none."""

    has_agents = True
    """Whether moorings' agents run the movers and stop containers"""

    def claim_uid(self, claim: Object) -> str:
        """Return the uid by which a move and the former volumes name a claim."""
        return uid_of(claim)

    def check(self, claim: Object, source: Object, wanted: Wanted, users: Sequence[Object], view: View) -> None:
        """Raise Refused if this way to switch is not safe for a claim."""

    def prepare(self, state: MoveState) -> Result | None:
        """Create what the movers and the switch need."""

    def mover(self, state: MoveState, pod: Object) -> Object:
        """Return a mover pod as the nodes can run it."""
        return pod

    def obstacle(self, state: MoveState) -> str:
        """Return why the pods must not be held now, or ""."""
        return ""

    def hold(self, state: MoveState) -> list[Intent]:
        """Keep pods from starting with the claim."""
        assert state.claim is not None
        return [] if state.hold else [patch(PERSISTENT_VOLUME_CLAIMS, state.claim, {"metadata": {"annotations": {HOLD: state.token}}})]

    def stop_pods(self, state: MoveState) -> Result | None:
        """Stop the pods of the held claim, unless the sender does."""

    def switching(self, state: MoveState, source: Object, target: Object) -> Result:
        """Decide for the new volume."""
        return switching(state, source, target)

    def complete(self, state: MoveState) -> Result | None:
        """Carry out a decision that takes several writes, even if the move is cancelled."""

    def release(self, state: MoveState) -> list[Intent]:
        """Let pods start with the claim again."""
        return release(state)

    def expected_pods(self, state: MoveState) -> int:
        """Return how many pods the owners want in place of those that the move has deleted."""
        return 0

    def clean_up(self, state: MoveState) -> Result | None:
        """Delete what `prepare` has created."""


IN_PLACE = Switch()


def release(state: MoveState) -> list[Intent]:
    """Let containers start with the claim's volume again."""
    if state.claim is None or not state.hold:
        return []
    return [patch(PERSISTENT_VOLUME_CLAIMS, state.claim, {"metadata": {"annotations": {HOLD: None}}})]


def switching(state: MoveState, source: Object, target: Object) -> Result:
    """Do the next write; the claim still has the old volume."""
    claim = state.claim
    assert claim is not None
    if state.hold != state.token:
        return state.fail(f"the annotation {HOLD} was removed from the claim before it got the new volume")
    intents = []
    if role_of(source) != OUTGOING:
        intents.append(patch(PERSISTENT_VOLUMES, source, retained(source, OUTGOING, reference(claim))))
    if role_of(target) != INCOMING or (target["spec"].get("claimRef") or {}).get("uid") != uid_of(claim):
        intents.append(patch(PERSISTENT_VOLUMES, target, retained(target, INCOMING, reference(claim))))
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


def retained(volume: Object, role: str, claim_reference: Object) -> Object:
    """Return the patch that gives a volume a role, and puts its reclaim policy aside."""
    policy = annotation_of(volume, POLICY) if role_of(volume) else volume["spec"].get("persistentVolumeReclaimPolicy", "Retain")
    return {
        "metadata": {"annotations": {ROLE: role, POLICY: policy}},
        "spec": {"persistentVolumeReclaimPolicy": "Retain", "claimRef": claim_reference},
    }


def _switched(state: MoveState, claim: Object, target: Object) -> Object:
    """Pods that can't have the new volume stay held until they are deleted."""
    known = {PROVISIONER: driver_of(target), OLD_PROVISIONER: driver_of(target), SELECTED_NODE: state.side("target")["node"]}
    annotations: Object = {name: value or None for name, value in known.items() if annotation_of(claim, name)}
    annotations |= {MOVED_FROM: claim["spec"]["volumeName"]} | ({} if misplaced(state, target) else {HOLD: None})
    spec: Object = {"volumeName": name_of(target)}
    if size(str(target["spec"]["capacity"]["storage"])) < size(requested(claim)):  # or the resizer would grow the volume again
        spec["resources"] = {"requests": {"storage": state.side("target")["size"]}}
    return {"metadata": {"annotations": annotations}, "spec": spec}
