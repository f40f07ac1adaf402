"""Released as `moorings_labs.storage.class_swap`. The cluster leads storage swaps: see `moorings_core.swaps.storage`."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import cast

from moorings_core.client.resources import CONFIG_MAPS, STORAGE_CLASSES
from moorings_core.config import load_text
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.storage_choice import Drivers, drivers, kept_drivers
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.swaps.backend_swap import Options, Spec
from moorings_core.swaps.requests import create_swap, watch_swap
from moorings_core.swaps.storage.class_objects import find
from moorings_core.swaps.storage.class_plan import ClassChange
from moorings_core.swaps.storage.class_swap import moves_of
from moorings_core.swaps.storage.drift import moves_have_begun, stale_claims
from moorings_core.volumes.controllers.moves.preflight import is_ephemeral

from .class_plan import kept_after


@dataclass(frozen=True, slots=True)
class StorageSwap:
    """A change of `storage`, carried out as one BackendSwap per class."""

    client: Client
    storage: Sequence[StorageConfig]
    changes: Sequence[ClassChange]
    removed: Sequence[str]
    running: Drivers
    kept: Drivers
    claims: dict[str, list[Key]]
    left_out: Sequence[str]
    under_way: Sequence[Object]
    spec: Object

    @classmethod
    async def prepare(cls, client: Client, storage: Sequence[StorageConfig], names: Collection[str], spec: Object) -> StorageSwap:
        """Read what would change. names: the classes that are meant."""
        stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
        running = drivers(load_text(stored["data"][FILE]).storage, kept_drivers(stored))
        changes = [ClassChange(entry, await find(client, STORAGE_CLASSES, entry.name)) for entry in storage if entry.name in names]
        stale = {change.entry.name: await stale_claims(client, change.wanted, change.present) for change in changes}
        claims = {name: [key_of(claim) for claim, _ in bound if not is_ephemeral(claim)] for name, bound in stale.items()}
        notes = [f"{key_of(claim)}: is ephemeral and is not moved" for bound in stale.values() for claim, _ in bound if is_ephemeral(claim)]
        return cls(
            client, storage, changes, sorted(set(names) - claims.keys()), running, kept_after(running, storage), claims, notes, (), spec
        )

    @property
    def notes(self) -> list[str]:
        """What becomes of each claim."""
        return [*(f"{key}: moves to a new volume of class {name}" for name, keys in self.claims.items() for key in keys), *self.left_out]

    async def apply(self, timeout: float) -> list[Object]:
        """Swap, and return the moves that the cluster goes on with. Raises SwapRefused, SwapTimeout."""
        common: Spec = {"port": "storage", "replace": True, "timeoutSeconds": timeout, "options": cast("Options", self.spec)}
        specs: list[Spec] = [
            {"name": entry.name, "backend": entry.backend, "parameters": entry.parameters, "settings": {"default": entry.default}}
            for entry, _ in self.changes
        ]
        specs += [{"name": name, "options": {"remove": True}} for name in self.removed]
        moves = []
        for spec in specs:
            swap = await create_swap(self.client, common | spec)
            await watch_swap(self.client, swap, until=moves_have_begun)
            moves += await moves_of(self.client, swap)
        return moves
