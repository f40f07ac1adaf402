"""What the moves of a command lose, and why they would fail after all."""

from collections.abc import Sequence

from moorings_core.base.component_helpers.storage_class import class_of, encrypts, is_encrypted_volume
from moorings_core.base.component_helpers.volume_nodes import is_node_path
from moorings_core.client.resources import NAMESPACES, NODES, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, labels_of, name_of, namespace_of

from .fullness import Fullness, Transfer, fullness
from .moves import PlannedMove
from .placement_losses import placement_losses
from .traits import DeclaredTraits

POD_SECURITY = "pod-security.kubernetes.io/enforce"


async def forecast(client: Client, view: View, planned: Sequence[PlannedMove]) -> tuple[Forecast, Fullness]:
    """Return the forecast of moves to one class, or of one return, and apart from it how full the new volumes would be.

    A return is not measured: its pods may be down, and its copy compares the sizes before it touches them. Raises ApiError.
    """
    declared = await DeclaredTraits.read(client)
    losses = await placement_losses(planned, [name_of(node) for node in view.all(NODES)], declared)
    discarding = [move for move in planned if move.spec.get("discardChanges")]
    losses.append(Loss(LossKind.DATA, "the writes since the last move of", _names(discarding)))
    refusals = await _without_movers(client, planned)
    storage_class = planned[0].plan.wanted.storage_class if planned else None
    found = Fullness()
    if storage_class is not None:
        losses += _by_class(view, planned, storage_class)
    if storage_class is not None and not refusals:
        transfers = list(map(_transfer, planned))
        found = await fullness(client, transfers, storage_class, declared)
    return Forecast([loss for loss in losses if loss.objects], refusals), found


def _transfer(move: PlannedMove) -> Transfer:
    """Under upstream's Kubernetes no driver declares its room, and a node's directory often holds more than its claim asks for."""
    plan = move.plan
    return Transfer(move.claim, plan.source, plan.wanted.size, may_overflow=plan.recreates and is_node_path(plan.source))


def _by_class(view: View, planned: Sequence[PlannedMove], new: Object) -> list[Loss]:
    losses = []
    if not encrypts(new.get("parameters") or {}):
        encrypted = [move for move in planned if is_encrypted_volume(move.plan.source)]
        losses.append(Loss(LossKind.ENCRYPTION, "the encryption of", _names(encrypted), f"class {name_of(new)} does not encrypt"))
    if not new.get("allowVolumeExpansion"):
        growing = [move for move in planned if (view.get(STORAGE_CLASSES, class_of(move.plan.source)) or {}).get("allowVolumeExpansion")]
        losses.append(Loss(LossKind.GROWTH, "the growth of", _names(growing), f"class {name_of(new)} does not allow expansion"))
    return losses


async def _without_movers(client: Client, planned: Sequence[PlannedMove]) -> list[str]:
    """A mover with a container runs as root, to copy the files of any owner."""
    refusals = []
    for name in sorted({namespace_of(move.claim) for move in planned if move.plan.recreates}):
        try:
            namespace = await client.get(NAMESPACES, name)
        except Forbidden:  # the move will show what the API says of its pod
            continue
        if labels_of(namespace).get(POD_SECURITY) == "restricted":
            advice = f"kubectl label namespace {name} {POD_SECURITY}=baseline --overwrite"
            refusals.append(f"namespace {name} admits no mover, which runs as root: run `{advice}`, and undo that after the move")
    return refusals


def _names(planned: Sequence[PlannedMove]) -> list[ObjectName]:
    return [ObjectName.of(PERSISTENT_VOLUME_CLAIMS.kind, move.claim) for move in planned]
