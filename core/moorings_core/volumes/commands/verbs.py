"""What `moorings volume` does. All raise MooringsError."""

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.terminal import output
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, VOLUME_MOVES
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError, NotFound
from moorings_core.ports.losses import Forecast, Waiver
from moorings_core.ports.objects import Key, Object, annotation_of, key_of, name_of, status_of, uid_of
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.controllers.moves.start import is_over
from moorings_core.volumes.controllers.moves.switch import Switch
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.cluster_view import listed, read_view, switch_of
from moorings_core.volumes.planning.forecast import forecast
from moorings_core.volumes.planning.manifests import manifest_notes
from moorings_core.volumes.volume_moves import COMPLETED, KEEP_UNTIL, RESUMING, is_kept_for, phase_of

from . import following, former_volumes

CANCEL_SECONDS = 120.0
NO_EXPIRY = "forgotten"
"""The "kept until" of JSON and YAML, which programs compare; in a table it would read as if the volume were gone"""
OLD_VOLUMES = "old volumes are kept: `moorings volume forget` deletes them, `moorings volume back` returns to one"


class NoSuchThing(MooringsError):
    """There is no such class, move or former volume."""

    exit_code = 4


async def move(
    client: Client,
    claim: Key,
    spec: Object,
    *,
    dry_run: bool,
    wait: bool,
    any_sector_size: bool = False,
    preview: Preview = TEXT_PREVIEW,
    waivers: Collection[Waiver] = (),
) -> None:
    """Move one claim. A return to a former volume first ends a move that only waits for the pods to be Ready."""
    await version_skew.require_supported(client)
    view = await read_view(client, claim.namespace)
    unfinished = moves.unfinished(view, claim)
    if running := [other for other in unfinished if not (spec.get("volumeName") and phase_of(other) == RESUMING)]:
        advice = (
            f"`moorings volume moves -n {claim.namespace}` shows it, `moorings volume cancel -n {claim.namespace} {claim.name}` ends it"
        )
        raise Refused(f"{claim} is being moved already ({phase_of(running[0])}): {advice}")
    switch = await switch_of(client)
    planned = moves.plan(view, [claim], with_defaults(spec, switch), switch=switch)
    await moves.require_schedulable(client, planned)
    expected = await _forecast(client, view, planned[0])
    notes = [str(planned[0]), *expected.notes, *moves.budget_warnings(view, [claim]), *manifest_notes(view, planned)]
    change = f"to {spec.get('volumeName') or 'a new volume'}"
    step = PlanStep(f"claim {claim}", change, Method.MOVE, "", expected.losses, expected.refusals, notes, waivers, Refused)
    if dry_run:
        preview.show(step)
        return
    Plan(preview.target, [step]).require_possible()
    say("\n".join([*notes, *(f"you lose: {loss}" for loss in step.losses)]))
    await _delete(client, unfinished, CANCEL_SECONDS)
    await await_moves(client, await moves.create(client, planned, any_sector_size=any_sector_size), wait=wait)


async def _forecast(client: Client, view: View, planned: moves.PlannedMove) -> Forecast:
    expected, fullness = await forecast(client, view, [planned])
    of_data = fullness.forecast("--size {size} gives it room")
    refusals = [refusal.removeprefix(f"{key_of(planned.claim)}: ") for refusal in of_data.refusals]  # the step names the claim
    return Forecast([*expected.losses, *of_data.losses], [*expected.refusals, *refusals], of_data.notes)


def with_defaults(spec: Object, switch: Switch) -> Object:
    """Templates follow by default only where claims change their class, too. Elsewhere every manifest still applies after a move."""
    return spec if switch.has_agents else {"updateTemplate": True} | spec


async def back(
    client: Client, claim: Key, spec: Object, *, dry_run: bool, wait: bool, any_sector_size: bool = False, preview: Preview = TEXT_PREVIEW
) -> None:
    """Return a claim to the volume that it had last."""
    former = {"volumeName": name_of((await former_volumes_of(client, claim))[-1])}
    await move(client, claim, spec | former, dry_run=dry_run, wait=wait, any_sector_size=any_sector_size, preview=preview)


async def cancel(
    client: Client, claim: Key, *, dry_run: bool = False, timeout: float = CANCEL_SECONDS, preview: Preview = TEXT_PREVIEW
) -> None:
    """End the moves of a claim: one that has not switched yet is undone."""
    running = await _unfinished(client, claim)
    if not running:
        raise NoSuchThing(f"{claim} is not being moved: `moorings volume moves -A` lists the moves")
    if dry_run:
        steps = [
            PlanStep(f"claim {claim}", f"end move {name_of(other)}", Method.DELETE, notes=[_effect_of_cancel(other)]) for other in running
        ]
        preview.show(*steps)
        return
    await _delete(client, running, timeout)
    volume = (await client.get(PERSISTENT_VOLUME_CLAIMS, claim.name, claim.namespace))["spec"].get("volumeName")
    print(f"{claim} has the volume {volume}" if volume else f"{claim} has no volume")


async def show(client: Client, namespace: str, form: str) -> None:
    """List moves and former volumes."""
    found = sorted(await listed(client, VOLUME_MOVES, namespace), key=timestamps.created)
    rows = [following.row(each, await following.driver_says(client, each)) for each in found]
    kept = [
        _kept(each) for each in await former_volumes.former_volumes(client) if namespace in ("", former_volumes.claim_of(each).namespace)
    ]
    columns = (*following.COLUMNS[:-1], *(("name", "from", "to") if form == "wide" else ()), "message")
    output.show(form, {"moves": rows, "formerVolumes": kept}, rows, columns)
    if form in ("table", "wide") and kept:
        print("\n" * bool(rows), end="")
        shown = [{**row, "kept until": "you forget it"} if row["kept until"] == NO_EXPIRY else row for row in kept]
        output.show(form, {}, shown, ("namespace", "claim", "former volume", "class", "size", "kept until"))
    if form in ("table", "wide") and not rows and not kept:
        say(f"no moves, and no former volumes in {f'namespace {namespace}' if namespace else 'any namespace'}")


async def await_moves(client: Client, made: Sequence[Object], *, wait: bool) -> None:
    """Follow moves, or say how to."""
    if made and wait:
        await following.follow(client, made)
        say(OLD_VOLUMES)
    elif made:
        say("`moorings volume moves -A` shows its progress")


async def _unfinished(client: Client, claim: Key) -> list[Object]:
    return [
        each
        for each in await listed(client, VOLUME_MOVES, claim.namespace)
        if each["spec"]["claimName"] == claim.name and not is_over(each)
    ]


async def former_volumes_of(client: Client, claim: Key) -> list[Object]:
    """Return at least one. While a claim exists, the volumes of an earlier claim with the same name are not its own."""
    by_name = kept = await former_volumes.former_volumes(client, claim)
    with suppress(NotFound):
        present = await client.get(PERSISTENT_VOLUME_CLAIMS, claim.name, claim.namespace)
        kept = [volume for volume in by_name if is_kept_for(volume, present)]
    if by_name and not kept:
        raise NoSuchThing(
            f"only volumes of an earlier claim {claim} are kept: `moorings volume forget --all -n {claim.namespace}` includes them"
        )
    if not kept:
        raise NoSuchThing(f"no former volume of {claim} is kept: `moorings volume moves -A` lists those that are")
    return kept


def _effect_of_cancel(running: Object) -> str:
    if phase_of(running) in (RESUMING, COMPLETED) or "claim" in status_of(running):
        return "the claim has already switched, and both volumes are kept"
    return f"the claim keeps its volume, and the {'former one stays' if running['spec'].get('volumeName') else 'new one is deleted'}"


async def _delete(client: Client, running: Sequence[Object], timeout: float) -> None:
    for other in running:
        namespace, name = key_of(other)
        uid = uid_of(other)
        try:
            async with asyncio.timeout(timeout):
                await client.delete(VOLUME_MOVES, name, namespace, uid=uid)
                while uid_of(await client.get(VOLUME_MOVES, name, namespace)) == uid:
                    await asyncio.sleep(following.POLL_SECONDS)
        except NotFound:
            continue
        except TimeoutError:
            raise SwapTimeout(f"move {name} has not stopped after {timeout:g}s: see `moorings volume moves -n {namespace}`") from None


def _kept(volume: Object) -> output.Row:
    claim = former_volumes.claim_of(volume)
    about = {"former volume": name_of(volume), "class": class_of(volume), "size": volume["spec"]["capacity"]["storage"]}
    return {"namespace": claim.namespace, "claim": claim.name, **about, "kept until": annotation_of(volume, KEEP_UNTIL) or NO_EXPIRY}
