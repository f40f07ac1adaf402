"""`moorings cluster backup`: the store, and then each namespace's claims as one set."""

from __future__ import annotations

import base64
import shlex
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from moorings_core.base.limits import MAX_BACKUP_SET_CLAIMS
from moorings_core.base.terminal.plan_review import announce
from moorings_core.base.terminal.plans import counted
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.client.resources import BACKUP_REPOSITORIES, PERSISTENT_VOLUME_CLAIMS
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import NotCreated, Refused, StepFailed
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.clusters.lifecycle.session import Options, Session, open_session
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SERVER
from moorings_core.ports.objects import Key, Object, key_of, name_of
from moorings_core.volumes.backup_sets import claims_of_namespace
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.backup_sets import back_up_set
from moorings_core.volumes.commands.repositories import Address
from moorings_core.volumes.copier.backups.job import JobFailed
from moorings_core.volumes.volume_backups import BackupEntry

from .archive import Archive
from .claims import companions_of
from .journal import NAMESPACE
from .original import lineage_of
from .repository import ClusterBackup, ClusterRepository, expired
from .sources import open_repository


@dataclass(frozen=True, slots=True)
class BackupOptions:
    """excluded: NAMESPACE or NAMESPACE/CLAIM. keep: how many backups stay; 0 for all."""

    live: bool = False
    excluded: Collection[str] = ()
    keep: int = 0
    max_pause: int | None = None


@dataclass(frozen=True, slots=True)
class ClaimSet:
    """is_whole: these are all claims of the namespace."""

    namespace: str
    names: Sequence[str]
    is_whole: bool


async def back_up(file: ClusterFile, address: Address, options: BackupOptions, seconds: float) -> ClusterBackup:
    """Return the backup once it has been read back from the repository. Raises MooringsError."""
    async with open_session(file, Options(timeout=seconds)) as session:
        server = await _running_server(session)
        api, client = await session.open_api(server)
        announce(f"cluster {file.config.name}", api.url)
        connection, repository = await _connect(session, client, address)
        with step("objects and keys"):
            store = await _read_store(server)
            archive = await Archive.open(store)
            sets = claim_sets(archive, options.excluded)
        volumes: list[BackupEntry] = []

        async def back_up_claims(claims: ClaimSet) -> None:
            entries = await back_up_set(
                client, connection, claims.namespace, claims.names, live=options.live, max_pause=options.max_pause, is_whole=claims.is_whole
            )
            volumes.extend(entries)

        try:
            await for_all("backing up volumes", sets, back_up_claims)
        except StepFailed as error:
            raise StepFailed(f"{error}\nThe cluster has no new backup. --exclude leaves out a namespace or claim") from None
        with step(f"writing to {repository.url}"):
            backup_id = await in_thread(partial(repository.write, store, file.config.name, lineage_of(archive), api.url, volumes))
            return await in_thread(partial(_confirm, repository, backup_id, store, options.keep))


def claim_sets(archive: Archive, excluded: Collection[str]) -> dict[str, ClaimSet]:
    """Return a set for each namespace, by a title. One with too many claims is divided by pods."""
    by_namespace = defaultdict[str, list[Object]](list)
    for claim in archive.all(PERSISTENT_VOLUME_CLAIMS):
        by_namespace[key_of(claim).namespace].append(claim)
    for name in sorted(set(excluded).difference(by_namespace, map(str, archive.by_key(PERSISTENT_VOLUME_CLAIMS)))):
        say(f"warning: --exclude {name} matches no claim")
    companions = companions_of(archive)
    sets: dict[str, ClaimSet] = {}
    for namespace in sorted(by_namespace.keys() - set(excluded)):
        lasting = claims_of_namespace(by_namespace[namespace])
        names = [name for name in lasting if f"{namespace}/{name}" not in excluded]
        if len(names) > MAX_BACKUP_SET_CLAIMS:
            say(f"warning: {namespace} has more than {MAX_BACKUP_SET_CLAIMS} claims, so each pod's are taken at their own instant")
            groups = _groups(namespace, names, companions)
            sets |= {f"{namespace}/{group[0]}": ClaimSet(namespace, group, is_whole=False) for group in groups}
        elif names:
            sets[namespace] = ClaimSet(namespace, names, is_whole=names == lasting)
    return sets


def _groups(namespace: str, names: Iterable[str], companions: Mapping[Key, set[str]]) -> list[list[str]]:
    remaining = set(names)
    groups = []
    while remaining:
        group = [remaining.pop()]
        for name in group:
            joined = companions.get(Key(namespace, name), set()) & remaining
            remaining -= joined
            group.extend(joined)
        groups.append(sorted(group))
    return sorted(groups)


async def _running_server(session: Session) -> Host:
    targets = session.listed_targets()
    if cloud := session.cloud:
        targets = list(map(cloud.target, (await in_thread(cloud.plan)).running))
    if not targets:
        raise NotCreated.of(session.config.name, session.file.path)
    survey = await session.survey([target for target in targets if SERVER in target.roles])
    for host in survey.hosts:
        if "server" in host.facts.active and host.facts.membership and host.facts.membership.uid == session.uid:
            host.addresses = tuple(host.facts.membership.addresses)
            return host
    reasons = "".join(f"\n  {target.title}: {reason}" for target, reason in survey.unreachable)
    raise Refused(f"no server of {session.config.name} runs: see `moorings cluster status -f {session.file.path}`{reasons}")


async def _connect(session: Session, client: Client, address: Address) -> tuple[Object, ClusterRepository]:
    """This machine creates the repository. Nodes are told its ID, so one that lacks the directory does not start another."""
    start = time.time()
    connection = await repositories.connect(client, NAMESPACE, address, may_create=True)
    try:
        settings = await repositories.stored_settings(client, connection)
        repository = open_repository(session.file, settings, session.directory)
        identity = await in_thread(repository.identity)
        if settings.id not in ("", identity):
            advice = f"mount it, or run `kubectl -n {NAMESPACE} delete backuprepository {name_of(connection)}` to start a new one"
            raise Refused(f"{settings.url} on this machine is not the repository that the cluster has used: {advice}")
        identity = identity or await in_thread(repository.create)
    except MooringsError as error:
        if isinstance(error, JobFailed) and error.reason == "WrongPassword":
            repositories.discard_generated_password(connection, start)
        await repositories.disconnect_unopened(client, connection)
        raise
    status = {"status": {"id": identity}}
    return await client.patch(BACKUP_REPOSITORIES, name_of(connection), NAMESPACE, status, subresource="status"), repository


async def _read_store(server: Host) -> bytes:
    script = f"""\
directory=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$directory"' EXIT
{shlex.quote(server.moorings("server"))} backup "$directory/store" >&2
base64 "$directory/store"
"""
    return base64.b64decode(await server.connection.read(script))


def _confirm(repository: ClusterRepository, backup_id: str, store: bytes, keep: int) -> ClusterBackup:
    backups = repository.backups()
    backup = next((each for each in backups if each.id == backup_id), None)
    if backup is None or not backup.is_whole or repository.read(backup_id) != store:
        raise StepFailed(f"the new backup is incomplete when it is read back: {repository.url} has to be the same here and on all nodes")
    if keep and (surplus := expired(backups, backup, keep)):
        say(f"deleting {counted(len(surplus), 'earlier backup')}")
        repository.delete(surplus)
    return backup
