"""Worker threads for requests with large objects, so that the event loop goes on serving all others.

Python runs one thread at a time and changes it every tenth of a millisecond (`server/main.py`). A request of ordinary size stays on the
event loop, where it costs less. What a worker asks of state that the event loop changes, it asks there, by `on_loop`; where it has to wait,
the event loop waits for it, by `await_on_loop`.
"""

from __future__ import annotations

import asyncio
import functools
import threading
import types
from collections.abc import Awaitable, Callable, Coroutine, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, ParamSpec, TypeVar
from weakref import WeakValueDictionary

from moorings_core.base.limits import LARGE_BYTES, MAX_LARGE_REQUESTS

P = ParamSpec("P")
T = TypeVar("T")
ON_LOOP_SECONDS = 30.0


class _Worker(threading.local):
    """The event loop that a worker thread works for. Other threads see the default: a missing attribute is slow to look up."""

    loop: asyncio.AbstractEventLoop | None = None


_worker = _Worker()


class Offload:
    """Runs functions and coroutines on large objects in threads: a few at once, and one per user."""

    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor(MAX_LARGE_REQUESTS, "large-request")
        self._free = asyncio.Semaphore(MAX_LARGE_REQUESTS)
        self._users: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def call(self, user: str, size: int, function: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
        """Return what a function makes of `size` bytes; it may change nothing that others see."""
        if size <= LARGE_BYTES:
            return function(*args, **options)
        return await self._step(user, functools.partial(function, *args, **options))

    async def run(self, user: str, size: int, work: Coroutine[Any, Any, T]) -> T:
        """Return the result of a coroutine that works on `size` bytes and waits only by `await_on_loop`."""
        if size <= LARGE_BYTES:
            return await work
        resume = functools.partial(work.send, None)
        try:
            while True:
                done, outcome = await self._step(user, functools.partial(_advance, resume))
                if done:
                    return outcome  # type: ignore[no-any-return]
                resume = await _resumption(work, outcome)
        finally:
            work.close()

    async def _step(self, user: str, function: Callable[[], T]) -> T:
        lock = self._users.get(user)
        if lock is None:
            lock = self._users[user] = asyncio.Lock()
        loop = asyncio.get_running_loop()
        async with lock, self._free:
            running = loop.run_in_executor(self._threads, _in_worker, loop, function)
            try:
                return await asyncio.shield(running)
            except asyncio.CancelledError:
                await asyncio.wait([running])  # a client that disconnects and retries still has one thread
                raise
            finally:
                del running  # it holds the exception, whose traceback holds this frame: the cycle would keep the request in memory


def _in_worker(loop: asyncio.AbstractEventLoop, function: Callable[[], T]) -> T:
    _worker.loop = loop
    return function()


def _advance(resume: Callable[[], Any]) -> tuple[bool, Any]:
    """Go on with a coroutine; return (True, its result) or (False, what it waits for)."""
    try:
        return False, resume()
    except StopIteration as done:
        return True, done.value


async def _resumption(work: Coroutine[Any, Any, Any], waits: Callable[[], Awaitable[Any]]) -> functools.partial[Any]:
    """Wait for what a coroutine waits for; return how it goes on."""
    try:
        return functools.partial(work.send, await waits())
    except Exception as error:
        return functools.partial(work.throw, error)


@types.coroutine
def await_on_loop(work: Callable[[], Awaitable[T]]) -> Generator[Any, Any, T]:
    """Await something on the event loop, also from a coroutine that a worker thread runs."""
    if is_worker():
        return (yield work)  # type: ignore[no-any-return]
    return (yield from work().__await__())


def is_worker() -> bool:
    """Whether this is one of the worker threads."""
    return _worker.loop is not None


def has_event_loop() -> bool:
    """Whether an event loop runs in this thread: it waits for one long call as for many short ones, and the latter take more time."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def on_loop(function: Callable[P, T], *args: P.args, **options: P.kwargs) -> T:
    """Return the result of a quick function that runs on the event loop; a worker thread waits for it."""
    loop = _worker.loop
    if loop is None:
        return function(*args, **options)
    answer: Future[T] = Future()

    def ask() -> None:
        try:
            answer.set_result(function(*args, **options))
        except BaseException as error:
            answer.set_exception(error)

    loop.call_soon_threadsafe(ask)
    return answer.result(ON_LOOP_SECONDS)
