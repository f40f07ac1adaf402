"""Jobs on a repository as a whole: sealing a set, retention, deletion, verification and listing."""

from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.limits import MAX_LISTED_BACKUPS
from moorings_core.ports.objects import Object
from moorings_core.volumes.volume_backups import OK

from . import catalog, integrity, retention
from .inventory import Inventory
from .job import JobFailed
from .restic import PARTLY_DONE, Call
from .session import BACKUP_LOCK_SECONDS, PRUNE_LOCK_SECONDS, Session


def seal(session: Session, name: str, members: list[str], keep: dict[str, int]) -> Object:
    """Record that some backups are complete and of one instant, and apply the retention of their schedule."""
    session.open(is_writable=True)
    session.write_note(catalog.SEAL, {"seal": name}, members)
    return conclude(session, session.inventory(), members, keep)


def conclude(session: Session, inventory: Inventory, members: Sequence[str], keep: dict[str, int]) -> Object:
    """Confirm that new backups can be restored, and delete what they replace. Return fields of status.mover."""
    if inventory.damaged:  # the new backups may have brought lost data back
        integrity.note_damage(session)
        inventory = session.inventory()
    backups = [backup for backup in map(inventory.find, members) if backup and inventory.state_of(backup) == OK]
    if len(backups) != len(members):
        raise JobFailed("SetIncomplete", "the repository lacks a part of the new backup: a directory has to be the same on every node")
    verdict = retention.Verdict([], [])
    if keep and "schedule-uid" in catalog.tags_of(backups[0]):
        verdict = retention.judge(inventory, backups[0], keep)
    result: Object = {"damaged": len(inventory.damaged - set(verdict.expired))}
    if verdict.former:
        result["former"] = {"count": len(verdict.former), "newest": verdict.former[0]}
    leftovers = inventory.leftovers(verdict.expired, {catalog.tags_of(backup).get("claim-uid", "") for backup in backups})
    if verdict.expired:
        try:
            _expire(session, verdict.expired, leftovers)
        except JobFailed as error:
            result["warning"] = f"old backups were not deleted: {error}"
    elif leftovers:
        with suppress(JobFailed):  # they are not worth waiting for a lock, and the next backup finds them again
            session.run_locked(Call(["forget", *leftovers]), 0)
    return result


def delete_and_list(session: Session, delete: list[str], prefix: str, verify_percent: int | None = None) -> Object:
    """Delete some backups with the data that only they need, or verify the repository. Then list the backups with a prefix."""
    session.open(is_writable=bool(delete) or verify_percent is not None)
    if delete:
        _delete(session, delete)
    if verify_percent is not None:
        _verify(session, prefix, verify_percent)
    inventory = session.inventory()
    entries = inventory.entries(prefix)
    unlisted = max(len(entries) - MAX_LISTED_BACKUPS, 0)
    return {"backups": entries[unlisted:], "unlisted": unlisted, "damaged": len(inventory.damaged)}


def _delete(session: Session, backups: Sequence[str]) -> None:
    inventory = session.inventory()
    if present := [each for each in backups if inventory.find(each)]:
        session.run_locked(Call(["forget", *present, *inventory.leftovers(present, ())]), PRUNE_LOCK_SECONDS)
    if inventory.damaged <= set(backups):  # restic refuses to prune while any snapshot lacks data
        session.run_locked(Call(["prune"]), PRUNE_LOCK_SECONDS)


def _verify(session: Session, prefix: str, percent: int) -> None:
    """Only a check of all data names the broken files of the repository, so it follows when a chosen backup can't be read."""
    inventory = session.inventory()
    unreadable = []
    if prefix:
        unreadable = [entry["id"] for entry in inventory.entries(prefix) if not integrity.is_readable(session, entry["id"])]
        percent = 100 if unreadable else 0
    if integrity.check(session, percent):
        if inventory.damaged:
            integrity.note_damage(session)
    elif not _is_explained(session, percent):
        advice = "back up and verify again; if it stays so, `restic check --read-data` has the details"
        raise JobFailed("ResticFailed", f"the repository fails its check, although no backup is known to lack data: {advice}")
    for backup in unreadable:
        if backup not in session.inventory().damaged and not integrity.is_readable(session, backup):
            raise JobFailed("ResticFailed", f"backup {backup[:8]} can't be read, although no data is missing: try to restore it")


def _is_explained(session: Session, percent: int) -> bool:
    """Whether a failed check has led to damaged backups, or was healed by the repair. Otherwise it could not read everything."""
    return bool(session.inventory().damaged or integrity.check(session, percent) or session.inventory().damaged)


def _expire(session: Session, expired: Sequence[str], leftovers: Sequence[str]) -> None:
    """Delete backups, and then their data.

    `forget --prune` is not used: restic 0.18 exits with 0 if the storage refuses to delete a snapshot, and prunes that snapshot's data
    all the same (cmd/restic/cmd_forget.go). The wait for the lock is long because claims with the same schedule would otherwise
    find the largest one's lock every night, and never lose a backup.
    """
    session.run_locked(Call(["forget", *expired, *leftovers]), BACKUP_LOCK_SECONDS, [PARTLY_DONE])
    inventory = session.inventory()
    refused = sorted(inventory.ids.intersection(expired))
    if len(refused) < len(expired) and not inventory.damaged:
        session.run_locked(Call(["prune"]), BACKUP_LOCK_SECONDS)
    if refused:
        raise JobFailed("AccessDenied", f"the storage has refused to delete {len(refused)} of them, such as {refused[0][:8]}")
