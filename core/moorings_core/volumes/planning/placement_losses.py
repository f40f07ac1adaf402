"""What claims and workloads lose by the place of their new volumes."""

from collections.abc import Sequence

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.component_helpers.volume_nodes import is_node_path
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.objects import Object
from moorings_core.ports.volume_traits import NODE
from moorings_core.volumes.controllers.moves.preflight import must_end_first

from .moves import PlannedMove
from .traits import DeclaredTraits


async def placement_losses(moves: Sequence[PlannedMove], nodes: Sequence[str], declared: DeclaredTraits) -> list[Loss]:
    """Return the losses of some moves. A return to a former volume is the way out of a bad move, so it needs no flag.

    nodes: the names of all nodes. Raises BrokenBackend.
    """
    is_return = any(move.plan.wanted.volume for move in moves)
    names = frozenset(nodes)
    exposed = [
        ObjectName.of(PERSISTENT_VOLUME_CLAIMS.kind, move.claim, f"on {move.plan.target_node}")
        for move in moves
        if await _becomes_local(move, names, declared)
    ]
    needs = [
        (need.owner._replace(detail=need.owner.kind), move.plan.place & need.by_rules) for move in moves for need in move.plan.stranded
    ]
    stranded = sorted({owner for owner, allowed in needs if not allowed})
    parted = sorted({owner for owner, _ in needs} - set(stranded))
    replaced = [pod for move in moves if move.plan.relocates or move.plan.recreates for pod in move.users if not must_end_first(pod)]
    local = "each volume is lost with its node, and its pods can run nowhere else"
    rules = "their selectors, affinities or tolerations keep them from the new volume"
    losses = [
        Loss(LossKind.PROTECTION, "the independence from a node of", exposed, local, None if is_return else Waiver.ALLOW_LOCAL_VOLUMES),
        Loss(LossKind.POD, "the next pods of", stranded, rules, None if is_return else Waiver.ALLOW_STRANDING),
        Loss(LossKind.POD, "the next pods of", parted, "they can't start until you move their other claims there too"),
        *Placement((), (), ()).restart_losses(replaced),
    ]
    return [loss for loss in losses if loss.objects]


async def _becomes_local(move: PlannedMove, nodes: frozenset[str], declared: DeclaredTraits) -> bool:
    former = move.plan.wanted.volume
    is_local = await _is_local(former, nodes, declared) if former else move.plan.is_local
    return is_local and not await _is_local(move.plan.source, nodes, declared)


async def _is_local(volume: Object, nodes: frozenset[str], declared: DeclaredTraits) -> bool:
    if (traits := await declared.of_volume(volume)) is not None:
        return traits.topology == NODE
    terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms") or ()
    expressions = [each for term in terms for each in (*term.get("matchExpressions", ()), *term.get("matchFields", ()))]
    pins = [each for each in expressions if each["operator"] == "In" and len(each["values"]) == 1]
    return is_node_path(volume) or (len(terms) == 1 and any(pin["key"] == NODE or pin["values"][0] in nodes for pin in pins))
