"""Calls into a storage backend, which may be of any package and may never return."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

from moorings_core.config.backends import BrokenBackend
from moorings_core.log import get_logger
from moorings_core.threads import in_thread

log = get_logger(__name__)
STOP_SECONDS = 60.0
CALL_SECONDS = 120.0
"""An SDK may take long to import on a busy machine"""
T = TypeVar("T")


async def run_component(backend: str, running: Awaitable[None]) -> None:
    """Await a driver or controller. When that is cancelled, it has STOP_SECONDS to clean up, and is then cancelled again and left."""
    task = asyncio.ensure_future(running)
    try:
        await asyncio.shield(task)
    finally:
        if task.cancel():
            await asyncio.wait([task], timeout=STOP_SECONDS)
        if task.cancel():
            log.warning("a storage backend has not stopped in time", backend=backend, seconds=STOP_SECONDS)


async def call_backend(backend: str, call: Callable[[], T]) -> T:
    """Return a blocking call's result. Raises what it raises, and BrokenBackend if it takes too long."""
    try:
        async with asyncio.timeout(CALL_SECONDS) as limit:
            return await in_thread(call)
    except TimeoutError:
        if limit.expired():
            raise BrokenBackend(f"the storage backend {backend!r} has not answered after {CALL_SECONDS:g}s") from None
        raise
