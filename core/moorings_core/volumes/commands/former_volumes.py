"""The former volumes that are kept after moves."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.component_helpers.volume_nodes import is_stranded, stranded_advice
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Key, Object, annotation_of, name_of, uid_of
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.controllers.moves.start import is_over, uses_volume
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.volume_moves import FORMER_OF, MOVED_AT, POLICY, forgetting, is_former

POLL_SECONDS = 0.05


async def former_volumes(client: Client, claim: Key | None = None) -> list[Object]:
    """Return the volumes that are kept for a claim, or for any; the one that was left last comes last. Raises ApiError."""
    kept = [each for each in await listed(client, PERSISTENT_VOLUMES, labels=FORMER_OF) if is_former(each)]
    return sorted((each for each in kept if claim in (None, claim_of(each))), key=lambda each: annotation_of(each, MOVED_AT))


def claim_of(volume: Object) -> Key:
    """Return the claim that a former volume is kept for."""
    return Key(volume["spec"]["claimRef"]["namespace"], volume["spec"]["claimRef"]["name"])


def _is_deleted(volume: Object) -> bool:
    return annotation_of(volume, POLICY) == "Delete"


def _refusals(volume: Object, moves: Sequence[Object], nodes: Sequence[Object]) -> list[str]:
    name, claim = name_of(volume), claim_of(volume)
    if any(uses_volume(move, name) for move in moves):
        cancel = f"moorings volume cancel -n {claim.namespace} {claim.name}"
        return [f"{name} is still needed by an unfinished move of {claim}: wait for it, or run `{cancel}`"]
    if _is_deleted(volume) and is_stranded(volume, nodes):
        return [f"{name} of {claim} can't be deleted, because its node no longer exists: {stranded_advice(name)}"]
    return []


async def forgetting_steps(client: Client, volumes: Sequence[Object]) -> list[PlanStep]:
    """Return what `forget` would do to each volume. Raises ApiError."""
    nodes = await listed(client, NODES) if any(map(_is_deleted, volumes)) else ()
    namespaces = {claim_of(volume).namespace for volume in volumes}
    moves = {namespace: await listed(client, VOLUME_MOVES, namespace) for namespace in namespaces}
    steps = []
    for volume in volumes:
        claim = claim_of(volume)
        refusals = _refusals(volume, moves[claim.namespace], nodes)
        step = PlanStep(f"claim {claim}", f"forget {name_of(volume)}", Method.KEEP, refusals=refusals, error=Refused)
        loss = Loss(LossKind.DATA, "the former volume", [ObjectName.of("PersistentVolume", volume)])
        steps.append(replace(step, method=Method.DELETE, losses=[loss]) if _is_deleted(volume) else step)
    return steps


async def forget(client: Client, volume: Object, timeout: float) -> str:
    """Hand a former volume to its reclaim policy, and return what has become of it. Raises ApiError, Refused, SwapTimeout."""
    name, claim = name_of(volume), claim_of(volume)
    moves = await listed(client, VOLUME_MOVES, claim.namespace)
    if refusals := _refusals(volume, moves, await listed(client, NODES) if _is_deleted(volume) else ()):
        raise Refused(refusals[0])
    try:
        volume = await client.patch(PERSISTENT_VOLUMES, name, "", forgetting(volume))
    except NotFound:  # its time has run out since it was listed
        return f"{name} of {claim} no longer exists"
    for move in moves:
        if is_over(move) and (move["status"].get("source") or {}).get("volume") == name:
            await delete_exactly(client, VOLUME_MOVES, move)
    if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete":
        return (
            f"{name} of {claim} has the reclaim policy Retain, so it is kept with its data: `kubectl delete pv {name}` removes the object"
        )
    try:
        async with asyncio.timeout(timeout):
            with suppress(NotFound):
                while uid_of(await client.get(PERSISTENT_VOLUMES, name)) == uid_of(volume):
                    await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise SwapTimeout(
            f"its driver has not deleted {name} after {timeout:g}s; it can only while its node is up: `kubectl describe pv {name}`"
        ) from None
    return f"{name} of {claim} is deleted"
