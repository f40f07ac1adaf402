"""`moorings swap storage CLASS --to-class OTHER`: moves the volumes of one StorageClass to another, and changes neither class.

The VolumeMoves are its only state. They continue without the command, and a second run creates those that are missing.
"""

import asyncio
import secrets
from collections.abc import Collection, Sequence
from dataclasses import replace

from moorings_core.base.component_helpers.storage_class import DEFAULT, class_of, is_default
from moorings_core.base.terminal.plan_review import Preview, Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep, counted
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STATEFUL_SETS, STORAGE_CLASSES
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Waiver, enumeration
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, name_of
from moorings_core.volumes.controllers.moves import templates
from moorings_core.volumes.controllers.moves.preflight import Refused, is_ephemeral
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.claim_groups import claim_groups
from moorings_core.volumes.planning.cluster_view import read_view, switch_of
from moorings_core.volumes.planning.forecast import forecast
from moorings_core.volumes.planning.manifests import manifest_notes
from moorings_core.volumes.volume_moves import GROUP, PLANNED_NODE

from .following import MoveFailed
from .verbs import NoSuchThing, await_moves, with_defaults


async def change_class(
    client: Client, old: str, spec: Object, where: Preview, review: Review, *, waivers: Collection[Waiver], grows: bool, wait: bool
) -> None:
    """Show the plan, and move every bound claim of the class `old`. spec: what all moves have. Raises MooringsError."""
    await version_skew.require_supported(client)
    view = await read_view(client)
    new = spec["storageClassName"]
    claims = _claims_of(view, old)
    _require_classes(view, old, new, claims)
    running = sorted((move for claim in claims for move in moves.unfinished(view, claim)), key=timestamps.created)
    idle = [claim for claim in claims if not moves.unfinished(view, claim)]
    planned, step = await _plan(client, view, idle, spec, grows=grows)
    notes = [*step.notes, *_remaining_users(view, old, new, claims)]
    notes += [f"{key_of(move).namespace}/{move['spec']['claimName']} is being moved already" for move in running]
    step = replace(step, subject=f"class {old}", notes=notes, waivers=waivers)
    if not review.accepts(Plan(where.target, [step], where.server)):
        return
    made = await _create(client, view, planned, running[-1] if running else None)
    await await_moves(client, [*running, *made], wait=wait)
    if wait and (left := _claims_of(await read_view(client), old)):
        raise MoveFailed(f"{enumeration(list(map(str, left)))} got a volume of class {old} meanwhile: run the command again")
    if wait:
        review.report(f"no claim has a volume of class {old}")


def _claims_of(view: View, storage_class: str) -> list[Key]:
    """The volume's class counts: a claim that moorings' own server has moved still shows its first one."""
    found = []
    for claim in view.all(PERSISTENT_VOLUME_CLAIMS):
        volume = view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
        if volume is not None and class_of(volume) == storage_class and not (is_ephemeral(claim) or is_deleting(claim)):
            found.append(key_of(claim))
    return sorted(found)


def _require_classes(view: View, old: str, new: str, claims: Sequence[Key]) -> None:
    """The old class may be gone while its volumes remain."""
    known = sorted(map(name_of, view.all(STORAGE_CLASSES)))
    if old == new:
        raise Refused(f"--to-class names {old} itself: choose another class")
    for name in (new,) if claims else (old, new):
        if name not in known:
            raise NoSuchThing(f"there is no StorageClass {name!r}; the cluster has {', '.join(known) or 'none'}")


async def _plan(
    client: Client, view: View, claims: Sequence[Key], spec: Object, *, grows: bool
) -> tuple[list[moves.PlannedMove], PlanStep]:
    switch = await switch_of(client)
    spec = with_defaults(spec, switch)
    planned, refusals = await asyncio.to_thread(moves.attempt, view, claims, spec, None, switch)
    expected, fullness = await forecast(client, view, planned)
    if grows and fullness.cramped:
        sizes = {str(each.claim): each.larger for each in fullness.cramped}
        planned, refusals = await asyncio.to_thread(moves.attempt, view, claims, spec, sizes, switch)
        fullness = fullness._replace(cramped=())
    if not refusals:
        await moves.require_schedulable(client, planned)
    of_data = fullness.forecast("--grow-volumes gives it {size}")
    return planned, PlanStep(
        "",
        f"to class {spec['storageClassName']}",
        Method.MOVE,
        counted(len(claims), "volume"),
        [*expected.losses, *of_data.losses],
        [*refusals, *expected.refusals, *of_data.refusals],
        [*map(str, planned), *of_data.notes, *moves.budget_warnings(view, claims), *manifest_notes(view, planned)],
        error=Refused,
    )


def _remaining_users(view: View, old: str, new: str, moving: Sequence[Key]) -> list[str]:
    """Return what would still get volumes of the old class."""
    notes = []
    if is_default(view.get(STORAGE_CLASSES, old) or {"metadata": {}}):
        values = {old: "false", new: "true"}
        commands = [f"`kubectl annotate storageclass {name} {DEFAULT[0]}={value} --overwrite`" for name, value in values.items()]
        notes.append(f"{old} stays the default class for new claims: {' and '.join(commands)} change that")
    of_class = (claim for claim in view.all(PERSISTENT_VOLUME_CLAIMS) if class_of(claim) == old)
    if unbound := sorted(str(key_of(claim)) for claim in of_class if not claim["spec"].get("volumeName")):
        notes.append(f"these claims have no volume yet, so create them again with the new class: {enumeration(unbound)}")
    origins = filter(None, (templates.origin_of(claim, view.within(STATEFUL_SETS, claim.namespace)) for claim in moving))
    reached = {key_of(origin.stateful_set) for origin in origins}
    for stateful_set in view.all(STATEFUL_SETS):
        if key_of(stateful_set) not in reached and old in map(class_of, stateful_set["spec"].get("volumeClaimTemplates") or ()):
            notes.append(f"StatefulSet {key_of(stateful_set)} has no volume to move, and its claim template still names {old}")
    return notes


async def _create(client: Client, view: View, planned: Sequence[moves.PlannedMove], after: Object | None) -> list[Object]:
    """Each group of claims that share pods waits for the one before."""
    by_claim = {key_of(move.claim): move for move in planned}
    made = []
    for group in claim_groups(by_claim, view.all(PODS)):
        together = {GROUP: f"{secrets.token_hex(8)}/{len(group)}"} if len(group) > 1 else {}
        for claim in group:
            move = by_claim[claim]
            metadata = {"annotations": together | {PLANNED_NODE: move.plan.target_node}}
            try:
                made.append(await moves.create_one(client, move.claim, move.spec, after, metadata))
            except NotFound:
                say(f"the namespace of {claim} was deleted meanwhile")
        after = made[-1] if made else after
    return made
