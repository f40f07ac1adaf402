"""The ConfigMap with the hosts that `moorings cluster reboot` has not finished, so that a repeated command continues with those.

A host's value is the ID of the boot that the command has asked it to end, or "" before that. A host that reboots by itself is not done.
"""

from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime

from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import annotation_of

NAME = "moorings-reboot"
WRITTEN = "moorings.dev/written"
UPDATES = "moorings.dev/updates-packages"
VALID_SECONDS = 24 * 3600


async def read(client: Client, *, updates: bool) -> dict[str, str]:
    """Return nothing if the finished hosts need another turn: theirs was long ago, or without the update that is wanted now."""
    record = await find(client, CONFIG_MAPS, NAME, NAMESPACE)
    if record is None:
        return {}
    is_old = timestamps.since(annotation_of(record, WRITTEN), datetime.now(UTC)) > VALID_SECONDS
    if is_old or (updates and not annotation_of(record, UPDATES)):
        return {}
    return dict(record.get("data") or {})


async def write(client: Client, boots: Mapping[str, str], *, updates: bool) -> None:
    """Replace the record, or delete it if no host is left."""
    if not boots:
        with suppress(NotFound):
            await client.delete(CONFIG_MAPS, NAME, NAMESPACE)
        return
    annotations = {WRITTEN: timestamps.stamp(datetime.now(UTC)), UPDATES: "true" if updates else ""}
    metadata = {"name": NAME, "namespace": NAMESPACE, "annotations": annotations}
    record = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": dict(boots)}
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, record, type="apply")
