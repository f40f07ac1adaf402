"""Mounts of this process' mount namespace: the mount table, and mount(2) and umount2(2) without spawning a process.

Calls block while file systems are read: run them in a thread. Source: mount(2), umount(2), proc_pid_mountinfo(5).
"""

from __future__ import annotations

import ctypes
import errno
import os
import re
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import IntFlag
from pathlib import Path
from typing import TypeVar

from moorings_core.base.descriptors import closing_descriptor, opened
from moorings_core.kernel.libc import checked, libc

T = TypeVar("T")


class MountFlag(IntFlag):
    """Flags of mount(2)."""

    READ_ONLY = 1
    NO_SUID = 2
    NO_DEV = 4
    NO_EXEC = 8
    REMOUNT = 32
    NO_ATIME = 1024
    BIND = 4096
    MOVE = 8192
    RECURSIVE = 16384
    PRIVATE = 1 << 18
    SLAVE = 1 << 19
    SHARED = 1 << 20


_OPTION_FLAGS = {
    "ro": MountFlag.READ_ONLY,
    "nosuid": MountFlag.NO_SUID,
    "nodev": MountFlag.NO_DEV,
    "noexec": MountFlag.NO_EXEC,
    "noatime": MountFlag.NO_ATIME,
}
_IGNORED_OPTIONS = {"rw", "defaults"}
DETACH = 2
"""MNT_DETACH: the mount leaves the name space at once and the file system when its last user does."""
_OPEN_TREE = 428
_MOVE_MOUNT = 429
_FSCONFIG = 431
_FSPICK = 433
"""System calls since Linux 5.2, with the same numbers on amd64 and arm64. Source: include/uapi/linux/mount.h, asm-generic/unistd.h"""
_AT_FDCWD = -100
_CLONE_TREE = 0x8001
"""OPEN_TREE_CLONE | AT_RECURSIVE"""
_CLONE_DESCRIPTOR = 0x1001
"""OPEN_TREE_CLONE | AT_EMPTY_PATH"""
_FROM_DESCRIPTOR = 4
"""MOVE_MOUNT_F_EMPTY_PATH"""
_CLONE_FS = 0x200
_FSPICK_CLOEXEC = 1
_RECONFIGURE = 7


@dataclass(frozen=True, slots=True)
class Mount:
    """One line of the mount table. device is "major:minor"; root is the directory of the file system that is mounted."""

    id: int
    path: str
    device: str
    root: str
    fs_type: str
    source: str
    options: tuple[str, ...]
    super_options: tuple[str, ...]

    @property
    def read_only(self) -> bool:
        """Whether writes through this mount are refused."""
        return "ro" in self.options


def mount_table(process: str = "self") -> list[Mount]:
    """Return the mounts that a process sees, oldest first."""
    return [_parse(line) for line in Path(f"/proc/{process}/mountinfo").read_text().splitlines()]


def mount_at(path: str | Path) -> Mount | None:
    """Return the mount whose mount point is exactly path and that is seen there, or None.

    The table may have others of that path: below a directory that is mounted on itself, as a lab's node's is, each mount is also made
    in the hidden peer, with options of its own.
    """
    real = os.path.realpath(path)
    try:
        if not _is_mount_point(real):
            return None
        found = _mount_with(_mount_id(real))
    except FileNotFoundError:
        return None
    except OSError:  # what is mounted there does not answer
        return next((m for m in reversed(mount_table()) if m.path == real), None)
    return found if found is not None and found.path == real else None


def is_mount_point(path: str | Path) -> bool:
    """Whether something is mounted at exactly path; costs less than to ask what it is, for the table is not read."""
    real = os.path.realpath(path)
    try:
        return _is_mount_point(real)
    except FileNotFoundError:
        return False
    except OSError:  # what is mounted there does not answer
        return any(m.path == real for m in mount_table())


def mount_of(path: str | Path) -> Mount | None:
    """Return the mount that a path is on, as it is seen there. Raises OSError where there is no such path."""
    return _mount_with(_mount_id(os.path.realpath(path)))


def _is_mount_point(real: str) -> bool:
    return real == "/" or _mount_id(real) != _mount_id(os.path.dirname(real))


def _mount_with(mount_id: int) -> Mount | None:
    """Return the mount of an id; of the table's lines only that one is taken apart."""
    begin = f"{mount_id} "
    with open("/proc/self/mountinfo", encoding="utf-8", errors="surrogateescape") as table:
        return next((_parse(line.rstrip("\n")) for line in table if line.startswith(begin)), None)


def _mount_id(path: str) -> int:
    """Return the id of the mount that a path is on."""
    with opened(path, os.O_PATH) as descriptor:
        info = Path(f"/proc/self/fdinfo/{descriptor}").read_text()
    return int(info.partition("mnt_id:")[2].split()[0])


def split_options(options: Sequence[str]) -> tuple[MountFlag, str]:
    """Return (flags, data) of mount(2) for a list of options as mount(8) takes them."""
    flags, data = MountFlag(0), []
    for option in options:
        if option in _OPTION_FLAGS:
            flags |= _OPTION_FLAGS[option]
        elif option not in _IGNORED_OPTIONS:
            data.append(option)
    return flags, ",".join(data)


def mount(source: str | Path, target: str | Path, fs_type: str = "", options: Sequence[str] = ()) -> None:
    """Mount a file system. Raises OSError with the kernel's errno."""
    flags, data = split_options(options)
    _mount(str(source), str(target), fs_type, flags, data)


def bind(source: str | Path, target: str | Path, *, read_only: bool = False, recursive: bool = False) -> None:
    """Make source visible at target; a read-only bind takes two calls, and a failure of the second undoes the first."""
    flags = MountFlag.BIND | (MountFlag.RECURSIVE if recursive else MountFlag(0))
    _mount(str(source), str(target), "", flags, "")
    if not read_only:
        return
    try:
        remount_bind(target, ["ro"])
    except OSError:
        unmount(target)
        raise


def cover(source: Path, target: Path) -> None:
    """Mount a file on another one. Unlike `bind`, it covers a symbolic link itself. Raises OSError. Source: move_mount(2)."""
    tree = checked(libc.syscall(_OPEN_TREE, _AT_FDCWD, os.fsencode(source), _CLONE_TREE | os.O_CLOEXEC), str(source))
    with closing_descriptor(tree):
        checked(libc.syscall(_MOVE_MOUNT, tree, b"", _AT_FDCWD, os.fsencode(target), _FROM_DESCRIPTOR), str(target))


def call_in(namespace: str, function: Callable[[], T]) -> T:
    """Call a function in another mount namespace. Raises OSError."""

    def call() -> T:
        checked(libc.unshare(_CLONE_FS), namespace)  # setns(2) refuses a thread that shares its root with others
        with open(namespace, "rb") as file:
            checked(libc.setns(file.fileno(), 0), namespace)
        return function()

    with ThreadPoolExecutor(1, "mntns") as thread:
        return thread.submit(call).result()


def forget_lookups(mount_point: str) -> None:
    """Drop the unused names that a file system has cached, in any namespace. Raises OSError. Source: fs/super.c, reconfigure_super."""
    with closing_descriptor(checked(libc.syscall(_FSPICK, _AT_FDCWD, os.fsencode(mount_point), _FSPICK_CLOEXEC), mount_point)) as context:
        checked(libc.syscall(_FSCONFIG, context, _RECONFIGURE, None, None, 0), mount_point)


def bind_from(namespace: str, path: Path) -> None:
    """Mount at a path what another mount namespace has at and below it. Raises OSError."""
    with closing_descriptor(_open_tree(namespace, _AT_FDCWD, str(path), _CLONE_TREE)) as tree:
        checked(libc.syscall(_MOVE_MOUNT, tree, b"", _AT_FDCWD, os.fsencode(path), _FROM_DESCRIPTOR), str(path))
    set_propagation(path, MountFlag.SLAVE | MountFlag.RECURSIVE)  # else an unmount here would reach the other namespace


def clone(process: int, original: Mount) -> int:
    """Return an O_PATH descriptor of a copy of a process' mount, in no namespace. Raises OSError if its path leads elsewhere by now."""
    with opened(f"/proc/{process}/root{original.path}", os.O_PATH) as descriptor:
        # Ids are reused, but not while the mount is open.
        if _mount_id(f"/proc/self/fd/{descriptor}") != original.id or original not in mount_table(str(process)):
            raise OSError(errno.ESTALE, f"no longer a mount of {original.source}", original.path)
        return _open_tree(f"/proc/{process}/ns/mnt", descriptor, "", _CLONE_DESCRIPTOR)


def _open_tree(namespace: str, directory: int, path: str, flags: int) -> int:
    return call_in(namespace, lambda: checked(libc.syscall(_OPEN_TREE, directory, os.fsencode(path), flags | os.O_CLOEXEC), path))


def remount_bind(target: str | Path, options: Sequence[str]) -> None:
    """Give a bind mount options of its own: ro, nosuid, nodev, noexec, noatime. Raises OSError."""
    flags, _ = split_options(options)
    flags |= MountFlag.BIND | MountFlag.REMOUNT
    try:
        _mount("", str(target), "", flags, "")
    except PermissionError:  # a user namespace can't lift the restrictions that it has inherited: mount_namespaces(7)
        locked = os.statvfs(target).f_flag & (os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC)
        _mount("", str(target), "", flags | locked, "")


def move(source: Path, target: Path) -> None:
    """Move a mount with all below it. Raises OSError."""
    _mount(str(source), str(target), "", MountFlag.MOVE, "")


def set_propagation(target: str | Path, flags: MountFlag) -> None:
    """Set how mounts below target are shared: SHARED, SLAVE or PRIVATE, with RECURSIVE for the whole tree."""
    _mount("", str(target), "", flags, "")


def unmount(target: str | Path, *, detach: bool = False) -> None:
    """Unmount the topmost mount at target. Raises OSError (EBUSY: in use; EINVAL: no mount point)."""
    checked(libc.umount2(os.fsencode(target), DETACH if detach else 0), str(target))


def unmount_all(target: str | Path) -> None:
    """Unmount until nothing is mounted at target; an unmounted or missing path is not an error."""
    while is_mount_point(target):
        unmount(target)


def _mount(source: str, target: str, fs_type: str, flags: MountFlag, data: str) -> None:
    arguments = (os.fsencode(source), os.fsencode(target), fs_type.encode(), ctypes.c_ulong(flags), data.encode() or None)
    if libc.mount(*arguments) != 0:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error), source, None, target)


def _parse(line: str) -> Mount:
    left, _, right = line.partition(" - ")
    fields, rest = left.split(" "), right.split(" ")
    return Mount(
        id=int(fields[0]),
        path=_unescape(fields[4]),
        device=fields[2],
        root=_unescape(fields[3]),
        fs_type=rest[0],
        source=_unescape(rest[1]),
        options=tuple(fields[5].split(",")),
        super_options=tuple(rest[2].split(",")),
    )


def _unescape(text: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), text)
