"""The new volume of a restore: writing a block device, and the work on a file system before and after restic."""

import errno
import os
import re
import shutil
import stat
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress

from moorings_core.kernel import extents

from .job import JobFailed

PIECE = 64 * 1024
ZEROS = bytes(PIECE)
CAPABILITY = "security.capability"
OF_FILE_SYSTEM = "lost+found"


class DeviceWriter:
    """Writes a stream to a device. Zeros are written only where the device has something else, so a thin volume stays thin."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._pending = bytearray()
        self.position = 0

    def write(self, data: bytes) -> None:
        """Take the next bytes. Raises OSError."""
        self._pending += data
        while len(self._pending) >= PIECE:
            self._write_piece()

    def finish(self) -> None:
        """Write the rest, and wait until all of it is on the disk. Raises OSError."""
        self._write_piece()
        os.fsync(self._descriptor)

    def _write_piece(self) -> None:
        piece = bytes(self._pending[:PIECE])
        del self._pending[:PIECE]
        is_there = piece == ZEROS and os.pread(self._descriptor, PIECE, self.position) == ZEROS
        if piece and not is_there and os.pwrite(self._descriptor, piece, self.position) != len(piece):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        self.position += len(piece)


def check_empty(directory: str) -> None:
    """Raise JobFailed if a volume has files, as when a driver hands out an old directory again."""
    if set(os.listdir(directory)) - {OF_FILE_SYSTEM}:
        raise JobFailed("ClaimExists", "the driver's new volume already has files, and a restore never overwrites data")


def clear(directory: str) -> None:
    """Remove what an interrupted restore has written: restic makes no holes in files that exist. Raises OSError."""
    for entry in list(os.scandir(directory)):
        if not entry.is_dir(follow_symlinks=False):
            os.unlink(entry.path)
        elif entry.name != OF_FILE_SYSTEM:
            shutil.rmtree(entry.path)


def device_size(descriptor: int) -> int:
    """Return the bytes of an open block volume. Raises OSError."""
    if not stat.S_ISBLK(os.fstat(descriptor).st_mode):
        raise OSError("the volume is no longer published as a block device")
    size = os.lseek(descriptor, 0, os.SEEK_END)
    os.lseek(descriptor, 0, os.SEEK_SET)
    return size


def has_path(directory: str, path: str) -> bool:
    """Whether a relative path exists, and leads through no symbolic link."""
    full = os.path.join(os.path.realpath(directory), path)
    parent = os.path.dirname(full)
    return os.path.realpath(parent) == parent and os.path.lexists(full)


def remove_files(directory: str, paths: Collection[str]) -> list[str]:
    """Remove partly written files under all their names, and return those. Raises OSError.

    paths are relative, and come from JSON, in which Go replaces each byte that is not UTF-8.
    """
    if not paths:
        return []
    inodes = {os.path.relpath(path, directory): status.st_ino for path, status in _regular_files(directory)}
    partial = {inode for path, inode in inodes.items() if re.sub(r"[\udc80-\udcff]", "\ufffd", path) in paths}
    removed = [path for path, inode in inodes.items() if inode in partial]
    for path in removed:
        os.unlink(os.path.join(directory, path))
    return removed


def write_list(path: str, lines: Iterable[str]) -> None:
    """Write a text file that every user can read, in place of any file or link of that name. Raises OSError."""
    with suppress(FileNotFoundError):
        os.unlink(path)
    with open(path, "xb") as file:
        os.fchmod(file.fileno(), 0o644)
        file.writelines(os.fsencode(f"{line}\n") for line in lines)


def finish_files(directory: str, *, is_privileged: bool) -> int:
    """Turn long runs of zeros into holes, and return how many files have lost a setuid or setgid bit. Raises OSError."""
    cleared = 0
    for path, status in _regular_files(directory):
        if status.st_size > PIECE:
            _punch_zeros(path, status)
        if not is_privileged and status.st_mode & (stat.S_ISUID | stat.S_ISGID):
            os.chmod(path, stat.S_IMODE(status.st_mode) & ~(stat.S_ISUID | stat.S_ISGID))
            cleared += 1
    return cleared


def _regular_files(directory: str) -> Iterator[tuple[str, os.stat_result]]:
    """Paths are safe to use, since nothing else can change the volume while its claim is held."""
    pending = [directory]
    while pending:
        with os.scandir(pending.pop()) as entries:
            for entry in entries:
                if entry.is_dir(follow_symlinks=False):
                    pending.append(entry.path)
                elif entry.is_file(follow_symlinks=False):
                    yield entry.path, entry.stat(follow_symlinks=False)


def _punch_zeros(path: str, status: os.stat_result) -> None:
    """restic fills holes of less than 1 MiB, and up to 8 MiB of a longer one. Like a write, punching removes a file's capabilities."""
    descriptor = os.open(path, os.O_RDWR | os.O_NOFOLLOW)
    try:
        capability = os.getxattr(descriptor, CAPABILITY) if CAPABILITY in _attributes(descriptor) else None
        is_changed = False
        for start, end in list(extents.data_ranges(descriptor, status.st_size)):
            for position in range(start + -start % PIECE, end - PIECE + 1, PIECE):
                if os.pread(descriptor, PIECE, position) == ZEROS:
                    extents.punch_hole(descriptor, position, position + PIECE)
                    is_changed = True
        if is_changed:
            os.utime(descriptor, ns=(status.st_atime_ns, status.st_mtime_ns))
            if capability is not None:
                os.setxattr(descriptor, CAPABILITY, capability)
    except OSError as error:
        if error.errno != errno.EOPNOTSUPP:
            raise
    finally:
        os.close(descriptor)


def _attributes(descriptor: int) -> list[str]:
    try:
        return os.listxattr(descriptor)
    except OSError as error:
        if error.errno != errno.EOPNOTSUPP:
            raise
        return []
