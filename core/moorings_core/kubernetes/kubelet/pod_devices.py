"""The devices of pods' ResourceClaims, as pod workers see them. kubelet/dra is imported only on a node that has a use for it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from moorings_core.base.component_helpers.pod_claims import has_claims
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import RESOURCE_SLICES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

if TYPE_CHECKING:
    from .dra.manager import DraManager
    from .dra.plugin import DraPlugin

log = get_logger(__name__)
DRA_PLUGIN = "DRAPlugin"
CHECKPOINT = "dra"
RETRY_SECONDS = 10.0


class PodDevices:
    """Passes on to the DraManager what concerns it. changed(uid): a pod is to be synced."""

    def __init__(self, client: Client, node: str, root: Path, events: EventRecorder, changed: Callable[[str], None]) -> None:
        self._client, self._node, self._directory, self._events, self._changed = client, node, root / CHECKPOINT, events, changed
        self._manager: DraManager | None = None
        self._needed = asyncio.Event()

    async def run(self) -> None:
        """Take up what an earlier agent has left, and run the manager from when there is one, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for step in (self._read_checkpoint, self._expect_drivers):
                tasks.create_task(_until_done(step))
            await self._needed.wait()
            await self._started().drivers.run()

    def register(self, name: str, endpoint: Path, services: Sequence[str]) -> DraPlugin:
        """Register an instance of a driver. Raises MooringsError."""
        return self._started().register(name, endpoint, services)

    async def prepare(self, pod: Object, *, new_sandbox: bool) -> Mapping[str, tuple[str, ...]] | float:
        """Return the CDI devices of a pod's containers by name, or after a failure the seconds until the next attempt."""
        return await self._started().prepare(pod, new_sandbox=new_sandbox) if has_claims(pod) else {}

    async def unprepare(self, uid: str, pod: Object | None = None) -> None:
        """Release the claims of a pod that has stopped; pod: None if the API has it no more. Raises MooringsError, OSError."""
        if (pod is not None and has_claims(pod)) or (self._manager is not None and self._manager.knows(uid)):
            await self._started().unprepare(uid, pod)

    def pods(self) -> Collection[str]:
        """Return the uids of the pods that hold claims."""
        return () if self._manager is None else self._manager.claims.pods()

    def with_devices(self, pod: Object, status: Object, before: Object) -> Object:
        """Return a pod's status with what its claims change in it; before: its last status."""
        return self._started().with_devices(pod, status, before) if has_claims(pod) else status

    async def _read_checkpoint(self) -> None:
        if any(self._directory.glob("*.json")):
            await self._started().claims.load()

    async def _expect_drivers(self) -> None:
        for each in (await self._client.list(RESOURCE_SLICES, fields=f"spec.nodeName={self._node}")).items:
            self._started().drivers.expect(each["spec"]["driver"])

    def _started(self) -> DraManager:
        if self._manager is None:
            from .dra.manager import DraManager

            self._manager = DraManager(self._client, self._node, self._directory, self._events, self._changed)
            self._needed.set()
        return self._manager


async def _until_done(step: Callable[[], Awaitable[None]]) -> None:
    failed = RepeatFilter(log.warning)
    while True:
        try:
            return await step()
        except (MooringsError, OSError) as error:
            failed("recovering device claims failed, retrying", error=str(error))
            await asyncio.sleep(RETRY_SECONDS)
