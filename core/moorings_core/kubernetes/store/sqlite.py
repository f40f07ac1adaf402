"""SQLite store, the default: one file in WAL mode, every acknowledged write fsynced, one writer thread with group commit.

Preconditions are decided on the event loop against the revisions in memory, so writers queue without waiting for each other; the
thread (`sqlite_writer`) takes what has queued up and commits it as one transaction. A value carries a checksum, so that a damaged file
is noticed. A failed commit (disk full) fails the writes in it and those built upon them; the next write starts from what is on disk.
Source: sqlite.org/wal.html, sqlite.org/pragma.html#pragma_synchronous.
"""

from __future__ import annotations

import asyncio
import builtins
import sqlite3
import zlib
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import aclosing, contextmanager, suppress
from pathlib import Path
from typing import Any

from moorings_core.base import release
from moorings_core.ports.store import (
    Batches,
    Compacted,
    Operation,
    Page,
    PreconditionFailed,
    PutRecord,
    RecentDeletions,
    Record,
    Store,
    StoreContext,
    StoreError,
    StoreEvent,
    StoreUnavailable,
    UnfinishedCopy,
)

from .preconditions import assign_revisions
from .sqlite_connections import FULL, SqliteConnections
from .sqlite_writer import STATEMENT_ROWS, Job, SqliteWriter, insert
from .watchers import Watchers, event_of

MAX_GATHERED = 32
"""How many writes the event loop gathers at most before the thread gets them"""
CLOSE_TIMEOUT = 10.0
STATEMENTS_KEPT = 2 * STATEMENT_ROWS + 16
"""Inserts into two tables are known to SQLite for every number of rows, alongside the few other statements"""
SCHEMA = """
CREATE TABLE IF NOT EXISTS log (
    revision INTEGER PRIMARY KEY, key TEXT NOT NULL, value BLOB, checksum INTEGER NOT NULL, previous INTEGER NOT NULL
);
CREATE INDEX IF NOT EXISTS log_key ON log (key, revision);
CREATE TABLE IF NOT EXISTS current (key TEXT PRIMARY KEY, revision INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS meta (name TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
"""
LIST_NEWEST = "SELECT {} FROM current c JOIN log l ON l.revision = c.revision WHERE c.key >= :first AND c.key < :end AND c.key != :after"
LIST_AT = (
    "SELECT {} FROM log c WHERE key >= :first AND key < :end AND key != :after AND typeof(value) != 'null' "
    "AND revision = (SELECT max(revision) FROM log WHERE key = c.key AND revision <= :at)"
)
"""Both follow an index in the order of keys, so a page ends early; typeof does not load a value"""
EVENTS = "SELECT key, value, revision FROM log WHERE revision > ? AND key >= ? AND key < ? ORDER BY revision"
DELETIONS = "SELECT key, revision FROM log WHERE revision > ? AND value IS NULL ORDER BY revision"
RECENT_REVISIONS = 20_000
"""How far back deletions are looked for: more than a large cluster writes between two bookmarks of a watch"""
DAMAGED = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
"""What SQLite answers when the file itself is bad; for a full disk or a lock it has other codes. Source: sqlite.org/rescode.html"""


async def create(context: StoreContext, parameters: Mapping[str, Any]) -> SqliteStore:
    """Open or create the store in a directory. Raises CorruptStore, StoreUnavailable, UnfinishedCopy."""
    return await SqliteStore.open(context.directory, parameters)


class CorruptStore(StoreError):
    """A stored value does not match its checksum: restore the file from a backup."""


class SqliteStore(Store):
    """A store in one file."""

    shared, durable, most = False, True, 100_000

    def __init__(self, path: Path) -> None:
        self._path = path
        self._connections = SqliteConnections(path, STATEMENTS_KEPT)
        self._loop = asyncio.get_running_loop()
        self._gathered: builtins.list[Job] = []
        self._followers = Watchers()
        self._revisions: dict[str, int] = {}
        self._committed = self._reserved = self._oldest = self._era = 0
        self._newest: asyncio.Future[None] | None = None
        self._closed = False
        self._undecided: deque[Job] = deque()
        """Jobs that are neither on disk nor refused, oldest first"""
        self._writer = SqliteWriter(self._connections, self._committed_jobs, self._failed, self._ended)

    @classmethod
    async def open(cls, directory: Path, parameters: Mapping[str, Any]) -> SqliteStore:
        """Open or make `directory/moorings.db`. Raises CorruptStore, StoreUnavailable, UnfinishedCopy."""
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        store = cls(directory / "moorings.db")
        await asyncio.to_thread(store._load)
        store._writer.start()
        return store

    @property
    def problem(self) -> str:  # type: ignore[override]
        """Why the newest write was refused, "" when it was taken."""
        return self._writer.problem

    @property
    def revision(self) -> int:  # type: ignore[override]
        """The newest durable revision."""
        return self._committed

    async def latest(self) -> int:
        """Return the newest durable revision: no other process writes here."""
        return self._committed

    async def get(self, key: str) -> Record | None:
        """Return a record, or None."""
        page = await asyncio.to_thread(self._list, key, 0, 1, "")
        return page.records[0] if page.records and page.records[0].key == key else None

    async def list(self, prefix: str, *, at: int = 0, limit: int = 0, after: str = "") -> Page:
        """Return records in key order. Raises Compacted, CorruptStore."""
        return await asyncio.to_thread(self._list, prefix, at, limit, after)

    async def commit(self, operations: Sequence[Operation]) -> Sequence[int]:
        """Write all or nothing, durably. Raises PreconditionFailed, StoreUnavailable."""
        if self._closed:
            raise StoreUnavailable("the store is closed")
        revisions = await self._reserve(operations)
        if not any(revisions):
            return revisions
        previous = [self._revisions.get(o.key, 0) for o in operations]
        for operation, revision in zip(operations, revisions, strict=True):
            if revision and isinstance(operation, PutRecord):
                self._revisions[operation.key] = revision
            elif revision:
                self._revisions.pop(operation.key, None)
        self._reserved = max(self._reserved, *revisions)
        self._newest = done = self._loop.create_future()
        job = Job(operations, revisions, previous, done, self._era)
        self._undecided.append(job)
        self._gathered.append(job)
        if len(self._gathered) == 1:
            self._loop.call_soon(self._hand_over)
        if len(self._gathered) >= MAX_GATHERED:
            self._hand_over()
        await asyncio.shield(done)
        return revisions

    def _hand_over(self) -> None:
        """Give the thread all writes of one round of the event loop: woken by the first, it would stop the others for a small group."""
        if self._gathered:
            self._writer.put(self._gathered)
            self._gathered = []

    async def _reserve(self, operations: Sequence[Operation]) -> builtins.list[int]:
        """Decide preconditions. A refusal may rest on writes under way: it is reported when they are durable, and not if they fail."""
        while True:
            era, newest = self._era, self._newest
            try:
                return assign_revisions(operations, self._revisions, self._reserved)
            except PreconditionFailed:
                if newest is None or newest.done():
                    raise
                await asyncio.wait([newest])
                if era == self._era:
                    raise

    async def watch(self, prefix: str, after: int) -> Batches:
        """Yield changes after a revision. Raises Compacted."""
        if after < self._oldest:
            raise Compacted(after, self._oldest)
        missed = [] if after >= self._committed else self._events(prefix, after)
        newest = max(after, *(event.revision for event in missed[-1:]), 0)
        async with aclosing(self._followers.watch(prefix, missed)) as batches:
            async for batch in batches:
                # A list may show a commit before it is published here.
                if new := batch if batch is missed or batch[0].revision > newest else [e for e in batch if e.revision > newest]:
                    yield new

    async def recent_deletions(self) -> RecentDeletions:
        """Return what was deleted lately. Raises StoreUnavailable."""
        return await asyncio.to_thread(self._recent_deletions)

    async def compact(self, revision: int) -> None:
        """Forget the history up to revision; it takes turns with the writes. Raises StoreUnavailable."""
        await asyncio.to_thread(self._compact, min(revision, self._committed))

    async def receive(self, changes: Sequence[StoreEvent]) -> None:
        """Take in changes of another store with their revisions. Raises StoreUnavailable."""
        await asyncio.to_thread(self._receive, changes)

    async def continue_from(self, revision: int) -> None:
        """End a copy. Raises StoreUnavailable."""
        await asyncio.to_thread(self._continue_from, revision)

    async def close(self) -> None:
        """Finish queued writes, end watches, close the file."""
        self._hand_over()
        self._closed = True
        await asyncio.to_thread(self._writer.stop, CLOSE_TIMEOUT)
        self._followers.close()

    @contextmanager
    def _connected(self, doing: str) -> Iterator[sqlite3.Connection]:
        """Yield a connection for one job. Raises CorruptStore where the file is damaged, StoreUnavailable for SQLite's other errors."""
        try:
            with self._connections.connected() as connection:
                yield connection
        except sqlite3.Error as error:
            if getattr(error, "sqlite_errorcode", 0) & 0xFF in DAMAGED and not self._connections.is_disk_failing():
                raise CorruptStore(f"{self._path} is damaged: {error}; restore it from a backup") from error
            cause = self._connections.reason(error)
            advice = f"; free space on the file system of {self._path.parent} and try again; nothing is lost" if cause == FULL else ""
            raise StoreUnavailable(f"{self._path}: {doing} failed: {cause}{advice}") from error

    def _load(self) -> None:
        with self._connected("opening") as connection:
            release.require_format("sqlite", connection.execute("PRAGMA user_version").fetchone()[0] or None, self._path)
            if not connection.execute("PRAGMA schema_version").fetchone()[0]:  # a store that exists has to open without a write
                connection.execute(f"PRAGMA user_version = {release.FORMATS['sqlite']}")
            connection.executescript(SCHEMA)
            self._read_revisions(connection)

    def _receive(self, changes: Sequence[StoreEvent]) -> None:
        rows = [(c.revision, c.key, c.value, zlib.crc32(c.value or b""), 0) for c in changes]
        with self._connected("copying") as connection:
            connection.execute("BEGIN IMMEDIATE")
            connection.execute("INSERT OR REPLACE INTO meta VALUES ('copying', 1)")
            insert(connection, rows)
            connection.execute("COMMIT")

    def _continue_from(self, revision: int) -> None:
        with self._connected("copying") as connection:
            connection.execute("BEGIN IMMEDIATE")
            connection.execute("DELETE FROM meta WHERE name = 'copying'")
            connection.execute("INSERT OR REPLACE INTO meta VALUES ('oldest', ?)", (revision,))
            connection.execute("COMMIT")
            self._read_revisions(connection)

    def _read_revisions(self, connection: sqlite3.Connection) -> None:
        if connection.execute("SELECT value FROM meta WHERE name = 'copying'").fetchone():
            raise UnfinishedCopy(f"{self._path} holds an unfinished copy: swap or restore again", self._discard_copy)
        self._revisions = dict(connection.execute("SELECT key, revision FROM current"))
        newest = connection.execute("SELECT max(revision) FROM log").fetchone()[0] or 0
        self._oldest = (connection.execute("SELECT value FROM meta WHERE name = 'oldest'").fetchone() or (0,))[0]
        self._committed = self._reserved = max(newest, self._oldest)

    async def _discard_copy(self) -> None:
        """Remove the file and its write-ahead log; called when this store was not opened."""
        for suffix in ("-wal", "-shm", ""):
            self._path.with_name(self._path.name + suffix).unlink(missing_ok=True)

    def _list(self, prefix: str, at: int, limit: int, after: str) -> Page:
        with self._connected("reading") as connection:
            if at and at < self._oldest:
                raise Compacted(at, self._oldest)
            connection.execute("BEGIN")  # the records and the newest revision are of one moment
            revision = at or max(connection.execute("SELECT max(revision) FROM log").fetchone()[0] or 0, self._oldest)
            query, given = LIST_AT if at else LIST_NEWEST, {"first": max(after, prefix), "after": after, "end": _end(prefix), "at": at}
            rows = connection.execute(f"{query.format('c.key, value, c.revision, checksum')} ORDER BY c.key LIMIT {limit or -1:d}", given)
            found, rest = [self._record(*row) for row in rows], 0
            if 0 < limit == len(found):
                (rest,) = connection.execute(query.format("count(*)"), given | dict.fromkeys(("first", "after"), found[-1].key)).fetchone()
        return Page(found, revision, rest > 0, rest)

    def _record(self, key: str, value: bytes, revision: int, checksum: int) -> Record:
        if zlib.crc32(value) != checksum:
            raise CorruptStore(f"{self._path}: the value of {key} at revision {revision} is damaged; restore it from a backup")
        return Record(key, value, revision)

    def _events(self, prefix: str, after: int) -> builtins.list[StoreEvent]:
        with self._connected("reading") as connection:
            return [StoreEvent(*row) for row in connection.execute(EVENTS, (after, prefix, _end(prefix)))]

    def _recent_deletions(self) -> RecentDeletions:
        with self._connected("reading") as connection:
            found = dict(connection.execute(DELETIONS, (since := self._committed - RECENT_REVISIONS,)))
        return RecentDeletions(max(since, self._oldest), found)

    def _compact(self, revision: int) -> None:
        with self._connected("forgetting history") as connection:
            connection.execute("BEGIN IMMEDIATE")
            connection.execute("INSERT OR REPLACE INTO meta VALUES ('oldest', ?)", (revision,))
            connection.execute(
                "DELETE FROM log WHERE revision <= ? AND revision NOT IN (SELECT revision FROM current) "
                "AND revision NOT IN (SELECT previous FROM log WHERE revision > ?)",
                (revision, revision),
            )
            connection.execute("COMMIT")
        self._oldest = max(self._oldest, revision)

    def _committed_jobs(self, jobs: Sequence[Job]) -> None:
        """The writer's thread has committed jobs."""
        events = [event_of(o, revision) for job in jobs for o, revision in zip(job.operations, job.revisions, strict=True) if revision]
        self._on_loop(self._finish, jobs, events)

    def _failed(self, reason: str) -> None:
        """The writer's thread could not commit."""
        self._on_loop(self._start_over, reason)

    def _ended(self) -> None:
        """The writer's thread ends: watches do, too, which shows that the store has to be opened again."""
        self._on_loop(self._end_writes)

    def _on_loop(self, call: Callable[..., None], *arguments: Any) -> None:
        with suppress(RuntimeError):  # the loop is closed: no caller waits for an answer
            self._loop.call_soon_threadsafe(call, *arguments)

    def _finish(self, jobs: Sequence[Job], events: Sequence[StoreEvent]) -> None:
        self._committed = max(self._committed, events[-1].revision)
        self._followers.publish(events)
        for job in jobs:
            self._undecided.popleft()
            if not job.done.done():
                job.done.set_result(None)

    def _end_writes(self) -> None:
        self._closed = True
        self._start_over("the store is closed")
        self._followers.close()

    def _start_over(self, reason: str) -> None:
        """Take back every reservation that is not on disk, newest first, and refuse the writes that made them."""
        self._era += 1
        while self._undecided:
            job = self._undecided.pop()
            for operation, previous in zip(job.operations, job.previous, strict=True):
                if previous:
                    self._revisions[operation.key] = previous
                else:
                    self._revisions.pop(operation.key, None)
            if not job.done.done():
                job.done.set_exception(StoreUnavailable(f"the write was not done: {reason}"))


def _end(prefix: str) -> str:
    return prefix + "\U0010ffff"
