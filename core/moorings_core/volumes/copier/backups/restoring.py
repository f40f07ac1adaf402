"""The job that writes a backup into a new volume: all of it, some paths, or what is readable of a damaged one."""

from __future__ import annotations

import errno
import os
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

from moorings_core.kernel import block_devices, filesystems
from moorings_core.ports.objects import Object
from moorings_core.volumes.copier.errors import CopyInterrupted
from moorings_core.volumes.volume_backups import OK

from . import catalog, integrity, restored, sandbox
from .job import JobFailed
from .restic import FULL, Call, printable
from .session import OPEN_OUTAGE_SECONDS, Session

ORDINARY_ATTRIBUTES = ("user.*", "system.posix_acl_*", "system.nfs4_acl")
TOO_SMALL = "the data does not fit into the new volume: restore with a larger --size, or into another --class"
IF_DAMAGED = "`moorings volume verify` finds damaged backups, and --salvage restores what is readable"
UNREADABLE = ("RestoreFailed", "ResticFailed")
LOST_LIST = "moorings-lost-files.txt"


def restore(
    session: Session,
    backup: str,
    mode: str,
    *,
    is_retry: bool,
    privileged: bool,
    any_sector_size: bool,
    paths: Sequence[str] = (),
    salvage: bool = False,
) -> Object:
    """Write a backup into a new volume. It takes no lock, so read access is enough; restic verifies every block that it loads."""
    session.open(is_writable=False, trusts_id=True)
    inventory = session.inventory(OPEN_OUTAGE_SECONDS)
    snapshot = inventory.find(backup)
    if snapshot is None:
        raise JobFailed("BackupNotFound", f"the repository has no backup {backup[:8]}: `moorings volume backups` lists them")
    entry = catalog.entry_of(snapshot, inventory.state_of(snapshot))
    if entry["state"] != OK and not (salvage or paths):
        raise JobFailed("RestoreFailed", f"backup {backup[:8]} is {entry['state']}: --salvage restores what is readable")
    if entry["volumeMode"] != mode:
        raise JobFailed("VolumeUnfit", f"the backup has the volumeMode {entry['volumeMode']}, and the new claim has {mode}")
    if mode != "Block" and snapshot["paths"] != [sandbox.DATA]:
        raise JobFailed("RestoreFailed", f"backup {backup[:8]} is not of a volume: its only path has to be {sandbox.DATA}")
    try:
        if mode == "Block":
            result = _restore_device(session, snapshot, any_sector_size=any_sector_size, salvage=salvage)
        else:
            result = _restore_files(session, backup, paths, _FileErrors(privileged, salvage), is_retry=is_retry)
    except JobFailed as error:
        if error.reason not in UNREADABLE:
            raise
        _require_no_prune(session, backup)
        raise JobFailed(error.reason, f"{error}; {IF_DAMAGED}") from error
    if result.get("lost"):
        _require_no_prune(session, backup)
    return {"backups": [entry], **result}


def _require_no_prune(session: Session, backup: str) -> None:
    if not session.loaded_index_files() <= session.files("index") or backup not in session.files("snapshots"):
        raise CopyInterrupted("the repository was pruned during the restore")


@dataclass(slots=True)
class _FileErrors:
    """Judges restic's errors about single files. Without CAP_MKNOD it can't create devices, and those are left out."""

    privileged: bool
    salvage: bool
    count: int = 0
    devices: int = 0
    unreadable: set[str] = field(default_factory=set)

    def __call__(self, path: str, text: str) -> None:
        self.count += 1
        if not self.privileged and "mknod" in text and text.endswith("operation not permitted"):
            self.devices += 1
        elif FULL.search(text):
            raise JobFailed("VolumeFull", f"{TOO_SMALL}: {printable(text)}")
        elif self.salvage:
            self.unreadable.add(_relative(path))
        else:
            cause = text.removeprefix(f"{path}: ").replace(f"{sandbox.REPOSITORY}/", "the repository's file ")
            raise JobFailed("RestoreFailed", printable(f"{_relative(path)} could not be restored: {cause}"))


def _restore_files(session: Session, backup: str, paths: Sequence[str], errors: _FileErrors, *, is_retry: bool) -> Object:
    directory = session.add_volume(is_writable=True)
    (restored.clear if is_retry else restored.check_empty)(directory)
    session.report({"begun": True})
    skipped = integrity.lost_paths(session, backup) if errors.salvage else []
    if {"/", sandbox.DATA}.intersection(skipped):
        raise JobFailed(
            "BackupLost", f"nothing of backup {backup[:8]} is readable, because its root directory is lost: choose another backup"
        )
    attributes = ["--exclude-xattr=security.selinux"] if errors.privileged else [f"--include-xattr={name}" for name in ORDINARY_ATTRIBUTES]
    arguments = ["restore", backup, "--no-lock", "--sparse", "--target=/", *_selection(session, paths, skipped), *attributes]
    call = Call(arguments, sandbox.PRIVILEGED if errors.privileged else sandbox.WRITING, on_message=session.show, on_error=errors)
    if session.restic.run(call, [1]) and f"There were {errors.count} errors" not in "".join(call.complaints):
        raise session.restic.failure("".join(call.complaints))
    if missing := [path for path in paths if not restored.has_path(directory, path)]:
        raise JobFailed(
            "PathNotFound", f"the backup has no {printable(missing[0])}: paths start at the volume's root, not at its mount point"
        )
    warnings = []
    if lost := sorted({*map(_relative, skipped), *errors.unreadable, *restored.remove_files(directory, errors.unreadable)}):
        restored.write_list(os.path.join(directory, LOST_LIST), lost)
        warnings.append(
            f"{len(lost)} files or directories are lost, such as {printable(lost[0][:200])}; {LOST_LIST} in the volume lists them"
        )
    cleared = restored.finish_files(directory, is_privileged=errors.privileged)
    filesystems.sync(directory)
    if cleared or errors.devices:
        warnings.append(f"left out without --privileged: {errors.devices} devices, and the setuid or setgid bit of {cleared} files")
    return {"warning": "; ".join(warnings), "lost": bool(lost)} if warnings else {}


def _selection(session: Session, paths: Sequence[str], skipped: Sequence[str]) -> list[str]:
    """Return the options that choose files. restic gives up at a file whose data is not in the index, so those are excluded.

    In a file of patterns it expands variables and trims lines. Source: its internal/filter/exclude.go.
    """
    if not skipped:
        return [f"--include={sandbox.DATA}/{_pattern(path)}" for path in paths or [""]]
    lines = (_pattern(path).replace("$", "$$").replace("\n", "[\t-\v]") + "/" for path in skipped)
    content = "\n".join(["/*", f"!{sandbox.DATA}", *lines])
    return [f"--exclude-file={session.share('excluded', os.fsencode(content))}"]


def _pattern(path: str) -> str:
    return re.sub(r"[\\\[\]*?]", r"\\\g<0>", path)


def _relative(path: str) -> str:
    return path.removeprefix(f"{sandbox.DATA}/")


def _restore_device(session: Session, snapshot: Object, *, any_sector_size: bool, salvage: bool) -> Object:
    tags = catalog.tags_of(snapshot)
    size = int(tags["bytes"]) if tags.get("bytes", "").isdigit() else -1
    with open(session.place.volume, "r+b", buffering=0) as device:
        if restored.device_size(device.fileno()) < size:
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
            session.restic.run(
                Call(["dump", "--no-lock", snapshot["id"], f"/{catalog.DEVICE_FILE}"], on_data=write), [1] if salvage else []
            )
            writer.finish()
        except OSError as error:
            raise JobFailed("VolumeFull" if error.errno == errno.ENOSPC else "RestoreFailed", f"writing the volume: {error}") from error
    if salvage and 0 < writer.position < size:
        return {"warning": f"only the first {writer.position} of {size} bytes are readable", "lost": True}
    if writer.position != size:
        raise JobFailed("RestoreFailed", f"the backup has {writer.position} bytes, but its volume had {size}")
    return {}
