"""One scheduled backup of the cluster, in a process of its own: it has all objects in memory several times, which the server must not.

python -m moorings_core.clusters.recovery.scheduled_run DATA < cluster.yaml
"""

import asyncio
import sys
import tempfile
from pathlib import Path

from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.config import installation, load_text
from moorings_core.kubernetes.store.store_choice import read_store
from moorings_core.kubernetes.store.verification import verified_archive
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object
from moorings_core.volumes.commands.repositories import repositories_of
from moorings_core.volumes.copier.backups import restic

from .backup_run import BackupOptions, BackupRun, open_connected
from .backup_turn import own_turn
from .journal import NAMESPACE
from .relayed_access import cluster_repository


async def back_up(client: HttpClient, config: ClusterConfig, data: Path, directory: Path) -> None:
    """data: the server's directory. directory: a private one. Raises MooringsError, OSError."""
    schedule = config.server.cluster_backups
    options = BackupOptions(schedule.live, schedule.exclude, schedule.keep, sample_percent=schedule.sample_percent)

    async def store() -> bytes:
        _, page = await read_store(config, data)
        return await verified_archive(page, data / "pki")

    async with own_turn(client) as turn:
        connection = await _connection(client, schedule.to.rstrip("/"))
        opened = await open_connected(client, connection, lambda settings: cluster_repository(config, settings, restic.find(), directory))
        await BackupRun(turn, *opened, options).run(store, client.credentials.server)


async def _connection(client: HttpClient, url: str) -> Object:
    for connection in await repositories_of(client, NAMESPACE):
        if connection["spec"]["url"] == url:
            return connection
    raise Refused(f"the cluster has no password for {url}: run `moorings cluster backup --to {url}` once")


def main() -> None:
    """Exit with the reason of a failure."""
    data = Path(sys.argv[1])
    try:
        config = load_text(sys.stdin.buffer.read().decode())
        with tempfile.TemporaryDirectory(prefix="moorings-backup-") as directory:
            asyncio.run(connected(data / installation.ADMIN_KUBECONFIG, lambda client: back_up(client, config, data, Path(directory))))
    except (MooringsError, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
