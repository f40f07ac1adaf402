"""Adapts the plan of a node's root to a user namespace.

There a directory with mounts below it can't be a lower layer, as that would reveal what they cover. Such directories are copied to a
skeleton, and each of their entries is a layer. Files of the machine's root can't be copied up, and devices on an overlay can't be opened.
Source: fs/namespace.c, clone_private_mount; mount_namespaces(7), "Restrictions on mount namespaces"; overlayfs.rst, "Permission model".
"""

import os
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from urllib.parse import quote

from moorings_core.kernel.mounts import Mount, mount_table

from . import root_plan
from .root_plan import Layer, RootPlan

DEVICES = ("null", "zero", "full", "random", "urandom", "tty", "net/tun", "fuse")
FRESH = (("tmpfs", "/run"), ("tmpfs", "/dev"), ("tmpfs", "/dev/shm"), ("devpts", "/dev/pts"))
LINKS = {"/dev/ptmx": "pts/ptmx", "/dev/fd": "/proc/self/fd", "/dev/stdin": "fd/0", "/dev/stdout": "fd/1", "/dev/stderr": "fd/2"}
WRITABLE = ("/var/lib", "/var/tmp", "/var/cache", "/var/local", "/usr/local/bin")
"""Pods commonly have their hostPath volumes there, or directly below a top-level directory"""


def adapted(plan: RootPlan, skeleton: Path, silent: Collection[str] = ()) -> RootPlan:
    """Create the skeleton, and return the plan that builds on it. silent: mounts to leave out."""
    files = [*plan["files"], root_plan.RESOLV_CONF]
    replaced = {*root_plan.SKIPPED_PLACES, *root_plan.VOLATILE, *root_plan.OWN, *files, *silent}
    devices = [root_plan.bind(path, path) for name in DEVICES if os.path.exists(path := f"/dev/{name}")]
    binds = [bind for bind in plan["binds"] if bind["target"] != "/dev/pts" and not bind["target"].startswith("/sys/kernel/")]
    parents = {os.path.dirname(path) for path in (*files, *(bind["target"] for bind in binds))}
    return plan | {
        "layers": [plan["layers"][0], *split(Path("/"), skeleton, mount_table(), replaced)],
        "fresh": [*FRESH, *(pair for pair in plan["fresh"] if pair[0] != "hugetlbfs")],
        "links": plan["links"] | LINKS,
        "binds": [*devices, *binds],
        "rootless": {"skeleton": str(skeleton), "directories": sorted({*WRITABLE, *parents}), "files": files},
    }


def split(directory: Path, copy: Path, table: Sequence[Mount], replaced: Collection[str]) -> Iterator[Layer]:
    """Copy a directory that has mounts below it, and yield the layers that fill the copy. What the user can't read is left out."""
    copy.mkdir()
    copy.chmod(directory.stat().st_mode | 0o700)
    on_the_way = {parent for mount in table for parent in Path(mount.path).parents}
    mounted = {Path(mount.path): mount for mount in table}
    entries = {path for path in (*on_the_way, *mounted) if path.parent == directory != path}
    entries.update(directory.iterdir() if os.access(directory, os.R_OK) else ())
    for entry in sorted(entries):
        mount = next((mounted[path] for path in (entry, *entry.parents) if path in mounted), table[0])
        if str(entry) in replaced or mount.fs_type in root_plan.SKIPPED_TYPES:
            continue
        place = copy / entry.name
        layer = Layer(path=str(entry), name=quote(os.fsencode(entry), safe=""), device=mount.device, is_volatile=False)
        try:
            if entry.is_symlink():
                place.symlink_to(entry.readlink())
            elif entry in on_the_way:
                yield from split(entry, place, table, replaced)
            elif entry.is_dir() and os.access(entry, os.X_OK):
                place.mkdir()
                yield layer
            elif entry.is_file() and os.access(entry, os.R_OK):
                place.touch()
                yield layer
        except OSError:
            continue  # deleted meanwhile, or another user's
