"""Audit log backend: one thread writes the queued events to a file, which is rotated by size; the oldest files are deleted.

No request waits for the disk. When writes fail, or the thread falls behind by more than `MAX_QUEUED_EVENTS` entries, events are
lost, the API goes on, and how many were lost is logged and counted.
"""

import os
import re
import threading
import time
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.http.message import Request
from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.config.audit_policy import METADATA
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

from .events import line
from .policy import PolicyRuleEvaluator
from .request_stages import Entry, Trail

log = get_logger(__name__)
MAX_QUEUED_EVENTS = 50_000
MAX_QUEUED_BYTES = 256 << 20
TICK_SECONDS = 0.1
FLUSH_BYTES = 128 << 10
"""With this much in the queue, the writer does not wait for its tick"""
BATCH = 500
NAME = "audit.log"


@dataclass(frozen=True, slots=True)
class LogFile:
    """The files: directory, the size at which one is rotated, and how many rotated ones are kept."""

    directory: Path
    bytes_most: int = 100 << 20
    keep: int = 10


class AuditLog:
    """Records requests as the audit policy says."""

    def __init__(self, policy: PolicyRuleEvaluator, file: LogFile) -> None:
        self._policy, self._file = policy, file
        self._waiting: deque[Entry | bytes] = deque()
        self._bytes_put = 0
        self._bytes_taken = 0
        """Two counters, so that only one thread writes each"""
        self._wake = threading.Event()
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, name="audit", daemon=True)
        self._descriptor, self._size, self._failing = -1, 0, False
        self.written = self.lost = 0
        """Events since the start"""

    def start(self) -> None:
        """Start writing."""
        self._thread.start()

    def close(self) -> None:
        """Write what is left and stop; blocks for as long as the disk takes."""
        self._stop.set()
        self._wake.set()
        if self._thread.ident is not None:
            self._thread.join()

    def begin(self, request: Request, asked: Attributes, target: RequestInfo | None) -> Trail | None:
        """Return the trail of a request, None if the policy does not record it."""
        wanted = self._policy.audit_config(asked)
        if wanted is None:
            return None
        trail = Trail(self._put, wanted, request, asked, target)
        trail.begin()
        return trail

    def _put(self, entry: Entry) -> None:
        """Queue an entry; short ones are encoded at once, which takes less time than in another thread of the interpreter."""
        if len(self._waiting) >= MAX_QUEUED_EVENTS or self._bytes_put - self._bytes_taken >= MAX_QUEUED_BYTES:
            self.lost += 1
            return
        short = entry.trail.audit_config.level == METADATA and len(entry.body) <= LARGE_BYTES
        queued = _line(entry) if short else entry
        self._bytes_put += _size(queued)
        self._waiting.append(queued)
        if self._bytes_put - self._bytes_taken >= FLUSH_BYTES:
            self._wake.set()

    def _run(self) -> None:
        while not self._stop.is_set():
            self._wake.wait(TICK_SECONDS)
            self._wake.clear()
            self._drain()
        self._drain()
        if self._descriptor >= 0:
            os.close(self._descriptor)

    def _drain(self) -> None:
        while self._waiting:
            batch = [self._waiting.popleft() for _ in range(min(BATCH, len(self._waiting)))]
            self._bytes_taken += sum(map(_size, batch))
            lines = (entry if isinstance(entry, bytes) else _line(entry) for entry in batch)
            for part in _parts(lines, self._file.bytes_most):
                try:
                    self._write(b"".join(part))
                except Exception as error:  # if this thread ended, events would be lost silently
                    self._failed(error, len(part))
                else:
                    self._succeeded(len(part))

    def _write(self, lines: bytes) -> None:
        """Append lines whole or not at all. Raises OSError."""
        if self._descriptor < 0:
            self._open()
        if self._size and self._size + len(lines) > self._file.bytes_most:
            self._put_aside()
        left = memoryview(lines)
        try:
            while left:
                left = left[os.write(self._descriptor, left) :]
        except OSError:
            os.ftruncate(self._descriptor, self._size)
            raise
        self._size += len(lines)

    def _open(self) -> None:
        self._file.directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._descriptor = os.open(self._file.directory / NAME, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        self._size = os.fstat(self._descriptor).st_size

    def _put_aside(self) -> None:
        directory = self._file.directory
        os.close(self._descriptor)
        self._descriptor = -1
        (directory / NAME).rename(directory / f"audit-{time.time_ns()}.log")
        old = sorted(path for path in directory.glob("audit-*.log") if re.fullmatch(r"audit-\d{19}", path.stem))
        for path in old[: max(len(old) - self._file.keep, 0)]:
            path.unlink()
        self._open()

    def _failed(self, error: Exception, count: int) -> None:
        self.lost += count
        if not self._failing:
            log.error("audit events are being lost", error=str(error))
        self._failing = True

    def _succeeded(self, count: int) -> None:
        self.written += count
        if self._failing:
            log.warning("audit events are written again", lost=self.lost)
        self._failing = False


def _parts(lines: Iterable[bytes], bytes_most: int) -> Iterator[list[bytes]]:
    """Yield the lines in groups that each fit into a file. A line that is longer than that is a group of its own."""
    part: list[bytes] = []
    size = 0
    for text in lines:
        if part and size + len(text) > bytes_most:
            yield part
            part, size = [], 0
        part.append(text)
        size += len(text)
    if part:
        yield part


def _size(entry: Entry | bytes) -> int:
    """Return about how many bytes a queued entry keeps in memory."""
    return len(entry) if isinstance(entry, bytes) else len(entry.body) + len(entry.trail.request.body) + len(entry.trail.request.target)


def _line(entry: Entry) -> bytes:
    try:
        return line(entry)
    except Exception:  # one event that can't be written must not stop the others
        log.exception("encoding an audit event failed", target=entry.trail.request.target.partition("?")[0])
        return b""
