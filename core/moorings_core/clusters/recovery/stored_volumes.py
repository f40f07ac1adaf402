"""Finds the backups of lost volumes: in the cluster's backup, or in the repositories that the restored store knows."""

from collections.abc import Iterable, Mapping, Sequence

from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, key_of
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.backup_listing import list_entries
from moorings_core.volumes.commands.repositories import BackupError

from .journal import NAMESPACE, WaitingClaim
from .sources import Source
from .volume_choice import StoredVolume


async def find_backups(client: Client, source: Source, lost: Sequence[WaitingClaim]) -> dict[Key, StoredVolume]:
    """Return a backup for each of the claims that has one. Raises MooringsError."""
    namespaces = {claim.namespace for claim in lost}
    if not (source.backup and source.address):
        return newest(lost, await _stored_in(client, namespaces | {NAMESPACE})) if lost else {}
    repository = await repositories.connect(client, NAMESPACE, source.address, may_create=False)
    chosen = newest(lost, [StoredVolume(entry, repository) for entry in source.entries])
    try:
        others = newest(lost, await _stored_in(client, namespaces - {NAMESPACE}))
    except StepFailed as error:
        say(f"warning: {error}")
        return chosen
    _warn_of_newer(chosen, others)
    return others | chosen


def newest(claims: Iterable[WaitingClaim], stored: Iterable[StoredVolume]) -> dict[Key, StoredVolume]:
    """Return each claim's newest backup, or else that of another claim of its name. Pure."""
    by_key = {claim.key: claim for claim in claims}
    own = {}
    namesakes = {}
    for volume in sorted(stored, key=lambda volume: volume.entry["time"]):
        claim = by_key.get(Key(volume.entry["namespace"], volume.entry["claim"]))
        if claim is None or key_of(volume.repository).namespace not in (claim.namespace, NAMESPACE):
            continue  # one namespace's users must not supply the data of another
        if volume.is_of(claim):
            own[claim.key] = volume
        elif claim.had_data:
            namesakes[claim.key] = volume
    return namesakes | own


def _warn_of_newer(chosen: Mapping[Key, StoredVolume], others: Mapping[Key, StoredVolume]) -> None:
    """The user has named a backup, perhaps because later ones have bad data."""
    for key in sorted(chosen.keys() & others.keys()):
        entry = others[key].entry
        if entry["time"] > chosen[key].entry["time"]:
            advice = (
                f"`moorings volume restore -n {key.namespace} {(entry['set'] or entry['id'])[:8]}` restores it once the claim is deleted"
            )
            say(f"warning: {key} has a newer backup, of {entry['time']}, which is not used: {advice}")


async def _stored_in(client: Client, namespaces: Iterable[str]) -> list[StoredVolume]:
    stored = []
    for namespace in sorted(namespaces):
        for repository in await repositories.repositories_of(client, namespace):
            try:
                stored += [StoredVolume(entry, repository) for entry in await list_entries(client, repository)]
            except BackupError as error:
                advice = f"Correct that, or delete the BackupRepository {key_of(repository)}"
                raise StepFailed(f"a repository that may have the newest backups can't be read: {error}. {advice}") from None
    return stored
