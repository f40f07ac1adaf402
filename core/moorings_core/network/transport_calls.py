"""Limits the calls into a node's transports. They run one at a time, so one that hangs holds up all others."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from moorings_core.config.backend_calls import BackendTimeout, await_backend
from moorings_core.ports.network import NetworkError

CALL_SECONDS = 45.0
"""Less than a swap's default timeout, so that the swap can name the cause"""
GRACE_SECONDS = 10.0
"""What is left to a call after a new choice. Cancelled at once, a healthy call's thread would race with the next call"""
PAUSE_SECONDS = 60.0
"""Until a transport that hung is called again for the same choice. Each such call may cost a thread"""
HUNG = "a call has not returned in time, and was cancelled; restart the agent if this lasts"
T = TypeVar("T")


class TransportCalls:
    """`hung` has the transports whose last call was given up, and when each is called again, by the monotonic clock."""

    def __init__(self) -> None:
        self.hung: dict[str, float] = {}
        self._is_hurried = False
        self._grace: asyncio.Timeout | None = None

    def hurry(self) -> None:
        """Shorten the running call and those before `resume`, because another choice waits."""
        if self._grace is not None and self._grace.when() is None:
            self._grace.reschedule(asyncio.get_running_loop().time() + GRACE_SECONDS)
        self._is_hurried = True

    def resume(self) -> None:
        """Begin with the latest choice. If it is new, every transport gets another try."""
        if self._is_hurried:
            self.hung = dict.fromkeys(self.hung, 0.0)
        self._is_hurried = False

    async def call(self, name: str, work: Callable[[], Awaitable[T]]) -> T:
        """Return a call's result. Raises what it raises, and NetworkError if it hangs."""
        if time.monotonic() < self.hung.get(name, 0.0):
            raise NetworkError(HUNG)
        self.hung.pop(name, None)
        grace = self._grace = asyncio.timeout(GRACE_SECONDS if self._is_hurried else None)
        try:
            async with grace:
                return await await_backend(name, work(), CALL_SECONDS)
        except (TimeoutError, BackendTimeout) as error:
            if isinstance(error, TimeoutError) and not grace.expired():
                raise
            self.hung[name] = time.monotonic() + PAUSE_SECONDS
            raise NetworkError(HUNG) from None
        finally:
            self._grace = None
