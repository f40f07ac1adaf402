"""An agent's side of restarts through the API. It reads the stored cluster file as it starts, so it keeps nothing."""

import os
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path

from moorings_core.client.resources import NODES
from moorings_core.config import load_text
from moorings_core.config.parameters import Problem
from moorings_core.kubernetes.kubelet.eviction import thresholds
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError

from .follower import RestartFollower
from .messages import REPORT, Restart
from .settings import OF_AGENTS

PROVIDERS = "kubelet.imageCredentialProviderConfig"
PLUGINS = "kubelet.imageCredentialProviderBinDir"
Observe = Callable[[], Awaitable[Mapping[str, thresholds.Observation]]]


class AgentRestarts(RestartFollower):
    """Reports on the Node."""

    def __init__(
        self,
        client: Client,
        node: str,
        config: ClusterConfig,
        pressure: Callable[[], Collection[str]] = tuple,
        observe: Observe | None = None,
    ) -> None:
        super().__init__(client, f"node/{node}", config, OF_AGENTS)
        self._node = node
        self._pressure = pressure
        self._observe = observe

    def troubles(self) -> Mapping[str, str]:
        """Also return the node's pressure conditions, under which it is about to evict pods."""
        return {**super().troubles(), **dict.fromkeys(self._pressure(), "an eviction threshold is met")}

    async def evictions(self, config: ClusterConfig) -> Sequence[str]:
        """Return the signals that meet a threshold of other settings now, and none of the present ones."""
        present = thresholds.configured(self._config.kubelet)
        wanted = thresholds.configured(config.kubelet)
        if self._observe is None or set(wanted) <= set(present):
            return ()
        observations = await self._observe()
        return sorted(thresholds.met_signals(wanted, observations) - thresholds.met_signals(present, observations))

    def unusable(self, config: ClusterConfig, changed: Collection[str]) -> Iterator[Problem]:
        """Yield the changed paths that this node can't use. Blocks."""
        file = config.kubelet.image_credential_provider_config
        if PROVIDERS in changed and file and (problem := _provider_problem(Path(file))):
            yield Problem(PROVIDERS, problem)
        directory = config.kubelet.image_credential_provider_bin_dir
        if PLUGINS in changed and directory and not os.path.isdir(directory):
            yield Problem(PLUGINS, f"the directory {directory} does not exist: create it first")

    def prepare(self, text: str, request: Restart) -> None:
        """Raise UnknownBackend if this node lacks a backend of the file: the agent would not start."""
        load_text(text)

    async def publish(self, report: str) -> None:
        """Annotate the Node. Raises ApiError."""
        await self._client.patch(NODES, self._node, "", {"metadata": {"annotations": {REPORT: report}}})


def _provider_problem(file: Path) -> str:
    from moorings_core.kubernetes.kubelet.credential_providers import read_config  # here: most nodes have none

    if not os.path.isfile(file):
        return f"the file {file} does not exist: create it first"
    try:
        read_config(file)
    except MooringsError as error:
        return str(error)
    return ""
