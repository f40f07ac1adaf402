"""Local PersistentVolumes: a directory of the node, or a block device whose file system is mounted for each pod. Calls block.

A device gets a file system if there is nothing on it at all; what somebody has written there is never overwritten.
Source: upstream's pkg/volume/local and k8s.io/mount-utils, SafeFormatAndMount.
"""

import os
import threading
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.descriptors import opened
from moorings_core.kernel import ext4, filesystems, mounts
from moorings_core.kernel.oom_score import without_oom_protection
from moorings_core.ports.objects import Object, name_of

MKFS = {"ext4": ("mkfs.ext4", "-q", "-F", "-m0"), "ext3": ("mkfs.ext3", "-q", "-F", "-m0"), "xfs": ("mkfs.xfs", "-q", "-f")}
DEFAULT = "ext4"
PLUGIN = "kubernetes.io~local-volume"
"""The directory of a pod's volumes below which devices are mounted, each under its PersistentVolume's name"""
MKFS_SECONDS = 600
NOTHING_FOUND = 2
"""Exit code of blkid where it knows nothing on a device"""
_device_locks: dict[int, threading.Lock] = {}
"""By device number. Two pods that come at once would both format a device, or one would check it while the other mounts it"""


class LocalVolumeError(Exception):
    """A local volume can't be had; the text says why."""


def prepare(volume: Object, target: Path) -> Path:
    """Return where a volume is, mounting its device at target if it has one. Raises LocalVolumeError, OSError."""
    source, mode = Path(volume["spec"]["local"]["path"]), volume["spec"].get("volumeMode") or "Filesystem"
    if not source.exists():
        raise LocalVolumeError(f"path {str(source)!r} does not exist")
    if mode == "Block":
        if not source.is_block_device():
            raise LocalVolumeError(f"{str(source)!r}: volumeMode Block needs a block device")
        return source
    if source.is_dir():
        return source.resolve()
    if not source.is_block_device():
        raise LocalVolumeError(f"{str(source)!r}: only directory and block device are supported")
    if not mounts.is_mount_point(target):
        fs_type = volume["spec"]["local"].get("fsType") or DEFAULT
        options = volume["spec"].get("mountOptions") or ()
        with _device_locks.setdefault(source.stat().st_rdev, threading.Lock()):
            _format_blank(source, fs_type)
            target.mkdir(parents=True, exist_ok=True)
            if fs_type == "ext4":
                options = ext4.prepare_mount(source, options)
            mounts.mount(source, target, fs_type, options)
    return target


def grow(volume: Object) -> bool:
    """Let the file system on a volume's device fill it; return False where it is to be mounted for that, and is not.

    Directories and raw devices have all that there is. Raises OSError (EPERM: ext4 in use grows only with CAP_SYS_RESOURCE).
    """
    source = Path(volume["spec"]["local"]["path"])
    if volume["spec"].get("volumeMode") == "Block" or not source.is_block_device():
        return True
    place = (PLUGIN, name_of(volume))
    mount = next((m for m in mounts.mount_table() if Path(m.path).parts[-2:] == place), None)
    if mount is None:
        return False
    with opened(source) as device:
        size = os.lseek(device, 0, os.SEEK_END)
    filesystems.grow(mount.path, mount.fs_type, size)
    return True


def _format_blank(device: Path, fs_type: str) -> None:
    known = _run("blkid", "-p", "-s", "TYPE", "-s", "PTTYPE", "-o", "export", str(device), good=(0, NOTHING_FOUND))
    found = dict(line.partition("=")[::2] for line in known.splitlines())
    if not found:
        if fs_type not in MKFS:
            raise LocalVolumeError(f"fsType {fs_type!r} is not supported; supported: {', '.join(MKFS)}")
        _run(*MKFS[fs_type], str(device))
    elif found.get("TYPE") != fs_type:
        there = found.get("TYPE") or "a partition table"
        raise LocalVolumeError(f"{device} has {there} on it, not {fs_type}: it is left as it is")


def _run(*command: str, good: tuple[int, ...] = (0,)) -> str:
    """Return what a program says. Raises LocalVolumeError."""
    try:
        done = programs.run(without_oom_protection(command), timeout=MKFS_SECONDS, check=False)
    except OSError as error:
        raise LocalVolumeError(f"{command[0]}: {error}") from error
    if done.returncode not in good:
        raise LocalVolumeError(f"{command[0]}: {done.stderr.strip() or f'exit code {done.returncode}'}")
    return done.stdout
