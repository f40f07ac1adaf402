"""Gives a cluster the password and the keys of the repository that its schedule of backups names."""

from moorings_core.ports.client import Client
from moorings_core.volumes.cluster_backups import NAMESPACE
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.volume_backups import RELAY_SECRET, is_relayed

from .cluster_text import ClusterFile, repository_url, schedule_password_file


async def connect_schedule(file: ClusterFile, client: Client, bucket: str) -> None:
    """Create the BackupRepository unless it exists. A password that is generated is saved on this machine. Raises MooringsError.

    bucket: the cluster's own, or "".
    """
    schedule = file.config.server.cluster_backups
    url = repository_url(schedule, bucket)
    for repository in await repositories.repositories_of(client, NAMESPACE):
        needs_relay = schedule.server_identity and repository["spec"]["url"] == url
        if is_relayed(repository) != needs_relay:
            await repositories.disconnect(client, repository)
    if not url:
        return
    secret = RELAY_SECRET.name if schedule.server_identity else ""
    address = repositories.Address(url, schedule.endpoint, password_file=schedule_password_file(file), credentials_secret=secret)
    await repositories.connect(client, NAMESPACE, address, may_create=True)
