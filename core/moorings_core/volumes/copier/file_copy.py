"""The bytes of one file or device: reads what may have changed, and writes what the target does not have."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice

from moorings_core.kernel.extents import Extent

from .changed_blocks import ChangedBlocks
from .direct_reader import DirectReader
from .port import PAGE, PIECE, Target
from .ranges import Range, pieces, within, without
from .tree import Entry
from .verification import Written, checksum

TRACKED_BYTES = 2 * PIECE
"""Smaller files are read whole when they have changed"""


@dataclass(slots=True)
class CopiedFile:
    """What the target has of a file.

    data: the ranges that are no holes. sums: the last piece of each MiB that it is known to have. extents: where the source's file lay
    when it was read. settled: the source's file, if a change will probably alter this entry. is_foreign: the bytes are not known.
    """

    size: int = 0
    data: Sequence[Range] = ()
    sums: dict[int, Written] = field(default_factory=dict)
    extents: Sequence[Extent] = ()
    settled: Entry | None = None
    is_foreign: bool = False

    @classmethod
    def found(cls, size: int) -> CopiedFile:
        """Return a file that the target had before this process began."""
        return cls(size, [(0, size)] if size else [], is_foreign=True)


class FileCopier:
    """Copies files to one target. advance: is called with the bytes that were dealt with, and how many of them were written."""

    def __init__(self, target: Target, advance: Callable[[int, int], None]) -> None:
        self._target, self._advance = target, advance
        self._reader = DirectReader()

    def copy(self, source: int, path: str, size: int, data: Sequence[Range], copied: CopiedFile, blocks: ChangedBlocks) -> bool:
        """Bring the target's file to the source's; return False if that has shrunk meanwhile. Raises OSError, and as `Target`."""
        extents = blocks.extents_of(source, size) if size >= TRACKED_BYTES else []
        same = [part for start, end in blocks.unchanged(copied.extents, extents) for part in within(copied.data, start, end)]
        self._cut(path, size, data, copied)
        wanted = list(without(data, same))
        self._advance(_length(data) - _length(wanted), 0)
        self._reader.select(source)
        known_pieces = self._known(path, wanted, copied, is_whole_file=not same)
        is_whole = all([self._piece(path, piece, known, copied) for piece, known in known_pieces])  # noqa: C419
        copied.extents = extents if is_whole else ()
        copied.is_foreign = False
        return is_whole

    def _cut(self, path: str, size: int, data: Sequence[Range], copied: CopiedFile) -> None:
        """Give the target's file the source's size and holes."""
        is_filled = not copied.size and list(data) == [(0, size)] and size <= PIECE
        if size != copied.size and not is_filled:
            self._target.truncate(path, size)
        lost = list(without(copied.data, data))
        for start, end in within(lost, 0, size):
            self._target.punch(path, start, end)
        if lost:
            copied.sums = {index: each for index, each in copied.sums.items() if not next(within(lost, each.start, each.end), None)}
        copied.size = size
        copied.data = data

    def _known(self, path: str, wanted: Iterable[Range], copied: CopiedFile, *, is_whole_file: bool) -> Iterator[tuple[Range, str]]:
        """Yield the pieces to read, each with the checksum that it has in the target, "" where that is not known."""
        remaining = pieces(wanted, PIECE)
        while page := list(islice(remaining, PAGE // 8)):
            records = {piece: record for piece in page if (record := copied.sums.get(piece[0] // PIECE))}
            sums = {piece: record.checksum for piece, record in records.items() if record[:2] == piece}
            # A piece that earlier rounds updated in parts is probably equal, and reading it costs less than writing it again.
            patched = [piece for piece in records if piece not in sums] if is_whole_file else []
            if unknown := page if copied.is_foreign else patched:
                sums.update(zip(unknown, self._target.checksums(path, unknown), strict=True))
            yield from ((piece, sums.get(piece, "")) for piece in page)

    def _piece(self, path: str, piece: Range, known: str, copied: CopiedFile) -> bool:
        start, end = piece
        data = self._reader.read(start, end)
        count = len(data)
        if count < end - start:  # the file has shrunk: the target gets what its size says, and the next round mends it
            data = memoryview(bytes(data).ljust(end - start, b"\0"))
        found = checksum(data)
        if found != known:
            self._target.write(path, start, found, data)
        copied.sums[start // PIECE] = Written(start, end, found)
        self._advance(len(data), len(data) if found != known else 0)
        return count == len(data)


def _length(ranges: Iterable[Range]) -> int:
    return sum(end - start for start, end in ranges)
