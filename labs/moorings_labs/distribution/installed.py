"""A cluster that the user has put on a lab's bare hosts, with `moorings cluster create` or kubeadm. It is found by looking at them.

Source: kubernetes.io, "Implementation details" of kubeadm, for admin.conf.
"""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from moorings_core.config import installation, load_text
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout as layouts
from moorings_labs.node import node_namespaces, node_processes
from moorings_labs.node.node_files import NodePlan
from moorings_labs.platform_record import CLIENT
from moorings_labs.topology.model import Device, Topology

from .own import ApiAccess, Distribution

KUBECONFIGS = (f"{installation.SERVER_DATA}/{installation.ADMIN_KUBECONFIG}", "/etc/kubernetes/admin.conf")
UNITS = {
    "etcd": "moorings-etcd",
    "server": "moorings-server",
    "agent": "moorings-agent",
}
"""A program with a unit counts also while that restarts it"""
OTHERS = ("containerd", "kubelet", "etcd", "apiserver", "controller-manager", "scheduler")


class Installed(Distribution):
    """The hosts may have no cluster yet."""

    title = "a cluster that was installed on its hosts"
    lacking = ("fault clock NODE", "fault --component", "image load", "restarts")
    needed = "a cluster that the lab has started itself"

    def programs(self, plan: NodePlan) -> list[str]:
        """Return the programs that are installed on a host, or run there."""
        root = node_namespaces.root_of(self.layout, plan.node.name)
        if root is None or not self.runs_pods(plan):
            return []
        installed = [name for name, unit in UNITS.items() if Path(f"{root}{installation.UNITS}/{unit}.service").exists()]
        running = [name for name in OTHERS if name == "containerd" or node_processes.program_of(self.layout, plan.node.name, name)]
        return list(dict.fromkeys([*installed, *running]))

    def settings(self) -> ClusterConfig:
        """Return those in a running host's cluster file, or else the defaults."""
        for _, root in self._roots():
            with suppress(OSError, MooringsError):  # a host may have none, or one that a test has broken
                return load_text(Path(f"{root}{installation.CLUSTER_FILE}").read_text())
        return ClusterConfig()

    def members(self, topology: Topology) -> tuple[Device, ...]:
        """Return the hosts."""
        return tuple(device for device in topology.of_kind("host") if device.name != CLIENT)

    def runs_pods(self, plan: NodePlan) -> bool:
        """Whether it is one of the hosts."""
        return plan.is_bare and plan.node.name != CLIENT

    def api(self) -> ApiAccess | None:
        """Return the access from a running server's own network."""
        for host, root in self._roots():
            for kubeconfig in (Path(f"{root}{path}") for path in KUBECONFIGS):
                if kubeconfig.exists():
                    return ApiAccess(kubeconfig, f"/run/netns/{self.layout.namespace(host)}")
        return None

    def _roots(self) -> Iterator[tuple[str, Path]]:
        state = layouts.load(self.layout.name)
        for host, _ in state.nodes if state else ():
            if root := node_namespaces.root_of(self.layout, host):
                yield host, root
