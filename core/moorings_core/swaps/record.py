"""The controller's copy of one BackendSwap, and the writes of its status."""

import asyncio
import time
from datetime import UTC, datetime

from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, name_of, uid_of

from .backend_swap import Phase, Spec, Status, phase_of, status_of


class SwapRecord:
    """A swap whose status only this controller writes."""

    def __init__(self, client: Client, swap: Object) -> None:
        self.client = client
        self.object = swap
        self.name: str = name_of(swap)
        self.uid: str = uid_of(swap)
        self.spec: Spec = swap["spec"]
        self._writing = asyncio.Lock()

    @property
    def status(self) -> Status:
        """The status as it was last stored."""
        return status_of(self.object)

    @property
    def phase(self) -> Phase:
        """The phase as it was last stored."""
        return phase_of(self.object)

    @property
    def seconds_left(self) -> float:
        """Until the deadline."""
        return (datetime.fromisoformat(self.status["deadline"]) - datetime.now(UTC)).total_seconds()

    async def write(self, changes: Status) -> None:
        """Store fields of the status. Raises ApiError, also if another swap has the name now or another leader has changed the phase."""
        async with self._writing:
            status = self.status | changes
            if status == self.status:
                return
            patch: list[Object] = [{"op": "test", "path": "/metadata/uid", "value": self.uid}]
            if "phase" in self.status:
                patch.append({"op": "test", "path": "/status/phase", "value": self.status["phase"]})
            patch.append({"op": "add", "path": "/status", "value": status})
            self.object = await self.client.patch(BACKEND_SWAPS, self.name, "", patch, type="json", subresource="status")


def time_in(seconds: float) -> str:
    """Return a time for the status."""
    return timestamps.micro_stamp(time.time() + seconds)
