"""SQLite writer thread with group commit: what is queued becomes one transaction, and no disk failure ends it.

A failed transaction fails the writes in it and all that were planned upon them; the next one begins with what is on disk.
Source: sqlite.org/wal.html, sqlite.org/c3ref/wal_checkpoint_v2.html (a checkpoint writes the database file, so it can meet a full disk
although commits still find room in the WAL).
"""

import asyncio
import queue
import sqlite3
import threading
import time
import zlib
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from moorings_core.base.log import get_logger
from moorings_core.ports.store import Operation, PutRecord

from .sqlite_connections import SqliteConnections

log = get_logger(__name__)
MAX_GROUP_COMMIT = 512
CHECKPOINT_ROWS = 2000
CHECKPOINT_RETRY_SECONDS = 1.0
STATEMENT_ROWS = 64

Row = tuple[int, str, bytes | None, int, int]
"""Revision, key, value (None: deleted), checksum and the revision before, as the log has them"""


class Job(NamedTuple):
    """Writes queued for the thread. era: grows with every failure; jobs of one era build upon each other."""

    operations: Sequence[Operation]
    revisions: Sequence[int]
    previous: Sequence[int]
    done: asyncio.Future[None]
    era: int


class SqliteWriter(threading.Thread):
    """Commits jobs in order. Its callbacks run in this thread.

    committed gets the jobs of a transaction, failed the reason why everything of the present era is void; ended is called last.
    """

    def __init__(
        self,
        connections: SqliteConnections,
        committed: Callable[[Sequence[Job]], None],
        failed: Callable[[str], None],
        ended: Callable[[], None],
    ) -> None:
        super().__init__(name="sqlite writer", daemon=True)
        self._connections, self._committed, self._failed, self._ended = connections, committed, failed, ended
        self._jobs: queue.SimpleQueue[Sequence[Job] | None] = queue.SimpleQueue()
        self._connection: sqlite3.Connection | None = None
        self._failed_era = -1
        self._rows, self._checkpoint_at, self._checkpoint_fails = 0, 0.0, False
        self.problem = ""
        """Why the newest transaction failed; "" when it did not"""

    def put(self, jobs: Sequence[Job]) -> None:
        """Queue jobs."""
        self._jobs.put(jobs)

    def stop(self, timeout: float) -> None:
        """Commit what is queued and end. Blocks."""
        self._jobs.put(None)
        self.join(timeout)

    def run(self) -> None:
        """Commit until stopped."""
        closing = False
        try:
            while not closing:
                group, closing = self._next_group()
                if jobs := [job for job in group if job.era > self._failed_era]:
                    self._commit(jobs)
                self._checkpoint()
                if self._connections.exclusive:
                    self._disconnect()
        finally:
            self._ended()
            self._disconnect()

    def _next_group(self) -> tuple[list[Job], bool]:
        """Wait for writes; return what has queued up, and whether the store closes after it."""
        group: list[Job] = []
        while not group or (len(group) < MAX_GROUP_COMMIT and not self._jobs.empty()):
            gathered = self._jobs.get()
            if gathered is None:
                return group, True
            group += gathered
        return group, False

    def _commit(self, jobs: Sequence[Job]) -> None:
        try:
            rows = [row for job in jobs for row in _rows(job)]
            if self._connection is None:
                self._connection = self._connections.connect()
            self._connection.execute("BEGIN IMMEDIATE")
            insert(self._connection, rows)
            self._connection.execute("COMMIT")
        except Exception as error:  # whatever it is, the callers must be notified and the next writes tried
            cause = self._connections.reason(error)
            log.error("commit failed", error=cause, kind=type(error).__name__)
            if isinstance(error, sqlite3.Error):
                self.problem = cause
            self._failed_era = jobs[-1].era
            self._roll_back()
            self._failed(cause)
            return
        self.problem = ""
        self._rows += len(rows)
        self._committed(jobs)

    def _roll_back(self) -> None:
        """Leave the transaction; where that fails, too, the next one gets a new connection."""
        try:
            if self._connection is not None and self._connection.in_transaction:
                self._connection.execute("ROLLBACK")
        except sqlite3.Error as error:
            log.warning("rollback failed, reconnecting", error=str(error))
            self._disconnect()

    def _checkpoint(self) -> None:
        """Move the WAL's content into the database file when it has grown. Nothing is lost while that fails: the WAL grows on."""
        if self._rows <= CHECKPOINT_ROWS or self._connection is None or time.monotonic() < self._checkpoint_at:
            return
        try:
            self._connection.execute("PRAGMA wal_checkpoint(PASSIVE)")
        except sqlite3.Error as error:
            self._checkpoint_at = time.monotonic() + CHECKPOINT_RETRY_SECONDS
            if not self._checkpoint_fails:
                log.warning("checkpoint failed, the write-ahead log grows until one succeeds", error=str(error))
            self._checkpoint_fails = True
        else:
            self._rows, self._checkpoint_fails = 0, False

    def _disconnect(self) -> None:
        if self._connection is not None:
            self._connections.close(self._connection)
            self._connection = None


def insert(connection: sqlite3.Connection, rows: Sequence[Row]) -> None:
    """Add changes to the log and to the index of what is current."""
    _insert_many(connection, "INSERT INTO log VALUES", rows)
    _insert_many(connection, "INSERT OR REPLACE INTO current VALUES", [(row[1], row[0]) for row in rows if row[2] is not None])
    if gone := [(key, revision) for revision, key, value, _, _ in rows if value is None]:
        connection.executemany("DELETE FROM current WHERE key = ? AND revision < ?", gone)


def _insert_many(connection: sqlite3.Connection, into: str, rows: Sequence[tuple[Any, ...]]) -> None:
    """Insert rows by few statements: after each the thread has to wait for the GIL, which a busy event loop holds."""
    for start in range(0, len(rows), STATEMENT_ROWS):
        part = rows[start : start + STATEMENT_ROWS]
        marks = "(" + ",".join("?" * len(part[0])) + ")"
        connection.execute(f"{into} {','.join([marks] * len(part))}", [value for row in part for value in row])


def _rows(job: Job) -> list[Row]:
    rows: list[Row] = []
    for operation, revision, previous in zip(job.operations, job.revisions, job.previous, strict=True):
        if revision:
            value = operation.value if isinstance(operation, PutRecord) else None
            rows.append((revision, operation.key, value, zlib.crc32(value or b""), previous))
    return rows
