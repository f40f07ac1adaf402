"""Finds damage in a repository, and takes lost data out of its index, so that the next backup stores that data again.

Source: restic's doc/077_troubleshooting.rst, and cmd/restic/cmd_check.go and cmd_repair_snapshots.go for their output.
"""

import os
import re

from moorings_core.ports.objects import Object

from . import catalog
from .job import JobFailed
from .restic import Call
from .session import BACKUP_LOCK_SECONDS, Session

_SNAPSHOT = re.compile(rb"snapshot ([0-9a-f]{8,64}) of ")
_CHANGED = (b"would save new snapshot", b"would delete empty snapshot")
_LOST = re.compile(rb'  (?:file|dir) "(.*)": (?:removed missing content|replaced with empty directory|not readable)')
_ESCAPE = re.compile(rb"\\(?:x..|u.{4}|U.{8}|.)")


def check(session: Session, percent: int) -> bool:
    """Check the repository's structure, read a part of its data, and repair the index. Return whether it was intact."""
    summary: Object = {}
    reading = [f"--read-data-subset={percent}%"] if percent else []
    call = Call(["check", "--no-lock", *reading], on_message=summary.update)
    if not session.restic.run(call, [1]):
        return True
    try:
        session.run_locked(Call(["repair", "index"]), BACKUP_LOCK_SECONDS)
        if broken := set(summary.get("broken_packs") or ()) & session.files("packs"):
            session.run_locked(Call(["repair", "packs", *broken]), BACKUP_LOCK_SECONDS)
    except JobFailed as error:
        raise JobFailed(error.reason, f"the repository has failed its check, and could not be repaired: {error}") from error
    note_damage(session)
    return False


def note_damage(session: Session) -> None:
    """Record in the repository which backups lack data, so that every listing shows it."""
    short_ids, current = [], ""
    for line in _trial_repair(session):
        if match := _SNAPSHOT.match(line):
            current = match[1].decode()
        elif line in _CHANGED and current:
            short_ids.append(current)
    inventory = session.inventory()
    damaged = {each for each in inventory.ids - inventory.auxiliary if each.startswith(tuple(short_ids))}
    if damaged != inventory.damaged:
        session.write_note(catalog.DAMAGE, {"serial": str(inventory.next_serial)}, damaged)


def lost_paths(session: Session, backup: str) -> list[str]:
    """Return the files and directories of a backup whose data is not in the index."""
    matches = filter(None, map(_LOST.fullmatch, _trial_repair(session, backup)))
    return [os.fsdecode(_ESCAPE.sub(_unescaped, match[1])) for match in matches]


def is_readable(session: Session, backup: str) -> bool:
    """Whether all data of a backup can be loaded and has its checksum."""
    return not session.restic.run(Call(["dump", "--no-lock", backup, "/"], on_data=lambda data: None), [1])


def _trial_repair(session: Session, *backups: str) -> list[bytes]:
    output = bytearray()
    session.restic.run(Call(["repair", "snapshots", "--dry-run", *backups], on_data=output.extend))
    return bytes(output).splitlines()


def _unescaped(escape: re.Match[bytes]) -> bytes:
    """In Go's %q, the escape with an x stands for a byte, and all others for a character."""
    character = escape[0].decode("unicode_escape")
    return character.encode("latin-1" if escape[0].startswith(rb"\x") else "utf-8")
