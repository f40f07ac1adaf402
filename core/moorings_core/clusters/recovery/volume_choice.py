"""Decides where each waiting claim gets its data from. What has survived comes first, because it is newer than any backup. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.claim_records import VolumeState
from moorings_core.base.component_helpers.csi_volumes import identity_of
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, name_of
from moorings_core.volumes.volume_backups import BackupEntry

from .journal import WaitingClaim
from .surviving import FoundVolume

SUPERSEDED = (VolumeState.FORMER, VolumeState.TEMPORARY, VolumeState.FOREIGN)


@dataclass(frozen=True, slots=True)
class StoredVolume:
    """A backup of a claim, and its BackupRepository."""

    entry: BackupEntry
    repository: Object

    def is_of(self, claim: WaitingClaim) -> bool:
        """Whether it is of this very claim. Backups of release 0.3 tell only its name."""
        return self.entry["claimUID"] in ("", claim.uid)


@dataclass(frozen=True, slots=True)
class Choice:
    """With neither a volume nor a backup, the claim starts empty. risk: why that needs the user's consent, or ""."""

    volume: FoundVolume | None = None
    backup: StoredVolume | None = None
    risk: str = ""

    @property
    def instant(self) -> str:
        """Equal for the claims whose data fits together."""
        if self.backup:
            return self.backup.entry["set"] or self.backup.entry["id"]
        return "surviving" if self.volume else ""


class Survivors:
    """The found volumes, for look-up."""

    def __init__(self, volumes: Iterable[FoundVolume]) -> None:
        self.by_identity = {identity_of(volume.manifest): volume for volume in volumes}
        self.by_claim = defaultdict[Key, list[FoundVolume]](list)
        self._former = defaultdict[Key, list[FoundVolume]](list)
        for volume in self.by_identity.values():
            if volume.state == VolumeState.FORMER:
                self._former[volume.claim].append(volume)
            if volume.state == VolumeState.CURRENT:
                self.by_claim[volume.claim].append(volume)

    def left_after(self, claim: Key, own: FoundVolume | None, time: str) -> list[FoundVolume]:
        """Return the volumes that a claim has moved away from, and may have used after a time. own: the one that the backup knows."""
        return [found for found in self._former.get(claim, ()) if found is own or found.created >= time]

    def successors(self, claim: Key, volume: Object | None, since: str) -> list[FoundVolume]:
        """Return the other volumes that a claim of this name got after a time. After a move, that includes an older one."""
        own = self.by_identity.get(identity_of(volume)) if volume else None
        has_moved = own is not None and own.state in SUPERSEDED
        others = [found for found in self.by_claim.get(claim, ()) if found is not own]
        return [found for found in others if has_moved or not found.created or found.created >= since]


def choose(claims: Sequence[WaitingClaim], survivors: Survivors, backups: Mapping[Key, StoredVolume]) -> dict[Key, Choice]:
    """Return a choice for each claim."""
    choices = {claim.key: _choice(claim, survivors, backups.get(claim.key)) for claim in claims}
    for claim in claims:
        choice = choices[claim.key]
        if choice.backup is None or choice.risk:
            continue
        for name in claim.companions:
            companion = choices.get(Key(claim.namespace, name))
            if companion and companion.instant not in ("", choice.instant):
                risk = (
                    f"its backup of {choice.backup.entry['time']} is not of the same instant as the data of {name}, which its pod also uses"
                )
                choices[claim.key] = Choice(backup=choice.backup, risk=risk)
    return choices


def described(volumes: Iterable[FoundVolume]) -> str:
    """Name volumes, so that the user finds them."""
    return ", ".join(f"{name_of(volume.manifest)} (`moorings volume scan` on {volume.host})" for volume in volumes)


def _choice(claim: WaitingClaim, survivors: Survivors, backup: StoredVolume | None) -> Choice:
    own = survivors.by_identity.get(identity_of(claim.volume)) if claim.volume else None
    has_moved = own is not None and own.state in SUPERSEDED
    successors = survivors.successors(claim.key, claim.volume, timestamps.created(claim.volume) if claim.volume else claim.created)
    if len(successors) == 1 and (has_moved or not (own or backup)):
        return Choice(volume=successors[0])
    # A claim that was deleted and created again may be empty, or may hold the latest data.
    risk = f"a later claim of that name had the volume {described(successors)}, which may hold newer data" if successors else ""
    if own and not has_moved:
        return Choice(volume=own, risk=risk)
    if backup and not backup.is_of(claim):
        namesake = f"its only backup, of {backup.entry['time']}, is of another claim of that name, as from before an earlier restore"
        return Choice(backup=backup, risk=risk or namesake)
    if backup:
        if not risk and (former := survivors.left_after(claim.key, own, backup.entry["time"])):
            risk = f"its volume is lost, but {described(former)} is left from before a move, and may hold newer data than its backup"
        return Choice(backup=backup, risk=risk)
    if own:
        return Choice(risk=risk or f"its volume is lost, and has no backup; only {described([own])} is left from before a move")
    return Choice(risk=risk or ("its volume is lost, and has no backup" if claim.had_data else ""))
