"""One backup of a cluster, by the command or the schedule: the store, and then each namespace's claims as one set."""

from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass
from functools import partial

from moorings_core.base.terminal.plans import counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.client.resources import BACKUP_REPOSITORIES, NAMESPACES, PERSISTENT_VOLUME_CLAIMS
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed, listing
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, Invalid, NotFound
from moorings_core.ports.objects import Object, is_deleting, name_of
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.backup_sets import back_up_set
from moorings_core.volumes.commands.repositories import BackupError
from moorings_core.volumes.copier.backups.job import JobFailed, Repository
from moorings_core.volumes.volume_backups import BackupEntry

from . import failed_runs
from .archive import Archive
from .backup_turn import Turn
from .claim_sets import ClaimSet, claim_sets, unreachable_claims
from .journal import NAMESPACE
from .original import lineage_of
from .repository import LOCK_SECONDS, ClusterBackup, ClusterRepository, expired


@dataclass(frozen=True, slots=True)
class BackupOptions:
    """excluded: NAMESPACE or NAMESPACE/CLAIM. keep: how many backups stay; 0 for all. sample_percent: see `VolumeBackup`."""

    live: bool = False
    excluded: Collection[str] = ()
    keep: int = 0
    max_pause: int | None = None
    sample_percent: int = 0


class BackupHasGaps(StepFailed):
    """A backup was written, but lacks the data of some claims."""

    def __init__(self, backup: ClusterBackup, reasons: dict[str, str]) -> None:
        gaps = listing(f"the backup {backup.id[:8]} lacks the data of these claims", [f"{name}: {why}" for name, why in reasons.items()])
        super().__init__(f"{gaps}\nA restore takes them from earlier backups. To leave one out for good, exclude it")
        self.backup = backup


async def open_connected(
    client: Client, connection: Object, open_repository: Callable[[Repository], ClusterRepository]
) -> tuple[Object, ClusterRepository]:
    """Open or create a BackupRepository's repository. Nodes receive its ID, so one that lacks the directory does not start another."""
    settings = await repositories.stored_settings(client, connection)
    repository = open_repository(settings)
    identity = await in_thread(repository.identity)
    if settings.id not in ("", identity):
        advice = f"mount it, or run `kubectl -n {NAMESPACE} delete backuprepository {name_of(connection)}` to start a new one"
        raise Refused(f"{settings.url} on this machine is not the repository that the cluster has used: {advice}")
    status = {"status": {"id": identity or await in_thread(repository.create)}}
    return await client.patch(BACKUP_REPOSITORIES, name_of(connection), NAMESPACE, status, subresource="status"), repository


class BackupRun:
    """connection: the repository's BackupRepository."""

    def __init__(self, turn: Turn, connection: Object, repository: ClusterRepository, options: BackupOptions) -> None:
        self._turn = turn
        self._client = turn.client
        self._connection = connection
        self._repository = repository
        self._options = options
        self._volumes: list[BackupEntry] = []
        self._gaps: dict[str, str] = {}

    async def run(self, read_store: Callable[[], Awaitable[bytes]], server: str) -> ClusterBackup:
        """Return the backup once it has been read back. server: the URL of the API. Raises BackupHasGaps, MooringsError."""
        repository = self._repository
        with step("objects and keys"):
            store = await read_store()
            archive = await Archive.open(store)
        cluster = lineage_of(archive)
        if self._turn.follows_failure:  # first, because its data may have filled the repository
            await self._delete(cluster, (), prunes=True)
        await self._back_up_volumes(archive, cluster)
        await self._turn.confirm()
        with step(f"writing to {repository.url}"):
            write = partial(repository.write, store, archive.config.name, cluster, server, self._volumes, sorted(self._gaps))
            backup = await in_thread(partial(self._read_back, await in_thread(write), store))
        if not self._gaps:
            self._turn.backup = f"{backup.id[:8]} in {repository.url}"
        keep = self._options.keep
        await self._delete(cluster, expired(await in_thread(repository.backups), backup, keep) if keep else ())
        if self._gaps:
            raise BackupHasGaps(backup, self._gaps)
        self._turn.problem = ""
        return backup

    async def _back_up_volumes(self, archive: Archive, cluster: str) -> None:
        excluded = self._options.excluded
        for name, reason in unreachable_claims(archive).items():
            if name not in excluded and name.partition("/")[0] not in excluded:
                self._gaps[name] = reason
        await for_all("backing up volumes", claim_sets(archive, [*excluded, *self._gaps]), partial(self._back_up_set, cluster))

    async def _back_up_set(self, cluster: str, claims: ClaimSet) -> None:
        options = self._options
        try:
            entries = await back_up_set(
                self._client,
                self._connection,
                claims.namespace,
                claims.names,
                live=options.live,
                max_pause=options.max_pause,
                is_whole=claims.is_whole,
                set_id=failed_runs.new_set_id(cluster),
                sample_percent=options.sample_percent,
            )
        except (BackupError, Forbidden, Invalid, NotFound) as error:
            lasting = await self._lasting_claims(claims.namespace)
            self._gaps |= {f"{claims.namespace}/{name}": str(error) for name in claims.names if name in lasting}
        else:
            self._volumes += entries

    async def _lasting_claims(self, namespace: str) -> set[str]:
        try:
            if is_deleting(await self._client.get(NAMESPACES, namespace)):
                return set()
        except NotFound:
            return set()
        present = (await self._client.list(PERSISTENT_VOLUME_CLAIMS, namespace)).items
        return {name_of(claim) for claim in present if not is_deleting(claim)}

    def _read_back(self, backup_id: str, store: bytes) -> ClusterBackup:
        repository = self._repository
        backup = next((each for each in repository.backups() if each.id == backup_id), None)
        if backup is None or not backup.is_whole or repository.read(backup_id) != store:
            advice = f"{repository.url} has to be the same here and on all nodes"
            raise StepFailed(f"the new backup is incomplete when it is read back: {advice}")
        return backup

    async def _delete(self, cluster: str, surplus: Collection[ClusterBackup], *, prunes: bool = False) -> None:
        """Delete some backups, and what failed runs have left. A lost node's lock lasts 30 minutes, so one deletion may be put off."""
        backups, entries = await in_thread(self._repository.contents)
        abandoned = failed_runs.abandoned(entries, (entry for backup in backups for entry in backup.volumes), cluster)
        if surplus:
            say(f"deleting {counted(len(surplus), 'earlier backup')}")
        if abandoned:
            say(f"deleting {counted(len(abandoned), 'backup')} of volumes that failed runs have left")
        if surplus or abandoned or prunes:
            await self._turn.confirm()
            is_overdue = len(surplus) > 1
            try:
                await in_thread(partial(self._repository.delete, surplus, abandoned, LOCK_SECONDS if is_overdue else 0))
            except JobFailed as error:
                if is_overdue or error.reason != "RepositoryLocked":
                    raise
                say("warning: a later backup frees the space, because another task, or one that has died, holds a lock in the repository")
