"""The volumes and pools that are files on a node's disk, with devices and file systems of their own."""

import errno
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from moorings_core.base import descriptors
from moorings_core.kernel import device_mapper, loop_devices, mounts
from moorings_core.kernel.mounts import Mount
from moorings_labs.node import node_processes

from .disk import Disk


def devices(disk: Disk) -> list[str]:
    """Return the loop devices whose data is on a disk."""
    own = disk.loop()
    if own is None:
        return []
    paths = {f"/dev/{device.parent.name}" for device in Path("/sys/block").glob("loop*/loop")}
    return sorted(path for path in paths if _is_on(disk, os.stat(own.path).st_rdev, path))


@contextmanager
def held(disk: Disk) -> Iterator[list[str]]:
    """Yield `devices`, and keep them open: their numbers go to no other file, and no last close writes their cache out."""
    with ExitStack() as stack:
        open_paths = set()
        for path in devices(disk):
            with suppress(OSError):  # detached meanwhile
                stack.enter_context(descriptors.opened(path))
                open_paths.add(path)
        yield [path for path in devices(disk) if path in open_paths]


def detach(disk: Disk) -> None:
    """Let the devices go with their last user."""
    with held(disk) as paths:
        for path in paths:
            device_mapper.remove_holders(path)
            loop_devices.detach_device(path)


def mounted(disk: Disk) -> list[Mount]:
    """Return the oldest mount of each device in the node; none if that is off."""
    paths = devices(disk)
    try:
        table = mounts.mount_table(str(node_processes.first_process(disk.layout, disk.node)))
    except OSError:
        return []
    return list({mount.source: mount for mount in reversed(table) if mount.source in paths and mount.root == "/"}.values())


@contextmanager
def opened(disk: Disk, mount: Mount) -> Iterator[int]:
    """Yield a descriptor of the root of one of `mounted`; the node can still unmount it. Raises OSError if it is gone or hidden."""
    tree = mounts.clone(node_processes.first_process(disk.layout, disk.node), mount)
    with descriptors.closing_descriptor(tree), descriptors.opened(f"/proc/self/fd/{tree}", os.O_RDONLY | os.O_DIRECTORY) as descriptor:
        yield descriptor


def has_failed(disk: Disk, mount: Mount) -> bool:
    """Whether the file system of one of `mounted` has given up after an error, and needs to be mounted again."""
    try:
        with opened(disk, mount) as root, descriptors.opened(f"/proc/self/fd/{root}", os.O_TMPFILE | os.O_WRONLY) as file:
            os.fsync(file)
    except OSError as error:
        return error.errno == errno.EIO or (error.errno == errno.EROFS and not mount.read_only)
    return False


def _is_on(disk: Disk, disk_number: int, path: str) -> bool:
    """A file in a pool is known by its path: btrfs reports no real device, and a failed XFS answers no stat(2)."""
    file = loop_devices.backing_path(path)
    if file.endswith(loop_devices.SERVED):  # its data is elsewhere, and its process may be frozen
        return False
    if Path(file).is_relative_to(disk.mount_point.resolve()):
        return True
    loop = loop_devices.of_number(os.stat(path).st_rdev) if os.path.exists(path) else None
    while loop is not None and loop.backing[0] != disk_number:
        loop = loop_devices.of_number(loop.backing[0])
    return loop is not None
