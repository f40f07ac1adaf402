"""A cloud's disks and snapshots as sparse files. A disk appears, behind a loop device, only on the machines that it is attached to.

Source of the names: "Use symbolic links to access disks" (Google Cloud); "Map Amazon EBS volumes to NVMe device names".
"""

import os
import threading
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel import loop_devices
from moorings_csi.disks import noise
from moorings_labs.host.volume_loops import CLOUD_DISKS
from moorings_labs.layout import Layout
from moorings_labs.node import node_namespaces
from moorings_labs.platform_record import DAEMON

from .cloud_state import Disk, Instance

BY_ID = "dev/disk/by-id"


class Disks:
    """The files of one lab, named by the disks' ids."""

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._directory = layout.node_root(DAEMON) / CLOUD_DISKS
        self._directory.mkdir(parents=True, exist_ok=True)
        self._lock = threading.Lock()

    def store(self, disks: Mapping[str, Disk]) -> None:
        """Create, copy, grow and delete files. Call it before the API answers, so that a snapshot has no later write. Raises OSError."""
        with self._lock:
            for name, disk in disks.items():
                self._provide(self._directory / name, disk)
            for file in self._directory.iterdir():
                if file.name not in disks:
                    loop_devices.detach(loop_devices.identity(file))
                    file.unlink()

    def show(self, instance: Instance) -> None:
        """Give a running machine the links of exactly its disks. Raises OSError."""
        root = node_namespaces.root_of(self._layout, instance.name)
        if root is None:
            return
        directory = root / BY_ID
        directory.mkdir(exist_ok=True)
        present = set(os.listdir(directory))
        for name in present - instance.devices.keys():
            (directory / name).unlink()
        with self._lock:
            for name in instance.devices.keys() - present:
                (directory / name).symlink_to(loop_devices.attach(self._directory / instance.devices[name]).path)

    def _provide(self, file: Path, disk: Disk) -> None:
        if not file.exists():
            source = self._directory / disk.source if disk.source else None
            partial = file.with_suffix(".partial")
            partial.write_bytes(b"")
            if source and source.exists():
                programs.run(["cp", "--sparse=always", "--reflink=auto", source, partial], timeout=programs.NO_LIMIT)  # a disk of any size
            if disk.has_noise:
                _write_noise(partial, disk.size)
            partial.rename(file)
        if file.stat().st_size < disk.size:
            os.truncate(file, disk.size)
            if loop := loop_devices.find(loop_devices.identity(file)):
                loop_devices.refresh_capacity(loop.path)


def _write_noise(file: Path, size: int) -> None:
    """Fill only the parts by which a driver judges a disk, so that the file stays sparse."""
    with file.open("r+b") as opened:
        for offset, length in noise.extents(size):
            opened.seek(offset)
            opened.write(os.urandom(length))
