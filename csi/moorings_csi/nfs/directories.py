"""The directory of a volume on a mounted export. No symbolic link is followed. Runs in the process of `worker`.

    .moorings               an empty file: without it, a missing volume may only be on a disk that the server has not mounted
    DIRECTORY/volume.json   shows that the driver made it: {"format": 1, "directory": DIRECTORY, "size": BYTES}, and later its "claim"
    DIRECTORY/data/         what pods mount, so they can't reach the file

volume.json is written first and removed last, so an interrupted call can be repeated.
"""

import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any, TypedDict

from moorings_core.base.descriptors import closing_descriptor

from .tree_removal import remove_tree

RECORD = "volume.json"
DRAFT = "volume.json.tmp"
DATA = "data"
MARK = ".moorings"
FORMAT = 1
MAX_RECORD = 4096


class NotOurs(Exception):
    """A directory was not made by the driver, and is left as it is."""


class Listed(TypedDict):
    """A volume in a scan."""

    directory: str
    size: int
    created: float
    claim: dict[str, str]


def create(export: int, name: str, size: int) -> int:
    """Make a volume's directory unless it exists, and return the size that it was made with. Raises NotOurs, OSError."""
    _mark(export)
    with suppress(FileExistsError):
        os.mkdir(name, dir_fd=export)
    with _opened(export, name) as directory:
        recorded = _recorded_size(directory, name)
        if recorded is None:
            _write_record(directory, {"format": FORMAT, "directory": name, "size": size, "created": int(time.time())})
        with suppress(FileExistsError):
            os.mkdir(DATA, dir_fd=directory)
        with _opened(directory, DATA) as data:
            if not os.listdir(data):
                os.fchmod(data, 0o777)  # pods run as any user
    return size if recorded is None else recorded


def size_of(export: int, name: str) -> int | None:
    """Return the size that a volume was made with, or None if it does not exist. Raises NotOurs, OSError."""
    with suppress(FileNotFoundError), _opened(export, name) as directory:
        return _recorded_size(directory, name)
    return None


def amend(export: int, name: str, changes: dict[str, Any]) -> int | None:
    """Change fields of a volume's record. Return its size, or None if it does not exist. Raises NotOurs, OSError."""
    with suppress(FileNotFoundError), _opened(export, name) as directory:
        if record := _read_record(directory, name):
            if record | changes != record:
                _write_record(directory, record | changes)
            return int(record["size"])
    return None


def scan(export: int) -> list[Listed]:
    """Return the volumes on an export. Raises NotOurs for a damaged record, OSError."""
    volumes = []
    for name in sorted(os.listdir(export)):
        if not name.startswith(("pvc-", "vol-")) or not _has_record(export, name):
            continue  # other provisioners name their directories alike
        with suppress(FileNotFoundError), _opened(export, name) as directory:
            if (record := _read_record(directory, name)) and DATA in os.listdir(directory):
                size = max(record["size"], record.get("grown", 0))
                volumes.append(Listed(directory=name, size=size, created=record.get("created", 0), claim=record.get("claim", {})))
    return volumes


def _has_record(export: int, name: str) -> bool:
    try:
        os.lstat(f"{name}/{RECORD}", dir_fd=export)
    except (FileNotFoundError, NotADirectoryError, PermissionError):
        return False
    return True


def delete(export: int, name: str) -> None:
    """Remove a volume's directory with its data. Raises NotOurs, OSError."""
    entries = os.listdir(export)
    if name not in entries:
        if MARK in entries:
            return
        raise NotOurs(
            f"neither {name} nor the file {MARK} is there. Check that the server's disk is mounted, or create an empty {MARK} if the "
            "volumes are permanently gone"
        )
    with _opened(export, name) as directory:
        _recorded_size(directory, name)
        if others := set(os.listdir(directory)) - {RECORD, DRAFT, DATA}:
            raise NotOurs(f"{name} contains {min(others)!r} in addition to the volume's data: move it elsewhere")
        remove_tree(directory, DATA)
        for file in (DRAFT, RECORD):
            with suppress(FileNotFoundError):
                os.unlink(file, dir_fd=directory)
    os.rmdir(name, dir_fd=export)
    _mark(export)  # for a repeated call, if the volumes were copied here without it


def _mark(export: int) -> None:
    with suppress(FileExistsError):
        os.close(os.open(MARK, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644, dir_fd=export))


@contextmanager
def _opened(parent: int, name: str) -> Iterator[int]:
    try:
        descriptor = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
    except NotADirectoryError:
        raise NotOurs(f"{name} is a symbolic link or a file, not a directory") from None
    with closing_descriptor(descriptor):
        yield descriptor


def _recorded_size(directory: int, name: str) -> int | None:
    record = _read_record(directory, name)
    return record["size"] if record else None


def _read_record(directory: int, name: str) -> dict[str, Any] | None:
    """Return None for a directory that holds nothing yet. Raises NotOurs."""
    entries = set(os.listdir(directory))
    if not entries - {DRAFT}:
        return None
    if RECORD not in entries:
        raise NotOurs(f"{name} has no {RECORD}, so moorings did not create it")
    with open(os.open(RECORD, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=directory), "rb") as file:
        content = file.read(MAX_RECORD)
    with suppress(ValueError, TypeError, KeyError):
        record = json.loads(content)
        if (record["format"], record["directory"]) == (FORMAT, name):
            return {**record, "size": int(record["size"])}
    raise NotOurs(f"{name}/{RECORD} is damaged, belongs to another volume, or was written by a later release")


def _write_record(directory: int, record: dict[str, Any]) -> None:
    with suppress(FileNotFoundError):
        os.unlink(DRAFT, dir_fd=directory)
    with open(os.open(DRAFT, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644, dir_fd=directory), "w") as file:
        json.dump(record, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(DRAFT, RECORD, src_dir_fd=directory, dst_dir_fd=directory)
