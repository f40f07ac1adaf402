"""Removes the files of a lab, and nothing else.

The state goes last: a removal that was interrupted is one that `down` finishes.
"""

import shutil
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel.mounts import mount_table
from moorings_core.ports.errors import MooringsError
from moorings_labs.disks.disk import Disk, disks_of
from moorings_labs.host import cgroups, leak_check
from moorings_labs.lab import LabError
from moorings_labs.layout import Layout, NameTaken, State, has_own_directory
from moorings_labs.networking import network

from .locks import locked

FILES = (
    "cluster.yaml",
    "cluster.before.yaml",
    "kubeconfig",
    "contexts.json",
    "members.json",
    "kubernetes.json",
    "ports.json",
    "api-port",
    "pki",
    "faults",
    "nodes",
    "shared",
)
"""Content of a lab's directory besides its state"""
THREADS = 32
"""Nodes' disks that are deleted at once: with the mount option `discard` each file waits for the device"""


class NotRemoved(MooringsError):
    """Something in a lab's directory is not the lab's; the text says what and what to do. Nothing was removed."""


def check(layout: Layout) -> None:
    """Refuse a directory through which the files of others would be removed. Raises NotRemoved."""
    root = layout.root
    if has_own_directory(layout.name) and root.is_symlink():
        raise NotRemoved(f"{root} is a link to {root.readlink()}: a lab is removed only from where it was created; put the directory back")
    real = root.resolve()
    require_no_mounts([layout.run, *([real] if has_own_directory(layout.name) else _own(layout))], disks_of(layout))
    other = leak_check.labs_under_other_roots().get(layout.id)
    if other is not None and not other.samefile(root):
        raise NotRemoved(f"a running lab in {other} has the same id, and would lose its processes and links: take that one down first")


def require_unused(root: Path) -> None:
    """Refuse to make a lab in a directory with other files, which `down` would delete. Raises NameTaken."""
    interrupted = ("cluster.yaml", ".cluster.yaml.*", ".state.json.*", "*platform.json*", "*members.json*")
    if any(not any(map(path.match, interrupted)) for path in root.glob("*")):
        raise NameTaken(f"{root} exists and is not a lab: choose another name, or move it away")


def require_released(layout: Layout, state: State) -> None:
    """Raise LabError if the kernel still has cgroups or namespaces of a lab. Call it while the state exists, so that `down` can go on."""
    namespaces = [network.NETNS / name for name in state.namespaces]
    if left := [path for path in (*cgroups.directories(layout.cgroup), *namespaces) if path.exists()]:
        raise LabError(f"lab {state.name} is partly removed: {left[0]} is still in use. Free it, then run `moorings down {state.name}`")


def require_no_mounts(below: Sequence[Path], disks: Sequence[Disk] = ()) -> None:
    """Raise NotRemoved if something but nodes' own disks is mounted in directories that are to be deleted."""
    own = {(str(disk.mount_point.resolve()), loop.path) for disk in disks if (loop := disk.loop())}
    for mount in mount_table():
        if (mount.path, mount.source) not in own and any(Path(mount.path).is_relative_to(place) for place in below):
            raise NotRemoved(f"{mount.path} is a mount of {mount.source} in the lab's directory: first `umount {mount.path}`")


def remove_disks(layout: Layout) -> None:
    """Remove the nodes' directories, sooner than `remove` would. Raises OSError."""
    nodes = layout.root / "nodes"
    if not nodes.is_symlink() and (has_own_directory(layout.name) or nodes in _own(layout)):
        with ThreadPoolExecutor(THREADS) as threads:
            list(threads.map(_delete_disk, nodes.glob("*")))


def remove(layout: Layout) -> None:
    """Remove the lab's directories. Raises OSError."""
    shutil.rmtree(layout.run, ignore_errors=True)
    state = layout.root / "state.json"
    own = has_own_directory(layout.name)
    for path in [p for p in layout.root.iterdir() if p != state] if own else _own(layout):
        _delete(path)
    state.unlink()
    if own:
        layout.root.rmdir()


def finish(name: str) -> None:
    """Remove the lock and the empty directory of a `down` that was killed just after it had removed the state."""
    root = Layout(name, 0).root
    if "/" not in name and has_own_directory(name) and root.with_name(f".{name}.lock").exists():
        with suppress(LabError, OSError), locked(name):
            root.rmdir()


def _delete_disk(path: Path) -> None:
    """Delete by `rm`: threads that do it themselves spend more time on the GIL than on files. `remove` reports what is left."""
    programs.run(["rm", "-rf", "--one-file-system", "--", path], timeout=programs.NO_LIMIT, check=False)  # its time grows with the data


def _delete(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink()


def _own(layout: Layout) -> list[Path]:
    """Return what a lab has made in a directory that it shares with others; a lab named like one of the files is left alone."""
    return [path for name in FILES if (path := layout.root / name).exists() and not (path / "state.json").exists()]
