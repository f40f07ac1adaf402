"""Makes, mounts and removes disks. Each step may be killed and repeated.

Each holds the lock on the disk's directory, because two devices of one image would destroy its file system.
The loop device lives only as long as a mount of it. Every mount namespace that was made meanwhile has a copy of the mount; removing
the mount point ends them all. Source: mount_namespaces(7), "Restrictions on mount namespaces"; loop(4), LO_FLAGS_AUTOCLEAR.
"""

import os
import shutil
from contextlib import suppress

from moorings_core.base import programs
from moorings_core.base.atomic_files import sync_directory
from moorings_core.base.descriptors import opened
from moorings_core.base.file_lock import exclusive
from moorings_core.base.polling import poll
from moorings_core.kernel import loop_devices, mounts
from moorings_labs.host import volume_loops
from moorings_labs.layout import Layout
from moorings_labs.node import node_processes

from . import volumes
from .disk import MARKER, Disk, DiskError, disks_of

MKFS = ("mkfs.ext4", "-q", "-F", "-b", "4096", "-m", "0", "-J", "size=16", "-E", "nodiscard,lazy_itable_init=1,lazy_journal_init=1")
OPTIONS = ("noinit_itable",)
"""The holes of the file read as zeros already"""
RELEASE_SECONDS = 20.0
POLL_SECONDS = 0.02


def provide(disk: Disk, size: int) -> None:
    """Give a node a working disk before anything is written to its directory. size: of a new one; 0: none. Raises DiskError."""
    if not size and not disk.exists():
        return
    if not disk.exists():
        _require_empty(disk)
    (disk.directory / "logs").mkdir(parents=True, exist_ok=True)
    with exclusive(disk.directory):
        if not disk.exists():
            _make(disk, size)
        is_usable = disk.is_mounted() and not disk.has_failed()
        if not is_usable and not node_processes.pid_of(disk.layout, disk.node):
            _release(disk)
        _mount(disk)


def mount_all(layout: Layout) -> None:
    """Mount the disks of a lab that are not mounted here, as after a reboot. The start of a node reports what fails."""
    for disk in disks_of(layout):
        with suppress(DiskError, OSError):
            if not disk.is_mounted():
                with exclusive(disk.directory):
                    _mount(disk)


def remove(disk: Disk) -> None:
    """Delete the disk of a node that is off, if it has one. Raises DiskError."""
    if disk.directory.exists():
        with exclusive(disk.directory):
            if disk.exists():
                _release(disk)
            shutil.rmtree(disk.directory)


def _make(disk: Disk, size: int) -> None:
    if shutil.which(MKFS[0]) is None:
        raise DiskError(f"mkfs.ext4 is not installed, and the disk of {disk.node} needs it: apt-get install e2fsprogs")
    content = disk.directory / "content"
    content.mkdir(exist_ok=True)
    (content / MARKER).touch()
    (content / "logs").unlink(missing_ok=True)
    (content / "logs").symlink_to(os.path.relpath(disk.directory / "logs", disk.mount_point))
    unfinished = disk.image.with_suffix(".new")
    unfinished.unlink(missing_ok=True)  # the mkfs of a killed command may still write to it
    unfinished.touch(mode=0o600)
    os.truncate(unfinished, size)
    result = programs.run([*MKFS, "-d", content, unfinished], timeout=programs.NO_LIMIT, check=False)  # its time grows with the disk
    if result.returncode:
        raise DiskError(f"creating the disk of {disk.node} in {disk.directory} failed: {result.stderr.strip()}")
    shutil.rmtree(content)
    with opened(unfinished) as descriptor:
        os.fsync(descriptor)
    unfinished.rename(disk.image)
    sync_directory(disk.directory)


def _mount(disk: Disk) -> None:
    if disk.is_mounted():
        return
    _require_empty(disk)
    try:
        with loop_devices.borrowed(disk.image) as loop:
            disk.mount_point.mkdir(parents=True, exist_ok=True)
            mounts.mount(loop.path, disk.mount_point, "ext4", OPTIONS)
    except OSError as error:
        raise DiskError(f"the disk of {disk.node} can't be mounted: {error}. Next: moorings doctor; e2fsck {disk.image}") from error


def _require_empty(disk: Disk) -> None:
    if disk.mount_point.is_symlink() or mounts.is_mount_point(disk.mount_point) or any(disk.mount_point.glob("*")):
        raise DiskError(f"the disk of {disk.node} would hide the files in {disk.mount_point}: move them elsewhere")


def _release(disk: Disk) -> None:
    """Return once the kernel has forgotten the file system, so that the next mount reads the image."""
    if disk.is_mounted():
        with suppress(OSError):  # a failed disk can't mount its pools; the power cut has detached their volumes
            volume_loops.release(disk.mount_point)
        mounts.unmount(disk.mount_point, detach=True)
    if disk.loop() is None:
        return
    _require_empty(disk)
    with suppress(FileNotFoundError):
        disk.mount_point.rmdir()
    volumes.detach(disk)
    poll(lambda: disk.loop() is None, RELEASE_SECONDS, POLL_SECONDS)
    if loop := disk.loop():
        raise DiskError(f"the disk of {disk.node} is still in use: stop the processes that `fuser -vm {loop.path}` lists, and try again")
