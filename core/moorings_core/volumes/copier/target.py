"""The target of a copy on this node: writes a directory tree or a block device, and verifies it by checksums."""

import errno
import os
import stat
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager

from moorings_core.base.descriptors import opened
from moorings_core.kernel import block_devices, extents, filesystems

from . import ranges, verification
from .errors import CopyFailed, TargetFull, of_target, shown
from .port import PAGE, PIECE, Listed
from .ranges import Range
from .tree import Entry, Tree, attribute_names
from .verification import Written


class LocalTarget:
    """A `port.Target` at a mount point or a device's path."""

    def __init__(self, root: str) -> None:
        self._root = root
        self._tree = Tree(root) if os.path.isdir(root) else None
        self._found: list[tuple[str, Entry]] | None = None
        self._open: tuple[str, int] | None = None
        self._written: dict[str, list[Written]] = {}

    def close(self) -> None:
        """Release the volume."""
        self._close_file()
        if self._tree is not None:
            self._tree.close()

    def room(self) -> int:
        """Return the bytes of data that it can hold."""
        with _about("."):
            if self._tree is None:
                return os.lseek(self._file("."), 0, os.SEEK_END)
            space = os.statvfs(self._root)
            return (space.f_bfree if space.f_blocks else 1 << 50) * space.f_frsize + sum(entry.used for _, entry in self._files())

    def sector_size(self) -> int | None:
        """Return the logical sector size of a device."""
        with _about("."):
            return None if self._tree else block_devices.sector_size(self._file("."))

    def listing(self, start: int) -> Sequence[Listed]:
        """Return one page of the files."""
        with _about("."):
            return [(path, each.identity.kind, each.identity.inode, each.size) for path, each in self._files()[start : start + PAGE]]

    def checksums(self, path: str, pieces: Sequence[Range]) -> Sequence[str]:
        """Return checksums as the disk has them."""
        with _about(path):
            return verification.checksums(self._file(path), pieces)

    def make(self, path: str, kind: int, rdev: int, link: str) -> None:
        """Create a file that only root can open, until it gets its attributes."""
        with _about(path), self._needing_inode():
            directory, name = self._names.locate(path)
            if kind == stat.S_IFREG:
                self._close_file()
                self._open = path, os.open(name, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600, dir_fd=directory)
            elif kind == stat.S_IFDIR:
                os.mkdir(name, 0o700, dir_fd=directory)
            elif kind == stat.S_IFLNK:
                os.symlink(link, name, dir_fd=directory)
            else:
                os.mknod(name, kind | 0o600, rdev, dir_fd=directory)

    @contextmanager
    def _needing_inode(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            space = os.statvfs(self._root)
            if error.errno == errno.ENOSPC and space.f_files and not space.f_ffree:
                raise TargetFull(f"the new volume has no more inodes: it can hold only {space.f_files:,} files") from error
            raise

    def link(self, present: str, path: str) -> None:
        """Give a file one more name."""
        with _about(path), closing(Tree(self._root)) as other:
            (source, old), (directory, name) = other.locate(present), self._names.locate(path)
            os.link(old, name, src_dir_fd=source, dst_dir_fd=directory, follow_symlinks=False)

    def remove(self, path: str) -> None:
        """Remove a name."""
        with _about(path):
            self._close_file()
            directory, name = self._names.locate(path)
            is_directory = stat.S_ISDIR(os.stat(name, dir_fd=directory, follow_symlinks=False).st_mode)
            (os.rmdir if is_directory else os.unlink)(name, dir_fd=directory)

    def truncate(self, path: str, size: int) -> None:
        """Set the size of a file."""
        with _about(path):
            os.ftruncate(self._file(path), size)

    def punch(self, path: str, start: int, end: int) -> None:
        """Make a hole, or write zeros where the file system has no holes."""
        with _about(path):
            try:
                extents.punch_hole(self._file(path), start, end)
            except OSError as error:
                if error.errno != errno.EOPNOTSUPP:
                    raise
                for first, last in ranges.pieces([(start, end)], PIECE):
                    _write_all(self._file(path), bytes(last - first), first)

    def write(self, path: str, start: int, checksum: str, data: bytes | memoryview) -> None:
        """Write a piece."""
        with _about(path):
            _write_all(self._file(path), data, start)
        self._written.setdefault(path, []).append(Written(start, start + len(data), checksum))

    def set_attributes(self, path: str, owner: Sequence[int], mode: int, times: Sequence[int], extended: Mapping[str, str]) -> None:
        """Set the owner first: that clears set-user-ID bits and capabilities (chown(2))."""
        with _about(path):
            file: int | str = self._open[1] if self._open and self._open[0] == path else self._names.place(path)
            follow = isinstance(file, int)
            os.chown(file, owner[0], owner[1], follow_symlinks=follow)
            for name in set(attribute_names(file)) - extended.keys():
                os.removexattr(file, name, follow_symlinks=follow)
            for name, value in extended.items():
                os.setxattr(file, name, bytes.fromhex(value), follow_symlinks=follow)
            found = _set_mode(file, mode)
            os.utime(file, ns=(times[0], times[1]), follow_symlinks=follow)
        if (found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)) != (owner[0], owner[1], mode):
            raise CopyFailed(f"the new volume does not keep owner and mode of {shown(path)}")

    def sync(self) -> None:
        """Have everything on the disk."""
        with _about("."):
            if self._tree is None:
                os.fsync(self._file("."))
            else:
                self._close_file()
                filesystems.sync(self._root)

    def verify(self) -> None:
        """Read back what was written."""
        written, self._written, self._found = self._written, {}, None
        verification.verify(self._root, written)

    @property
    def _names(self) -> Tree:
        if self._tree is None:
            raise CopyFailed("the new volume is a block device, and the old one a file system")
        return self._tree

    def _files(self) -> list[tuple[str, Entry]]:
        if self._found is None:
            self.sync()  # what an interrupted copy has left in memory must not pass for being on the disk
            self._found = list(self._names.scan().items())
        return self._found

    def _file(self, path: str) -> int:
        if self._open is None or self._open[0] != path:
            self._close_file()
            self._open = path, self._tree.open(path, os.O_RDWR) if self._tree else os.open(self._root, os.O_RDWR | os.O_CLOEXEC)
        return self._open[1]

    def _close_file(self) -> None:
        opened, self._open = self._open, None
        if opened is not None:
            os.close(opened[1])


@contextmanager
def _about(path: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise of_target(error, path) from error


def _write_all(descriptor: int, data: bytes | memoryview, start: int) -> None:
    done = 0
    while done < len(data):
        done += os.pwrite(descriptor, data[done:], start + done)
    if done == PIECE:  # it starts the write-back, so that the disk works while the next piece is read (mm/fadvise.c)
        os.posix_fadvise(descriptor, start, done, os.POSIX_FADV_DONTNEED)


def _set_mode(file: int | str, mode: int) -> os.stat_result:
    """Set the mode of anything but a symbolic link, which has none; return the file's status."""
    if isinstance(file, int):
        os.chmod(file, mode)
        return os.fstat(file)
    with opened(file, os.O_PATH | os.O_NOFOLLOW) as found:
        if not stat.S_ISLNK(os.fstat(found).st_mode):
            os.chmod(f"/proc/self/fd/{found}", mode)
        return os.fstat(found)
