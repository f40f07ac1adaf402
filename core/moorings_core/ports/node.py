"""A backend that runs on a node is given a `NodeContext`."""

from dataclasses import dataclass, field
from pathlib import Path

from .backend import Component
from .client import Client
from .cluster import ClusterConfig
from .ranges import RangeFeed
from .runtime import CniDirectories

RECLAIMED = "reclaimed.moorings.dev/"
"""The prefix of the extended resources that a node with over-commit publishes."""
FOLLOWS_SWAPS = "MooringsBackendSwap"
"""Declared feature of a Node whose agent reports the stages of BackendSwaps."""
MEASURES_VOLUMES = "MooringsVolumeMeasuring"
"""Declared feature of a Node whose agent counts a volume's files for the dry run of a VolumeMove."""
FOLLOWS_RANGES = "MooringsRangeSwap"
"""Declared feature of a Node whose agent follows changes of the cluster's address ranges."""
READS_PASSWORDS = "moorings.dev/reads-passwords"
"""Node annotation, "true": the agent reads passwords of the cluster file in the Secret kube-system/moorings."""


@dataclass(frozen=True, slots=True)
class NodeContext:
    """The node that a component runs on.

    Attributes:
        name: The Node's name.
        addresses: The Node's InternalIPs, with IPv4 first.
        client: The component's client of the API.
        config: The cluster file.
        root: The node's own directory for state that survives a reboot.
        run: The node's own directory for state that does not.
        cgroup: The node's cgroup within each hierarchy. "" is the root, as on a dedicated host.
        cni: Where the runtime looks for CNI files, or None if it does not say.
        kubelet: The path at which `root` also appears as the kubelet's directory, if it does.
        ranges: Tells of changes to the cluster's address ranges, which `config` does not follow.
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
    ranges: RangeFeed = field(default_factory=RangeFeed, compare=False)

    @property
    def pod_cidrs(self) -> tuple[str, ...]:
        """The ranges in which the cluster's pods may have addresses now."""
        return self.ranges.current.pods_in_use if self.ranges.current else self.config.network.pod_cidrs

    @property
    def service_cidrs(self) -> tuple[str, ...]:
        """The present ranges of Services. The first one never changes."""
        return self.ranges.current.services if self.ranges.current else self.config.services.cidrs

    @property
    def sockets(self) -> Path:
        """The parent of plugins/ and plugins_registry/. It is `root` by its shorter path, as socket paths hold only about 100 bytes."""
        return self.kubelet or self.root


NodeComponent = Component
"""A part of the agent: network, proxy, DNS, storage, cloud, addons."""
