"""A power cut as a disk sees it: what was not synced is lost."""

from __future__ import annotations

from contextlib import ExitStack, suppress

from moorings_core.kernel import filesystems
from moorings_labs.node import node_processes

from . import throttle, volumes
from .disk import Disk
from .watcher import Watcher


def write_out(disk: Disk) -> None:
    """Sync a node's volumes and its disk, as an orderly shutdown does. One that has failed does not prevent that."""
    for mount in volumes.mounted(disk):
        with suppress(OSError), volumes.opened(disk, mount) as descriptor:
            filesystems.sync(f"/proc/self/fd/{descriptor}")
    with suppress(OSError):
        disk.sync()


async def cut(disk: Disk, together: int = 1) -> None:
    """Kill a node and shut its disk down, which `mounting.provide` mounts anew. Does nothing without a disk, or if the node is off.

    The processes die first, so that none sees an error. Their mount namespace is kept until the disk is shut down: unmounting a
    volume or an overlay would sync it. together: see `node_processes.kill`.
    """
    first = node_processes.first_process(disk.layout, disk.node)
    if not first or not disk.is_mounted():
        return
    with disk.opened() as root, volumes.held(disk), ExitStack() as stack:
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just died
            stack.enter_context(filesystems.opened(f"/proc/{first}/ns/mnt"))
        volume_roots = []
        for mount in volumes.mounted(disk):
            with suppress(OSError):  # unmounted meanwhile, or failed
                volume_roots.append(stack.enter_context(volumes.opened(disk, mount)))
        node_processes.send(first)
        # Processes that wait for a slow disk, or for a volume that is frozen for a snapshot, do not die.
        throttle.limit(disk, 0)
        for descriptor in volume_roots:
            with suppress(OSError):
                filesystems.thaw(f"/proc/self/fd/{descriptor}")
        await node_processes.kill(disk.layout, disk.node, together)
        filesystems.shut_down(root)
        volumes.detach(disk)
    for fills in (False, True):
        await Watcher(disk, fills).stop()
