"""Swap of storage backends: the new drivers start, every move is checked, and only then do classes change and volumes move.

The cluster file is written last, so that the same command completes a swap that was interrupted.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Collection, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from moorings_core.api.bootstrap import create_missing, storage_objects
from moorings_core.client.resources import CONFIG_MAPS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from moorings_core.component_helpers.storage_class import class_of
from moorings_core.component_helpers.volume_moves import move_of
from moorings_core.config import load_text, with_storage
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.config.storage_choice import KEPT, Drivers, drivers, kept_drivers
from moorings_core.controllers import timestamps
from moorings_core.controllers.framework import View
from moorings_core.controllers.volumes.moves.preflight import Refused, check_pods, driver_of, is_ephemeral, source_of
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.terminal.progress import say

from . import moves, new_drivers
from .class_objects import BACKUP, class_or_backup, create_helper, delete_class, find_helper, replace_class
from .class_plan import CARRIED_OVER, OF_VOLUMES, ClassChange, class_change, kept_after, provisioner
from .cluster_view import listed, read_view
from .former_volumes import drop_unused_drivers


@dataclass(frozen=True, slots=True)
class StorageSwap:
    """A change of `storage`. spec: what all its VolumeMoves have."""

    client: Client
    storage: Sequence[StorageConfig]
    changes: Sequence[ClassChange]
    removed: Sequence[str]
    running: Drivers
    kept: Drivers
    claims: dict[str, list[Key]]
    """Those to move, by class"""
    left_out: Sequence[str]
    under_way: Sequence[Object]
    spec: Object
    warnings: Sequence[str] = ()
    removed_classes: Sequence[Object] = ()
    """The StorageClasses that the removed entries have made"""

    @classmethod
    async def prepare(cls, client: Client, storage: Sequence[StorageConfig], names: Collection[str], spec: Object) -> StorageSwap:
        """Check what can be without the new drivers; nothing changes. names: the classes that are meant. Raises Refused, ApiError."""
        stored, view = await client.get(CONFIG_MAPS, NAME, NAMESPACE), await read_view(client)
        entries = {entry.name: entry for entry in load_text(stored["data"][FILE]).storage}
        running = drivers(list(entries.values()), kept_drivers(stored))
        changed = [entry for entry in storage if entry.name in names]
        by_name = {live["metadata"]["name"]: live for live in view.all(STORAGE_CLASSES)}
        changes = [class_change(entry, entries.get(entry.name), class_or_backup(by_name, entry.name)) for entry in changed]
        found = {change.entry.name: _claims_of(change, view) for change in changes}
        ephemeral = [claim for claims in found.values() for claim in claims if is_ephemeral(claim)]
        under_way = [move for claims in found.values() for claim in claims for move in moves.unfinished(view, key_of(claim))]
        keys = {name: [key_of(each) for each in claims if not is_ephemeral(each)] for name, claims in found.items()}
        keys = {name: [key for key in claims if not moves.unfinished(view, key)] for name, claims in keys.items()}
        moves.require_none([f"{key}: {why}" for claims in keys.values() for key in claims if (why := _refusal(key, view, spec))])
        notes = [f"{key_of(claim)}: is ephemeral and is not moved: the pod that follows gets the new backend" for claim in ephemeral]
        removed = sorted(set(names) - {each.name for each in storage})
        under_way.sort(key=timestamps.created)
        for change in changes:
            for suffix in [BACKUP] + ["former"] * change.differs(["provisioner"]) + ["next"] * bool(keys[change.entry.name]):
                await find_helper(client, change.entry.name, suffix)
        warnings = [*_carried_over(changes), *moves.budget_warnings(view, [key for claims in keys.values() for key in claims])]
        classes = [live for name in removed if name in entries and (live := _class_made_by(entries[name], view))]
        return cls(
            client, storage, changes, removed, running, kept_after(running, storage), keys, notes, under_way, spec, warnings, classes
        )

    def outside_file(self, name: str) -> StorageSwap:
        """Return this swap for a class that was made with kubectl. In the stored file, the next `apply` would delete it."""
        storage = [entry for entry in self.storage if entry.name != name]
        return replace(self, storage=storage, kept=kept_after(drivers(self.storage, self.running), storage))

    @property
    def notes(self) -> list[str]:
        """What becomes of each claim."""
        moved = [f"{key}: moves to a new volume of class {name}" for name, keys in self.claims.items() for key in keys]
        return [*moved, *self.left_out, *self.warnings]

    async def apply(self, timeout: float) -> list[Object]:
        """Swap, and return the moves that the cluster goes on with. Raises Refused, SwapRefused, SwapTimeout; then nothing has changed."""
        wanted = drivers(self.storage, self.kept)
        starting = {name: given for name, given in wanted.items() if name not in self.running}
        # An interrupted swap may have listed a driver as running that never started.
        swapped_to = {change.entry.backend: wanted[change.entry.backend] for change in self.changes if change.differs(["provisioner"])}
        async with self._trying(starting):
            await new_drivers.registered(self.client, starting | swapped_to, timeout)
            planned = [each for change in self.changes for each in await self._plan(change, timeout)]
            await moves.require_schedulable(self.client, planned)
        planned.sort(key=lambda move: key_of(move.claim))  # a namespace whose pods can't be held is passed over as a whole
        for change in self.changes:
            await replace_class(self.client, change)
        for storage_class in self.removed_classes:
            await delete_class(self.client, storage_class)
        for each in planned:
            say(str(each))
        made = await moves.create(self.client, planned, self.under_way[-1] if self.under_way else None)
        stored = await self.client.get(CONFIG_MAPS, NAME, NAMESPACE)
        await _write(self.client, self.kept, with_storage(stored["data"][FILE], self.storage))
        await drop_unused_drivers(self.client)
        return [*self.under_way, *made]

    @asynccontextmanager
    async def _trying(self, starting: Drivers) -> AsyncIterator[None]:
        """Have new drivers run; they end again if the block fails."""
        before = kept_drivers(await self.client.get(CONFIG_MAPS, NAME, NAMESPACE))
        await create_missing(self.client, [storage_objects(change.entry)[1] for change in self.changes])
        await _write(self.client, before | starting)
        try:
            yield
        except BaseException:
            await asyncio.shield(_write(self.client, before))
            raise

    async def _plan(self, change: ClassChange, timeout: float) -> list[moves.PlannedMove]:
        """Plan the moves of a class by a class of another name, for which the drivers say how much room they have."""
        name, claims = change.entry.name, self.claims[change.entry.name]
        if not claims:
            return []
        trial = await create_helper(self.client, change.wanted, "next")
        try:
            await new_drivers.capacities_published(self.client, trial, timeout)
            planned = moves.plan(await read_view(self.client), claims, self.spec | {"storageClassName": f"{name}-next"})
        except Refused as refusal:
            raise Refused(str(refusal).replace(f"{name}-next", f"{name} on {change.entry.backend}")) from None
        finally:
            await asyncio.shield(delete_class(self.client, trial))
        return [each._replace(spec=each.spec | {"storageClassName": name}) for each in planned]


async def left_behind(client: Client, name: str) -> list[Key]:
    """Return the claims whose volumes have a class but not its driver, apart from ephemeral ones. Raises ApiError."""
    driver = (await client.get(STORAGE_CLASSES, name))["provisioner"]
    volumes = await listed(client, PERSISTENT_VOLUMES)
    old = {volume["metadata"]["name"] for volume in volumes if class_of(volume) == name and driver_of(volume) != driver}
    claims = [claim for claim in await listed(client, PERSISTENT_VOLUME_CLAIMS) if claim["spec"].get("volumeName") in old]
    return [key_of(claim) for claim in claims if not is_ephemeral(claim) and "deletionTimestamp" not in claim["metadata"]]


def _claims_of(change: ClassChange, view: View) -> list[Object]:
    """Return the claims whose volumes are of a class, and not as it is to make them."""
    found, changes_all = [], change.differs(OF_VOLUMES)
    for claim in sorted(view.all(PERSISTENT_VOLUME_CLAIMS), key=key_of):
        volume = view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
        if volume is None or class_of(volume) != change.entry.name or move_of(claim) or "deletionTimestamp" in claim["metadata"]:
            continue
        is_new_driver = driver_of(volume) == change.wanted["provisioner"]
        if not is_new_driver or (changes_all and not change.differs(["provisioner"])):
            found.append(claim)
    return found


def _refusal(key: Key, view: View, spec: Object) -> str:
    try:
        source_of(view.get(PERSISTENT_VOLUME_CLAIMS, key.name, key.namespace), key.name, view)
        check_pods(moves.users(view, key), force=bool(spec.get("force")), relocates=False)
    except Refused as refusal:
        return str(refusal)
    return ""


def _class_made_by(entry: StorageConfig, view: View) -> Object | None:
    live = view.get(STORAGE_CLASSES, entry.name)
    return live if live is not None and live["provisioner"] == provisioner(entry.backend, entry.parameters) else None


def _carried_over(changes: Sequence[ClassChange]) -> list[str]:
    return [
        f"class {change.entry.name} keeps its {field}, which must suit the new volumes: {json.dumps(change.wanted[field])}"
        for change in changes
        for field in CARRIED_OVER
        if field in change.wanted and change.differs(OF_VOLUMES)
    ]


async def _write(client: Client, kept: Drivers, text: str | None = None) -> None:
    marks = {"metadata": {"annotations": {KEPT: json.dumps(kept) if kept else None}}}
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, marks | ({} if text is None else {"data": {FILE: text}}))
