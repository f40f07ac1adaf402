"""A power cut as a disk sees it: what was not synced is lost."""

from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass

from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems
from moorings_labs.host import cgroups
from moorings_labs.node import node_processes, written_files

from . import throttle, volumes
from .disk import Disk
from .watcher import Watcher


@dataclass(frozen=True, slots=True)
class _OpenDisk:
    disk: Disk
    root: int
    volume_roots: list[int]


def write_out(disk: Disk) -> None:
    """Sync a node's volumes and its disk, as an orderly shutdown does. One that has failed does not prevent that."""
    for mount in volumes.mounted(disk):
        with suppress(OSError), volumes.opened(disk, mount) as descriptor:
            filesystems.sync(f"/proc/self/fd/{descriptor}")
    with suppress(OSError):
        disk.sync()


async def cut(disk: Disk, together: int = 1) -> None:
    """Kill a node and shut its disk down, which `mounting.provide` mounts again. Does nothing without a disk, or if the node is off."""
    if disk.is_mounted():
        await cut_at_once([disk], together)


async def cut_at_once(disks: Sequence[Disk], together: int) -> None:
    """Kill nodes in the same instant, and `cut` those that have a disk. together: see `node_processes.kill`.

    The processes are killed first, so that none sees an error, and awaited last, so that writeback gains no time. Their mount namespace
    is kept until the disk is shut down: unmounting a volume or an overlay would sync it.
    """
    running = [(disk, first) for disk in disks if (first := node_processes.first_process(disk.layout, disk.node))]
    for disk, first in running:
        written_files.release_loops(first, disk.mount_point)  # while its files can be read
    with ExitStack() as stack:
        open_disks = [_open(stack, disk, first) for disk, first in running if disk.is_mounted()]
        for _, first in running:
            node_processes.send(first)
        for open_disk in open_disks:
            _shut_down(open_disk)
        for open_disk in open_disks:
            await node_processes.kill(open_disk.disk.layout, open_disk.disk.node, together)
            volumes.detach(open_disk.disk)
    for open_disk in open_disks:
        for fills in (False, True):
            await Watcher(open_disk.disk, fills).stop()


def _open(stack: ExitStack, disk: Disk, first: int) -> _OpenDisk:
    root = stack.enter_context(disk.opened())
    stack.enter_context(volumes.held(disk))
    with suppress(FileNotFoundError, ProcessLookupError):  # it has just died
        stack.enter_context(opened(f"/proc/{first}/ns/mnt"))
    volume_roots = []
    for mount in volumes.mounted(disk):
        with suppress(OSError):  # unmounted meanwhile, or failed
            volume_roots.append(stack.enter_context(volumes.opened(disk, mount)))
    return _OpenDisk(disk, root, volume_roots)


def _shut_down(open_disk: _OpenDisk) -> None:
    _signal_all(open_disk.disk)
    # Processes that wait for a slow disk, or for a volume that is frozen for a snapshot, do not die.
    throttle.limit(open_disk.disk, 0)
    filesystems.shut_down(open_disk.root)
    for descriptor in open_disk.volume_roots:
        with suppress(OSError):
            filesystems.thaw(f"/proc/self/fd/{descriptor}")


def _signal_all(disk: Disk) -> None:
    """A process with a pending SIGKILL returns from no system call. The holder stays, to reap PID 1."""
    signalled = {node_processes.pid_of(disk.layout, disk.node)}
    while pids := set(cgroups.members(disk.layout.cgroup, disk.node)) - signalled:
        for pid in pids:
            node_processes.send(pid)
        signalled |= pids
