"""A small file system that a test makes, fills and gives room again. Needs root."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import programs


class SmallDisk:
    """A tmpfs of its own on `path`."""

    def __init__(self, path: Path) -> None:
        self.path, self._ballast = path, path / "ballast"

    def fill(self) -> None:
        """Leave no room."""
        with self._ballast.open("ab", buffering=0) as file:
            for size in (1 << 20, 4096):
                try:
                    while True:
                        file.write(bytes(size))
                except OSError:
                    continue

    def make_room(self) -> None:
        """Take away what filled it."""
        self._ballast.unlink()


@contextmanager
def small_disk(path: Path, size: str) -> Iterator[SmallDisk]:
    """Mount a small file system on path, and take it away at the end. size: as in mount's options, "64m"."""
    path.mkdir(parents=True, exist_ok=True)
    command = ["mount", "-t", "tmpfs", "-o", f"size={size}", f"moorings-test-{os.getpid()}", str(path)]
    programs.run(command, timeout=programs.GENEROUS_SECONDS)
    try:
        yield SmallDisk(path)
    finally:
        programs.run(["umount", "--lazy", path], timeout=programs.GENEROUS_SECONDS)
