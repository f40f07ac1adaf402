"""Backups: every object at one revision, with the keys and certificates that they need, in one tar file.

`backup.json` says what it is; `objects` holds a length, key, revision and value for each object, as stored: what is encrypted stays so.
A restored store goes on with greater revisions, so clients that watched the old one list again.
"""

from __future__ import annotations

import gzip
import hashlib
import io
import struct
import tarfile
import time
import zlib
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any

import orjson

from moorings_core.base import atomic_files, release
from moorings_core.ports import timestamps
from moorings_core.ports.store import Page, Record, Store, StoreError, StoreEvent

FORMAT = f"moorings-backup/{release.FORMATS['backup']}"
KEYS = "pki"
MARGIN = 1_000_000
"""Revisions that writes after the backup may have used"""
CHUNK = 2000
_HEAD = struct.Struct(">IQI")


class BadBackup(StoreError):
    """The file is not a complete backup."""

    exit_code = 2


class BackupNotWritten(StoreError):
    """A backup could not be written, for example because the disk is full."""


class StoreNotEmpty(StoreError):
    """The store that a backup should be restored to is not empty."""

    exit_code = 2


def save(archive: bytes, path: Path) -> None:
    """Write a backup durably, readable by its owner only. It replaces path after it was read back. Raises BackupNotWritten."""
    try:
        with atomic_files.replacing(path) as file:
            file.write(archive)
            file.flush()
            if Path(file.name).read_bytes() != archive:
                raise OSError("it was read back with other content")
    except OSError as error:
        raise BackupNotWritten(f"no backup was written to {path}, and any existing file is unchanged: {error}") from error


def write(page: Page, keys: Path, file: IO[bytes]) -> None:
    """Write a backup of a store's whole content and of the files in the directory keys."""
    write_with_keys(page, {str(path.relative_to(keys)): path.read_bytes() for path in keys.rglob("*") if path.is_file()}, file)


def write_with_keys(page: Page, keys: Mapping[str, bytes], file: IO[bytes]) -> None:
    """As `write`, with the key files by their relative paths."""
    objects = b"".join(_packed(record) for record in page.records)
    about = {
        "format": FORMAT,
        "revision": page.revision,
        "objects": len(page.records),
        "sha256": hashlib.sha256(objects).hexdigest(),
        "time": timestamps.now(),
    }
    with tarfile.open(fileobj=file, mode="w:gz", compresslevel=3) as archive:
        _add(archive, "backup.json", orjson.dumps(about, option=orjson.OPT_INDENT_2))
        _add(archive, "objects", objects)
        for name, content in sorted(keys.items()):
            _add(archive, f"{KEYS}/{name}", content)


def read(file: IO[bytes]) -> tuple[dict[str, Any], list[StoreEvent], dict[str, bytes]]:
    """Return (the backup's own description, objects by revision, key files by path). Raises BadBackup."""
    try:
        with gzip.GzipFile(fileobj=file, mode="rb") as stream, tarfile.open(fileobj=stream, mode="r:") as archive:
            parts = {member.name: _content(archive, member) for member in archive if member.isfile()}
            stream.read()  # gzip's checksum, the only one that covers the keys, is at the very end
        about: dict[str, Any] = orjson.loads(parts.pop("backup.json"))
        objects = parts.pop("objects")
    except (tarfile.TarError, zlib.error, OSError, EOFError, KeyError, ValueError) as error:
        raise BadBackup(f"not a complete backup: {error}") from error
    if about.get("format") != FORMAT:
        raise BadBackup(f"this is a backup of the format {about.get('format')!r}, not {FORMAT}")
    if hashlib.sha256(objects).hexdigest() != about["sha256"]:
        raise BadBackup("the backup is damaged: its objects do not have the checksum that they were written with")
    keys = {name.removeprefix(f"{KEYS}/"): content for name, content in parts.items() if name.startswith(f"{KEYS}/")}
    if wrong := [name for name in keys if Path(name).is_absolute() or ".." in Path(name).parts]:
        raise BadBackup(f"the backup contains a path outside its directory: {wrong[0]}")
    return about, sorted(_unpacked(objects), key=lambda event: event.revision), keys


async def require_empty(store: Store) -> None:
    """Raise StoreNotEmpty where a store has objects."""
    if (await store.list("", limit=1)).records:
        raise StoreNotEmpty("there are objects in this store already: restore into an empty one")


async def restore(about: dict[str, Any], objects: Sequence[StoreEvent], store: Store) -> None:
    """Put the objects of a backup into an empty store, which is unfinished until they are all there. Raises StoreUnavailable."""
    for start in range(0, len(objects), CHUNK):
        await store.receive(objects[start : start + CHUNK])
    await store.continue_from(about["revision"] + MARGIN)


def _packed(record: Record) -> bytes:
    key = record.key.encode()
    return _HEAD.pack(len(key), record.revision, len(record.value)) + key + record.value


def _unpacked(data: bytes) -> Iterator[StoreEvent]:
    at = 0
    while at < len(data):
        key, revision, value = _HEAD.unpack_from(data, at)
        start = at + _HEAD.size
        yield StoreEvent(data[start : start + key].decode(), data[start + key : start + key + value], revision)
        at = start + key + value


def _add(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    member = tarfile.TarInfo(name)
    member.size, member.mode, member.mtime = len(content), 0o600, int(time.time())
    archive.addfile(member, io.BytesIO(content))


def _content(archive: tarfile.TarFile, member: tarfile.TarInfo) -> bytes:
    found = archive.extractfile(member)
    return found.read() if found else b""
