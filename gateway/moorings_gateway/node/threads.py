"""Work in a thread goes on when its task is cancelled, and would race with the component that a swap starts next."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from typing import TypeVar

T = TypeVar("T")


async def to_completion(work: Awaitable[T]) -> T:
    """Return the result of some work. A cancellation takes effect only when the work has ended."""
    future = asyncio.ensure_future(work)
    try:
        return await asyncio.shield(future)
    finally:
        while not future.done():
            with suppress(asyncio.CancelledError):
                await asyncio.wait([future])
