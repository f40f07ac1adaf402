"""Bounded polling. It needs no right to watch, and a run has only a few objects."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Iterable
from typing import TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.tasks import all_in_background

POLLING = Backoff(0.1, 1.0, 1.15)
MIN_REPEATS = 2
T = TypeVar("T")


async def attempts(seconds: float) -> AsyncIterator[None]:
    """Yield at once, and again until the time is over. On a busy node one attempt can take all of it, so some always follow."""
    deadline = time.monotonic() + seconds
    delay = 0.0
    owed = MIN_REPEATS if seconds else 0
    yield
    while owed > 0 or time.monotonic() < deadline:
        owed -= 1
        delay = POLLING.after(delay)
        await asyncio.sleep(delay)
        yield


async def together(work: Iterable[Awaitable[T]]) -> list[T]:
    """As asyncio.gather, but nothing runs on after an error: it could create objects behind the cleanup."""
    async with all_in_background(work) as tasks:
        return await asyncio.gather(*tasks)
