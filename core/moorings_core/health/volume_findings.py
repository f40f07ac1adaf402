"""The lines of `moorings cluster status` about volumes and their moves. Nodes report abnormal volumes themselves."""

from collections.abc import Iterator
from datetime import datetime

from moorings_core.base.component_helpers.volume_nodes import is_released, is_stranded, stranded_advice
from moorings_core.base.name_lists import some
from moorings_core.ports import timestamps
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Object, is_deleting, key_of, labels_of, name_of
from moorings_core.volumes.volume_moves import COMPLETED, FAILED, RESUMING, SWAP, phase_of

from .snapshot import Snapshot

RESUME_SECONDS = 120
"""A move waits much longer for its pods, but they are down meanwhile"""


def stranded_volumes(snapshot: Snapshot) -> list[Finding]:
    """Return a finding if there are Released volumes whose node was deleted."""
    names = [name_of(volume) for volume in snapshot.volumes if is_released(volume) and is_stranded(volume, snapshot.nodes)]
    if not names:
        return []
    return [Finding.failed("volumes", f"Released on a node that no longer exists: {some(names)}", stranded_advice(min(names)))]


def volume_moves(snapshot: Snapshot, now: datetime) -> Iterator[Finding]:
    """Yield the claims that are moving, whose pods stay down, or whose last move has failed. A swap reports its own failed moves."""
    moves = sorted((move for move in snapshot.moves if not is_deleting(move)), key=_order)
    last = {_claim_of(move): move for move in moves}
    if moving := [f"{claim} ({phase_of(move)})" for claim, move in last.items() if phase_of(move) not in (COMPLETED, FAILED)]:
        yield Finding("moves", f"under way: {some(moving)}")
    for claim, move in last.items():
        if phase_of(move) == RESUMING and timestamps.since(move["status"].get("switchTime"), now) > RESUME_SECONDS:
            text = f"{claim} has had its new volume for over {RESUME_SECONDS} s, but the move {move['status'].get('message')}"
            yield Finding.failed("moves", text, f"kubectl -n {key_of(move).namespace} describe pods")
        if phase_of(move) == FAILED and SWAP not in labels_of(move):
            namespace, name = key_of(move)
            advice = f"remove the cause and move it again; or dismiss it: kubectl -n {namespace} delete volumemove {name}"
            yield Finding.failed("moves", f"the move of {claim} has failed: {move['status'].get('message')}", advice)


def _claim_of(move: Object) -> str:
    return f"{key_of(move).namespace}/{move['spec']['claimName']}"


def _order(move: Object) -> tuple[str, int]:
    """Timestamps have only whole seconds."""
    metadata = move["metadata"]
    return metadata["creationTimestamp"], int(metadata["resourceVersion"])
