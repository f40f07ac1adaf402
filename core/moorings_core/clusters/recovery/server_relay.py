"""The relay through which nodes, which have no identity in the cloud, reach the repository of server.clusterBackups.

python -m moorings_core.clusters.recovery.server_relay DATA ADDRESS < cluster.yaml
"""

import asyncio
import base64
import ssl
import sys
from pathlib import Path

from moorings_core.base.addresses import url_host
from moorings_core.base.pki.authority import CA_DAYS, Authority
from moorings_core.client.admin_client import connected
from moorings_core.client.resources import SECRETS
from moorings_core.config import installation, load_text
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import AlreadyExists, MooringsError
from moorings_core.volumes import volume_backups as backups
from moorings_core.volumes.commands.repositories import new_object

from .relay import Relay
from .relayed_access import object_store

PORT = 10269


def serve(config: ClusterConfig, data: Path, address: str) -> None:
    """Serve until the process ends. Each start has new keys, so those in a backup or on a node are soon of no use."""
    url = config.server.cluster_backups.to.rstrip("/")
    authority = Authority.create("moorings backup relay")
    certificate = authority.issue("relay", hosts=[address], days=CA_DAYS)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with anonymous_file("relay.pem", certificate.cert_pem + certificate.key_pem) as path:
        tls.load_cert_chain(path)
    relay = Relay(object_store(config, url), address, PORT, tls)
    values = {
        backups.RELAYED_URL: url,
        backups.RELAY_ADDRESS: f"https://{url_host(address)}:{PORT}",
        backups.RELAY_TOKEN: relay.token,
        backups.AUTHORITY: authority.cert_pem.decode(),
    }
    asyncio.run(connected(data / installation.ADMIN_KUBECONFIG, lambda client: _publish(client, values)))
    relay.serve_forever()


async def _publish(client: Client, values: dict[str, str]) -> None:
    secret = backups.RELAY_SECRET
    data = {key: base64.b64encode(value.encode()).decode() for key, value in values.items()}
    try:
        await client.create(SECRETS, new_object(SECRETS, secret.namespace, secret.name, data=data))
    except AlreadyExists:
        await client.patch(SECRETS, secret.name, secret.namespace, {"data": data})


def main() -> None:
    """Exit with the reason of a failure."""
    try:
        serve(load_text(sys.stdin.buffer.read().decode()), Path(sys.argv[1]), sys.argv[2])
    except (MooringsError, OSError) as error:
        sys.exit(f"the relay for backups, at port {PORT}: {error}")


if __name__ == "__main__":
    main()
