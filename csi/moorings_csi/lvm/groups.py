"""The volume groups of a node, by the names that StorageClasses use.

The nodes of a lab share a kernel and its devices. There each name stands for a group of the node's own, in the file
root/volumes/NAME@ID.pv behind a loop device, and the machine's groups and devices are never used.
"""

import os
import secrets
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_core.base import file_lock
from moorings_core.base.atomic_files import sync_directory
from moorings_core.base.polling import poll
from moorings_core.kernel import loop_devices
from moorings_csi.errors import StorageError, Unavailable
from moorings_csi.loop_files import SECTOR

from . import physical_volumes
from .volume_group import WAIT_SECONDS, VolumeGroup


class Groups:
    """devices: to be added, by group. lab_size: bytes of each group in a lab, 0 on a host."""

    def __init__(self, lock_file: Path, files: Path, devices: Mapping[str, Sequence[Path]], lab_size: int) -> None:
        self._lock_file = lock_file.open("a+b")
        self._files = files
        self._devices = {} if lab_size else devices
        self._lab_size = lab_size
        self._groups: dict[str, VolumeGroup] = {}
        self._opening = threading.Lock()

    def wait_for_predecessor(self) -> None:
        """Return when the commands of a driver that was killed have ended, so that recovery sees their result. Raises Unavailable."""
        if not poll(lambda: file_lock.try_exclusive(self._lock_file), WAIT_SECONDS, 0.05):
            raise Unavailable(f"an LVM command of the previous driver still runs: see `fuser -v {self._lock_file.name}`")

    def get(self, name: str) -> VolumeGroup:
        """Return a group, which on a host may not exist. Raises StorageError."""
        with self._opening:
            if name not in self._groups:
                self._groups[name] = self._lab_group(name) if self._lab_size else VolumeGroup(name, self._lock_file)
            return self._groups[name]

    def add_devices(self) -> list[str]:
        """Add the configured devices that are blank; return why others were not added."""
        return [refusal for name, devices in self._devices.items() for refusal in physical_volumes.add(self.get(name), devices)]

    def close(self) -> None:
        """Let another driver start."""
        self._lock_file.close()

    def _lab_group(self, name: str) -> VolumeGroup:
        self._files.mkdir(exist_ok=True, mode=0o700)
        file = next(self._files.glob(f"{name}@*.pv"), self._files / f"{name}@{secrets.token_hex(6)}.pv")
        with file.open("ab") as opened:
            if not opened.tell():
                opened.truncate(self._lab_size)
                os.fsync(opened.fileno())
                sync_directory(self._files)
        device = Path(loop_devices.attach(file, block_size=SECTOR, name=file.name, discard=True).path)
        group = VolumeGroup(f"moorings_{file.stem.rpartition('@')[2]}", self._lock_file, device)
        if refusals := physical_volumes.add(group, [device]):
            raise StorageError(refusals[0])
        return group
