"""Path resolution that stays beneath a directory, whatever other processes do to the tree meanwhile.

Source: openat2(2), Linux 5.6; fsopen(2) and fsmount(2), Linux 5.2. Their numbers are the same on all architectures.
"""

import ctypes
import os
import struct

from moorings_core.base.descriptors import closing_descriptor
from moorings_core.kernel.libc import checked, libc

OPENAT2 = 437
FSOPEN = 430
FSCONFIG = 431
FSMOUNT = 432
NO_XDEV = 0x01
NO_SYMLINKS = 0x04
BENEATH = 0x08
CLOEXEC = 1
CMD_CREATE = 6


def open_beneath(root: int, path: str, flags: int) -> int:
    """Open a path below a directory without following any link. Raises OSError (ELOOP: a link is in the way, EXDEV: a mount)."""
    how = struct.pack("=QQQ", flags | os.O_CLOEXEC, 0, NO_XDEV | NO_SYMLINKS | BENEATH)
    return checked(libc.syscall(OPENAT2, root, os.fsencode(path), how, ctypes.c_size_t(len(how))), path)


def detached_mount(fs_type: str) -> int:
    """Return a descriptor of the root of a kernel file system, in no mount table: it goes with the descriptor. Raises OSError."""
    with closing_descriptor(checked(libc.syscall(FSOPEN, fs_type.encode(), CLOEXEC), fs_type)) as context:
        checked(libc.syscall(FSCONFIG, context, CMD_CREATE, None, None, 0), fs_type)
        return checked(libc.syscall(FSMOUNT, context, CLOEXEC, 0), fs_type)
