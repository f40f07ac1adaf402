"""The journal of volumes and snapshots: one JSON file for each record, replaced atomically and durably.

A record says what is being done before it is done, so that a driver killed at any instruction knows at its next start what to
undo or finish. The listing of data files is evidence, never truth. A record that can't be read costs its own volume alone: what is asked
about it is refused, as whether there is such a volume is not known.
"""

import errno
import json
import os
from collections.abc import Iterator
from dataclasses import asdict, fields
from pathlib import Path
from typing import Any, Generic, Protocol, TypeVar

from moorings_core.base.atomic_files import sync_directory
from moorings_core.base.log import get_logger

from .errors import DamagedRecord

log = get_logger(__name__)


class HasId(Protocol):
    """A dataclass that is kept under its id."""

    @property
    def id(self) -> str:
        """The name of the record's file."""


RecordType = TypeVar("RecordType", bound=HasId)


class Journal(Generic[RecordType]):
    """The records of one kind. `owned`: no other process writes them, so they are kept in memory, too."""

    def __init__(self, directory: Path, kind: type[RecordType], *, owned: bool = True) -> None:
        self._directory, self._kind = directory, kind
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._records: dict[str, RecordType] | None = None
        self.damaged: set[str] = set()
        """The ids of records that can't be read"""
        if owned:
            for leftover in directory.glob("*.tmp"):
                leftover.unlink()
            self._records = dict(self._stored())

    def __iter__(self) -> Iterator[RecordType]:
        records = dict(self._stored()) if self._records is None else self._records
        return iter(list(records.values()))

    def get(self, record_id: str) -> RecordType | None:
        """Return a record, or None. Raises DamagedRecord."""
        path = self._path(record_id)
        if self._records is not None and record_id not in self.damaged:
            return self._records.get(record_id)
        return self._read(path) if path.exists() else None

    def put(self, record: RecordType) -> RecordType:
        """Make a record durable and return it."""
        path = self._path(record.id)
        temporary = path.with_suffix(".tmp")
        content: Any = record
        with temporary.open("w") as file:
            json.dump(asdict(content), file)
            file.flush()
            os.fsync(file.fileno())
        temporary.rename(path)
        sync_directory(self._directory)
        if self._records is not None:
            self._records[record.id] = record
        return record

    def put_unless_full(self, record: RecordType) -> None:
        """Note a deletion, which must work on a full disk, too. Without the note the caller's retry finishes an interrupted one."""
        try:
            self.put(record)
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            self._path(record.id).with_suffix(".tmp").unlink(missing_ok=True)

    def drop(self, record_id: str) -> None:
        """Forget a record durably."""
        path = self._path(record_id)
        if path.exists():
            path.unlink()
            sync_directory(self._directory)
        if self._records is not None:
            self._records.pop(record_id, None)
        self.damaged.discard(record_id)

    def _path(self, record_id: str) -> Path:
        return self._directory / f"{record_id}.json"

    def _stored(self) -> Iterator[tuple[str, RecordType]]:
        for path in self._directory.glob("*.json"):
            try:
                yield path.stem, self._read(path)
            except DamagedRecord as error:
                if path.stem not in self.damaged:
                    log.error("reading a record failed", file=str(path), error=str(error))
                self.damaged.add(path.stem)

    def _read(self, path: Path) -> RecordType:
        """Return what a file says, without fields that only later releases know. Raises DamagedRecord."""
        try:
            content = json.loads(path.read_text())
            kind: Any = self._kind
            known = {field.name for field in fields(kind)}
            record: RecordType = kind(**{name: value for name, value in content.items() if name in known})
        except (ValueError, TypeError, AttributeError) as error:
            text = f"{path} can't be read ({error}): restore it, or remove it and the data that it describes, then start the driver again"
            raise DamagedRecord(text) from error
        return record
