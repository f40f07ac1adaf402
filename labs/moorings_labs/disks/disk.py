"""Where a node's disk is, and the proof that a directory is on it."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems, loop_devices
from moorings_core.ports.errors import MooringsError
from moorings_labs.layout import Layout

MARKER = ".disk"
"""An empty file on every disk: ext4 refuses to open files once it is shut down, but still opens directories. Source: ext4_file_open"""


class DiskError(MooringsError):
    """A node's disk can't be made, mounted or released; the text says what to do."""


@dataclass(frozen=True, slots=True)
class Disk:
    """The disk that a node has, or would have."""

    layout: Layout
    node: str

    @property
    def directory(self) -> Path:
        """Holds the image, and what has to work while the disk does not."""
        return self.layout.disk_directory(self.node)

    @property
    def image(self) -> Path:
        """The file; it has this name only with a complete file system."""
        return self.directory / "disk.img"

    @property
    def mount_point(self) -> Path:
        """The node's directory."""
        return self.layout.node_root(self.node)

    def exists(self) -> bool:
        """Whether the node has a disk."""
        return self.image.exists()

    def loop(self) -> loop_devices.Loop | None:
        """Return the device of the image, if it has one."""
        return loop_devices.find(loop_devices.identity(self.image), self.image.name) if self.exists() else None

    def is_mounted(self) -> bool:
        """Whether the node's directory is on this disk."""
        try:
            return self._is_device(self.mount_point.lstat().st_dev)
        except FileNotFoundError:
            return False

    def has_failed(self) -> bool:
        """Whether the mounted file system is shut down."""
        try:
            os.close(os.open(self.mount_point / MARKER, os.O_RDONLY))
        except OSError as error:
            return error.errno == errno.EIO
        return False

    @contextmanager
    def opened(self) -> Iterator[int]:
        """Yield a descriptor of the disk's root. Raises DiskError if the node's directory is on any other file system."""
        with opened(self.mount_point, os.O_RDONLY | os.O_DIRECTORY) as descriptor:
            if not self._is_device(os.fstat(descriptor).st_dev):
                raise DiskError(f"{self.mount_point} is not on {self.image} and was left alone. Next: moorings up {self.layout.name}")
            yield descriptor

    def sync(self) -> None:
        """Make what was written so far survive a power cut; does nothing for a node without a disk."""
        if self.is_mounted():
            filesystems.sync(self.mount_point)

    def _is_device(self, number: int) -> bool:
        loop = loop_devices.of_number(number)
        return loop is not None and self.exists() and loop.backing == loop_devices.identity(self.image)


def disks_of(layout: Layout) -> list[Disk]:
    """Return the disks of a lab."""
    return [Disk(layout, image.parent.name) for image in sorted(layout.root.glob("disks/*/disk.img"))]
