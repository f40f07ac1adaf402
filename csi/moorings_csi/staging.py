"""Staging of a volume on the node: its device or directory, its file system, and the mount at the staging path."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import block_devices, filesystems, mounts

from . import health, luks, mkfs, target_path
from .errors import FailedPrecondition, InvalidRequest, NameTaken
from .failpoints import failpoint
from .ledger import Ledger
from .pool import Features
from .records import VolumeRecord
from .volume_filesystems import VolumeFilesystems

log = get_logger(__name__)
BIND_OPTIONS = {"ro", "rw", "nosuid", "nodev", "noexec", "noatime", "nodiratime", "relatime", "defaults"}


class Staging:
    """Stages and unstages the volumes of a pool."""

    def __init__(self, ledger: Ledger, features: Features) -> None:
        self._ledger, self._pool, self._features = ledger, ledger.pool, features
        self._formats = VolumeFilesystems(ledger.formats)

    def stage(
        self, record: VolumeRecord, target: Path, wanted: csi.VolumeCapability.MountVolume, secrets: Mapping[str, str] | None = None
    ) -> None:
        """Mount a volume at target; for a block volume there is only a device to make. Raises NameTaken, FailedPrecondition."""
        device = self._pool.attach(record)
        failpoint("stage.attached")
        with luks.unlocked(device, record.data, secrets or {}, record.encryption, discard=record.thin) as source:
            if not record.block:
                self._stage_filesystem(record, source, target, wanted)

    def _stage_filesystem(self, record: VolumeRecord, source: Path, target: Path, wanted: csi.VolumeCapability.MountVolume) -> None:
        if wanted.fs_type and wanted.fs_type != record.fs_type:
            raise NameTaken(f"{record.id} holds {record.fs_type}, not {wanted.fs_type}")
        health.unmount_if_dead(target)
        target.mkdir(parents=True, exist_ok=True, mode=0o750)
        if not mounts.is_mount_point(target):
            self._mount(record, source, target, list(wanted.mount_flags))
        elif not target_path.is_mounted(target, source):
            raise FailedPrecondition(f"something else is mounted at {target}")
        if wanted.volume_mount_group:
            target_path.apply_fs_group(target, int(wanted.volume_mount_group))
        failpoint("stage.mounted")

    def unstage(self, volume_id: str, target: Path) -> None:
        """Undo stage; a volume of which nothing is known has no device either."""
        mounts.unmount_all(target)
        failpoint("unstage.unmounted")
        target_path.remove_empty(target)
        self.release(volume_id)

    def release(self, volume_id: str) -> None:
        """Give a volume's device back."""
        record = self._ledger.volumes.get(volume_id)
        if record is not None and record.encryption:
            luks.close(record.data)
        if record is not None and not self._pool.detach(record):
            log.warning("device still held", volume=volume_id)

    def grow(self, record: VolumeRecord, path: Path) -> None:
        """Let the file system at path fill its device. Raises FailedPrecondition where that takes an unmounted one."""
        device = self._pool.attach(record)
        if record.encryption:
            device = luks.grow(record.data)
        failpoint("grow.device")
        if record.block or device.is_dir() or self._formats.size(record) == record.size:
            return
        if not mounts.is_mount_point(path):
            raise FailedPrecondition(f"{path} is not a mount of {record.id}")
        if record.fs_type not in self._features.grows:
            raise FailedPrecondition(
                f"{record.fs_type} can't grow here while it is mounted: it will be grown when the volume is staged next"
            )
        filesystems.grow(path, record.fs_type, block_devices.size(device))
        failpoint("grow.grown")
        self._formats.grown(record)

    def _mount(self, record: VolumeRecord, source: Path, target: Path, flags: list[str]) -> None:
        if source.is_dir():
            _bind_directory(source, target, flags)
            return
        if "discard" in flags and not record.thin:
            raise InvalidRequest(f"{record.id} has its space reserved: the mount option discard would release it")
        made = self._formats.prepare(record, source)
        if made.size < record.size:
            mkfs.grow_unmounted(record.fs_type, source)
        target_path.mount_device(source, target, record.fs_type, flags, record.id)
        if made.size < record.size and "ro" not in flags:
            if record.fs_type != "ext4":
                filesystems.grow(target, record.fs_type, block_devices.size(source))
            self._formats.grown(record)


def _bind_directory(source: Path, target: Path, flags: list[str]) -> None:
    unknown = set(flags) - BIND_OPTIONS
    if unknown:
        raise InvalidRequest(f"mount options {', '.join(sorted(unknown))} don't apply to volumes that are directories")
    mounts.bind(source, target)
    if set(flags) - {"rw", "defaults"}:
        mounts.remount_bind(target, flags)
