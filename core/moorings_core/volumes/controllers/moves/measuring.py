"""The dry run of a move: a mover pod mounts the old volume, and its agent counts the files. No other pod is touched."""

from moorings_core.client.resources import PODS, VOLUME_MOVES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Intent, Result
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import is_deleting, name_of
from moorings_core.volumes.controllers.mover_objects import mover_pod
from moorings_core.volumes.volume_moves import COMPLETED, FAILED, PENDING, phase_of

from .objects import metadata
from .placement import reading_nodes
from .preflight import Refused, source_of
from .state import POLL_SECONDS, MoveState
from .switch import IN_PLACE, Switch

POD = "measure"
MEASURING_SECONDS = 3600.0
"""After so long a dry run is deleted, in case its command has gone"""
KEEP_SECONDS = 60.0
"""The same for one that has ended"""


def measuring(state: MoveState, switch: Switch = IN_PLACE) -> Result:
    """Return the next step of a dry run. It stays Pending until its pod has released the volume."""
    if phase_of(state.move) != PENDING:
        left = KEEP_SECONDS - timestamps.since(state.status.get("completionTime"), state.now)
        return Result(requeue_after=left) if left > 0 else Result([writes.delete(VOLUME_MOVES, state.move)])
    if timestamps.since(state.move["metadata"]["creationTimestamp"], state.now) > MEASURING_SECONDS:
        return Result([writes.delete(VOLUME_MOVES, state.move)])
    if not state.side("source"):
        return _begin(state)
    sender = state.side("sender")
    if not ("contents" in sender or sender.get("failed") or _is_claim_gone(state)):
        if state.movers:  # this also clears what the API has said before it admitted the pod
            return _write(state, message=switch.obstacle(state))
        pod = switch.mover(state, mover_pod(metadata(state, POD), state.side("source")["node"], [state.spec["claimName"]]))
        return switch.prepare(state) or state.do([Intent(Create(PODS, pod), ignored_errors=(AlreadyExists,))])
    if state.movers:
        return state.do(writes.delete(PODS, pod) for pod in state.movers if not is_deleting(pod))
    return _end(state, COMPLETED if "contents" in sender else FAILED, sender.get("error", ""))


def _begin(state: MoveState) -> Result:
    try:
        source = source_of(state.claim, state.spec["claimName"], state.view)
        nodes = reading_nodes(source, state.users, state.view)
    except Refused as refusal:
        return _end(state, FAILED, str(refusal))
    return _write(state, phase=PENDING, source={"volume": name_of(source), "node": nodes[0], "pod": state.name_of(POD)})


def _is_claim_gone(state: MoveState) -> bool:
    return state.claim is None or is_deleting(state.claim)


def _end(state: MoveState, phase: str, message: str) -> Result:
    return _write(state, phase=phase, message=message[:1024], completionTime=timestamps.stamp(state.now))


def _write(state: MoveState, **fields: object) -> Result:
    """Unlike `MoveState.update`, this tells the claim of no move."""
    return Result(writes.status(VOLUME_MOVES, state.move, state.status | fields), requeue_after=POLL_SECONDS)
