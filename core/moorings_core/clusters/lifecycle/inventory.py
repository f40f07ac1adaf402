"""The nodes that were installed from the cluster file, in a ConfigMap that nodes can't write.

It tells a host that has left the file from one that was joined by hand, and which labels and taints came from the file.
"""

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass

from moorings_core.base import release
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object

from .errors import Refused

NAME = "moorings-machines"
NAMESPACE = "kube-system"


@dataclass(frozen=True, slots=True)
class Entry:
    """address: for SSH; pool: "" for a listed host."""

    address: str
    pool: str
    labels: dict[str, str]
    taints: list[str]


async def read_inventory(client: Client) -> dict[str, Entry]:
    """Return the entries by node. Raises ApiError, Refused, UnknownFormat."""
    config_map = await find(client, CONFIG_MAPS, NAME, NAMESPACE)
    return entries_of(config_map) if config_map else {}


def entries_of(config_map: Object) -> dict[str, Entry]:
    """Return the entries of the ConfigMap. Raises Refused, UnknownFormat."""
    return {name: _entry(name, text) for name, text in (config_map.get("data") or {}).items()}


async def update_inventory(client: Client, entries: Mapping[str, Entry | None]) -> None:
    """Write entries; None removes one. Raises ApiError."""
    if not entries:
        return
    with suppress(AlreadyExists):
        await client.create(CONFIG_MAPS, {"metadata": {"name": NAME, "namespace": NAMESPACE}})
    data = {name: entry and json.dumps({"format": release.FORMATS["inventory"], **asdict(entry)}) for name, entry in entries.items()}
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"data": data})


def _entry(name: str, text: str) -> Entry:
    where = f"the entry {name} of the ConfigMap {NAMESPACE}/{NAME}"
    try:
        fields = json.loads(text)
        release.require_format("inventory", fields["format"], where)
        return Entry(fields["address"], fields["pool"], fields["labels"], fields["taints"])
    except (ValueError, KeyError, TypeError) as error:
        raise Refused(f"{where} is damaged ({error}): remove it with kubectl") from error
