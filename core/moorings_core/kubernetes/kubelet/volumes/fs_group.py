"""Volume ownership by fsGroup. Links are never followed: other pods may be writing into the volume.

Source: upstream's pkg/volume/volume_linux.go.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path

from moorings_core.base.descriptors import closing_descriptor

# What the group may do at least, and that new files are the group's, too.
FILE = 0o660
DIRECTORY = 0o2770


def give(path: Path, group: int | None, policy: str = "Always") -> None:
    """Let a group read and write everything in a volume; policy OnRootMismatch: unless its root says that it can. Raises OSError."""
    root = path.stat()
    if group is None or (policy == "OnRootMismatch" and root.st_gid == group and root.st_mode & DIRECTORY == DIRECTORY):
        return
    for _, directories, files, place in os.fwalk(path):
        for name in (*directories, *files):
            with suppress(OSError):  # as upstream: a file that stays as it is, an immutable one for instance, keeps no pod from its volume
                _give_one(name, group, place)
    _give_one(path, group)  # at the end: then all below it is done


def _give_one(name: str | Path, group: int, place: int | None = None) -> None:
    try:
        found = os.open(name, os.O_PATH | os.O_NOFOLLOW | os.O_CLOEXEC, dir_fd=place)
    except FileNotFoundError:
        return  # somebody who shares the volume has removed it
    with closing_descriptor(found):
        mode = os.fstat(found).st_mode
        if stat.S_ISLNK(mode):
            return
        itself = f"/proc/self/fd/{found}"
        os.chown(itself, -1, group)
        os.chmod(itself, stat.S_IMODE(mode) | (DIRECTORY if stat.S_ISDIR(mode) else FILE))
