"""Formatting of volumes, exactly once: the journal, not the device, records whether a volume has a file system."""

from pathlib import Path

from . import mkfs
from .errors import FailedPrecondition
from .failpoints import failpoint
from .journal import Journal
from .records import FormatRecord, VolumeRecord


class VolumeFilesystems:
    """The recorded file systems of volumes."""

    def __init__(self, journal: Journal[FormatRecord]) -> None:
        self._journal = journal

    def known(self, record: VolumeRecord) -> FormatRecord | None:
        """Return the node's record of a volume's file system, or the file system that the volume was created with."""
        return self._journal.get(record.id) or (FormatRecord(record.id, "formatted", record.born) if record.born else None)

    def prepare(self, record: VolumeRecord, device: Path) -> FormatRecord:
        """Make the file system if none was ever made. Raises FailedPrecondition where something foreign is on the device."""
        known = self.known(record)
        if known is not None and known.state == "formatted":
            return known
        if known is None and not mkfs.is_blank(device):
            raise FailedPrecondition(f"{record.id} was never formatted, yet there is data on it; refusing to overwrite it")
        self._journal.put(FormatRecord(record.id, "formatting", record.size))
        failpoint("format.recorded")
        mkfs.make(record.fs_type, device)
        failpoint("format.made")
        made = self._journal.put(FormatRecord(record.id, "formatted", record.size))
        failpoint("format.done")
        return made

    def grown(self, record: VolumeRecord) -> None:
        """Take note that the file system fills the volume."""
        self._journal.put(FormatRecord(record.id, "formatted", record.size))

    def size(self, record: VolumeRecord) -> int:
        """Return the bytes that the file system was made or grown to."""
        known = self.known(record)
        return known.size if known is not None else 0
