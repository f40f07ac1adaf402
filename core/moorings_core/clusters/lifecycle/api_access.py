"""Reaches a cluster's API from the user's machine: directly, or else through the SSH connection to a server."""

from __future__ import annotations

import asyncio
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.base.addresses import url_host
from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES
from moorings_core.clusters.install import install_wait
from moorings_core.config import installation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import uid_of

from .errors import Refused
from .hosts import Host

SERVER_NAME = "kubernetes"
"""Every server's certificate has it, so any address that leads to a server works"""
DIRECT_SECONDS = 5.0


class ApiAccess:
    """kubeconfig: works while the command runs. url: for the user's kubeconfig. is_direct: whether this machine reaches that."""

    def __init__(self, admin_kubeconfig: str, kubeconfig: Path) -> None:
        self._admin_kubeconfig = admin_kubeconfig
        self.kubeconfig = kubeconfig
        self.url = ""
        self.is_direct = False

    @classmethod
    async def open(cls, config: ClusterConfig, server: Host, uid: str, directory: Path, seconds: float) -> ApiAccess:
        """Return the access once the API answers as this cluster's. Raises MooringsError."""
        text = await server.connection.read(f"cat {installation.SERVER_DATA / installation.ADMIN_KUBECONFIG}\n")
        access = cls(text, directory / "kubeconfig")
        addresses = dict.fromkeys((await server.connection.host_name(), server.server_address(config)))
        urls = [f"https://{url_host(address)}:{config.server.port}" for address in addresses if address]
        for url in urls:
            access.write(access.kubeconfig, url)
            if await access.answers():
                access.url = url
                access.is_direct = True
                break
        else:
            access.url = urls[0]
            access.write(access.kubeconfig, f"https://127.0.0.1:{await server.connection.forward(config.server.port)}")
        await access._require_cluster(server, uid, seconds)
        return access

    def write(self, path: Path, url: str) -> None:
        """Write the administrator's kubeconfig with another URL. Raises OSError."""
        document = yaml.safe_load(self._admin_kubeconfig)
        document["clusters"][0]["cluster"] |= {"server": url, "tls-server-name": SERVER_NAME}
        atomic_files.write(path, yaml.safe_dump(document, sort_keys=False).encode())

    async def answers(self) -> bool:
        """Whether a server with the cluster's keys is ready at the kubeconfig's URL."""
        try:
            async with asyncio.timeout(DIRECT_SECONDS):
                await connected(self.kubeconfig, lambda client: client.raw("GET", "/readyz"))
        except (ApiError, OSError):
            return False
        return True

    async def _require_cluster(self, server: Host, uid: str, seconds: float) -> None:
        async def probe(client: HttpClient) -> str:
            actual = uid_of(await client.get(NAMESPACES, "kube-system"))
            if actual != uid:
                raise Refused(f"the server on {server.name} runs the cluster {actual}, not {uid}: was another one's backup restored there?")
            return ""

        try:
            await install_wait.until_ready("server", self.kubeconfig, probe, seconds)
        except install_wait.NotReady as error:
            advice = "" if self.is_direct else f". This machine needs to reach {self.url}, or sshd there needs AllowTcpForwarding"
            raise install_wait.NotReady(f"{server.name}: {error}{advice}") from None
