"""The jobs: back up, restore, and delete and list. Each returns fields of status.mover, and can be repeated after an interruption."""

from __future__ import annotations

import errno
import json
import os
import stat
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from moorings_core.component_helpers.volume_backups import PERIODS
from moorings_core.kernel import block_devices, filesystems
from moorings_core.limits import MAX_LISTED_BACKUPS
from moorings_core.ports.objects import Object
from moorings_core.volume_copy.errors import CopyInterrupted

from . import catalog, restored, sandbox
from .job import JobFailed, Repository, Workplace
from .restic import FULL, Call, printable
from .session import Report, Session

BACKUP_LOCK_SECONDS = 2400.0
"""Longer than the 30 minutes after which the lock of a dead node is stale"""
PRUNE_LOCK_SECONDS = 120.0
INCOMPLETE = 3
ORDINARY_ATTRIBUTES = ("user.*", "system.posix_acl_*", "system.nfs4_acl")
TOO_SMALL = "the data does not fit into the new volume: restore with a larger --size, or into another --class"


def run(order: Object, report: Report) -> Object:
    """Do the job of an order. Raises CopyInterrupted, OSError."""
    jobs: dict[str, Callable[..., Object]] = {"backup": back_up, "restore": restore, "request": delete_and_list}
    try:
        session = Session(Repository(**order["repository"]), Workplace(**order["place"]), report)
        return jobs[order["job"]](session, **order["options"]) | {"done": True}
    except JobFailed as error:
        return {"failed": True, "reason": error.reason, "error": str(error)}


def back_up(session: Session, tags: dict[str, str], keep: dict[str, int], *, trust_timestamps: bool) -> Object:
    """Store the volume, unless an earlier attempt has, and apply the retention of its schedule."""
    session.open(is_writable=True, may_create=True)
    own = {"task": tags["task"]}
    if not session.snapshots(own):
        (_back_up_device if tags["mode"] == "Block" else partial(_back_up_files, trust_timestamps=trust_timestamps))(session, tags)
    snapshots = session.snapshots(own)
    if not snapshots:
        raise JobFailed("ResticFailed", "restic has reported success, but the repository does not list the backup")
    if tags["mode"] == "Block":
        _require_whole_device(session, snapshots[-1])
    result: Object = {"backups": [catalog.entry_of(snapshots[-1])]}
    if keep and tags.get("schedule-uid"):
        try:
            _apply_retention(session, {name: tags[name] for name in ("schedule-uid", "namespace", "claim")}, keep)
        except JobFailed as error:
            result["warning"] = f"old backups were not deleted: {error}"
    return result


def restore(session: Session, backup: str, mode: str, *, is_retry: bool, privileged: bool, any_sector_size: bool) -> Object:
    """Write a backup into a new volume. It takes no lock, so read access is enough; restic verifies every block that it loads."""
    session.open(is_writable=False)
    snapshot = next((each for each in session.snapshots({}) if each["id"] == backup), None)
    if snapshot is None:
        raise JobFailed("BackupNotFound", f"the repository has no backup {backup[:8]}: `moorings volume backups` lists them")
    entry = catalog.entry_of(snapshot)
    if entry["volumeMode"] != mode:
        raise JobFailed("VolumeUnfit", f"the backup has the volumeMode {entry['volumeMode']}, and the new claim has {mode}")
    if mode != "Block" and snapshot["paths"] != [sandbox.DATA]:
        raise JobFailed("RestoreFailed", f"backup {backup[:8]} is not of a volume: its only path has to be {sandbox.DATA}")
    index_files = session.index_files()
    try:
        if mode == "Block":
            _restore_device(session, snapshot, any_sector_size=any_sector_size)
            return {"backups": [entry]}
        return {"backups": [entry], **_restore_files(session, backup, is_retry=is_retry, privileged=privileged)}
    except JobFailed as error:
        if error.reason in ("RestoreFailed", "ResticFailed") and not index_files <= session.index_files():
            raise CopyInterrupted("the repository was pruned during the restore") from error
        raise


def delete_and_list(session: Session, delete: list[str], prefix: str) -> Object:
    """Delete some backups with the data that only they need, and list the others whose ID has a prefix."""
    session.open(is_writable=bool(delete))
    if delete:
        if present := [each["id"] for each in session.snapshots({}) if each["id"] in delete]:
            session.run_locked(Call(["forget", *present]), PRUNE_LOCK_SECONDS)
        session.run_locked(Call(["prune"]), PRUNE_LOCK_SECONDS)
    entries = [catalog.entry_of(each) for each in session.snapshots({}) if each["id"].startswith(prefix)]
    return {"backups": entries[-MAX_LISTED_BACKUPS:], "unlisted": max(len(entries) - MAX_LISTED_BACKUPS, 0)}


def _apply_retention(session: Session, tags: dict[str, str], keep: dict[str, int]) -> None:
    """Delete the expired backups among those with some tags, and then their data.

    `forget --prune` is not used: restic 0.18 exits with 0 if the storage refuses to delete a snapshot, and prunes that snapshot's data
    all the same (cmd/restic/cmd_forget.go). The wait for the lock is long because claims with the same schedule would otherwise
    find the largest one's lock every night, and never lose a backup.
    """
    policy = [f"--keep-{period}={keep[period]}" for period in PERIODS if period in keep]
    forget = Call(["forget", "--tag", catalog.selector(tags), "--group-by=", *policy])
    session.run_locked(forget, BACKUP_LOCK_SECONDS, [INCOMPLETE])
    expired = {snapshot["id"] for group in json.loads(forget.last_line or "[]") for snapshot in group.get("remove") or ()}
    if not expired:
        return
    refused = sorted(expired & {snapshot["id"] for snapshot in session.snapshots(tags)})
    if len(refused) < len(expired):
        session.run_locked(Call(["prune"]), BACKUP_LOCK_SECONDS)
    if refused:
        raise JobFailed("AccessDenied", f"the storage has refused to delete {len(refused)} of them, such as {refused[0][:8]}")


def _back_up_files(session: Session, tags: dict[str, str], *, trust_timestamps: bool) -> None:
    def refuse(text: str) -> None:  # before restic saves a snapshot without the file
        if "no such file or directory" not in text:
            raise JobFailed("VolumeUnreadable", f"the volume could not be read: {printable(text)}")

    session.add_volume(is_writable=False)
    arguments = [*_backup_arguments(tags), *([] if trust_timestamps else ["--force"]), sandbox.DATA]
    call = Call(arguments, (*sandbox.READING, "sys_admin"), on_message=partial(_show, session), on_error=refuse)
    try:
        session.run_locked(call, BACKUP_LOCK_SECONDS, [INCOMPLETE])
    except JobFailed as error:
        if error.reason == "VolumeUnreadable" and (incomplete := session.snapshots({"task": tags["task"]})):
            session.run_locked(Call(["forget", *(each["id"] for each in incomplete)]), PRUNE_LOCK_SECONDS)
        raise


def _back_up_device(session: Session, tags: dict[str, str]) -> None:
    with open(session.place.volume, "rb", buffering=0) as device:
        descriptor = device.fileno()
        size = _device_size(descriptor)
        os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)  # direct writers may have left stale pages
        geometry = {"bytes": str(size), "sector": str(block_devices.sector_size(descriptor))}
        arguments = [*_backup_arguments(tags | geometry), "--stdin", "--stdin-filename", catalog.DEVICE_FILE]
        call = Call(arguments, stdin=descriptor, on_message=lambda message: _show(session, message | {"total_bytes": size}))
        session.run_locked(call, BACKUP_LOCK_SECONDS, [INCOMPLETE])


def _require_whole_device(session: Session, snapshot: Object) -> None:
    """restic also saves a snapshot after a read error or an early end of its input. Retention would keep it in place of a good one."""
    stored, size = catalog.entry_of(snapshot)["dataBytes"], catalog.tags_of(snapshot).get("bytes")
    if str(stored) != size:
        session.run_locked(Call(["forget", snapshot["id"]]), BACKUP_LOCK_SECONDS)
        raise JobFailed("VolumeUnreadable", f"{stored} bytes were read from a volume of {size}: it has failed, or was resized meanwhile")


def _backup_arguments(tags: dict[str, str]) -> list[str]:
    return ["backup", f"--host={tags['claim']}.{tags['namespace']}", *catalog.tag_options(tags)]


@dataclass(slots=True)
class _RestoreErrors:
    """Judges restic's errors about single files. Without CAP_MKNOD it can't create devices, and those are left out."""

    omits_devices: bool
    devices: list[str] = field(default_factory=list)

    def __call__(self, text: str) -> None:
        if self.omits_devices and "mknod" in text and text.endswith("operation not permitted"):
            self.devices.append(printable(text))
        elif FULL.search(text):
            raise JobFailed("VolumeFull", f"{TOO_SMALL}: {printable(text)}")
        else:
            raise JobFailed("RestoreFailed", f"a file could not be restored: {printable(text)}")


def _restore_files(session: Session, backup: str, *, is_retry: bool, privileged: bool) -> Object:
    directory = session.add_volume(is_writable=True)
    (restored.clear if is_retry else restored.check_empty)(directory)
    session.report({"begun": True})
    attributes = ["--exclude-xattr=security.selinux"] if privileged else [f"--include-xattr={name}" for name in ORDINARY_ATTRIBUTES]
    errors = _RestoreErrors(omits_devices=not privileged)
    arguments = ["restore", backup, "--no-lock", "--sparse", "--target=/", f"--include={sandbox.DATA}", *attributes]
    call = Call(arguments, sandbox.PRIVILEGED if privileged else sandbox.WRITING, on_message=partial(_show, session), on_error=errors)
    if session.restic.run(call, [1]) and f"There were {len(errors.devices)} errors" not in "".join(call.complaints):
        raise session.restic.failure("".join(call.complaints))
    cleared = restored.finish_files(directory, is_privileged=privileged)
    filesystems.sync(directory)
    if not cleared and not errors.devices:
        return {}
    return {"warning": f"left out without --privileged: {len(errors.devices)} devices, and the setuid or setgid bit of {cleared} files"}


def _restore_device(session: Session, snapshot: Object, *, any_sector_size: bool) -> None:
    tags = catalog.tags_of(snapshot)
    size = int(tags["bytes"]) if tags.get("bytes", "").isdigit() else -1
    with open(session.place.volume, "r+b", buffering=0) as device:
        if _device_size(device.fileno()) < size:
            raise JobFailed("VolumeFull", TOO_SMALL)
        sector = str(block_devices.sector_size(device.fileno()))
        if sector != tags.get("sector") and not any_sector_size:
            change = f"the backup has sectors of {tags.get('sector')} bytes and the new volume of {sector}, which can break its data"
            raise JobFailed("VolumeUnfit", f"{change}: choose another --class, or give --allow-sector-size-change")
        writer = restored.DeviceWriter(device.fileno())
        next_report = 0.0

        def write(data: bytes) -> None:
            nonlocal next_report
            writer.write(data)
            if time.monotonic() > next_report:
                next_report = time.monotonic() + 1
                session.report({"totalBytes": size, "doneBytes": writer.position})

        try:
            session.restic.run(Call(["dump", "--no-lock", snapshot["id"], f"/{catalog.DEVICE_FILE}"], on_data=write))
            writer.finish()
        except OSError as error:
            raise JobFailed("VolumeFull" if error.errno == errno.ENOSPC else "RestoreFailed", f"writing the volume: {error}") from error
    if writer.position != size:
        raise JobFailed("RestoreFailed", f"the backup has {writer.position} bytes, but its volume had {size}")


def _device_size(descriptor: int) -> int:
    if not stat.S_ISBLK(os.fstat(descriptor).st_mode):
        raise OSError("the volume is no longer published as a block device")
    size = os.lseek(descriptor, 0, os.SEEK_END)
    os.lseek(descriptor, 0, os.SEEK_SET)
    return size


def _show(session: Session, message: Object) -> None:
    if message.get("message_type") == "status":
        done = message.get("bytes_done") or message.get("bytes_restored") or 0
        session.report({"totalBytes": min(message.get("total_bytes", 0), 1 << 62), "doneBytes": min(done, 1 << 62), "error": ""})
