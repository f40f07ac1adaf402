"""Aborts the FUSE connections that keep a killed node's processes alive.

A connection ends with the last descriptor of /dev/fuse. A child of ceph-fuse inherits one, and if it waits for its parent's answer, no
signal ends it. Source: Documentation/filesystems/fuse.rst, "Aborting a filesystem connection".
"""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel import mounts

KUBELET = Path("/var/lib/kubelet")
ABORT = 'mount -t fusectl none /tmp && for number; do echo 1 > "/tmp/$number/abort"; done'
"""For a private mount namespace: the machine may not have fusectl mounted"""


def abort(pids: Iterable[int], node_root: Path) -> None:
    """Abort the connections that these processes of a node serve or have as volumes, but none that the machine has mounted."""
    numbers: set[str] = set()
    for pid in pids:
        with suppress(OSError):  # it has ended
            numbers.update(_served(pid))
            numbers.update(_mounted(str(pid), KUBELET, node_root.resolve()))
    if numbers and (own := numbers - set(_mounted("self", Path("/")))):
        programs.run(["unshare", "--mount", "sh", "-c", ABORT, "sh", *own], timeout=programs.GENEROUS_SECONDS, check=False)


def _mounted(process: str, *directories: Path) -> Iterator[str]:
    for mount in mounts.mount_table(process):
        if mount.fs_type.partition(".")[0] == "fuse" and any(map(Path(mount.path).is_relative_to, directories)):
            yield mount.device.partition(":")[2]


def _served(pid: int) -> Iterator[str]:
    """Only recent kernels tell this. It also finds a mount that was detached."""
    for file in Path(f"/proc/{pid}/fdinfo").iterdir():
        yield from re.findall(r"^fuse_connection:\s*(\d+)$", file.read_text(errors="replace"), re.MULTILINE)
