"""How much a volume holds, as a copy would write it."""

import os
import stat
from contextlib import closing

from moorings_core.ports.volume_traits import BLOCK, SMALL_FILE, Contents

from .errors import CopyFailed
from .tree import Entry, Tree

INLINE_LINK = 59
"""ext4 keeps symbolic links up to this length in their inodes"""
ENTRY_BYTES = 12


def contents_of(root: str) -> Contents:
    """Return the contents of a directory tree, without reading any file. Raises CopyFailed."""
    try:
        with closing(Tree(root)) as tree:
            entries = {path: entry for path, entry in tree.scan().items() if entry.identity.kind != stat.S_IFSOCK}
    except OSError as error:
        raise CopyFailed(f"listing the files: {error.strerror}") from error
    files = {entry.identity: entry for entry in entries.values()}.values()
    sizes = [size for entry in files if (size := _data(entry))]
    return Contents(
        data=sum(-(-size // BLOCK) * BLOCK for size in sizes),
        padding=sum(BLOCK - size for size in sizes if size <= SMALL_FILE),
        inodes=len(files),
        directories=sum(entry.identity.kind == stat.S_IFDIR for entry in files),
        names=sum(ENTRY_BYTES + len(os.fsencode(path.rpartition("/")[2])) for path in entries),
    )


def _data(entry: Entry) -> int:
    return entry.size if entry.identity.kind == stat.S_IFLNK and entry.size > INLINE_LINK else entry.used
