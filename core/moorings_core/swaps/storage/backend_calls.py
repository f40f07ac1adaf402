"""Blocking calls into a storage backend, which may be of any package and may never return."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import TypeVar

from moorings_core.config.backends import BrokenBackend

CALL_SECONDS = 120.0
"""An SDK may take long to import on a busy machine"""
T = TypeVar("T")


async def call_backend(backend: str, call: Callable[[], T]) -> T:
    """Return a call's result. Raises what it raises, and BrokenBackend if it takes too long.

    A thread can't be stopped. One that hangs in asyncio's pool would take a worker for good, and keep the process from exiting.
    """
    result: Future[T] = Future()

    def work() -> None:
        if result.set_running_or_notify_cancel():
            try:
                result.set_result(call())
            except Exception as error:
                result.set_exception(error)

    threading.Thread(target=work, name=f"storage backend {backend}", daemon=True).start()
    try:
        async with asyncio.timeout(CALL_SECONDS) as limit:
            return await asyncio.wrap_future(result)
    except TimeoutError:
        if limit.expired():
            raise BrokenBackend(f"the storage backend {backend!r} has not answered after {CALL_SECONDS:g}s") from None
        raise
