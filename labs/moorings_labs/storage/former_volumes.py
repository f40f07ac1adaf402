"""What is kept after moves: former volumes, and the drivers and classes of backends that were swapped away from."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.client.resources import CONFIG_MAPS, NODES, PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_MOVES, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.component_helpers.volume_moves import FORMER_OF, MOVED_AT, POLICY, annotation, forgetting, is_former
from moorings_core.component_helpers.volume_nodes import is_stranded, stranded_advice
from moorings_core.config import load_text
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.config.storage_choice import KEPT, kept_drivers
from moorings_core.controllers.volumes.moves.preflight import Refused, driver_of
from moorings_core.controllers.volumes.moves.start import is_over, uses_volume
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object
from moorings_labs.swap import POLL_SECONDS, SwapTimeout

from .class_plan import provisioner
from .cluster_view import listed

FORMER_CLASS = "storage.moorings.dev/former-class"
"""Label of the StorageClass that a swap has kept of the driver before"""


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
    volume = await client.patch(PERSISTENT_VOLUMES, name, "", forgetting(volume))
    for move in moves:
        if is_over(move) and (move["status"].get("source") or {}).get("volume") == name:
            with suppress(NotFound):
                await client.delete(VOLUME_MOVES, move["metadata"]["name"], claim.namespace, uid=move["metadata"]["uid"])
    if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete":
        return f"{name} of {claim} has the reclaim policy Retain, and stays with its data: `kubectl delete pv {name}` removes the object"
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


async def drop_unused_drivers(client: Client) -> Sequence[str]:
    """End the drivers that no entry of `storage`, no volume, snapshot or class needs any more; return their backends. Raises ApiError."""
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    used = {driver_of(each) for each in await listed(client, PERSISTENT_VOLUMES)}
    used |= {each["spec"]["driver"] for each in await listed(client, VOLUME_SNAPSHOT_CONTENTS)}
    classes = await listed(client, STORAGE_CLASSES)
    former = [each for each in classes if FORMER_CLASS in (each["metadata"].get("labels") or {})]
    for each in former:
        if each["provisioner"] not in used:
            await client.delete(STORAGE_CLASSES, each["metadata"]["name"], uid=each["metadata"]["uid"])
    used |= {each["provisioner"] for each in classes if each not in former}
    chosen, kept = {each.backend for each in load_text(stored["data"][FILE]).storage}, kept_drivers(stored)
    left = {backend: given for backend, given in kept.items() if backend in chosen or provisioner(backend, given) in used}
    if left != kept:
        marks = {"annotations": {KEPT: json.dumps(left) if left else None}, "resourceVersion": stored["metadata"]["resourceVersion"]}
        await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": marks})
    return sorted(kept.keys() - left.keys())
