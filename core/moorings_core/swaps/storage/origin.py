"""Reads what a swap of one class starts from."""

from dataclasses import asdict
from datetime import UTC, datetime

from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS, CSI_DRIVERS, STORAGE_CLASSES
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.objects import name_of
from moorings_core.swaps.choice import Choice, config_of
from moorings_core.volumes.planning.cluster_view import listed
from moorings_core.volumes.planning.driver_set import provisioner, running

from .class_objects import as_manifest
from .swap_plan import Origin


async def backend_outside_file(client: Client, name: str) -> str:
    """Return the backend of a class that the cluster file lacks, or else its provisioner; "" if there is no such class. Raises ApiError."""
    live = next((each for each in await listed(client, STORAGE_CLASSES) if name_of(each) == name), None)  # a role may lack `get`
    if live is None:
        return ""
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    driver = running(config_of(stored["data"][FILE]).storage, kept_drivers(stored)).get(live["provisioner"])
    return driver.backend if driver else str(live["provisioner"])


async def read_origin(client: Client, name: str, target: Choice) -> Origin:
    """Return the cluster before the swap of a class. Raises ApiError, ConfigError."""
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    csi_driver = await find(client, CSI_DRIVERS, provisioner(target.backend, target.parameters)) if target.backend else None
    return {
        "entries": [asdict(entry) for entry in config_of(extract_passwords(stored["data"][FILE])[0]).storage],
        "kept": kept_drivers(stored),
        "storageClass": as_manifest(await find(client, STORAGE_CLASSES, name)),
        "csiDriver": as_manifest(csi_driver),
        "time": timestamps.stamp(datetime.now(UTC)),
    }
