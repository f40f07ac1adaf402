"""The steps of a store swap. `store/swap.py` copies and compares; the record beside the data (`store/active_store.py`) decides.

The swap's own status is copied with all other objects, so after a crash it goes on in whichever store the record names.
"""

from __future__ import annotations

import asyncio
import json
import tempfile
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from moorings_core.client.resources import API_SERVER_LEASES, LEASES
from moorings_core.config.backend_calls import await_backend
from moorings_core.config.cluster_map import NAMESPACE
from moorings_core.kubernetes.store import active_store
from moorings_core.kubernetes.store.active_store import ActiveStore
from moorings_core.kubernetes.store.swap import SwappableStore, close_unused
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.store import Store, UnfinishedCopy, open_for_copy
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice, Section
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import ServerSteps

IN_USE = "moorings.dev/store"
ERROR = "moorings.dev/store-error"
COPY_SECONDS = 600.0
"""The least time for a copy; a swap with a longer timeout gets that"""
COPY_POLL_SECONDS = 10.0
Open = Callable[[str, Path, Mapping[str, Any]], Awaitable[Store]]


class StoreSteps(ServerSteps):
    """Swaps this server's store. The old store keeps its data."""

    timeout = 120.0

    def __init__(self, store: SwappableStore, data: Path, active: ActiveStore, open_store: Open, identity: str) -> None:
        self._store = store
        self._data = data
        self._active = active
        self._open = open_store
        self._identity = identity
        self._copying: asyncio.Task[None] | None = None

    @property
    def _choice(self) -> Choice:
        return Choice(self._active.backend, self._active.parameters)

    @property
    def _how_to_edit(self) -> str:
        place = self._data / active_store.FILE if self._active.is_swapped else "--config"
        return f"edit the parameters in each server's {place}, restart it, and repeat this command"

    def in_use(self, config_map: Object) -> Choice:
        """Return the store that this server has open."""
        return self._choice

    def annotations(self, wanted: Choice, error: str) -> Mapping[str, str | None]:
        """Return the store in use, and why the file's is not."""
        shown = Section("store").split_passwords(self._choice)[0]
        return {IN_USE: json.dumps({"backend": shown.backend, "parameters": shown.parameters}, separators=(",", ":")), ERROR: error or None}

    async def check(self, run: SwapRun) -> None:
        """Refuse a target that does not answer, is not durable, or has objects."""
        if run.target == self._choice:
            return
        await self._require_alone(run.client)
        with tempfile.TemporaryDirectory() as directory, suppress(UnfinishedCopy):  # the switch removes an unfinished copy
            target = await self._open(run.target.backend, Path(directory), run.target.parameters)
            try:
                if self._store.durable and not target.durable:
                    raise SwapFailed(f"the store {run.target.backend} loses all data when the server stops; choose a durable one")
                if (await target.list("", limit=1)).records:
                    advice = (
                        f". To reach the same store in another way, {self._how_to_edit}" if run.source.backend == run.target.backend else ""
                    )
                    raise SwapFailed(f"the new store is not empty: choose another location (etcd: another prefix){advice}")
            finally:
                await close_unused(target)

    async def prepare(self, run: SwapRun) -> None:
        """Do nothing: the copy follows writes up to the moment of the switch."""

    async def switch(self, run: SwapRun) -> None:
        """Copy, compare and switch. The copy outlives this step: its pause of writes may cost the controller its Lease."""
        if self._copying is None and run.target != self._choice:
            await self._require_alone(run.client)
            await run.waiting_for("the copy of all objects")
            self._copying = asyncio.create_task(self._copy(run.target, max(run.timeout, COPY_SECONDS)))
        if (copying := self._copying) is not None:
            while not (await asyncio.wait([copying], timeout=COPY_POLL_SECONDS))[0]:
                await run.extend(COPY_POLL_SECONDS + self.timeout)
            self._copying = None
            copying.result()
        await run.choose(run.target, self.annotations(run.target, ""))

    async def verify(self, run: SwapRun) -> None:
        """Read the record back. The write that began this phase has already gone through the new store."""
        record = await asyncio.to_thread(active_store.recorded, self._data)
        if run.source != run.target and record != self._active:
            raise SwapFailed(f"{self._data / active_store.FILE} does not name the store in use; the next start would open another one")

    async def retire(self, run: SwapRun) -> None:
        """Do nothing: the switch has closed the old store."""

    async def roll_back(self, run: SwapRun) -> None:
        """Name the old store in the file, which was in use throughout."""
        await run.choose(run.source)

    def is_irreversible(self, run: SwapRun) -> bool:
        """Whether the copy has begun: it ends with the switch, or fails by itself."""
        return self._copying is not None or run.source != run.target == self._choice

    async def _copy(self, choice: Choice, seconds: float) -> None:
        active = ActiveStore(choice.backend, dict(choice.parameters), f"store-{self._store.revision}", self._active.cluster)
        opening = open_for_copy(lambda: self._open(active.backend, self._data / active.directory, active.parameters))
        target = await await_backend(active.backend, opening, seconds)
        limit = asyncio.timeout(seconds)

        async def record() -> None:
            limit.reschedule(None)  # from here on, the switch has to complete
            await asyncio.to_thread(active_store.save, self._data, active)
            self._active = active

        try:
            async with limit:
                await self._store.swap(target, record)
        except TimeoutError:
            raise SwapFailed(f"the store {active.backend} has not taken the copy in time; the old store stays in use") from None

    async def _require_alone(self, client: Client) -> None:
        """Refuse where other servers write to the store: they would continue to use the old one."""
        if not self._store.shared:
            return
        leases = (await client.list(LEASES, NAMESPACE, labels=API_SERVER_LEASES)).items
        if others := sorted({name_of(lease) for lease in leases} - {self._identity}):
            raise SwapFailed(f"other servers use the store, too: stop them and delete their leases first ({', '.join(others)})")
