"""Groups of moves: those of claims that share pods, which are paused once for all of them.

A pod can't start while any of its claims is held. So it is enough that all claims are held before the first move stops a pod; from then
on each move switches or fails on its own. The safety of the data never depends on the group.
"""

from collections.abc import Iterable, Sequence

from moorings_core.client.resources import VOLUME_MOVES
from moorings_core.kubernetes.controllers.framework import Intent
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotation_of, is_deleting, key_of
from moorings_core.volumes.volume_moves import COPYING, GROUP, GROUP_STALLED_AT, MAX_GROUP, PENDING, PROVISIONING, phase_of

from .state import MoveState, patch

BY_GROUP = "group"
PATIENCE_SECONDS = 120.0
"""How long a move waits for a partner that does not copy. It may itself have the quota or the attachment that the partner needs"""


def group_of(move: Object) -> Iterable[str]:
    """Index function."""
    return (f"{key_of(move).namespace}/{annotation_of(move, GROUP)}",) if annotation_of(move, GROUP) else ()


def partners(state: MoveState) -> list[MoveState]:
    """Return the moves of the group's other claims. A move to another node replaces pods, so it joins no group."""
    members = _members(state)
    if len(members) > MAX_GROUP or _changes_node(state):
        return []
    others = (MoveState(move, state.view, state.now) for move in members if move["spec"]["claimName"] != state.spec["claimName"])
    return [other for other in others if not _changes_node(other)]


def awaited(state: MoveState) -> list[MoveState]:
    """Return the partners that are yet to hold their pods, and that this move waits for."""
    # The moves of a cancelled swap are deleted one by one, which must not let the last one begin a pause.
    early = [other for other in partners(state) if _is_early(other) and not (state.hold and is_deleting(other.move))]
    return early if _is_patient(state) else [other for other in early if _is_copying(other)]


def awaits_members(state: MoveState) -> bool:
    """Whether a move does not begin yet because the rest of its group is still being created."""
    return _is_incomplete(state) and _is_patient(state)


def track_stall(state: MoveState) -> list[Intent]:
    """Note on a move since when its group is incomplete, or has a partner that does not copy."""
    if phase_of(state.move) == PENDING:
        is_stalled = _is_incomplete(state)
    else:
        is_stalled = _is_copying(state) and any(_is_early(other) and not _is_copying(other) for other in partners(state))
    if is_stalled == bool(annotation_of(state.move, GROUP_STALLED_AT)):
        return []
    since = timestamps.stamp(state.now) if is_stalled else None
    return [patch(VOLUME_MOVES, state.move, {"metadata": {"annotations": {GROUP_STALLED_AT: since}}})]


def _members(state: MoveState) -> Sequence[Object]:
    return [move for key in group_of(state.move) for move in state.view.by_index(VOLUME_MOVES, BY_GROUP, key)]


def _is_incomplete(state: MoveState) -> bool:
    members = _members(state)
    size = annotation_of(state.move, GROUP).rpartition("/")[2]
    return bool(members) and size != str(len(members)) and all(phase_of(move) == PENDING for move in members)


def _is_patient(state: MoveState) -> bool:
    since = annotation_of(state.move, GROUP_STALLED_AT)
    try:
        return not since or timestamps.since(since, state.now) < PATIENCE_SECONDS
    except (ValueError, TypeError):  # users can edit annotations
        return False


def _is_early(state: MoveState) -> bool:
    return phase_of(state.move) in (PENDING, PROVISIONING, COPYING)


def _is_copying(state: MoveState) -> bool:
    sender = state.side("sender")
    return bool(sender.get("round") or sender.get("converged")) and not sender.get("error") and state.is_node_ready("source")


def _changes_node(state: MoveState) -> bool:
    return state.side("source").get("node") != state.side("target").get("node")
