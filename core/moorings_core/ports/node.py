"""What a backend that runs on a node is given."""

from dataclasses import dataclass
from pathlib import Path

from .backend import Component
from .client import Client
from .cluster import ClusterConfig
from .runtime import CniDirectories

RECLAIMED = "reclaimed.moorings.dev/"
"""The prefix of the extended resources that a node with over-commit publishes"""
FOLLOWS_SWAPS = "MooringsBackendSwap"
"""Declared feature of a Node whose agent reports the stages of BackendSwaps"""
READS_PASSWORDS = "moorings.dev/reads-passwords"
"""Node annotation, "true": the agent reads passwords of the cluster file in the Secret kube-system/moorings"""


@dataclass(frozen=True, slots=True)
class NodeContext:
    """The node a component runs on.

    root outlives a reboot, run does not; both are the node's own. addresses are the node's InternalIPs, IPv4 first.
    cgroup is the node's own, below each hierarchy: "" is the root, as on a host of its own. cni: where the node's runtime looks for
    CNI, None where it does not say. kubelet: root under the name that the kubelet's directory has, where the node has that.
    """

    name: str
    addresses: tuple[str, ...]
    client: Client
    config: ClusterConfig
    root: Path
    run: Path
    cgroup: str = ""
    cni: CniDirectories | None = None
    kubelet: Path | None = None

    @property
    def sockets(self) -> Path:
        """Where plugins/ and plugins_registry/ are: root, by its shorter name, as a socket's path has some 100 bytes at most."""
        return self.kubelet or self.root


NodeComponent = Component
"""A part of the agent: network, proxy, DNS, storage, cloud, addons"""
