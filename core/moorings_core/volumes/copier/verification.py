"""Verification of a copy by checksums (XXH3, 128 bits) of what the disk returns, not of what the page cache still has."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from functools import partial
from typing import NamedTuple

from xxhash import xxh3_128_hexdigest as checksum

from moorings_core.base.descriptors import closing_descriptor

from .errors import CopyFailed, shown
from .port import PIECE
from .ranges import Range
from .tree import Tree

# Threads that read at once, and the pieces of one file that each takes in a row
READERS = 4
SHARE = 64


class Written(NamedTuple):
    """A piece of a file, and the checksum that it had in the source."""

    start: int
    end: int
    checksum: str


def checksums(descriptor: int, pieces: Sequence[Range]) -> list[str]:
    """Return the checksums of sorted pieces of a file that is synced. Raises OSError."""
    if not pieces:
        return []
    first, last = max(pieces[0][0] - 2 * PIECE, 0), pieces[-1][1] + 2 * PIECE  # only whole folios are dropped, which have up to 2 MiB
    os.posix_fadvise(descriptor, first, last - first, os.POSIX_FADV_DONTNEED)
    found = [checksum(os.pread(descriptor, min(end - start, PIECE), start)) for start, end in pieces]
    os.posix_fadvise(descriptor, first, last - first, os.POSIX_FADV_DONTNEED)  # the node's pods have better use for the memory
    return found


def verify(root: str, written: Mapping[str, Sequence[Written]]) -> None:
    """Read pieces of the files of a tree, or of a device, that is synced. Raises CopyFailed where one differs."""
    shares = [(path, pieces[first : first + SHARE]) for path, pieces in written.items() for first in range(0, len(pieces), SHARE)]
    with ThreadPoolExecutor(READERS) as readers:
        list(readers.map(partial(_verify_shares, root), (shares[number::READERS] for number in range(READERS))))


def _verify_shares(root: str, shares: Sequence[tuple[str, Sequence[Written]]]) -> None:
    with ExitStack() as held:
        tree = held.enter_context(closing(Tree(root))) if os.path.isdir(root) else None
        for path, pieces in shares:
            try:
                _compare(tree.open(path, os.O_RDONLY) if tree else os.open(root, os.O_RDONLY | os.O_CLOEXEC), path, pieces)
            except OSError as error:
                raise CopyFailed(f"reading {shown(path)} back from the new volume: {error.strerror}") from error


def _compare(descriptor: int, path: str, pieces: Sequence[Written]) -> None:
    with closing_descriptor(descriptor):
        for piece, found in zip(pieces, checksums(descriptor, [(each.start, each.end) for each in pieces]), strict=True):
            if found != piece.checksum:
                raise CopyFailed(f"checksum mismatch: the new volume returns different data for {shown(path)} at byte {piece.start}")


__all__ = ["Written", "checksum", "checksums", "verify"]
