"""emptyDir volumes, on disk or in memory, writable by every user of the pod and its fsGroup.

A volume appears with its mode and owner, whenever the agent may end while it makes one: what a pod changes of them later stays.
Source: upstream's pkg/volume/emptydir (0777 on disk; tmpfs has its own 01777; calculateEmptyDirMemorySize).
"""

from collections.abc import Mapping
from pathlib import Path

from moorings_core.base.values.quantity import to_int
from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet.container_spec import pod_resources
from moorings_core.ports.objects import Object

from . import fs_group

ON_DISK = 0o777
IN_MEMORY = 0o1777


def make(path: Path, group: int | None) -> None:
    """Make a volume on disk, unless it is there. Raises OSError. Blocks."""
    if path.exists():
        return
    unfinished = path.with_name(f".{path.name}")  # no volume's name begins with a dot
    unfinished.mkdir(parents=True, exist_ok=True)
    unfinished.chmod(ON_DISK)
    fs_group.give(unfinished, group)
    unfinished.rename(path)


def mount(path: Path, group: int | None, size: int) -> None:
    """Mount a volume in memory with so many bytes at most, unless it is; 0: half of the machine's. Raises OSError. Blocks."""
    path.mkdir(parents=True, exist_ok=True)
    if mounts.is_mount_point(path):
        return
    mode = IN_MEMORY if group is None else IN_MEMORY | fs_group.DIRECTORY
    options = [f"mode={mode:o}", *([] if group is None else [f"gid={group}"]), *([f"size={size}"] if size else [])]
    mounts.mount("tmpfs", path, "tmpfs", options)


def memory_size(pod: Object, options: Object, allocatable: Mapping[str, str]) -> int:
    """Return the bytes that a volume in memory may have: the least of its own limit, the pod's, and the node's memory; 0: unknown."""
    limit = options.get("sizeLimit")
    sizes = (to_int(str(limit or 0)), pod_resources(pod).memory, to_int(allocatable.get("memory", "0")))
    return min((size for size in sizes if size > 0), default=0)
