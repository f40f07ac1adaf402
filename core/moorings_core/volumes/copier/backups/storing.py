"""The job that stores a volume: in one round, or in a draft while its pods run and a last round while they are paused."""

import os
from dataclasses import dataclass

from moorings_core.kernel import block_devices
from moorings_core.ports.objects import Object
from moorings_core.volumes.copier.errors import CopyInterrupted

from . import catalog, integrity, samples, sandbox, upkeep
from .job import JobFailed
from .restic import OUTAGE_SECONDS, PARTLY_DONE, Call, printable
from .restored import device_size
from .session import BACKUP_LOCK_SECONDS, OPEN_OUTAGE_SECONDS, PRUNE_LOCK_SECONDS, Session

PAUSED_LOCK_SECONDS = 2.0
"""Paused pods wait for another backup to delete its drafts, but not for a prune"""


def back_up(
    session: Session,
    tags: dict[str, str],
    keep: dict[str, int],
    *,
    trust_timestamps: bool,
    checks: bool = True,
    drafts: bool = False,
    sample_percent: int = 0,
) -> Object:
    """Store the volume, unless an earlier attempt has. Without the tag `seal`, also apply the retention of its schedule.

    With the source `paused`, the answer to the report `ready` starts the last round, and the report `cut` ends it.
    """
    session.open(is_writable=True, may_create=True)
    if checks:
        integrity.check(session, sample_percent)
    session.report({"checked": True})
    result: Object = {}
    if "seal" in tags or not (stored := session.snapshots({"task": tags["task"]})):
        root = session.place.volume if tags["mode"] == "Block" else session.add_volume(is_writable=False)
        reader = _Reader(session, root, tags, skips_unchanged=trust_timestamps and not session.inventory().damaged)
        backup_id, result["comparedFiles"] = reader.store(drafts=drafts, compares=bool(sample_percent))
    else:
        backup_id = stored[-1]["id"]
    inventory = session.inventory()
    backup = inventory.find(backup_id)
    if backup is None:
        raise JobFailed("ResticFailed", "restic has reported success, but the repository does not list the backup")
    if tags["mode"] == "Block":
        _require_whole_device(session, backup)
    result["backups"] = [catalog.entry_of(backup)]
    return result if "seal" in tags else result | upkeep.conclude(session, inventory, [backup_id], keep)


@dataclass(slots=True)
class _Reader:
    """Reads one volume with `restic backup`."""

    session: Session
    root: str
    tags: dict[str, str]
    skips_unchanged: bool
    lock_seconds: float = BACKUP_LOCK_SECONDS
    outage_seconds: float = OUTAGE_SECONDS

    def store(self, *, drafts: bool, compares: bool) -> tuple[str, int]:
        """Return the ID of the backup, and how many of its files were compared with the volume."""
        if drafts:
            self.tags = self.tags | {"draft-bytes": str(self._round(catalog.DRAFT).get("data_added_packed", 0))}
            self.lock_seconds, self.outage_seconds = PAUSED_LOCK_SECONDS, OPEN_OUTAGE_SECONDS
        files = samples.choose(self.root) if compares else []
        self.session.report({"ready": True})
        before = samples.fingerprints(self.root, files)
        try:
            backup = self._round(catalog.FORMAT).get("snapshot_id", "")
        except JobFailed as error:
            if drafts and error.reason in ("RepositoryLocked", "RepositoryUnreachable"):
                raise CopyInterrupted(str(error)) from error
            raise
        unchanged = before & samples.fingerprints(self.root, files)
        self.session.report({"cut": True})
        for names, fingerprint in unchanged:
            if not samples.is_restored(self.session, backup, names, fingerprint):
                self.session.run_locked(Call(["forget", backup]), BACKUP_LOCK_SECONDS)
                name = printable("/".join(names)) or "the device"
                raise JobFailed(
                    "SampleDiffers", f"{name} did not come back as it is in the volume: run `moorings volume verify`, then back up again"
                )
        return backup, len(unchanged)

    def _round(self, kind: str) -> Object:
        """Write a snapshot, and return restic's summary."""
        call = self._read_device(kind) if self.tags["mode"] == "Block" else self._read_files(kind)
        return call.summary

    def _read_files(self, kind: str) -> Call:
        session = self.session
        arguments = [*_arguments(self.tags, kind), *([] if self.skips_unchanged else ["--force"]), sandbox.DATA]
        try:
            return self._run(Call(arguments, (*sandbox.READING, "sys_admin"), on_message=session.show, on_error=_refuse))
        except JobFailed as error:
            if (
                error.reason == "VolumeUnreadable"
                and "seal" not in self.tags
                and (partial := session.snapshots({"task": self.tags["task"]}))
            ):
                session.run_locked(Call(["forget", *(each["id"] for each in partial)]), PRUNE_LOCK_SECONDS)
            raise

    def _read_device(self, kind: str) -> Call:
        with open(self.root, "rb", buffering=0) as device:
            descriptor = device.fileno()
            size = device_size(descriptor)
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)  # direct writers may have left stale pages
            geometry = {"bytes": str(size), "sector": str(block_devices.sector_size(descriptor))}
            arguments = [*_arguments(self.tags | geometry, kind), "--stdin", "--stdin-filename", catalog.DEVICE_FILE]
            return self._run(
                Call(arguments, stdin=descriptor, on_message=lambda message: self.session.show(message | {"total_bytes": size}))
            )

    def _run(self, call: Call) -> Call:
        call.outage_seconds = self.outage_seconds
        self.session.run_locked(call, self.lock_seconds, [PARTLY_DONE])
        return call


def _arguments(tags: dict[str, str], kind: str) -> list[str]:
    return ["backup", f"--host={tags['claim']}.{tags['namespace']}", "--tag", catalog.selector(tags, kind)]


def _refuse(path: str, text: str) -> None:
    """End restic before it saves a snapshot without a file."""
    if "no such file or directory" not in text:
        raise JobFailed("VolumeUnreadable", f"the volume could not be read: {printable(text)}")


def _require_whole_device(session: Session, snapshot: Object) -> None:
    """restic also saves a snapshot after a read error or an early end of its input. Retention would keep it in place of a good one."""
    stored, size = catalog.entry_of(snapshot)["dataBytes"], catalog.tags_of(snapshot).get("bytes")
    if str(stored) != size:
        session.run_locked(Call(["forget", snapshot["id"]]), BACKUP_LOCK_SECONDS)
        raise JobFailed("VolumeUnreadable", f"{stored} bytes were read from a volume of {size}: it has failed, or was resized meanwhile")
