"""The drivers and classes that outlive a swap because volumes or snapshots still need them."""

import asyncio
import json
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.client.lookup import delete_exactly, find
from moorings_core.client.resources import (
    CONFIG_MAPS,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    STORAGE_CLASSES,
    VOLUME_SNAPSHOT_CONTENTS,
)
from moorings_core.config import load_text
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.storage_choice import KEPT, kept_drivers
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of, resource_version_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.directives import directive_of
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.planning.driver_set import DriverSet, running, to_keep

from .class_objects import FORMER_CLASS
from .drift import volumes_of
from .former_classes import StorageInventory

DELETION_SECONDS = 30.0
POLL_SECONDS = 0.1


async def drivers_with_data(client: Client) -> set[str]:
    """Return the drivers that have volumes, also inline ones of pods, or snapshots. Raises ApiError."""
    names = {driver_of(volume) for volume in await listed(client, PERSISTENT_VOLUMES)}
    names |= {content["spec"]["driver"] for content in await listed(client, VOLUME_SNAPSHOT_CONTENTS)}
    pods = await listed(client, PODS)
    return names | {volume["csi"]["driver"] for pod in pods for volume in pod["spec"].get("volumes") or () if "csi" in volume}


async def await_deletions(client: Client, name: str, since: str = "") -> None:
    """Give drivers some time to delete the recent volumes of a class whose claims are gone: these take room, and keep a driver running."""
    with suppress(TimeoutError):
        async with asyncio.timeout(DELETION_SECONDS):
            for volume in await volumes_of(client, name):
                if volume["metadata"]["creationTimestamp"] >= since and await _is_abandoned(client, volume):
                    while await find(client, PERSISTENT_VOLUMES, name_of(volume)):
                        await asyncio.sleep(POLL_SECONDS)


async def _is_abandoned(client: Client, volume: Object) -> bool:
    reference = volume["spec"].get("claimRef")
    if not reference or volume["spec"].get("persistentVolumeReclaimPolicy") != "Delete":
        return False
    claim = await find(client, PERSISTENT_VOLUME_CLAIMS, reference["name"], reference["namespace"])
    return claim is None or is_deleting(claim)


async def pin_drivers(client: Client, drivers: DriverSet) -> None:
    """Have nodes of any release run drivers, whatever the cluster file comes to say. Raises ApiError."""
    await stored_file.annotate(client, {KEPT: json.dumps(to_keep(drivers, ()))})


async def drop_unused_drivers(client: Client, swap: str = "") -> Sequence[str]:
    """End the drivers that no entry of `storage`, volume, snapshot or class needs; return their backends. Raises ApiError.

    While a swap runs only it may do so, by its name: nothing needs its new driver yet.
    """
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    directive = directive_of(stored, "storage")
    if directive is not None and directive.swap != swap:
        return []
    storage = load_text(stored["data"][FILE]).storage
    with_data = await drivers_with_data(client)
    used = with_data | running(storage, {}).keys()
    inventory = await StorageInventory.read(client)
    for storage_class in inventory.classes.values():
        if FORMER_CLASS not in labels_of(storage_class):
            used.add(storage_class["provisioner"])
        elif storage_class["provisioner"] not in with_data or inventory.is_superseded(storage_class):
            await delete_exactly(client, STORAGE_CLASSES, storage_class)
    drivers = running(storage, kept_drivers(stored))
    kept = to_keep({name: driver for name, driver in drivers.items() if name in used}, storage)
    metadata = {"annotations": {KEPT: json.dumps(kept) if kept else None}, "resourceVersion": resource_version_of(stored)}
    if kept != kept_drivers(stored):
        await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": metadata})
    return sorted(driver.backend for name, driver in drivers.items() if name not in used)
