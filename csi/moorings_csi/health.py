"""The condition of mounted file systems. A dead one works again only after it is unmounted, so its pods have to go. Calls block."""

import errno
import os
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import ext4, mounts, remote_mounts
from moorings_core.ports.storage import DEAD_VOLUME

from .errors import FailedPrecondition


def dead(reason: str) -> str:
    """Return the message about a dead volume."""
    return f"{DEAD_VOLUME}: {reason}"


def abnormal(message: str) -> csi.NodeGetVolumeStatsResponse:
    """Return the statistics of a volume that can't tell its usage."""
    return csi.NodeGetVolumeStatsResponse(volume_condition=csi.VolumeCondition(abnormal=True, message=message))


def is_dead(message: str) -> bool:
    """Whether a problem is that of a dead volume."""
    return message.startswith(DEAD_VOLUME)


def problem(path: Path) -> str:
    """Return what is wrong with the file system that is mounted at a path, or ""."""
    try:
        errors = ext4.error_count(path.stat().st_dev)
        if not errors and not os.statvfs(path).f_flag & os.ST_RDONLY:
            return ""  # without reading the mount table, which is long
    except OSError as error:
        mount = remote_mounts.mount_at(str(path)) if error.errno == errno.EIO else None
        return _stopped(mount, "the file system has shut down after an error") if mount else ""
    mount = remote_mounts.mount_at(str(path))
    if mount is None:
        return ""
    # Recent kernels stop ext4 without marking it read-only.
    if ("ro" in mount.super_options and not mount.read_only) or (errors and ext4.STOP_ON_ERRORS in mount.super_options):
        return _stopped(mount, "the file system went read-only after an error")
    return f"the file system on {mount.source} has had errors, and needs a check: {errors} so far" if errors else ""


def unmount_if_dead(staging: Path) -> None:
    """Make way for a new mount: the kubelet never unstages while a pod waits. Raises FailedPrecondition while pods have the dead one."""
    message = problem(staging)
    staged = remote_mounts.mount_at(str(staging)) if is_dead(message) else None
    if staged is None:
        return
    for mount in mounts.mount_table():
        is_staging = Path(mount.path).parts[-2:] == staging.parts[-2:]  # the kubelet's directory may have two names
        if mount.device == staged.device and not is_staging:
            raise FailedPrecondition(f"{message}; its current pods have to be deleted first")
    mounts.unmount(staging)


def _stopped(mount: mounts.Mount, reason: str) -> str:
    """A directory's file system is the pool's, which a new pod does not mount again."""
    return dead(reason) if mount.root == "/" else f"{reason}: check {mount.source}"
