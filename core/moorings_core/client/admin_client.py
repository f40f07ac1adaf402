"""An administrator's client for the length of one operation."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TypeVar

from moorings_core.config import cluster_map
from moorings_core.config.cluster_file import parse
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError

from .http import HttpClient
from .kubeconfig import files_of
from .resources import CONFIG_MAPS

T = TypeVar("T")


class NoKubeconfig(MooringsError):
    """The kubeconfig is not there."""

    exit_code = 2


def require_kubeconfig(kubeconfig: Path) -> None:
    """Raise NoKubeconfig if neither the file nor any file of the list exists."""
    if not files_of(kubeconfig):
        raise NoKubeconfig(f"{kubeconfig} does not exist: run this on a server, or give --kubeconfig")


def with_client(kubeconfig: Path, work: Callable[[HttpClient], Awaitable[T]]) -> T:
    """Return what work returns. Raises NoKubeconfig, KubeconfigError, and what it raises."""
    require_kubeconfig(kubeconfig)
    return asyncio.run(connected(kubeconfig, work))


async def connected(kubeconfig: Path, work: Callable[[HttpClient], Awaitable[T]]) -> T:
    """Return what work returns, with a client that is closed afterwards. Raises KubeconfigError, and what it raises."""
    async with HttpClient.from_kubeconfig(kubeconfig) as client:
        return await work(client)


async def cluster_config(client: HttpClient) -> ClusterConfig:
    """Return the cluster file as the API has it, without its passwords. Raises ApiError, ConfigError."""
    found = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    return parse(parse_document(found["data"][cluster_map.FILE], "cluster.yaml"))
