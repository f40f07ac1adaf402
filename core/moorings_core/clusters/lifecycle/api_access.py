"""Reaches a cluster's API from the user's machine: directly, or else through the SSH connection to a server."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.base.addresses import url_host
from moorings_core.base.polling import Attempts
from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import SERVERS_EXTENSION
from moorings_core.client.resources import NAMESPACES
from moorings_core.clusters.install import install_wait
from moorings_core.config import installation
from moorings_core.config.shared_address import HEARTBEAT_PORT
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import uid_of

from .copy_identity import is_copy
from .errors import Refused, StepFailed
from .hosts import Host

SERVER_NAME = "kubernetes"
"""Every server's certificate has it, so any address that leads to a server works"""
DIRECT_SECONDS = 5.0
SHARED_SECONDS = 30.0
POLL_SECONDS = 0.5


class ApiAccess:
    """kubeconfig: works while the command runs. url: for the user's kubeconfig. is_direct: whether this machine reaches that."""

    def __init__(self, admin_kubeconfig: str, kubeconfig: Path) -> None:
        self._admin_kubeconfig = admin_kubeconfig
        self.kubeconfig = kubeconfig
        self.url = ""
        self.is_direct = False
        self._server_urls: list[str] = []

    @classmethod
    async def open(cls, config: ClusterConfig, server: Host, uid: str, directory: Path, seconds: float) -> ApiAccess:
        """Return the access once the API answers as this cluster's. Raises MooringsError."""
        text = await server.connection.read(f"cat {installation.SERVER_DATA / installation.ADMIN_KUBECONFIG}\n")
        access = cls(_of_copy(text, uid) if is_copy(uid) else text, directory / "kubeconfig")
        urls = await _urls_of(config, server)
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

    async def learn_servers(self, config: ClusterConfig, servers: Sequence[Host]) -> None:
        """Have `write` list these servers, so that `cluster status` can ask another one. Raises ScriptFailed."""
        if len(servers) > 1:
            self._server_urls = [url for server in servers for url in await _urls_of(config, server)]

    async def prefer_shared_address(self, config: ClusterConfig, *, is_due: bool) -> None:
        """Make `url` the servers' shared address if that works. is_due: the servers run with it, so it has to. Raises StepFailed."""
        if not config.server.address:
            return
        url = f"https://{url_host(config.server.address)}:{config.server.port}"
        if self.is_direct:
            trial = self.kubeconfig.with_name("kubeconfig-shared")
            self.write(trial, url)
            async for _ in Attempts(SHARED_SECONDS if is_due else 0, POLL_SECONDS):
                if await _answers(trial):
                    break
            else:
                if is_due:
                    advice = f"no other host may have it, and the servers need UDP port {HEARTBEAT_PORT} between them"
                    raise StepFailed(f"the servers run, but the API does not answer at server.address {config.server.address}: {advice}")
                return
        self.url = url

    def write(self, path: Path, url: str) -> None:
        """Write the administrator's kubeconfig with another URL. Raises OSError."""
        document = yaml.safe_load(self._admin_kubeconfig)
        cluster = document["clusters"][0]["cluster"]
        cluster |= {"server": url, "tls-server-name": SERVER_NAME}
        if self._server_urls:
            cluster["extensions"] = [{"name": SERVERS_EXTENSION, "extension": {"urls": self._server_urls}}]
        atomic_files.write(path, yaml.safe_dump(document, sort_keys=False).encode())

    async def answers(self) -> bool:
        """Whether a server with the cluster's keys is ready at the kubeconfig's URL."""
        return await _answers(self.kubeconfig)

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


async def _answers(kubeconfig: Path) -> bool:
    try:
        async with asyncio.timeout(DIRECT_SECONDS):
            await connected(kubeconfig, lambda client: client.raw("GET", "/readyz"))
    except (ApiError, OSError):
        return False
    return True


def _of_copy(kubeconfig: str, uid: str) -> str:
    """Give a copy's context, cluster and user other names, so that merging its kubeconfig replaces nothing of the original's."""
    document = yaml.safe_load(kubeconfig)
    suffix = f"-copy-{uid[:8]}"
    for entry in (*document["clusters"], *document["users"], *document["contexts"]):
        entry["name"] += suffix
    for context in (entry["context"] for entry in document["contexts"]):
        context["cluster"] += suffix
        context["user"] += suffix
    document["current-context"] += suffix
    return yaml.safe_dump(document, sort_keys=False)


async def _urls_of(config: ClusterConfig, server: Host) -> list[str]:
    addresses = dict.fromkeys((await server.connection.host_name(), server.server_address(config)))
    return [f"https://{url_host(address)}:{config.server.port}" for address in addresses if address]
