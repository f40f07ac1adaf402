"""VolumeMoves of swaps and of `moorings volume`: checked by the controller's own preflight, described, and created."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS, VOLUME_MOVES
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, Object, key_of, name_of, uid_of
from moorings_core.volumes.controllers.mover_objects import BY_CLAIM
from moorings_core.volumes.controllers.moves import budgets
from moorings_core.volumes.controllers.moves.confinement import Confinement
from moorings_core.volumes.controllers.moves.controller import OF_CLAIM
from moorings_core.volumes.controllers.moves.placement import MovePlan, plan_move
from moorings_core.volumes.controllers.moves.preflight import Refused, must_end_first
from moorings_core.volumes.controllers.moves.state import users_of
from moorings_core.volumes.controllers.moves.switch import IN_PLACE, Switch
from moorings_core.volumes.volume_moves import ANY_SECTOR_SIZE, PLANNED_NODE

from .claim_groups import claim_groups

UNCHANGED = "nothing was changed:"


class PlannedMove(NamedTuple):
    """A move that can succeed."""

    claim: Object
    spec: Object
    plan: MovePlan
    users: Sequence[Object]

    def __str__(self) -> str:
        plan, wanted = self.plan, self.plan.wanted
        to = f"a new volume of class {self.spec.get('storageClassName') or class_of(plan.source)}"
        to = f"its former volume {name_of(wanted.volume)}" if wanted.volume else to
        where = f"on {plan.target_node}" if plan.source_node == plan.target_node else f"from {plan.source_node} to {plan.target_node}"
        lost = "; what was written since it left is not copied" if self.spec.get("discardChanges") else ""
        compares = self.users and not lost and self.spec.get("readAll", True)
        pause = "; the pause includes reading all data once" if compares else ""
        return f"{key_of(self.claim)}: to {to}, {wanted.size}, {'/'.join(wanted.access_modes)}, {where}; {self._pods()}{lost}{pause}"

    def _pods(self) -> str:
        names = ", ".join(map(name_of, self.users))
        if ending := [name_of(pod) for pod in self.users if must_end_first(pod)]:
            return f"the switch waits until {', '.join(ending)} has ended"
        if self.plan.relocates:
            return f"{names} will be replaced on that node"
        if self.plan.recreates:
            return f"the claim is created again, and {f'{names} will be replaced' if names else 'no pod uses it'}"
        return f"the containers of {names} will restart once{', together' if len(self.users) > 1 else ''}" if names else "no pod uses it"


def users(view: View, claim: Key) -> list[Object]:
    """Return the pods on nodes that use a claim."""
    return users_of(view.by_index(PODS, BY_CLAIM, "/".join(claim)))


def unfinished(view: View, claim: Key) -> Sequence[Object]:
    """Return the moves of a claim that have not ended, without dry runs."""
    return [move for move in view.by_index(VOLUME_MOVES, OF_CLAIM, "/".join(claim)) if not move["spec"].get("dryRun")]


def plan(
    view: View, claims: Sequence[Key], spec: Object, sizes: Mapping[str, str] | None = None, switch: Switch = IN_PLACE
) -> list[PlannedMove]:
    """Return moves that can all succeed one after the other, while their old volumes are kept. Raises Refused with all that can't."""
    planned, refusals = attempt(view, claims, spec, sizes, switch)
    require_none(refusals)
    return planned


def attempt(
    view: View, claims: Sequence[Key], spec: Object, sizes: Mapping[str, str] | None = None, switch: Switch = IN_PLACE
) -> tuple[list[PlannedMove], list[str]]:
    """Return the moves that can succeed, and why the others can't. sizes: of the claims that grow, by NAMESPACE/NAME."""
    planned = {}
    refusals = {}
    taken = Counter[str]()
    confinement = Confinement(view, claims)
    for key in sorted(claims, key=lambda key: () if users(view, key) else confinement.turn(key)):
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, key.name, key.namespace)
        own = {"claimName": key.name, **spec} | ({"size": sizes[str(key)]} if sizes and str(key) in sizes else {})
        try:
            found = plan_move(own, claim, users(view, key), view, taken, confinement, switch)
        except Refused as refusal:
            refusals[key] = f"{key}: {refusal}"
            continue
        taken[found.room] += size(found.wanted.size)
        confinement.settle(key, found.target_node, found.place)
        planned[key] = PlannedMove(claim or {}, own, found, users(view, key))
    return [planned[key] for key in claims if key in planned], [refusals[key] for key in claims if key in refusals]


def budget_warnings(view: View, claims: Sequence[Key]) -> list[str]:
    """Return a warning for each claim whose pods a PodDisruptionBudget does not allow to be held at present."""
    warnings = []
    for group in claim_groups(claims, view.all(PODS)):
        if reason := budgets.obstacle(view, [pod for key in group for pod in users(view, key)]):
            warnings += [f"warning: the move of {key} {reason}" for key in group]
    return warnings


async def require_schedulable(client: Client, moves: Sequence[PlannedMove]) -> None:
    """Raise Refused if a move would delete a pod whose replacement can't be scheduled. Raises ApiError."""
    for move in moves:
        if move.plan.relocates:
            from . import rescheduling  # the scheduler imports numpy, which most moves do not need

            require_none(await rescheduling.refusals(client, move.plan, set(map(key_of, move.users))))


def require_none(refusals: Sequence[str]) -> None:
    """Raise Refused where there are reasons."""
    if refusals:
        raise Refused("\n  ".join((UNCHANGED, *refusals)))


async def create(
    client: Client, moves: Sequence[PlannedMove], after: Object | None = None, *, any_sector_size: bool = False
) -> list[Object]:
    """Create VolumeMoves, each of which waits for the one before, and goes with its claim. Raises ApiError."""
    made: list[Object] = []
    annotations = {ANY_SECTOR_SIZE: "true"} if any_sector_size else {}
    for move in moves:
        metadata = {"annotations": annotations | {PLANNED_NODE: move.plan.target_node}}
        made.append(await create_one(client, move.claim, move.spec, made[-1] if made else after, metadata))
    return made


async def create_one(client: Client, claim: Object, spec: Object, after: Object | None, metadata: Object) -> Object:
    """Create a VolumeMove that goes with its claim. Raises ApiError."""
    key = key_of(claim)
    owner = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "name": key.name, "uid": uid_of(claim)}
    metadata = metadata | {"generateName": f"{key.name[:50].rstrip('.-')}-", "namespace": key.namespace, "ownerReferences": [owner]}
    spec = spec | ({"after": "/".join(key_of(after))} if after else {})
    move = {"apiVersion": VOLUME_MOVES.api_version, "kind": VOLUME_MOVES.kind, "metadata": metadata, "spec": spec}
    return await client.create(VOLUME_MOVES, move)
