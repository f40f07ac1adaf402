"""Live swap of the store: no acknowledged write is lost, watches continue.

Copy everything at a revision, follow the changes since, then let writes wait for the moment in which the rest is copied and both
stores are compared. The new store continues with greater revisions and objects keep theirs, so clients that watch or update don't notice.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing, asynccontextmanager
from typing import TypeVar

from moorings_core.base.log import get_logger
from moorings_core.base.tasks import in_background
from moorings_core.config.backend_calls import STOP_SECONDS, BackendTimeout, await_backend
from moorings_core.ports.store import (
    Batches,
    Operation,
    Page,
    RecentDeletions,
    Record,
    Store,
    StoreError,
    StoreEvent,
    StoreUnavailable,
)

from .verification import require_equal

log = get_logger(__name__)
Answer = TypeVar("Answer")
CHUNK = 2000
MOMENT = 0.05
"""Seconds that writers may wait for the last changes to be copied"""
HANDOVER_SECONDS = 30.0


class StoreSwapRefused(StoreError):
    """The store was not swapped, everything is as before; the message says why."""


class SwappableStore(Store):
    """Delegates everything to the current store."""

    def __init__(self, store: Store) -> None:
        self._current = store
        self.became_shared = asyncio.Event()
        """Set once other servers may write to it, too"""
        if store.shared:
            self.became_shared.set()
        self._open = asyncio.Event()
        self._open.set()
        self._writers = 0
        self._idle = asyncio.Event()
        self._idle.set()
        self.acknowledged = 0
        """The newest revision given to a writer here"""
        self._handed_over = 0
        self._leaving: Store | None = None
        """The store whose revisions end at `_handed_over`"""
        self._shown = 0
        """The newest revision given to a reader here"""
        self._watches: dict[object, tuple[str, int]] = {}
        self._moved = asyncio.Condition()
        self._exchanging = False

    @property
    def shared(self) -> bool:  # type: ignore[override]
        """Whether other servers write to it, too."""
        return self._current.shared

    @property
    def durable(self) -> bool:  # type: ignore[override]
        """Whether what was acknowledged outlives this process."""
        return self._current.durable

    @property
    def most(self) -> int:  # type: ignore[override]
        """Operations in one commit at most."""
        return self._current.most

    @property
    def revision(self) -> int:  # type: ignore[override]
        """The newest committed revision known here."""
        return self._to_show(self._current, self._current.revision)

    @property
    def problem(self) -> str:  # type: ignore[override]
        """Why the newest write was refused, "" when it was taken."""
        return self._current.problem

    async def recent_deletions(self) -> RecentDeletions | None:
        """Return what was deleted lately, None if that is not known. Raises StoreUnavailable."""
        return await self._current.recent_deletions()

    async def latest(self) -> int:
        """Return a revision that contains every write acknowledged before."""

        async def question(store: Store) -> int:
            return self._to_show(store, await store.latest())

        return await self._ask(question)

    async def get(self, key: str) -> Record | None:
        """Return a record, or None."""
        return await self._ask(lambda store: store.get(key))

    async def list(self, prefix: str, *, at: int = 0, limit: int = 0, after: str = "") -> Page:
        """Return records in key order."""

        async def question(store: Store) -> Page:
            page = await store.list(prefix, at=at, limit=limit, after=after)
            return page._replace(revision=self._to_show(store, page.revision))

        return await self._ask(question)

    def _to_show(self, store: Store, revision: int) -> int:
        """The revisions of an etcd grow with any write to it, including those of a copy under another prefix.

        A reader that saw one beyond the hand-over would skip the first changes in the new store.
        """
        if store is self._leaving:
            return min(revision, self._handed_over)
        self._shown = max(self._shown, revision)
        return revision

    async def _ask(self, question: Callable[[Store], Awaitable[Answer]]) -> Answer:
        """Ask the current store; when it was swapped meanwhile and closed, the next one answers."""
        while True:
            store = self._current
            try:
                return await question(store)
            except StoreUnavailable:
                if store is self._current:
                    raise

    async def commit(self, operations: Sequence[Operation]) -> Sequence[int]:
        """Write all or nothing; while the store is being swapped, wait for the next one."""
        while not self._open.is_set():
            await self._open.wait()
        self._writers += 1
        self._idle.clear()
        try:
            revisions = await self._current.commit(operations)
            self.acknowledged = max(self.acknowledged, *revisions, 0)
            return revisions
        finally:
            self._writers -= 1
            if not self._writers:
                self._idle.set()

    async def watch(self, prefix: str, after: int) -> Batches:
        """Yield changes after a revision, across swaps."""
        me = object()
        self._watches[me] = (prefix, after)
        try:
            while True:
                store = self._current
                async with aclosing(store.watch(prefix, after)) as batches:
                    async for batch in batches:
                        end = self._to_show(store, batch[-1].revision)
                        is_whole = end == batch[-1].revision
                        if is_whole or end > after:
                            after = end
                            await self._reached(me, prefix, after)
                            yield batch if is_whole else _up_to(batch, end)
                if store is self._current:
                    return
                after = max(after, self._handed_over)
        finally:
            del self._watches[me]

    async def compact(self, revision: int) -> None:
        """Forget the history before revision."""
        await self._current.compact(revision)

    async def receive(self, changes: Sequence[StoreEvent]) -> None:
        """Take in changes of another store."""
        await self._current.receive(changes)

    async def continue_from(self, revision: int) -> None:
        """End a copy."""
        await self._current.continue_from(revision)

    async def close(self) -> None:
        """Close the current store."""
        await self._current.close()

    async def swap(self, target: Store, chosen: Callable[[], Awaitable[None]]) -> None:
        """Switch to an empty store; chosen records it durably, once target has everything and before it gets a write.

        Raises StoreSwapRefused and what the stores raise; then everything is as before and target is closed.
        """
        if self._exchanging:
            raise StoreSwapRefused("another swap of the store is in progress")
        self._exchanging = True
        try:
            await self._copy_and_switch(target, chosen)
        except BaseException:
            if self._leaving is self._current:
                self._leaving = None
            await close_unused(target)
            raise
        finally:
            self._open.set()
            self._exchanging = False

    async def _copy_and_switch(self, target: Store, chosen: Callable[[], Awaitable[None]]) -> None:
        if (await target.list("", limit=1)).records:
            raise StoreSwapRefused("the new store is not empty: choose another location (etcd: another prefix)")
        old = self._current
        page = await old.list("")
        changes = sorted((StoreEvent(*record) for record in page.records), key=lambda change: change.revision)
        for start in range(0, len(changes), CHUNK):
            await target.receive(changes[start : start + CHUNK])
        log.info("store copied", objects=len(changes), revision=page.revision)
        newest = changes[-1].revision if changes else 0
        async with _following(old, target, page.revision) as tail:
            await self._catch_up(tail)
            self._open.clear()
            async with asyncio.timeout(HANDOVER_SECONDS):
                await self._idle.wait()
                copied = await tail.reach(self.acknowledged)
                self._handed_over = max(copied, old.revision, self._shown)
                self._leaving = old
                await target.continue_from(self._handed_over)
                source, copy = await asyncio.gather(old.list(""), target.list(""))
                require_equal(source.records, copy.records, "the new store")
            cancelled = await _to_its_end(chosen)
        self._current = target
        if cancelled:
            raise asyncio.CancelledError
        if target.shared:
            self.became_shared.set()
        self._open.set()
        await self._drain(max(newest, tail.newest, self.acknowledged))
        await close_unused(old)

    async def _catch_up(self, tail: ChangeFollower) -> None:
        """Copy what was written during the copy, as long as each round leaves less to do than the one before."""
        before = math.inf
        while True:
            started = time.monotonic()
            await tail.reach(self.acknowledged)
            took = time.monotonic() - started
            if took < MOMENT or took > before / 2:
                return
            before = took

    async def _drain(self, revision: int) -> None:
        """Let all watches of the old store read it to its end: up to a revision that holds a change.

        The revision of a list may be past the last change; no watch is sure to come there.
        """
        try:
            async with asyncio.timeout(HANDOVER_SECONDS), self._moved:
                await self._moved.wait_for(lambda: all(prefix or at >= revision for prefix, at in self._watches.values()))
        except TimeoutError:
            log.warning("timeout: a watch did not read the old store to its end", revision=revision)

    async def _reached(self, watch: object, prefix: str, revision: int) -> None:
        self._watches[watch] = prefix, revision
        if self._exchanging:
            async with self._moved:
                self._moved.notify_all()


def _up_to(batch: Sequence[StoreEvent], end: int) -> list[StoreEvent]:
    """Cut a batch off at the hand-over, beyond which it has only reports of progress."""
    events = [event for event in batch if event.revision <= end]
    return events if events and events[-1].revision == end else [*events, StoreEvent("", None, end)]


async def _to_its_end(chosen: Callable[[], Awaitable[None]]) -> bool:
    """Record the new store, however long that takes; return whether the caller was cancelled meanwhile.

    A thread that writes can't be stopped: were it given up here, the old store would go on, and the next start would open the new one
    without what was written since.
    """
    noting = asyncio.ensure_future(chosen())
    cancelled = False
    while not noting.done():
        try:
            await asyncio.wait((noting,))
        except asyncio.CancelledError:
            cancelled = True
    noting.result()
    return cancelled


class ChangeFollower:
    """Changes of the old store during the copy: read as they come, copied in as few batches as possible."""

    def __init__(self, target: Store, copied: int) -> None:
        self._target, self._copied = target, copied
        self.newest = 0
        """The revision of the last change that was copied"""
        self._waiting: list[StoreEvent] = []
        self._more = asyncio.Event()

    async def read(self, batches: Batches) -> None:
        """Take in changes until cancelled."""
        try:
            async for batch in batches:
                self._waiting += batch
                self._more.set()
        finally:
            self._more.set()

    async def reach(self, revision: int) -> int:
        """Copy changes up to a revision at least; return the new store's revision."""
        while self._copied < revision:
            await self._more.wait()
            self._more.clear()
            batch, self._waiting = self._waiting, []
            if not batch:
                raise StoreUnavailable("the watch of the old store's changes has ended")
            changes = [change for change in batch if change.key]
            await self._target.receive(changes)
            self._copied = batch[-1].revision
            self.newest = changes[-1].revision if changes else self.newest
        return self._copied


@asynccontextmanager
async def _following(store: Store, target: Store, after: int) -> AsyncGenerator[ChangeFollower, None]:
    tail = ChangeFollower(target, after)
    async with aclosing(store.watch("", after)) as batches, in_background(tail.read(batches)):
        yield tail


async def close_unused(store: Store) -> None:
    """Close a store that the server does not use. If that hangs, the swap goes on without it."""
    try:
        await await_backend(type(store).__name__, store.close(), STOP_SECONDS)
    except BackendTimeout as error:
        log.warning("closing a store failed", error=str(error))
