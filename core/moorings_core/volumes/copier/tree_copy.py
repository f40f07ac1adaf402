"""Rounds of copying a directory tree: names, hard links, bytes and attributes of whatever has changed.

While pods run, a round skips files for which stat(2) says what it said before. That only saves work and proves nothing: a direct write
stamps the file when it begins and may land much later, a mapping stamps it only when a page becomes dirty, and the clock can be set back.
The final round therefore opens every file, whatever its times are.
"""

import errno
import os
import secrets
import stat
import time
from collections.abc import Iterator, Mapping
from contextlib import closing

from moorings_core.kernel import extents, filesystems

from .changed_blocks import ChangedBlocks
from .errors import CopyFailed, TargetTooSmall, shown
from .file_copy import CopiedFile, FileCopier
from .port import Target
from .progress import Meter
from .tree import GONE, Entry, Identity, Tree, attribute_names, entry_of
from .tree_plan import pair_files, plan_names

SETTLED_NANOSECONDS = 1_100_000_000
"""More than the coarsest ctime: ext4 with small inodes has whole seconds"""
FOREIGN = -1
"""The device of identities that are of no file of the source"""


class TreeCopier:
    """Copies to one target, from one source after the other: a snapshot first, if there is one, then the volume itself."""

    def __init__(self, target: Target, meter: Meter) -> None:
        self._target, self._meter, self._files = target, meter, FileCopier(target, meter.advance)
        self._source = ""
        self._names: dict[str, Identity] = {}
        self._copied: dict[Identity, CopiedFile] = {}

    def copy(self, source: str, blocks: ChangedBlocks, *, is_final: bool, reads_all: bool) -> None:
        """Do one round, without sync. is_final: nothing writes any more. reads_all: ignore `blocks`. Raises OSError, and as `Target`."""
        settled_before = time.time_ns() - SETTLED_NANOSECONDS
        filesystems.sync(source)
        blocks.begin_round()
        with closing(Tree(source)) as tree:
            entries = self._without_sockets(tree.scan())
            if source != self._source:
                self._change_source(source, entries)
            changed = self._changed(entries, blocks, is_final=is_final, reads_all=reads_all)
            self._meter.progress.total = sum(entry.used for entry in changed.values())
            for path, entry in self._bring_names(entries, changed):
                is_whole = self._copy_file(tree, path, entry, blocks)
                if is_final and not is_whole:
                    raise _still_written(path)
                self._copied[entry.identity].settled = entry if is_whole and entry.ctime < settled_before else None
            if is_final:
                _require_unchanged(entries, self._without_sockets(tree.scan()))

    def _without_sockets(self, entries: dict[str, Entry]) -> dict[str, Entry]:
        sockets = [path for path, entry in entries.items() if entry.identity.kind == stat.S_IFSOCK]
        for path in sockets:
            del entries[path]
        self._meter.progress.sockets = [shown(path) for path in sockets]
        return entries

    def _change_source(self, source: str, entries: Mapping[str, Entry]) -> None:
        """Take the target's files for those of a source that is read for the first time; only their checksums still hold."""
        if not self._source:
            self._list_target(sum({entry.identity: entry.used for entry in entries.values()}.values()))
        pairs = pair_files(self._names, {path: entry.identity for path, entry in entries.items()})
        self._names = {path: pairs.get(old) or old._replace(device=FOREIGN) for path, old in self._names.items()}
        self._copied = {new: self._copied[old] for old, new in pairs.items()}
        for copied in self._copied.values():
            copied.extents, copied.settled = (), None
        self._source = source

    def _list_target(self, needed: int) -> None:
        if needed > (room := self._target.room()):
            raise TargetTooSmall(f"the volume has {needed:,} bytes of data, but the new volume has room for only {room:,}")
        while page := self._target.listing(len(self._names)):
            for path, kind, inode, size in page:
                self._names[path] = identity = Identity(kind, FOREIGN, inode)
                self._copied[identity] = CopiedFile.found(size)

    def _changed(self, entries: Mapping[str, Entry], blocks: ChangedBlocks, *, is_final: bool, reads_all: bool) -> dict[Identity, Entry]:
        found = {}
        for entry in entries.values():
            copied = self._copied.get(entry.identity)
            if copied is not None and reads_all:
                copied.extents = ()
            if is_final or copied is None or copied.settled != entry or not blocks.is_untouched(copied.extents):
                found[entry.identity] = entry
        return found

    def _bring_names(self, entries: dict[str, Entry], changed: dict[Identity, Entry]) -> Iterator[tuple[str, Entry]]:
        """Give the target the source's names, and yield each changed file once it is there; directories last, whose times names change."""
        wanted = {path: entry.identity for path, entry in entries.items()}
        aside, removed, holders = plan_names(self._names, wanted)
        kept = {identity: f"./.moorings-{secrets.token_hex(8)}" for identity in aside}
        for identity, path in aside.items():
            self._target.link(path, kept[identity])
        for path in removed:
            self._target.remove(path)
            del self._names[path]
        touched, holders = {path.rpartition("/")[0] for path in (*removed, *kept.values())}, holders | kept
        for path, entry in entries.items():
            if path not in self._names:
                touched.add(path.rpartition("/")[0])
                self._add_name(path, entry, holders, changed)
            elif self._names[path] != entry.identity:  # another directory has taken this path
                touched.add(path)
            if entry.identity.kind != stat.S_IFDIR and changed.pop(entry.identity, None) is not None:
                yield path, entry
        for path in kept.values():
            self._target.remove(path)
        self._names = wanted
        self._copied = {identity: self._copied.get(identity) or CopiedFile() for identity in wanted.values()}
        for path, entry in reversed(entries.items()):
            if entry.identity.kind == stat.S_IFDIR and (path in touched or entry.identity in changed):
                yield path, entry

    def _add_name(self, path: str, entry: Entry, holders: dict[Identity, str], changed: dict[Identity, Entry]) -> None:
        identity = entry.identity
        if identity in holders:
            self._target.link(holders[identity], path)
            return
        self._target.make(path, identity.kind, identity.rdev, identity.link)
        self._copied[identity], changed[identity] = CopiedFile(), entry
        if identity.kind != stat.S_IFDIR:
            holders[identity] = path

    def _copy_file(self, tree: Tree, path: str, entry: Entry, blocks: ChangedBlocks) -> bool:
        """Copy bytes and attributes; return False if the file is not what the scan has found."""
        try:
            if entry.identity.kind != stat.S_IFREG:
                self._copy_attributes(path, entry, tree.place(path))
                return True
            descriptor = tree.open(path, os.O_RDONLY)
            try:
                return self._copy_regular(descriptor, path, entry, blocks)
            finally:
                os.close(descriptor)
        except OSError as error:
            if error.errno not in (*GONE, errno.ENODATA, errno.EISDIR):
                raise CopyFailed(f"reading {shown(path)}: {error.strerror}") from error
            self._copied[entry.identity].extents = ()
            return False

    def _copy_regular(self, descriptor: int, path: str, entry: Entry, blocks: ChangedBlocks) -> bool:
        copied = self._copied[entry.identity]
        if entry_of(os.fstat(descriptor)).identity != entry.identity:
            raise OSError(errno.ENOENT, "another file has this name by now")
        is_whole = self._files.copy(descriptor, path, entry.size, list(extents.data_ranges(descriptor, entry.size)), copied, blocks)
        self._copy_attributes(path, entry, descriptor)
        return is_whole and os.fstat(descriptor).st_ctime_ns == entry.ctime

    def _copy_attributes(self, path: str, entry: Entry, file: int | str) -> None:
        extended = {name: os.getxattr(file, name, follow_symlinks=isinstance(file, int)).hex() for name in attribute_names(file)}
        self._target.set_attributes(path, (entry.uid, entry.gid), entry.mode, (entry.atime, entry.mtime), extended)


def _require_unchanged(before: Mapping[str, Entry], after: Mapping[str, Entry]) -> None:
    """Raise CopyFailed if two scans show a writer that the move has not stopped."""
    for path in before.keys() ^ after.keys():
        raise _still_written(path)
    for path, entry in after.items():
        if _marks_of(entry) != _marks_of(before[path]):
            raise _still_written(path)


def _marks_of(entry: Entry) -> tuple[object, ...]:
    """overlayfs numbers a directory anew whenever it has left the cache. Source: Linux, "Overlay Filesystem", Inode properties."""
    is_directory = entry.identity.kind == stat.S_IFDIR
    return stat.S_IFDIR if is_directory else entry.identity, entry.size, entry.ctime


def _still_written(path: str) -> CopyFailed:
    return CopyFailed(f"{shown(path)} changed after its pods were stopped: another process writes to the volume")
