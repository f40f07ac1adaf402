"""Connections of one verb to the cluster and to its cloud."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_cloud.controller.component import CloudController
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.config import cluster_map, load_file, load_text
from moorings_core.config.backends import create
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.server import ServerContext


class NothingOutside(MooringsError):
    """The cluster's cloud has no resources of its own outside of the cluster."""

    exit_code = 2


@asynccontextmanager
async def controller_of(kubeconfig: Path, file: Path | None) -> AsyncIterator[CloudController]:
    """Yield the controllers of a cluster's cloud; none of them runs. Raises MooringsError."""
    async with HttpClient.from_kubeconfig(kubeconfig) as client:
        config = load_file(file) if file else await _cluster_file(client)
        controller = await asyncio.to_thread(_made, client, config)
        await client.list(NODES, limit=1)  # the informer would retry a refusal for an hour
        yield controller


def controller_without_cluster(file: Path) -> CloudController:
    """Return the controllers of a cloud whose cluster is gone: nothing can be asked of that. Raises MooringsError."""
    return _made(HttpClient(Credentials("https://cluster.invalid")), load_file(file))


async def _cluster_file(client: Client) -> ClusterConfig:
    return load_text(
        (await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE))["data"][cluster_map.FILE], "configmap kube-system/moorings"
    )


def _made(client: Client, config: ClusterConfig) -> CloudController:
    chosen = config.cloud
    made = create("cloud", chosen.backend, ServerContext(client, config), chosen.parameters)
    if not isinstance(made, CloudController):
        raise NothingOutside(f"the cloud {chosen.backend!r} has no resources outside of the cluster; use --config to choose another cloud")
    return made
