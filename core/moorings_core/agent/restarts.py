"""An agent's side of restarts through the API. It reads the stored cluster file as it starts, so it keeps nothing."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from moorings_core.client.resources import NODES
from moorings_core.config import load_text
from moorings_core.config.parameters import Problem
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.restarts.follower import RestartFollower
from moorings_core.restarts.messages import REPORT, Restart
from moorings_core.restarts.settings import OF_AGENTS


class AgentRestarts(RestartFollower):
    """Reports on the Node."""

    def __init__(self, client: Client, node: str, config: ClusterConfig) -> None:
        super().__init__(client, f"node/{node}", config, OF_AGENTS)
        self._node = node

    def unusable(self, config: ClusterConfig) -> Iterator[Problem]:
        """Yield the fields that can't work on this node. Blocks."""
        if (file := config.kubelet.image_credential_provider_config) and (problem := _provider_problem(Path(file))):
            yield Problem("kubelet.imageCredentialProviderConfig", problem)
        if (directory := config.kubelet.image_credential_provider_bin_dir) and not Path(directory).is_dir():
            yield Problem("kubelet.imageCredentialProviderBinDir", f"the directory {directory} does not exist: create it first")

    def prepare(self, text: str, request: Restart) -> None:
        """Raise UnknownBackend if this node lacks a backend of the file: the agent would not start."""
        load_text(text)

    async def publish(self, report: str) -> None:
        """Annotate the Node. Raises ApiError."""
        await self._client.patch(NODES, self._node, "", {"metadata": {"annotations": {REPORT: report}}})


def _provider_problem(file: Path) -> str:
    from moorings_core.kubelet.credential_providers import read_config  # here: most nodes have none

    if not file.is_file():
        return f"the file {file} does not exist: create it first"
    try:
        read_config(file)
    except MooringsError as error:
        return str(error)
    return ""
