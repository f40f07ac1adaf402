"""The objects that a move makes in the claim's namespace: claims for the new volume and a snapshot, and mover pods."""

import hashlib
from collections.abc import Sequence

from moorings_core.client.resources import PODS
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, name_of, status_of
from moorings_core.volumes.controllers.mover_objects import create_held_claim, mover_pod, own_metadata
from moorings_core.volumes.volume_moves import HOLDING, phase_of

from .state import NEW, MoveState
from .switch import IN_PLACE, Switch

SNAPSHOT = "snapshot"


def metadata(state: MoveState, part: str) -> Object:
    """Return the metadata of an object of a move."""
    return own_metadata(state.move, state.name_of(part))


def create_claim(state: MoveState, part: str, node: str, size: str, spec: Object) -> Intent:
    """Create a claim whose volume is made on a node, and which no other pod can mount."""
    assert state.claim is not None
    common = {"volumeMode": state.claim["spec"].get("volumeMode", "Filesystem"), "resources": {"requests": {"storage": size}}}
    return create_held_claim(metadata(state, part), node, state.token, common | spec)


def sides(state: MoveState, source_node: str) -> Object:
    """Return status.source and status.target with the names of their pods, which are other ones when the source's node changes."""
    source, target = state.side("source") | {"node": source_node}, state.side("target")
    return {
        name: side | {"pod": state.name_of(hashlib.sha256(f"{source_node} {side['node']}".encode()).hexdigest()[:5])}
        for name, side in (("source", source), ("target", target))
    }


def sync_movers(state: MoveState, switch: Switch = IN_PLACE) -> list[Intent]:
    """Create and delete mover pods: one on each of the two nodes, or one where that is the same."""
    wanted = {name: switch.mover(state, pod) for name, pod in _wanted(state).items()}
    present = {name_of(pod): pod for pod in state.movers}
    unwanted = [pod for name, pod in present.items() if name not in wanted or status_of(pod).get("phase") == "Failed"]
    missing = [Intent(Create(PODS, pod), ignored_errors=(AlreadyExists,)) for name, pod in wanted.items() if name not in present]
    return [*(writes.delete(PODS, pod) for pod in unwanted if "deletionTimestamp" not in pod["metadata"]), *missing]


def _wanted(state: MoveState) -> dict[str, Object]:
    source, target = state.side("source"), state.side("target")
    if state.spec.get("discardChanges"):
        return {source["pod"]: _pod(state, source, ())} if state.users or phase_of(state.move) == HOLDING else {}
    frozen = [state.name_of(SNAPSHOT)] if state.side("snapshot").get("volume") else []
    read, written = [state.spec["claimName"], *frozen], [state.name_of(NEW)]
    if source["pod"] == target["pod"]:
        return {source["pod"]: _pod(state, source, [*read, *written])}
    return {source["pod"]: _pod(state, source, read), target["pod"]: _pod(state, target, written)}


def _pod(state: MoveState, side: Object, claims: Sequence[str]) -> Object:
    return mover_pod(own_metadata(state.move, side["pod"]), side["node"], claims)
