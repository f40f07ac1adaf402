"""Flow control of what a server sends on one connection. Source: RFC 9113 sections 5.2 and 6.9."""

from __future__ import annotations

import asyncio

from . import frames
from .frames import ProtocolError

BYTES_PER_UPDATE = 1024
"""A client may acknowledge each DATA frame for its stream and for the connection, and a large one in pieces of this size"""


class SendWindow:
    """The connection's window, and the streams that wait for room. initial: the window with which each stream begins."""

    def __init__(self) -> None:
        self.initial = self._size = frames.DEFAULT_WINDOW
        self.writable = True
        """Whether the transport's buffer has room"""
        self._waiting: dict[int, asyncio.Future[None]] = {}
        self._updates_due = 0

    def room(self, credit: int) -> int:
        """Return the bytes that a stream may send now. credit: its window's increments less what it has sent."""
        return min(self._size, self.initial + credit) if self.writable else 0

    def consume(self, size: int) -> None:
        """Count a DATA frame."""
        self._size -= size
        self._updates_due = min(self._updates_due + 2 + size // BYTES_PER_UPDATE, frames.DEFAULT_WINDOW)

    def grow(self, size: int) -> None:
        """Enlarge the connection's window. Raises ProtocolError."""
        closed, self._size = self._size <= 0, self._size + size
        if self._size > frames.MAX_WINDOW:
            raise ProtocolError(frames.FLOW_CONTROL_ERROR, "the connection's window overflows")
        if closed:
            self.wake_all()

    def take_update(self) -> bool:
        """Count a WINDOW_UPDATE frame; return whether data that was sent accounts for it."""
        self._updates_due = max(self._updates_due - 1, -1)
        return self._updates_due >= 0

    async def changed(self, stream: int) -> None:
        """Wait until a stream may have room."""
        self._waiting[stream] = asyncio.get_running_loop().create_future()
        try:
            await self._waiting[stream]
        finally:
            del self._waiting[stream]

    def wake(self, stream: int) -> None:
        """Let a stream look for room again."""
        if (waiter := self._waiting.get(stream)) is not None and not waiter.done():
            waiter.set_result(None)

    def wake_all(self) -> None:
        """Let all streams look for room again."""
        for stream in self._waiting:
            self.wake(stream)
