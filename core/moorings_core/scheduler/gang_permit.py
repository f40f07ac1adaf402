"""The barrier before a gang's Bindings: members wait there until enough have their volumes and devices (upstream's Permit)."""

from __future__ import annotations

import time
from collections.abc import Sequence

from moorings_core.ports.objects import Key

from .components import Components
from .gang_live_trial import Slices
from .gang_members import Gang
from .pending_writes import PendingWrites


class GangPermit:
    """Moves members from reserved to sent."""

    def __init__(self, parts: Components, slices: Slices) -> None:
        self._queue, self._cache, self._slices = parts.queue, parts.cache, slices
        self._sent: list[tuple[Gang, Key]] = []

    async def permit(self, gang: Gang, writes: Sequence[PendingWrites]) -> list[PendingWrites]:
        """Hold Bindings back until there are enough of them, then return all; other writes pass."""
        for one in writes:
            await self._slices.pause()
            if one.binds and one.waiting.key in gang.reserved:
                gang.reserved[one.waiting.key], gang.ready = one, gang.ready + 1
                self._queue.hold(one.waiting, time.monotonic())
        passing = [one for one in writes if not one.binds]
        if gang.group is None or not gang.ready or gang.ready < gang.missing:
            return passing
        ready = [one for key, one in gang.reserved.items() if one is not None and self._cache.is_assumed_pod(key)]
        gang.ready = len(ready)
        return [*passing, *await self._send(gang, ready)] if len(ready) >= gang.missing else passing

    def note_sent(self, gang: Gang, member: Key) -> None:
        """Count a member whose Binding is in the batch."""
        gang.remove(member)
        gang.sent.add(member)
        self._sent.append((gang, member))

    async def _send(self, gang: Gang, ready: Sequence[PendingWrites]) -> Sequence[PendingWrites]:
        gang.ready = 0
        for one in ready:
            await self._slices.pause()
            if self._queue.has(one.waiting) and self._queue.take(one.waiting.key):
                self.note_sent(gang, one.waiting.key)
        for key in list(gang.pending):
            await self._slices.pause()
            self._queue.release(key)
        return ready

    def written(self) -> None:
        """Follow the commit of a batch: members whose Binding failed are pending again."""
        sent, self._sent = self._sent, []
        for gang, key in sent:
            if not self._cache.is_assumed_pod(key):
                gang.set_back(key)
