"""Calls into a backend, which may be of any package and may never return. A thread can't be stopped, so it is left running."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import suppress
from functools import partial
from typing import Any, TypeVar

from moorings_core.base.log import get_logger
from moorings_core.base.threads import in_thread
from moorings_core.config.backends import BrokenBackend, load

log = get_logger(__name__)
STOP_SECONDS = 60.0
"""For a cancelled component to clean up"""
UNWIND_SECONDS = 5.0
"""For a single cancelled call"""
CALL_SECONDS = 120.0
"""An SDK may take long to import on a busy machine"""
FACTORY_SECONDS = 45.0
"""Less than a swap's default timeout, so that the swap can name the cause"""
T = TypeVar("T")


class BackendTimeout(BrokenBackend):
    """A call has not returned in time."""


async def run_component(backend: str, running: Awaitable[None]) -> None:
    """Await a backend's component. When that is cancelled, it has STOP_SECONDS to clean up."""
    task = _start(backend, running)
    try:
        await asyncio.shield(task)
    finally:
        if task.cancel():
            await await_end([task], STOP_SECONDS)


async def await_backend(backend: str, call: Awaitable[T], seconds: float | None = None) -> T:
    """Return a call's result. Raises what it raises, and BackendTimeout, by default after CALL_SECONDS."""
    seconds = seconds or CALL_SECONDS
    task = _start(backend, call)
    try:
        await asyncio.wait([task], timeout=seconds)
        if not task.done():
            raise BackendTimeout(f"the backend {backend!r} has not answered after {seconds:g}s")
        return task.result()
    finally:
        if task.cancel():
            await await_end([task], UNWIND_SECONDS)


async def call_backend(backend: str, call: Callable[[], T], seconds: float | None = None) -> T:
    """Like `await_backend`, for a call that blocks."""
    return await await_backend(backend, in_thread(call), seconds)


async def rehearse(backend: str, factory: Callable[[], object]) -> None:
    """Raise BackendTimeout if a factory blocks: its real call would stop the event loop, where nothing can limit it.

    Factories touch nothing, but may use the running loop. So the thread's result is dropped, and errors are left to the real call.
    """

    def attempt() -> None:
        with suppress(Exception):
            factory()

    await call_backend(backend, attempt, FACTORY_SECONDS)


async def rehearse_create(port: str, backend: str, context: object, parameters: Mapping[str, Any]) -> None:
    """Like `rehearse`, for a backend's `create`. Also raises as `load`."""
    loaded = await call_backend(backend, partial(load, port, backend))
    await rehearse(backend, partial(loaded.create, context, parameters))


async def await_end(cancelled: Collection[asyncio.Task[T]], seconds: float) -> None:
    """Wait for cancelled tasks. Those that outlast the time are cancelled again, and left."""
    await asyncio.wait([asyncio.gather(*cancelled, return_exceptions=True)], timeout=seconds)
    for task in cancelled:
        if task.cancel():
            log.warning("a backend has not stopped in time", task=repr(task), seconds=seconds)


def _start(backend: str, work: Awaitable[T]) -> asyncio.Task[T]:
    task = asyncio.ensure_future(work)
    if isinstance(task, asyncio.Task):  # a backend may return a plain future
        task.set_name(backend)
    return task
