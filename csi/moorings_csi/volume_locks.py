"""Volume locks: one call per volume at a time; a second one fails with ABORTED, as the CSI specification requires."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, TypeVar

from moorings_core.base.threads import in_thread

from .errors import OperationPending

T = TypeVar("T")
DRAIN_SECONDS = 10.0


class VolumeLocks:
    """The volumes and snapshots that calls are working on: by one call alone, or by several that only read."""

    def __init__(self) -> None:
        self._held: set[str] = set()
        self._shared: Counter[str] = Counter()
        self._running: set[asyncio.Task[Any]] = set()

    async def run(self, work: Callable[[], T], *names: str, shared: Sequence[str] = ()) -> T:
        """Call a blocking function in a thread, as `complete` does."""
        return await self.complete(partial(in_thread, work), *names, shared=shared)

    async def complete(self, work: Callable[[], Awaitable[T]], *names: str, shared: Sequence[str] = ()) -> T:
        """Hold ids until `work` ends, even if the caller gives up: its retry must not undo a copy that is under way."""

        async def locked() -> T:
            with self.holding(*names, shared=shared):
                return await work()

        task = asyncio.create_task(locked())
        self._running.add(task)
        task.add_done_callback(self._forget)
        return await asyncio.shield(task)

    def _forget(self, task: asyncio.Task[Any]) -> None:
        self._running.discard(task)
        if not task.cancelled():
            task.exception()  # a caller that has gone gets the error again with its retry

    async def drain(self) -> None:
        """Wait a while for the calls that are under way, and cancel the rest."""
        if self._running:
            await asyncio.wait(self._running, timeout=DRAIN_SECONDS)
        for task in self._running:
            task.cancel()

    @contextmanager
    def holding(self, *names: str, shared: Sequence[str] = ()) -> Iterator[None]:
        """Hold ids for the body. Raises OperationPending while another call holds one of them."""
        for name in (*names, *shared):
            if name in self._held or (name in names and self._shared[name]):
                raise OperationPending(f"another operation on {name} is under way")
        self._held.update(names)
        self._shared.update(shared)
        try:
            yield
        finally:
            self._held.difference_update(names)
            self._shared -= Counter(shared)
