"""The backup port stores the files of scheduled backups.

A backend of the port `backup`, named as the scheme of `server.backups.to`, has `create(config) -> BackupTarget`.
If it also has `create_in_cloud(config, backend, parameters)`, that is called instead, with the cluster's section `cloud`.
"""

from collections.abc import Mapping, Sequence
from typing import Protocol, runtime_checkable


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


@runtime_checkable
class ObjectStore(BackupTarget, Protocol):
    """A target that can hold a restic repository. Names may have slashes, and several threads call it at a time.

    The methods below raise `PermissionError` if the caller's credentials are refused.
    """

    def sizes(self, prefix: str) -> Mapping[str, int]:
        """Return the sizes in bytes, by name, of all files whose names begin with a prefix."""

    def read(self, name: str, first: int, last: int | None) -> bytes:
        """Return what a file has of a range of bytes.

        Args:
            name: The file's name within the target.
            first: The offset of the first byte.
            last: The offset of the last byte, or None for the end of the file.

        Raises:
            FileNotFoundError: There is no such file.
        """


def byte_range(first: int, last: int | None) -> str:
    """Return the value of HTTP's header Range for a call of `ObjectStore.read`.

    Args:
        first: The offset of the first byte.
        last: The offset of the last byte, or None for the end of the file.
    """
    return f"bytes={first}-" if last is None else f"bytes={first}-{last}"
