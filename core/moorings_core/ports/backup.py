"""The backup port stores the files of scheduled backups.

An entry point of the group `moorings.backup`, named as the scheme of `server.backups.to`, has `create(config) -> BackupTarget`.
If it also has `create_in_cloud(config, backend, parameters)`, that is called instead, with the cluster's section `cloud`.
"""

from collections.abc import Sequence
from typing import Protocol


class BackupTarget(Protocol):
    """A place that stores files by name, without directories. All calls block, and fail with `OSError` or `MooringsError`."""

    def names(self) -> Sequence[str]:
        """Return the names of all files, also of those that others have put there."""

    def put(self, name: str, content: bytes) -> None:
        """Store a file durably: whole, or not at all.

        Args:
            name: The file's name within the target.
            content: The file's complete content.
        """

    def get(self, name: str) -> bytes:
        """Return a file's content."""

    def delete(self, name: str) -> None:
        """Delete a file; one that is gone already is no error."""
