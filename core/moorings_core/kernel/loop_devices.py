"""Loop devices: files as block devices. A device belongs to an inode, never to a path: paths are renamed and reused.

Calls block: run them in a thread. Source: loop(4), linux/loop.h.
"""

import errno
import fcntl
import os
import struct
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path

from moorings_core.base.descriptors import closing_descriptor, opened
from moorings_core.base.polling import Attempts

from . import block_devices, filesystems

LOOP_SET_CAPACITY = 0x4C07
LOOP_CLR_FD = 0x4C01
LOOP_GET_STATUS64 = 0x4C05
LOOP_CONFIGURE = 0x4C0A
LOOP_CTL_ADD = 0x4C80
LOOP_CTL_GET_FREE = 0x4C82
LOOP_SET_STATUS64 = 0x4C04
READ_ONLY = 1
AUTOCLEAR = 4
DIRECT_IO = 16
_INFO = struct.Struct("=QQQQQIIII64s64s32sQQ")
_CONFIG_HEAD = struct.Struct("=II")
_CONFIG_TAIL = bytes(64)
_FLAGS_FIELD = 8
MAJOR = 7
SECTOR = 512
LOOK_SECONDS = 0.25
POLL_SECONDS = 0.005
MAX_BACKING_NAME = 1 << 13
"""Bytes of a backing file's path, which the kernel tells in one page"""
SERVED = ".fuse"
"""The suffix of files that a process serves. The status of their devices comes from that process, which may not answer: see `named`"""
ATTACH_TRIES = 64
"""How many free numbers may be taken from under us before we give up; each lost race is another process' success."""


@dataclass(frozen=True, slots=True)
class Loop:
    """An attached loop device; the backing file is named by the device and inode that the kernel holds."""

    path: str
    backing: tuple[int, int]


def identity(path: str | Path) -> tuple[int, int]:
    """Return (device, inode) of a file."""
    status = os.stat(path)
    return status.st_dev, status.st_ino


def find(backing: tuple[int, int], name: str = "") -> Loop | None:
    """Return the device attached to an inode, or None.

    With the name that the file has always had only devices of files of that name are looked at: to look is to open a device, and
    one that is open is not detached. The device that the inode had last is looked at first: a machine may have hundreds.
    """
    last = _look(_last[backing], name) if backing in _last else None
    if last is not None and last.backing == backing:
        return last
    return next((loop for loop in attached(name) if loop.backing == backing), None)


def attached(name: str = "") -> Iterator[Loop]:
    """Yield every attached loop device, or those of files that have a name."""
    for device in sorted(entry for entry in os.listdir("/sys/block") if entry.startswith("loop")):
        found = _look(f"/dev/{device}", name)
        if found is not None:
            yield found


_last: dict[tuple[int, int], str] = {}
"""Where this process has attached inodes: a hint, which is never trusted unseen"""


def _look(path: str, name: str) -> Loop | None:
    return _status(path) if _may_have(path, name) else None


def _may_have(path: str, name: str) -> bool:
    file = backing_path(path)
    return file.endswith(f"/{name}") if name else bool(file) and not file.endswith(SERVED)


def named(name: str) -> list[str]:
    """Return the devices of files that have a name, without opening any of them."""
    return [f"/dev/{entry}" for entry in os.listdir("/sys/block") if entry.startswith("loop") and _may_have(entry, name)]


def backing_path(path: str) -> str:
    """Return the path of a device's file in the mount namespace that attached it; "" for a free device."""
    try:
        with opened(f"/sys/block/{os.path.basename(path)}/loop/backing_file") as descriptor:
            return os.fsdecode(os.read(descriptor, MAX_BACKING_NAME)).strip().removesuffix(" (deleted)")
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENODEV):  # ENODEV: detached meanwhile
            raise
        return ""


def of_number(number: int) -> Loop | None:
    """Return the attached device with a number as stat(2) has it; None for any other."""
    return _status(str(block_devices.of_number(number))) if os.major(number) == MAJOR else None


def attach(
    file: str | Path, *, read_only: bool = False, direct_io: bool = True, block_size: int = 0, name: str = "", discard: bool = False
) -> Loop:
    """Return the device of a file, attaching one where there is none yet.

    Direct I/O avoids caching everything twice; where the file system refuses it the device is buffered. Callers serialise
    per file. block_size is the device's sector in bytes; 0 leaves it to the kernel, which makes it 4096 for a file that shares
    blocks on XFS and 512 for the same file before: a file system would fit one and not the other. name: see `find`.
    discard: take no device that `refuse_discard` was called for.
    """
    known = find(identity(file), name)
    if known is not None:
        return known
    flags = (READ_ONLY if read_only else 0) | (DIRECT_IO if direct_io else 0)
    with _new_device(file, flags, block_size, discard=discard) as loop:
        return loop


@contextmanager
def borrowed(file: Path, *, block_size: int = 0) -> Iterator[Loop]:
    """Yield the device of a file. A new one goes with the block, also if the process is killed, or with a mount that was made in it."""
    known = find(identity(file), file.name)
    with ExitStack() as stack:
        if known is not None:
            with suppress(OSError):  # detached meanwhile
                stack.enter_context(opened(known.path, os.O_RDWR))
        if known is None or _status(known.path) != known:
            known = stack.enter_context(_new_device(file, DIRECT_IO | AUTOCLEAR, block_size, discard=False))
        yield known


@contextmanager
def _new_device(file: str | Path, flags: int, block_size: int, *, discard: bool) -> Iterator[Loop]:
    """Attach a free device, and keep it open during the block."""
    backing = identity(file)
    with closing_descriptor(filesystems.open_unstamped(file, os.O_RDONLY if flags & READ_ONLY else os.O_RDWR)) as descriptor:
        for number in islice(_free_numbers(discard), ATTACH_TRIES):
            path = _node(number)
            with opened(path, os.O_RDWR) as device:
                if _configure(device, descriptor, flags, block_size):
                    _last[backing] = path
                    yield Loop(path, backing)
                    return
    raise OSError(errno.EBUSY, "no free loop device", str(file))


def detach(backing: tuple[int, int], name: str = "") -> bool:
    """Detach the device of an inode; return whether it is gone (False: it is still in use and goes with the last user).

    Who only looks at the device has it open for a moment, for which this waits. name: see `find`.
    """
    known = find(backing, name)
    if known is None:
        return True
    _detach_if(known.path, lambda: _status(known.path) == known)
    _last.pop(backing, None)
    for _ in Attempts(LOOK_SECONDS, POLL_SECONDS):
        if _look(known.path, name) != known:
            return True
        if _is_mounted(known.path):
            break
    return False


def detach_device(path: str) -> None:
    """Detach a device now, or with its last user."""
    _detach_if(path, lambda: True)


def detach_named(name: str) -> None:
    """Detach the devices of files that have a name, now or with their last user."""
    for path in named(name):
        _detach_if(path, partial(_may_have, path, name))


def detach_if_backed_by(path: str, file: str) -> None:
    """Detach a device if its file still has a `backing_path`, now or with its last user."""
    _detach_if(path, lambda: backing_path(path) == file)


def _detach_if(path: str, is_meant: Callable[[], bool]) -> None:
    """A device that clears itself can go to another file at any moment, except while it is open."""
    try:
        with opened(path, os.O_RDWR) as device:
            if is_meant():
                fcntl.ioctl(device, LOOP_CLR_FD, 0)
    except OSError as error:
        if error.errno not in (errno.ENXIO, errno.EBUSY):
            raise


def _is_mounted(path: str) -> bool:
    return any(f" {path} " in line for line in Path("/proc/self/mountinfo").read_text().splitlines())


def refresh_capacity(path: str) -> None:
    """Tell an attached device that its file has grown."""
    with opened(path, os.O_RDWR) as device:
        fcntl.ioctl(device, LOOP_SET_CAPACITY, 0)


def size(path: str) -> int:
    """Return the bytes that a device offers."""
    return int(_attribute(path, "size").read_text()) * SECTOR


def is_direct(path: str) -> bool:
    """Whether a device bypasses the page cache of the file system below."""
    return _attribute(path, "loop/dio").read_text().strip() == "1"


def set_read_ahead(path: str, kibibytes: int) -> None:
    """Set how far ahead of a sequential reader the kernel reads."""
    _attribute(path, "queue/read_ahead_kb").write_text(str(kibibytes))


def refuse_discard(path: str) -> None:
    """Let a device say that it cannot discard: a discard would punch holes into a file whose blocks were reserved.

    The device keeps that for its later files, and Linux 7.3 takes no other value afterwards.
    """
    attribute = _attribute(path, "queue/discard_max_bytes")
    if attribute.read_text().strip() != "0":
        attribute.write_text("0")


def set_autoclear(path: str) -> None:
    """Let an attached device go with its last user: a mount that ends, also with its namespace, leaves nothing behind."""
    with opened(path, os.O_RDWR) as device:
        raw = bytearray(fcntl.ioctl(device, LOOP_GET_STATUS64, bytes(_INFO.size)))
        fields = list(_INFO.unpack(raw))
        fields[_FLAGS_FIELD] |= AUTOCLEAR
        fcntl.ioctl(device, LOOP_SET_STATUS64, _INFO.pack(*fields))


def _attribute(path: str, name: str) -> Path:
    return Path("/sys/block") / Path(path).name / name


def _control(request: int, argument: int = 0) -> int:
    with opened("/dev/loop-control", os.O_RDWR) as control:
        return fcntl.ioctl(control, request, argument)


def _free_numbers(discard: bool) -> Iterator[int]:
    """Yield numbers of devices that are free at that moment, without end."""
    if discard:
        yield from (int(device.name.removeprefix("loop")) for device in Path("/sys/block").glob("loop*") if _is_free_with_discard(device))
    while True:
        yield _control(LOOP_CTL_ADD, -1) if discard else _control(LOOP_CTL_GET_FREE)


def _is_free_with_discard(device: Path) -> bool:
    try:
        queue = device / "queue"
        return not (device / "loop").exists() and (queue / "discard_max_bytes").read_text() == (queue / "discard_max_hw_bytes").read_text()
    except OSError:  # removed meanwhile
        return False


def _node(number: int) -> str:
    path = f"/dev/loop{number}"
    if not os.path.exists(path):  # a container's /dev may be a plain directory
        os.mknod(path, 0o60660, os.makedev(MAJOR, number))
    return path


def _configure(device: int, descriptor: int, flags: int, block_size: int) -> bool:
    """Attach; return False when another process took the number first."""
    info = _INFO.pack(0, 0, 0, 0, 0, 0, 0, 0, flags, b"", b"", b"", 0, 0)
    argument = _CONFIG_HEAD.pack(descriptor, block_size) + info + _CONFIG_TAIL
    try:
        fcntl.ioctl(device, LOOP_CONFIGURE, argument)
    except OSError as error:
        if error.errno == errno.EBUSY:
            return False
        if error.errno == errno.EINVAL and flags & DIRECT_IO:
            return _configure(device, descriptor, flags & ~DIRECT_IO, block_size)
        raise
    return True


def _status(path: str) -> Loop | None:
    try:
        with opened(path, os.O_RDWR) as device:
            raw = fcntl.ioctl(device, LOOP_GET_STATUS64, bytes(_INFO.size))
    except OSError as error:
        if error.errno in (errno.ENXIO, errno.ENOENT):  # detached between the listing and now
            return None
        if error.errno in (errno.EIO, errno.ENOTCONN, errno.ECONNABORTED):
            return None  # its file is on a failed file system, which must not stop the search for others
        raise
    fields = _INFO.unpack(raw)
    return Loop(path, (fields[0], fields[1]))
