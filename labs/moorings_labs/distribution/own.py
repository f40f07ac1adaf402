"""What a lab asks of the cluster on it, with the answers of moorings' own core."""

from collections.abc import Callable, Collection
from pathlib import Path
from typing import NamedTuple

from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_labs.layout import Layout
from moorings_labs.node.node_files import NodePlan, Programs
from moorings_labs.topology.model import Device, Topology


class NeedsOwnCore(MooringsError):
    """Something works only with moorings' core; the text names it."""

    exit_code = 2


class ApiAccess(NamedTuple):
    """An administrator's kubeconfig, and the network namespace in which its server is reached; None for the caller's."""

    kubeconfig: Path
    netns: str | None = None


class Distribution:
    """moorings' core."""

    title = "moorings' core"
    server_programs: tuple[str, ...] = ("server",)
    node_programs: tuple[str, ...] = ("agent", "containerd")
    api_program = "server"
    """The program of a server that answers requests"""
    node_program = "agent"
    """The program that makes a node Ready"""
    ready_port = AGENT_PORT
    """The program `agent` listens on it once it serves"""
    pod_logs = "agent/logs"
    """Below a node's directory"""
    lacking: Collection[str] = ()
    """Commands, such as "volume move", and other features that it does not have"""
    needed = "moorings' own core"
    """What has them"""

    def __init__(self, layout: Layout, config: ClusterConfig) -> None:
        self.layout = layout
        self.config = config

    @property
    def launcher(self) -> Callable[[NodePlan], Programs] | None:
        """See `NodePlan.launcher`."""
        return None

    def programs(self, plan: NodePlan) -> list[str]:
        """Return the names of a node's programs, as `node_processes.program_of` takes them."""
        on_server = [*(["etcd"] if plan.runs_etcd else []), *self.server_programs] if plan.is_server else []
        return list(dict.fromkeys([*on_server, *(self.node_programs if plan.is_node else ())]))

    def watched(self, plan: NodePlan) -> list[str]:
        """Return the programs that take flags from the user, and so may never start."""
        return []

    def server_ports(self) -> dict[str, int]:
        """Return the programs of a server that can fail unnoticed by the API, and the port on which each listens once it works."""
        return {}

    def settings(self) -> ClusterConfig:
        """Return the cluster's own ranges, ports and timers."""
        return self.config

    def members(self, topology: Topology) -> tuple[Device, ...]:
        """Return the devices that belong to the cluster."""
        return topology.of_kind("node")

    def runs_pods(self, plan: NodePlan) -> bool:
        """Whether a machine may have pods."""
        return plan.is_node

    def api(self) -> ApiAccess | None:
        """Return how to reach the API, or None if there is no cluster."""
        return ApiAccess(self.layout.kubeconfig)

    def make_keys(self) -> None:
        """Create the keys that it needs besides the lab's certificates. Blocks."""

    def has(self, feature: str) -> bool:
        """Whether it has a feature, or a command. A command that it lacks includes the subcommands."""
        return not any(f"{feature} ".startswith(f"{name} ") for name in self.lacking)

    def require(self, feature: str) -> None:
        """Raise NeedsOwnCore unless it has a feature."""
        if not self.has(feature):
            raise NeedsOwnCore(f"`{feature}` needs {self.needed}, and lab {self.layout.name} runs {self.title}")
