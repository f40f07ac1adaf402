"""Disks of a cloud as block devices of this machine: files behind loop devices, with the names that udev gives to disks of clouds."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Mapping
from pathlib import Path

from moorings_core.kernel import loop_devices

BY_ID = Path("/dev/disk/by-id")


class Devices:
    """The devices of one test. root: where their files are."""

    def __init__(self, root: Path) -> None:
        self._root, self._links = root, dict[str, int]()
        BY_ID.mkdir(parents=True, exist_ok=True)

    def show(self, name: str, size: int) -> None:
        """Let a disk of so many bytes appear; one that was there before has its data."""
        file = self._root / name
        file.touch()
        os.truncate(file, size)
        (BY_ID / name).symlink_to(loop_devices.attach(file).path)
        self._links[name] = size

    def grow(self, name: str, size: int) -> None:
        """Let a disk have more bytes."""
        os.truncate(self._root / name, size)
        loop_devices.refresh_capacity(os.path.realpath(BY_ID / name))
        self._links[name] = size

    def hide(self, name: str) -> None:
        """Take a disk away."""
        (BY_ID / name).unlink()
        loop_devices.detach(loop_devices.identity(self._root / name))
        del self._links[name]

    def follow(self, wanted: Mapping[str, int]) -> None:
        """Show exactly these disks, by name with their bytes."""
        for name in self._links.keys() - wanted.keys():
            self.hide(name)
        for name, size in wanted.items():
            if name not in self._links:
                self.show(name, size)
            elif self._links[name] != size:
                self.grow(name, size)

    def close(self) -> None:
        """Take all disks away."""
        self.follow({})
        for directory in (BY_ID, BY_ID.parent):
            with contextlib.suppress(OSError):  # it has links of others
                directory.rmdir()
