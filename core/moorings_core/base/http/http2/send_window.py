"""The streams of a connection that wait for room to send. Source: RFC 9113 sections 5.2 and 6.9."""

from __future__ import annotations

import asyncio

from h2.connection import H2Connection

MAX_UPDATES_DUE = 65_535
BYTES_PER_UPDATE = 1024
"""A client may acknowledge each DATA frame for its stream and for the connection, and a large one in pieces of this size"""


class SendWindow:
    """Combines the flow-control windows, which `h2` keeps, with the transport's buffer."""

    def __init__(self, h2: H2Connection) -> None:
        self._h2 = h2
        self.writable = True
        """Whether the transport's buffer has room"""
        self._waiting: dict[int, asyncio.Future[None]] = {}
        self._updates_due = 0

    def room(self, stream: int) -> int:
        """Return the bytes that an open stream may send now."""
        return self._h2.local_flow_control_window(stream) if self.writable else 0

    def consume(self, size: int) -> None:
        """Count a DATA frame."""
        self._updates_due = min(self._updates_due + 2 + size // BYTES_PER_UPDATE, MAX_UPDATES_DUE)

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
