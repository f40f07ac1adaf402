"""Container logs: parses the runtime's files ("TIME STREAM P|F TEXT"), with the options of `kubectl logs`.

Source: CRI log format; kubectl's tail, since, timestamps, limitBytes, follow, previous.
"""

from __future__ import annotations

import asyncio
import datetime
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from moorings_core.ports.errors import BadRequest

from .log_file import CHUNK, LogFile

FOLLOW_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class LogOptions:
    """What part of a log is wanted; tail -1: all, since: seconds since 1970."""

    follow: bool = False
    tail: int = -1
    since: float = 0
    timestamps: bool = False
    limit: int = -1

    @classmethod
    def of(cls, query: Mapping[str, str], now: float) -> LogOptions:
        """Read the options of a request. Raises BadRequest."""
        since = 0.0
        try:
            if query.get("sinceSeconds"):
                since = now - int(query["sinceSeconds"])
            elif query.get("sinceTime"):
                since = datetime.datetime.fromisoformat(query["sinceTime"]).timestamp()
            tail, limit = int(query.get("tailLines") or -1), int(query.get("limitBytes") or -1)
        except ValueError as error:
            raise BadRequest(f"log options: {error}") from error
        return cls(query.get("follow") == "true", tail, since, query.get("timestamps") == "true", limit)


def parse_line(line: bytes) -> tuple[bytes, bool, bytes] | None:
    """Return (time, whether the line is whole, text) of one line of a log file, or None where it is malformed."""
    parts = line.split(b" ", 3)
    if len(parts) < 4:
        return None
    time, _, tags, text = parts
    return time, tags.split(b":")[0] == b"F", text


class Renderer:
    """Makes what a client sees of the lines of a file, one after the other, up to its limit of bytes."""

    def __init__(self, options: LogOptions) -> None:
        self._options, self._left = options, options.limit
        self._begins = True

    @property
    def full(self) -> bool:
        """Whether the client has all the bytes that it wants."""
        return self._left == 0

    def render(self, lines: Iterable[bytes]) -> bytes:
        """Return what is to be sent of lines without their ends."""
        shown = b"".join(map(self._line, lines))
        if self._left < 0:
            return shown
        shown = shown[: self._left]
        self._left -= len(shown)
        return shown

    def _line(self, line: bytes) -> bytes:
        parsed = parse_line(line)
        if parsed is None:
            return b""
        time, whole, text = parsed
        begins, self._begins = self._begins, whole
        if self._options.since and _seconds(time) < self._options.since:
            return b""
        shown = time + b" " + text if self._options.timestamps and begins else text
        return shown + b"\n" if whole else shown


async def read(path: Path, options: LogOptions, running: Callable[[], Awaitable[bool]]) -> AsyncIterator[bytes]:
    """Yield a log; with follow until the container has ended and everything was read."""
    with closing(await asyncio.to_thread(LogFile, path)) as file:
        left = file.left if options.tail < 0 else await asyncio.to_thread(file.seek_tail, options.tail)
        pieces = _followed(file, running) if options.follow else _present(file, left)
        renderer, pending = Renderer(options), b""
        async for piece in pieces:
            *lines, pending = (pending + piece).split(b"\n")  # not splitlines: a program's carriage return ends no line of the file
            if (shown := renderer.render(lines)) or not piece:
                yield shown
            if renderer.full:
                return


async def _present(file: LogFile, left: int) -> AsyncIterator[bytes]:
    """Yield the next so many bytes: a container may write faster than a client reads."""
    while left > 0 and (piece := await asyncio.to_thread(file.read, min(left, CHUNK))):
        left -= len(piece)
        yield piece


async def _followed(file: LogFile, running: Callable[[], Awaitable[bool]]) -> AsyncIterator[bytes]:
    """Yield what is there and what comes, b"" while nothing does; what a container wrote before its end is read after that is known."""
    alive = True
    while True:
        if piece := await asyncio.to_thread(file.read):
            yield piece
        elif not alive:
            return
        elif alive := await running():
            yield b""
            await asyncio.sleep(FOLLOW_SECONDS)


def _seconds(time: bytes) -> float:
    text = time.decode("latin-1")
    whole, _, rest = text.partition(".")
    digits = rest.rstrip("Z").partition("+")[0]
    moment = datetime.datetime.fromisoformat(f"{whole}+00:00" if "+" not in whole else whole)
    return moment.timestamp() + (float(f"0.{digits}") if digits.isdigit() else 0.0)
