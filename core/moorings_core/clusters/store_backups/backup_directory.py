"""A directory as the target of scheduled backups."""

import os
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import atomic_files


@dataclass(frozen=True, slots=True)
class DirectoryTarget:
    """A `ports.backup.BackupTarget`; directory and files are for their owner alone."""

    path: Path

    def names(self) -> list[str]:
        """Return the names of the files."""
        self.path.mkdir(mode=0o700, parents=True, exist_ok=True)
        return os.listdir(self.path)

    def put(self, name: str, content: bytes) -> None:
        """Write a file atomically."""
        atomic_files.write(self.path / name, content)

    def get(self, name: str) -> bytes:
        """Read a file."""
        return (self.path / name).read_bytes()

    def delete(self, name: str) -> None:
        """Delete a file."""
        (self.path / name).unlink(missing_ok=True)
