"""Devices of the device-mapper: finds and removes them. LVM and cryptsetup create them.

Calls block. Source: linux/dm-ioctl.h, Documentation/ABI/testing/sysfs-block-dm.
"""

import errno
import fcntl
import os
import stat
import struct
from contextlib import suppress
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.base.polling import Attempts

from . import block_devices, mounts

NODES = Path("/dev/mapper")
LUKS_PREFIX = "moorings-luks-"
"""Begins the names of the open encrypted volumes"""
CONTROL_NUMBER = os.makedev(10, 236)
DEV_REMOVE = 0xC138FD04
DEV_STATUS = 0xC138FD07
DEFERRED_REMOVE = 1 << 17
INITIAL_IPC_NAMESPACE = 0xEFFFFFFF
"""PROC_IPC_INIT_INO in linux/proc_ns.h"""
BUSY_SECONDS = 5.0
"""udev opens a device briefly after each writer has closed it"""
_REQUEST = struct.Struct("=6IiIIIQ128s136x")
_OPEN_COUNT = 6


def is_available() -> bool:
    """Whether the kernel has the device-mapper, or a module for it."""
    if "device-mapper" in Path("/proc/misc").read_text().split():
        return True
    modules = Path("/lib/modules", os.uname().release, "modules.dep")
    return modules.exists() and "/dm-mod.ko" in modules.read_text()


def tool_environment() -> dict[str, str]:
    """Return the environment for programs that use libdevmapper.

    They wait for udev on a System V semaphore, which udev can't reach in another IPC namespace. There they create device nodes themselves.
    """
    reaches_udev = os.stat("/proc/self/ns/ipc").st_ino == INITIAL_IPC_NAMESPACE
    return {**os.environ, "LC_ALL": "C"} | ({} if reaches_udev else {"DM_DISABLE_UDEV": "1"})


def find(name: str) -> Path | None:
    """Return the device with a name as /dev/dm-N, or None."""
    for directory in Path("/sys/block").glob("dm-*"):
        with suppress(OSError):  # removed meanwhile
            if _name(directory) == name:
                return _node(directory)
    return None


def lower_devices(device: Path) -> set[int]:
    """Return the numbers of the devices that a mapping is built on; none if it has no table."""
    return {_number(directory) for directory in (_directory(device) / "slaves").iterdir()}


def is_released(name: str) -> bool:
    """Whether a device is not mounted, opened by a process, or below another device; waits a moment for that."""
    for _ in Attempts(BUSY_SECONDS, 0.02):
        if _call(DEV_STATUS, name) <= 0:
            return True
        if _is_mounted(name):
            break
    return False


def is_suspended(device: Path) -> bool:
    """Whether all I/O to a device waits."""
    return (_directory(device) / "dm/suspended").read_text().strip() == "1"


def remove(name: str) -> bool:
    """Remove a device; return False if it stays open."""
    for _ in Attempts(BUSY_SECONDS, 0.02):
        try:
            _call(DEV_REMOVE, name)
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            if _is_mounted(name):
                break
        else:
            (NODES / name).unlink(missing_ok=True)  # without udev nothing else removes it
            return True
    return False


def remove_holders(device: str | Path) -> None:
    """Remove all mappings on top of a device; those that are in use go with their last user."""
    with suppress(FileNotFoundError):
        _remove_holders(_directory(Path(device)))


def _remove_holders(directory: Path) -> None:
    for holder in [path.resolve() for path in directory.glob("holders/dm-*")]:
        with suppress(FileNotFoundError):  # it was on top of another holder, too
            _remove_holders(holder)
            remove_when_released(_name(holder))


def remove_when_released(name: str) -> None:
    """Remove a device now, or with its last user."""
    _call(DEV_REMOVE, name, DEFERRED_REMOVE)
    (NODES / name).unlink(missing_ok=True)


def name_of(number: int) -> str:
    """Return the name of the device with a number, or "" if that is not one of the device-mapper."""
    with suppress(FileNotFoundError):
        return _name(Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}"))
    return ""


def _is_mounted(name: str) -> bool:
    """Waiting does not help then, and the caller may hold a lock that the unmounting needs."""
    device = find(name)
    if device is None:
        return False
    number = device.stat().st_rdev
    return any(mount.device == f"{os.major(number)}:{os.minor(number)}" for mount in mounts.mount_table())


def _call(request: int, name: str, flags: int = 0) -> int:
    """Make a request about a device, and return its open count; a device that does not exist has none."""
    control = NODES / "control"
    if not control.exists():
        NODES.mkdir(exist_ok=True)
        with suppress(FileExistsError):
            os.mknod(control, stat.S_IFCHR | 0o600, CONTROL_NUMBER)
    buffer = bytearray(_REQUEST.pack(4, 0, 0, _REQUEST.size, 0, 0, 0, flags, 0, 0, 0, name.encode()))
    with opened(control, os.O_RDWR) as descriptor:
        try:
            fcntl.ioctl(descriptor, request, buffer)
        except OSError as error:
            if error.errno == errno.ENXIO:
                return 0
            raise
    return int(_REQUEST.unpack(buffer)[_OPEN_COUNT])


def _directory(device: Path) -> Path:
    return Path("/sys/block") / block_devices.of_number(device.stat().st_rdev).name


def _name(directory: Path) -> str:
    return (directory / "dm/name").read_text().removesuffix("\n")


def _number(directory: Path) -> int:
    major, minor = (directory / "dev").read_text().split(":")
    return os.makedev(int(major), int(minor))


def _node(directory: Path) -> Path:
    path = Path("/dev", directory.name)
    if not path.exists():  # a container's /dev may be a plain directory
        with suppress(FileExistsError):
            os.mknod(path, stat.S_IFBLK | 0o600, _number(directory))
    return path
