"""Replaces and deletes the StorageClasses of a swap. Only the object that was examined is ever deleted, never a namesake."""

from __future__ import annotations

from contextlib import suppress

from moorings_core.api.bootstrap import DEFAULT_CLASS, create_missing
from moorings_core.client.resources import STORAGE_CLASSES
from moorings_core.controllers.volumes.moves.preflight import Refused
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object

from .class_plan import OF_CLASS, OF_VOLUMES, ClassChange
from .former_volumes import FORMER_CLASS

HELPER_LABELS = {"former": FORMER_CLASS, "next": "storage.moorings.dev/trial-class"}
"""The classes that a swap makes for itself: the suffix of each one's name, and the label that marks it"""


async def find_helper(client: Client, name: str, suffix: str) -> Object | None:
    """Return the helper class that an earlier swap has left. Raises Refused if somebody else's class has its name."""
    try:
        helper = await client.get(STORAGE_CLASSES, f"{name}-{suffix}")
    except NotFound:
        return None
    if HELPER_LABELS[suffix] not in (helper["metadata"].get("labels") or {}):
        raise Refused(f"the swap of class {name} needs the name {name}-{suffix}, which another StorageClass has: rename or delete that one")
    return helper


async def create_helper(client: Client, original: Object, suffix: str) -> Object:
    """Create a helper class as a copy of another one. Raises Refused, ApiError."""
    name = original["metadata"]["name"]
    if (leftover := await find_helper(client, name, suffix)) is not None:
        await delete_class(client, leftover)
    metadata = {"name": f"{name}-{suffix}", "labels": {HELPER_LABELS[suffix]: "true"}}
    return await client.create(STORAGE_CLASSES, original | {"metadata": metadata})


async def replace_class(client: Client, change: ClassChange) -> None:
    """Create a class again, as it is immutable. That of another driver stays under a second name to restore that driver's snapshots."""
    name = change.entry.name
    if change.present is not None and change.differs((*OF_VOLUMES, *OF_CLASS)):
        if change.differs(["provisioner"]):
            await create_helper(client, change.present, "former")
        await _recreate(client, change.present, change.wanted)
    await create_missing(client, [(STORAGE_CLASSES, change.wanted)])
    default = {"metadata": {"annotations": {DEFAULT_CLASS: "true" if change.entry.default else None}}}
    stored = await client.patch(STORAGE_CLASSES, name, "", default)
    if ClassChange(change.entry, stored).differs((*OF_VOLUMES, *OF_CLASS)):
        raise Refused(f"something else has changed StorageClass {name} during the swap: see `kubectl get storageclass {name} -o yaml`")


async def delete_class(client: Client, storage_class: Object, version: str = "") -> None:
    """Delete exactly this class. Raises Conflict."""
    with suppress(NotFound):
        await client.delete(STORAGE_CLASSES, storage_class["metadata"]["name"], uid=storage_class["metadata"]["uid"], version=version)


async def _recreate(client: Client, present: Object, wanted: Object) -> None:
    """If the new class is refused or the command is interrupted, the old one is put back: nothing else records its settings."""
    try:
        await delete_class(client, present, present["metadata"]["resourceVersion"])
        await create_missing(client, [(STORAGE_CLASSES, wanted)])
    except BaseException:
        metadata = {field: value for field, value in present["metadata"].items() if field in ("name", "labels", "annotations")}
        await create_missing(client, [(STORAGE_CLASSES, present | {"metadata": metadata})])
        raise
