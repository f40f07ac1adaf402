"""Waits until something holds. Only `until_async` interrupts a check; elsewhere, one that can hang needs its own timeout."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Self, TypeVar

from moorings_core.base.backoff import Backoff

if TYPE_CHECKING:
    import asyncio

    from moorings_core.base.patience import Deadline

T = TypeVar("T")
Pause = float | Backoff | Callable[[float], float]
"""The seconds between two checks. A function computes them from the seconds that have passed."""


class Attempts:
    """The rounds of a `for` or `async for` loop: one at once, and more after pauses until one ends past the limit. Yields 1, 2, ..."""

    def __init__(self, limit: float | Deadline, pause: Pause) -> None:
        """Numbers are seconds; the limit counts from now."""
        self._limit = limit
        self._pause = pause
        self._start = time.monotonic()
        self._count = 0

    def _is_over(self) -> bool:
        if isinstance(self._limit, int | float):
            return time.monotonic() - self._start >= self._limit
        return self._limit.has_passed

    def _next_pause(self) -> float:
        if isinstance(self._pause, Backoff):
            return self._pause.delay(self._count)
        return self._pause(time.monotonic() - self._start) if callable(self._pause) else self._pause

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> int:
        if self._count:
            if self._is_over():
                raise StopIteration
            time.sleep(self._next_pause())
        self._count += 1
        return self._count

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> int:
        import asyncio  # commands that only block start faster without it

        if self._count:
            if self._is_over():
                raise StopAsyncIteration
            await asyncio.sleep(self._next_pause())
        self._count += 1
        return self._count


def poll(check: Callable[[], T], limit: float | Deadline, pause: Pause) -> T | None:
    """Return the first true result of `check`, or None after a timeout. Blocks."""
    for _ in Attempts(limit, pause):
        if found := check():
            return found
    return None


async def poll_async(check: Callable[[], T], limit: float | Deadline, pause: Pause) -> T | None:
    """Like `poll`, on the event loop. For a check that has to be awaited, loop over `Attempts`."""
    async for _ in Attempts(limit, pause):
        if found := check():
            return found
    return None


def until(check: Callable[[], T | None], limit: float | Deadline, pause: Pause, failure: Callable[[], Exception]) -> T:
    """Return the first result of `check` that is neither None nor False. Blocks. After a timeout, raise what `failure` returns."""
    for _ in Attempts(limit, pause):
        found = check()
        if found is not None and found is not False:
            return found
    raise failure()


async def until_async(
    check: Callable[[], Awaitable[object]], seconds: float | None, pause: float, failure: Callable[[], Exception]
) -> None:
    """Wait until `check` has a true result. After a timeout, interrupt it and raise what `failure` returns."""
    import asyncio

    try:
        async with asyncio.timeout(seconds):
            while not await check():
                await asyncio.sleep(pause)
    except TimeoutError:
        raise failure() from None


async def is_set_within(event: asyncio.Event, seconds: float | None) -> bool:
    """Wait until an event is set or the time is over, and return whether it is set. None waits without a limit."""
    import asyncio

    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await event.wait()
    return event.is_set()
