"""Block devices of any kind, by any path that leads to them. Source: Documentation/ABI/stable/sysfs-block, scsi_device's `rescan`."""

import errno
import fcntl
import os
import stat
import struct
import sys
from pathlib import Path

from moorings_core.base import programs

SECTOR = 512
BLKSSZGET = 0x1268
CLAIM = """
import os, sys
try:
    os.open(sys.argv[1], os.O_RDONLY | os.O_EXCL)
except OSError as error:
    sys.exit(error.errno)
"""


def is_present(path: str | Path) -> bool:
    """Whether there is a block device with content; a link may be there before its device is."""
    try:
        return stat.S_ISBLK(os.stat(path).st_mode) and size(path) > 0
    except OSError:
        return False


def size(path: str | Path) -> int:
    """Return the bytes that a device offers. Raises OSError."""
    return int(_attribute(path, "size").read_text()) * SECTOR


def sector_size(descriptor: int) -> int:
    """Return the logical sector size of an open device, in bytes (linux/fs.h). Raises OSError."""
    return int(struct.unpack("=i", fcntl.ioctl(descriptor, BLKSSZGET, bytes(4)))[0])


def of_number(number: int) -> Path:
    """Return the device with a number as stat(2) has it. Raises OSError."""
    return Path("/dev") / os.path.basename(os.path.realpath(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}"))


def is_read_only(path: str | Path) -> bool:
    """Whether a device refuses writes. Raises OSError."""
    return _attribute(path, "ro").read_text().strip() == "1"


def is_claimed(path: str | Path) -> bool:
    """Whether a mount or a program has a device to itself. Blocks. Raises OSError. Source: open(2) on O_EXCL.

    The only way to ask is to claim it, so a child does that. A program that another thread is just starting would keep a
    descriptor of this process until its execve(2), and a mount would fail meanwhile.
    """
    code = programs.run([sys.executable, "-I", "-S", "-c", CLAIM, str(path)], timeout=programs.NO_LIMIT, check=False).returncode
    if code not in (0, errno.EBUSY):
        raise OSError(f"can't tell whether {path} is in use: the exclusive open ended with code {code}")
    return code == errno.EBUSY


def rescan(path: str | Path) -> None:
    """Have the kernel ask a SCSI disk for its size again; others tell it themselves. Raises OSError."""
    switch = _attribute(path, "device/rescan")
    if switch.exists():
        switch.write_text("1")


def _attribute(path: str | Path, name: str) -> Path:
    number = os.stat(path).st_rdev
    return Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}", name)
