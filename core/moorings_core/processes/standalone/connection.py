"""How a standalone backend reaches its cluster, and what it reads from its Node."""

import asyncio
from pathlib import Path

from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client import kubeconfig as kubeconfigs
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client, ClientOptions
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object

log = get_logger(__name__)
RETRY_SECONDS = 1.0


def connect(kubeconfig: Path | None, user_agent: str) -> HttpClient:
    """Return a client for a kubeconfig, or for the pod's service account. Raises KubeconfigError."""
    return HttpClient(kubeconfigs.load(kubeconfig) if kubeconfig else kubeconfigs.in_pod(), options=ClientOptions(user_agent))


def internal_addresses(node: Object | None) -> tuple[str, ...]:
    """Return a Node's InternalIPs, IPv4 first."""
    return tuple(sorted(internal_ips(node or {}), key=lambda text: ":" in text))


async def wait_for_addresses(client: Client, name: str) -> tuple[str, ...]:
    """Return a Node's InternalIPs as soon as it has some."""
    waiting = RepeatFilter(log.info)
    while True:
        try:
            if addresses := internal_addresses(await client.get(NODES, name)):
                return addresses
            waiting("waiting for an InternalIP of the Node", node=name)
        except (ApiError, OSError) as error:
            waiting("waiting for the Node", node=name, error=str(error))
        await asyncio.sleep(RETRY_SECONDS)
