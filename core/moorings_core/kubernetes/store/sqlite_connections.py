"""Connections to one SQLite file in WAL mode, also where the disk is full.

Such a file has an index of its write-ahead log beside it, "-shm", of at least 32 KiB. Where there is no room for it, reads fail as well as
writes. Then the VFS "unix-excl" keeps the index in memory, which is right only as long as every connection of the process does so and no
other process has the file: SQLite locks those out. So nothing stays connected in this way, `moorings backup` gets its turn, and the first
connection after a moment without any finds out whether there is room again.
Source: sqlite.org/vfs.html, sqlite.org/walformat.html, os_unix.c.
"""

import errno
import os
import sqlite3
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base.atomic_files import sync_directory

BUSY_SECONDS = 30.0
INDEX_IN_FILE = ""
INDEX_IN_MEMORY = "?vfs=unix-excl"
NO_INDEX = (sqlite3.SQLITE_IOERR_SHMOPEN, sqlite3.SQLITE_IOERR_SHMSIZE, sqlite3.SQLITE_IOERR_SHMMAP)
FULL = "database or disk is full"
"""SQLite's words for SQLITE_FULL"""
FAILING = "disk I/O error"
AMBIGUOUS = (sqlite3.SQLITE_IOERR, sqlite3.SQLITE_CANTOPEN)
"""What it also answers where it can't make or extend one of its files"""


class SqliteConnections:
    """Opens and closes connections, in any thread."""

    def __init__(self, path: Path, statements: int) -> None:
        """statements: how many compiled ones each connection keeps."""
        self._path, self._statements = path, statements
        self._lock = threading.Lock()
        self._open, self._index = 0, INDEX_IN_FILE

    @property
    def exclusive(self) -> bool:
        """Whether open connections lock out other processes."""
        return self._index == INDEX_IN_MEMORY

    def connect(self) -> sqlite3.Connection:
        """Return a connection, to be closed by `close`. Raises sqlite3.Error."""
        with self._lock:
            if not self._open:
                self._index = INDEX_IN_FILE
            try:
                connection = self._connect()
            except sqlite3.Error as error:
                if self._open or getattr(error, "sqlite_errorcode", 0) not in NO_INDEX:
                    raise
                self._index = INDEX_IN_MEMORY
                connection = self._connect()
            self._open += 1
            return connection

    def close(self, connection: sqlite3.Connection) -> None:
        """Close a connection."""
        with self._lock:
            connection.close()
            self._open -= 1

    @contextmanager
    def connected(self) -> Iterator[sqlite3.Connection]:
        """Yield a connection for one job. Raises sqlite3.Error."""
        connection = self.connect()
        try:
            yield connection
        finally:
            self.close(connection)

    def reason(self, error: Exception) -> str:
        """Return why an operation failed: a full or failing disk is called so, whatever SQLite says."""
        if getattr(error, "sqlite_errorcode", 0) & 0xFF == sqlite3.SQLITE_CORRUPT and self.is_disk_failing():
            return FAILING
        ambiguous = getattr(error, "sqlite_errorcode", 0) & 0xFF in AMBIGUOUS
        return FULL if ambiguous and _is_full(self._path.parent) else str(error)

    def is_disk_failing(self) -> bool:
        """SQLite calls a file malformed when reading it gives EIO (os_unix.c, SQLITE_IOERR_CORRUPTFS).

        The directory is asked: closing a descriptor of the file would drop SQLite's locks.
        """
        try:
            sync_directory(self._path.parent)
        except OSError as error:
            return error.errno in (errno.EIO, errno.EROFS)
        return False

    def _connect(self) -> sqlite3.Connection:
        connection = sqlite3.connect(
            self._path.resolve().as_uri() + self._index,
            uri=True,
            isolation_level=None,
            check_same_thread=False,
            timeout=BUSY_SECONDS,
            cached_statements=self._statements,
        )
        try:
            connection.execute("PRAGMA journal_mode=WAL")
            connection.execute("PRAGMA synchronous=FULL")
            connection.execute("PRAGMA wal_autocheckpoint=0")
        except sqlite3.Error:
            connection.close()
            raise
        return connection


def _is_full(directory: Path) -> bool:
    """Whether a file system has no room left for data or for more files, which some do not count."""
    found = os.statvfs(directory)
    return not found.f_bavail or bool(found.f_files and not found.f_favail)
