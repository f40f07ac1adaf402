"""`moorings cluster backup`: reaches a server and the repository from the user's machine."""

import base64
import shlex
import time
from functools import partial

from moorings_core.base.terminal.plan_review import announce
from moorings_core.base.threads import in_thread
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import NotCreated, Refused
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.session import Options, Session, open_session
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SERVER
from moorings_core.ports.objects import Object
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.repositories import Address
from moorings_core.volumes.copier.backups.job import JobFailed

from .backup_run import BackupOptions, BackupRun, open_connected
from .backup_turn import own_turn
from .journal import NAMESPACE
from .repository import ClusterBackup, ClusterRepository
from .sources import as_scheduled, open_repository


async def back_up(file: ClusterFile, address: Address, options: BackupOptions, seconds: float) -> ClusterBackup:
    """Return the backup once it has been read back from the repository. Raises BackupHasGaps, MooringsError."""
    async with open_session(file, Options(timeout=seconds), is_exclusive=False) as session:
        server = await running_server(session)
        api, client = await session.open_api(server)
        announce(f"cluster {file.config.name}", api.url)
        async with own_turn(client) as turn:
            connection, repository = await _connect(session, client, address)
            return await BackupRun(turn, connection, repository, options).run(partial(_read_store, server), api.url)


async def running_server(session: Session) -> Host:
    """Return any server of the cluster that runs. Raises MooringsError."""
    targets = session.listed_targets()
    if cloud := session.cloud:
        targets = cloud.running_targets()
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
    start = time.time()
    address = await in_thread(partial(as_scheduled, session.file, address))
    connection = await repositories.connect(client, NAMESPACE, address, may_create=True)
    try:
        return await open_connected(client, connection, lambda settings: open_repository(session.file, settings, session.directory))
    except MooringsError as error:
        if isinstance(error, JobFailed) and error.reason == "WrongPassword":
            repositories.discard_generated_password(connection, start)
        await repositories.disconnect_unopened(client, connection)
        raise


async def _read_store(server: Host) -> bytes:
    script = f"""\
directory=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$directory"' EXIT
{shlex.quote(server.moorings("server"))} backup "$directory/store" >&2
base64 "$directory/store"
"""
    return base64.b64decode(await server.connection.read(script))
