"""Reads what a swap of one class starts from."""

from dataclasses import asdict
from datetime import UTC, datetime

from moorings_core.client.resources import CONFIG_MAPS, CSI_DRIVERS, STORAGE_CLASSES
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.kubernetes.controllers import timestamps
from moorings_core.ports.client import Client
from moorings_core.swaps.choice import Choice, config_of

from .class_objects import as_manifest, find
from .class_plan import provisioner
from .swap_plan import Origin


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
