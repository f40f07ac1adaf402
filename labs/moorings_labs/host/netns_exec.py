"""Labs under `ip netns exec`, which gives its command a mount namespace of its own, too.

There /sys is mounted anew, without cgroups and with the network namespace's name as its source, and new mounts end with the command.
Source: iproute2, lib/namespace.c (netns_switch).
"""

import os
import threading
from functools import cache
from pathlib import Path

from moorings_core.kernel import mounts, namespaces

CGROUPS = Path("/sys/fs/cgroup")
_mounting = threading.Lock()


@cache
def outer_mount_namespace() -> str:
    """Return the path of the mount namespace in which `ip netns exec` was called, "" for a process that is not under it."""
    pid = os.getpid()
    while pid and _is_under_netns_exec(pid):
        pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    return "" if pid in (0, os.getpid()) else f"/proc/{pid}/ns/mnt"


def restore_cgroups() -> None:
    """Mount the machine's cgroups where `ip netns exec` has hidden them. Raises OSError."""
    if outer := outer_mount_namespace():
        with _mounting:
            if not mounts.is_mount_point(CGROUPS):
                mounts.bind_from(outer, CGROUPS)


def _is_under_netns_exec(pid: int) -> bool:
    sources = [mount.source for mount in mounts.mount_table(str(pid)) if mount.path == "/sys"]
    return bool(sources) and namespaces.is_netns(f"/run/netns/{sources[-1]}")
