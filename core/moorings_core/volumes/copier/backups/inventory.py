"""What the snapshots of a repository amount to: backups, sets, and leftovers. `catalog` describes the format. Pure."""

from collections.abc import Collection, Iterable
from datetime import timedelta

from moorings_core.ports.objects import Object
from moorings_core.volumes.volume_backups import DAMAGED, INCOMPLETE, OK, BackupEntry

from . import catalog
from .catalog import tags_of

DRAFT_LIFETIME = timedelta(days=7)


class Inventory:
    """Sorts the output of `restic snapshots --json`. Snapshots of other programs are in no list but `ids`."""

    def __init__(self, snapshots: Iterable[Object]) -> None:
        self._snapshots = sorted(snapshots, key=catalog.time_of)
        self.ids: set[str] = {each["id"] for each in self._snapshots}
        self._copies = {
            each["original"]: each["id"]
            for each in self._snapshots
            if "original" in each and each["original"] not in self.ids and "repaired" not in (each.get("tags") or ())
        }
        self._sealed = {tags_of(seal).get("seal", ""): self._members(seal) for seal in self._with(catalog.SEAL)}
        self._damage_notes = sorted(self._with(catalog.DAMAGE), key=_serial)
        self.backups = [each for each in self._with(catalog.FORMAT) if not self._is_superseded(each)]
        self.damaged = catalog.members_of(self._damage_notes[-1]) & self.ids if self._damage_notes else set()

    @property
    def next_serial(self) -> int:
        """The number of the next note on damage."""
        return max(map(_serial, self._damage_notes), default=0) + 1

    @property
    def auxiliary(self) -> set[str]:
        """The IDs of moorings' own snapshots that are not backups."""
        own = self._with(catalog.FORMAT, catalog.DRAFT, catalog.SEAL, catalog.DAMAGE)
        return {each["id"] for each in own} - {each["id"] for each in self.backups}

    def find(self, backup_id: str) -> Object | None:
        """Return the backup with a full ID."""
        return next((each for each in self.backups if each["id"] == backup_id), None)

    def entries(self, prefix: str = "") -> list[BackupEntry]:
        """Return the backups whose ID, or whose set's ID, has a prefix, oldest first."""
        entries = (catalog.entry_of(each, self.state_of(each)) for each in self.backups)
        return [entry for entry in entries if entry["id"].startswith(prefix) or entry["set"].startswith(prefix)]

    def state_of(self, backup: Object) -> str:
        """Return whether a backup can be restored, together with all others of its set."""
        if backup["id"] in self.damaged:
            return DAMAGED
        seal = tags_of(backup).get("seal")
        if seal is None:
            return OK
        members = self._sealed.get(seal)
        return OK if members and members <= self.ids and members.isdisjoint(self.damaged) else INCOMPLETE

    def leftovers(self, deleted: Collection[str], claim_uids: Collection[str]) -> list[str]:
        """Return the snapshots that are of no use once some backups are deleted, including all drafts of some claims."""
        remaining = self.ids - set(deleted)
        seals = [each for each in self._with(catalog.SEAL) if self._members(each).isdisjoint(remaining)]
        rounds = [each for each in self._with(catalog.FORMAT, catalog.DRAFT) if self._is_superseded(each)]
        drafts = [each for each in self._with(catalog.DRAFT) if tags_of(each).get("claim-uid") in claim_uids or self._is_abandoned(each)]
        return sorted({each["id"] for each in (*seals, *rounds, *drafts, *self._damage_notes[:-1])})

    def _is_abandoned(self, draft: Object) -> bool:
        return catalog.time_of(self._snapshots[-1]) - catalog.time_of(draft) > DRAFT_LIFETIME

    def _members(self, seal: Object) -> set[str]:
        """`restic copy` and `restic tag` give a snapshot a new ID, and record the first one."""
        return {self._copies.get(member, member) for member in catalog.members_of(seal)}

    def _with(self, *kinds: str) -> list[Object]:
        return [each for each in self._snapshots if not set(kinds).isdisjoint(each.get("tags") or ())]

    def _is_superseded(self, snapshot: Object) -> bool:
        """Whether its seal names other rounds, which exist. What a user has derived from a backup is never superseded."""
        members = self._sealed.get(tags_of(snapshot).get("seal", "-"))
        return bool(members and members <= self.ids and snapshot["id"] not in members and "original" not in snapshot)


def _serial(note: Object) -> int:
    return catalog.number(tags_of(note), "serial")
