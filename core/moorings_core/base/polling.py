"""Waits for conditions that send no event. A check is never interrupted, so one that can hang needs its own timeout."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Self, TypeVar

from moorings_core.base.backoff import Backoff

if TYPE_CHECKING:
    from moorings_core.base.patience import Deadline

T = TypeVar("T")


class Attempts:
    """The rounds of a `for` or `async for` loop: one at once, and more after pauses until one ends past the limit. Yields 1, 2, ..."""

    def __init__(self, limit: float | Deadline, pause: float | Backoff) -> None:
        """Numbers are seconds; the limit counts from now."""
        self._limit = limit
        self._pauses = pause if isinstance(pause, Backoff) else Backoff(pause, pause)
        self._start = time.monotonic()
        self._count = 0

    def _is_over(self) -> bool:
        if isinstance(self._limit, int | float):
            return time.monotonic() - self._start >= self._limit
        return self._limit.has_passed

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> int:
        if self._count:
            if self._is_over():
                raise StopIteration
            time.sleep(self._pauses.delay(self._count))
        self._count += 1
        return self._count

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> int:
        import asyncio  # commands that only block start faster without it

        if self._count:
            if self._is_over():
                raise StopAsyncIteration
            await asyncio.sleep(self._pauses.delay(self._count))
        self._count += 1
        return self._count


def poll(check: Callable[[], T], limit: float | Deadline, pause: float | Backoff) -> T | None:
    """Return the first true result of `check`, or None after a timeout. Blocks."""
    for _ in Attempts(limit, pause):
        if found := check():
            return found
    return None


async def poll_async(check: Callable[[], T], limit: float | Deadline, pause: float | Backoff) -> T | None:
    """Like `poll`, on the event loop. For a check that has to be awaited, loop over `Attempts`."""
    async for _ in Attempts(limit, pause):
        if found := check():
            return found
    return None
