"""The directory tree of a volume, read without following links: its users may change it at any moment, also with bad intent."""

import errno
import os
import stat
from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base.limits import MAX_MOVED_FILES, MAX_MOVED_PATH_BYTES
from moorings_core.kernel.beneath import open_beneath

from .errors import CopyFailed, shown

ROOT = "."
GONE = (errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.EINVAL, errno.ESTALE)
"""What is answered for a name that was removed or replaced a moment ago"""
OF_FILE_SYSTEM = ("btrfs.", "trusted.SGI_", "security.selinux", "system.nfs4_")
"""Extended attributes that belong to one kind of file system, or that a mount gives"""


class Identity(NamedTuple):
    """What names of one file have in common, and no change of the file alters. kind: S_IFREG and so on; link: a symbolic link's text."""

    kind: int
    device: int
    inode: int
    rdev: int = 0
    link: str = ""


class Entry(NamedTuple):
    """A file as stat(2) has it; times in nanoseconds. used: bytes of data."""

    identity: Identity
    mode: int
    uid: int
    gid: int
    size: int
    used: int
    atime: int
    mtime: int
    ctime: int


class Tree:
    """An open directory and all below it, apart from other mounts. Paths are "." and "./a/b". For one thread."""

    def __init__(self, root: str) -> None:
        self._root = os.open(root, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        self._last: tuple[str, int] | None = None

    def close(self) -> None:
        """Release the volume."""
        self.forget()
        os.close(self._root)

    def forget(self) -> None:
        """Resolve the next path from the root again."""
        if self._last is not None:
            os.close(self._last[1])
        self._last = None

    def locate(self, path: str) -> tuple[int, str]:
        """Return a descriptor of a path's directory, good until the next call, and the name in it. Raises OSError."""
        directory, _, name = path.rpartition("/")
        if name == "..":
            raise OSError(errno.EXDEV, "the path leaves the volume", path)
        if self._last is None or self._last[0] != directory:
            self.forget()
            self._last = directory, open_beneath(self._root, directory.removeprefix("./") or ROOT, os.O_PATH | os.O_DIRECTORY)
        return self._last[1], name

    def open(self, path: str, flags: int) -> int:
        """Open a regular file or a directory, never a link, a device or a pipe that has taken its place. Raises OSError."""
        directory, name = self.locate(path)
        found = os.open(name, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC, dir_fd=directory)
        try:
            if stat.S_IFMT(os.fstat(found).st_mode) not in (stat.S_IFREG, stat.S_IFDIR):
                raise OSError(errno.ENOENT, "not a regular file", path)
            return os.open(f"/proc/self/fd/{found}", flags | os.O_NOATIME | os.O_CLOEXEC)
        finally:
            os.close(found)

    def place(self, path: str) -> str:
        """Return a name for calls that take no directory's descriptor; they must not follow its last part. Raises OSError."""
        directory, name = self.locate(path)
        return f"/proc/self/fd/{directory}/{name}"

    def scan(self) -> dict[str, Entry]:
        """Return every file by path, directories before what is in them. Raises OSError, CopyFailed past a limit."""
        self.forget()
        found, directories = {ROOT: entry_of(os.fstat(self._root))}, [ROOT]
        while directories:
            for path, entry in self._entries(directories.pop()):
                found[path] = entry
                if entry.identity.kind == stat.S_IFDIR:
                    directories.append(path)
                if len(found) > MAX_MOVED_FILES:
                    raise CopyFailed(f"the volume has more than {MAX_MOVED_FILES:,} files and directories")
        return found

    def _entries(self, directory: str) -> Iterator[tuple[str, Entry]]:
        try:
            descriptor = open_beneath(self._root, directory.removeprefix("./"), os.O_RDONLY | os.O_DIRECTORY | os.O_NOATIME)
        except OSError as error:
            if error.errno in (*GONE, errno.EXDEV):
                return
            raise
        try:
            for name in os.listdir(descriptor):
                path = f"{directory}/{name}"
                if len(path) > MAX_MOVED_PATH_BYTES // 4 and len(os.fsencode(path)) - 2 > MAX_MOVED_PATH_BYTES:
                    raise CopyFailed(f"a path is longer than {MAX_MOVED_PATH_BYTES} bytes: {shown(path)}")
                if entry := _entry_at(descriptor, name):
                    yield path, entry
        finally:
            os.close(descriptor)


def entry_of(found: os.stat_result, link: str = "") -> Entry:
    """Return what stat(2) has found as an entry."""
    kind = stat.S_IFMT(found.st_mode)
    used = min(found.st_size, found.st_blocks * 512) if kind == stat.S_IFREG else 0
    times = found.st_atime_ns, found.st_mtime_ns, found.st_ctime_ns
    identity = Identity(kind, found.st_dev, found.st_ino, found.st_rdev, link)
    return Entry(identity, stat.S_IMODE(found.st_mode), found.st_uid, found.st_gid, found.st_size, used, *times)


def root_of(path: str) -> list[int]:
    """Return device and inode of what is seen at a mount point. Raises OSError."""
    found = os.stat(path)
    return [found.st_dev, found.st_ino]


def attribute_names(file: int | str) -> list[str]:
    """Return the extended attributes that a copy has, too, ACLs among them; file: a descriptor, or `Tree.place`. Raises OSError."""
    try:
        names = os.listxattr(file, follow_symlinks=isinstance(file, int))
    except OSError as error:
        if error.errno == errno.EOPNOTSUPP:
            return []
        raise
    return [name for name in names if not name.startswith(OF_FILE_SYSTEM)]


def _entry_at(directory: int, name: str) -> Entry | None:
    try:
        found = os.stat(name, dir_fd=directory, follow_symlinks=False)
        return entry_of(found, os.readlink(name, dir_fd=directory) if stat.S_ISLNK(found.st_mode) else "")
    except OSError as error:
        if error.errno in GONE:
            return None
        raise
