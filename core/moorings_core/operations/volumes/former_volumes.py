"""The former volumes that are kept after moves."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.component_helpers.volume_moves import FORMER_OF, MOVED_AT, POLICY, annotation, forgetting, is_former
from moorings_core.component_helpers.volume_nodes import is_stranded, stranded_advice
from moorings_core.controllers.volumes.moves.preflight import Refused
from moorings_core.controllers.volumes.moves.start import is_over, uses_volume
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object
from moorings_core.swaps.requests import SwapTimeout
from moorings_core.swaps.storage.cluster_view import listed

__getattr__ = names_moved_to("moorings_core.swaps.storage.leftovers")
POLL_SECONDS = 0.05


async def former_volumes(client: Client, claim: Key | None = None) -> list[Object]:
    """Return the volumes that are kept for a claim, or for any; the one that was left last comes last. Raises ApiError."""
    kept = [each for each in await listed(client, PERSISTENT_VOLUMES, labels=FORMER_OF) if is_former(each)]
    return sorted((each for each in kept if claim in (None, claim_of(each))), key=lambda each: annotation(each, MOVED_AT))


def claim_of(volume: Object) -> Key:
    """Return the claim that a former volume is kept for."""
    return Key(volume["spec"]["claimRef"]["namespace"], volume["spec"]["claimRef"]["name"])


async def forget(client: Client, volume: Object, timeout: float, *, dry_run: bool = False) -> str:
    """Hand a former volume to its reclaim policy, and return what has become of it. Raises ApiError, Refused, SwapTimeout."""
    name, claim = volume["metadata"]["name"], claim_of(volume)
    moves = await listed(client, VOLUME_MOVES, claim.namespace)
    if any(uses_volume(move, name) for move in moves):
        cancel = f"moorings volume cancel -n {claim.namespace} {claim.name}"
        raise Refused(f"{name} is still needed by an unfinished move of {claim}: wait for it, or run `{cancel}`")
    deletes = annotation(volume, POLICY) == "Delete"
    if deletes and is_stranded(volume, await listed(client, NODES)):
        raise Refused(f"{name} of {claim} can't be deleted, because its node no longer exists: {stranded_advice(name)}")
    if dry_run:
        return f"{name} of {claim} would be {'deleted' if deletes else 'forgotten, and stay with its data (Retain)'}"
    try:
        volume = await client.patch(PERSISTENT_VOLUMES, name, "", forgetting(volume))
    except NotFound:  # its time has run out since it was listed
        return f"{name} of {claim} no longer exists"
    for move in moves:
        if is_over(move) and (move["status"].get("source") or {}).get("volume") == name:
            with suppress(NotFound):
                await client.delete(VOLUME_MOVES, move["metadata"]["name"], claim.namespace, uid=move["metadata"]["uid"])
    if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete":
        return (
            f"{name} of {claim} has the reclaim policy Retain, so it is kept with its data: `kubectl delete pv {name}` removes the object"
        )
    try:
        async with asyncio.timeout(timeout):
            with suppress(NotFound):
                while (await client.get(PERSISTENT_VOLUMES, name))["metadata"]["uid"] == volume["metadata"]["uid"]:
                    await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise SwapTimeout(
            f"its driver has not deleted {name} after {timeout:g}s; it can only while its node is up: `kubectl describe pv {name}`"
        ) from None
    return f"{name} of {claim} is deleted"
