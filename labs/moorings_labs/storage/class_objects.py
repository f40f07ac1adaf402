"""Replaces and deletes the StorageClasses of a swap. Only the object that was examined is ever deleted, never a namesake."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress

from moorings_core.api.bootstrap import DEFAULT_CLASS, create_missing
from moorings_core.client.resources import STORAGE_CLASSES
from moorings_core.component_helpers.volume_moves import annotation
from moorings_core.controllers.volumes.moves.preflight import Refused
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object

from .class_plan import OF_CLASS, OF_VOLUMES, ClassChange
from .former_volumes import FORMER_CLASS

BACKUP = "before-swap"
BACKUP_METADATA = "storage.moorings.dev/original-metadata"
"""Annotation of a backup: the metadata of its class as JSON. Copied directly, it could make the backup a default class"""
HELPER_LABELS = {"former": FORMER_CLASS, "next": "storage.moorings.dev/trial-class", BACKUP: "storage.moorings.dev/backup-class"}
"""The classes that a swap makes for itself: the suffix of each one's name, and the label that marks it"""


def class_or_backup(classes: Mapping[str, Object], name: str) -> Object | None:
    """Return a class. If a killed swap has left only its backup, return what the class was, without a UID."""
    backup = classes.get(f"{name}-{BACKUP}")
    if name in classes or backup is None or not _is_backup(backup):
        return classes.get(name)
    return backup | {"metadata": json.loads(annotation(backup, BACKUP_METADATA))}


async def find_helper(client: Client, name: str, suffix: str) -> Object | None:
    """Return the helper class that an earlier swap has left. Raises Refused if a user's class has its name."""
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
    metadata: Object = {"name": f"{name}-{suffix}", "labels": {HELPER_LABELS[suffix]: "true"}}
    if suffix == BACKUP:
        metadata["annotations"] = {BACKUP_METADATA: json.dumps(_own_metadata(original))}
    return await client.create(STORAGE_CLASSES, original | {"metadata": metadata})


async def replace_class(client: Client, change: ClassChange) -> None:
    """Create a class again, as it is immutable. That of another driver stays under a second name to restore that driver's snapshots."""
    name = change.entry.name
    if change.present is not None and "uid" not in change.present["metadata"]:
        change = change._replace(present=await client.create(STORAGE_CLASSES, change.present))
    if change.present is not None and change.differs((*OF_VOLUMES, *OF_CLASS)):
        if change.differs(["provisioner"]):
            await create_helper(client, change.present, "former")
        await _recreate(client, change.present, change.wanted)
    await create_missing(client, [(STORAGE_CLASSES, change.wanted)])
    default = {"metadata": {"annotations": {DEFAULT_CLASS: "true" if change.entry.default else None}}}
    stored = await client.patch(STORAGE_CLASSES, name, "", default)
    if ClassChange(change.entry, stored).differs((*OF_VOLUMES, *OF_CLASS)):
        raise Refused(f"something else has changed StorageClass {name} during the swap: see `kubectl get storageclass {name} -o yaml`")
    await _delete_backup(client, name)


async def delete_class(client: Client, storage_class: Object, version: str = "") -> None:
    """Delete exactly this class. Raises Conflict."""
    with suppress(NotFound):
        await client.delete(STORAGE_CLASSES, storage_class["metadata"]["name"], uid=storage_class["metadata"]["uid"], version=version)


async def _recreate(client: Client, present: Object, wanted: Object) -> None:
    """If the new class is refused or the command is interrupted, the old one is put back. If it is killed, a backup remains."""
    await create_helper(client, present, BACKUP)
    try:
        await delete_class(client, present, present["metadata"]["resourceVersion"])
        await create_missing(client, [(STORAGE_CLASSES, wanted)])
    except BaseException:
        await create_missing(client, [(STORAGE_CLASSES, present | {"metadata": _own_metadata(present)})])
        await _delete_backup(client, present["metadata"]["name"])
        raise


async def _delete_backup(client: Client, name: str) -> None:
    with suppress(NotFound):
        backup = await client.get(STORAGE_CLASSES, f"{name}-{BACKUP}")
        if _is_backup(backup):
            await delete_class(client, backup)


def _is_backup(storage_class: Object) -> bool:
    return HELPER_LABELS[BACKUP] in (storage_class["metadata"].get("labels") or {}) and bool(annotation(storage_class, BACKUP_METADATA))


def _own_metadata(storage_class: Object) -> Object:
    return {field: value for field, value in storage_class["metadata"].items() if field in ("name", "labels", "annotations")}
