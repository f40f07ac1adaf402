"""A lab as its files describe it, and the errors that concern a lab."""

from dataclasses import dataclass, replace

from moorings_core.config.cluster_file import check_backends, parse
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.simulation import CUT_OFF

from . import layout as layouts
from . import platform_record
from .disks import mounting
from .distribution import distribution_of
from .distribution.own import Distribution
from .layout import Layout, State
from .node import etcd_member, node_overrides, node_processes
from .node.node_files import NodePlan
from .platform_record import Platform
from .rootless import entry
from .topology import peering, platform_addresses
from .topology.derivation import derive
from .topology.model import Topology


class LabError(MooringsError):
    """A lab cannot be created or used; the text names the node, the step, the log's last lines and what to do."""


class NoSuchLab(LabError):
    """There is no lab of that name."""

    exit_code = 4


class NoSuchNode(LabError):
    """The lab has no node (or component) of that name."""

    exit_code = 4


class LabTimeout(LabError):
    """A step has timed out."""

    exit_code = 3


@dataclass(frozen=True, slots=True)
class Lab:
    """A lab as its files say."""

    layout: Layout
    state: State
    config: ClusterConfig
    platform: Platform | None = None
    """what it imitates, if it was made with `--like`"""

    def plan(self, name: str) -> NodePlan:
        """Return the plan of a node. Raises NoSuchNode."""
        found = next((n for n in self.config.lab.nodes if n.name == name), None)
        if found is None and any(name in group.names for group in self.config.lab.simulated):
            raise NoSuchNode(f"{name} is simulated and has no machine; `kubectl annotate node {name} {CUT_OFF}=true` cuts it off")
        if found is None:
            raise NoSuchNode(f"lab {self.state.name} has no node {name!r}; it has {', '.join(n for n, _ in self.state.nodes)}")
        if self.state.devices:
            found = replace(found, labels={**found.labels, **peering.labels(self.layout, self.config, found)})
        addresses = self.addresses
        address = addresses[name]
        six = self.layout.address6(address) if has_ipv6(self.config) else ""
        advertise = six if ":" in self.config.services.cidrs[0] else address
        servers = {server: addresses[server] for server in self.servers}
        return NodePlan(
            self.layout,
            found,
            address,
            addresses[self.server] if servers else "",
            six,
            advertise,
            self.config.lab.is_crowded,
            mounts=self.config.lab.mounts,
            servers=servers,
            server_port=self.config.server.port,
            runs_etcd=name in servers and etcd_member.is_wanted(self.config),
            platform=self.platform,
            hosts=self._hosts(name),
            launcher=self.distribution.launcher,
        )

    @property
    def distribution(self) -> Distribution:
        """The cluster on it."""
        return distribution_of(self.layout, self.config, self.platform)

    @property
    def addresses(self) -> dict[str, str]:
        """The IPv4 address of each node and host."""
        machines = self.platform.machines if self.platform else {}
        return dict(self.state.nodes) | {name: machine.nic.ip for name, machine in machines.items() if machine.nic}

    def _hosts(self, name: str) -> dict[str, str]:
        """Machines of a cloud come and go, so each knows only its own name."""
        if self.platform is None:
            return {}
        hostnames = {other: machine.hostname for other, machine in self.platform.machines.items()}
        known = {other: address for other, address in self.addresses.items() if other == name or not self.platform.is_cloud}
        return {host: address for other, address in known.items() for host in (other, hostnames.get(other, other))}

    @property
    def topology(self) -> Topology:
        """Its devices and links, computed at each access."""
        topology = derive(self.state, self.config)
        return platform_addresses.applied(topology, self.layout, self.platform) if self.platform else topology

    @property
    def plans(self) -> list[NodePlan]:
        """The plans of all nodes, the server first."""
        ordered = sorted(self.config.lab.nodes, key=lambda n: "server" not in n.roles)
        return [self.plan(n.name) for n in ordered]

    @property
    def server(self) -> str:
        """The name of the first server's node. Raises LabError on an empty platform."""
        if not self.servers:
            name = self.state.name
            raise LabError(
                f"lab {name} has no cluster of its own: use one that you created in it by `moorings exec {name}/client -- COMMAND`"
            )
        return self.servers[0]

    @property
    def servers(self) -> tuple[str, ...]:
        """The names of the servers' nodes."""
        return self.config.lab.servers


def has_ipv6(config: ClusterConfig) -> bool:
    """Whether nodes have IPv6 addresses."""
    return config.has_lab_ipv6


def find_lab(name: str, *, needs_backends: bool = True) -> Lab:
    """Return a lab, with its nodes' files in place also after a reboot of the machine. Raises NoSuchLab, RootlessError.

    For a rootless lab, this process enters its namespaces. With `needs_backends`, the lab's backends have to be installed here.
    """
    entry.join_existing()
    return read_lab(name, needs_backends=needs_backends)


def read_lab(name: str, *, needs_backends: bool = True) -> Lab:
    """As `find_lab`, for a caller that only needs files and the API, and stays in the machine's network."""
    state = layouts.load(name)
    if state is None:
        raise no_such_lab(name)
    layout = Layout(state.name, state.number)
    mounting.mount_all(layout)
    config = parse(parse_document(layout.cluster_file.read_text(), str(layout.cluster_file)))
    if needs_backends:
        check_backends(config)
    return Lab(layout, state, node_overrides.apply(layout, config), platform_record.load(layout))


def no_such_lab(name: str) -> NoSuchLab:
    """Return an error that names the labs that are there."""
    known = ", ".join(state.name for state in layouts.all_labs())
    advice = f"this machine has {known} (choose with --name)" if known else "`moorings up` creates one"
    if layouts.root() == layouts.user_root():
        advice += "; root's labs need sudo"
    return NoSuchLab(f"there is no lab {name!r}: {advice}")


def has_quorum(lab: Lab) -> bool:
    """Whether enough servers are powered on for the API to answer."""
    running = sum(bool(node_processes.pid_of(lab.layout, server)) for server in lab.servers)
    return running > (len(lab.servers) // 2 if etcd_member.is_wanted(lab.config) else 0)


def need_server(lab: Lab) -> None:
    """Raise LabError where too few servers are powered on, instead of waiting for a timeout of the API."""
    if not has_quorum(lab):
        name = lab.state.name
        server = next((server for server in lab.servers if not node_processes.pid_of(lab.layout, server)), lab.server)
        problem = f"the server of lab {name} is off" if len(lab.servers) == 1 else f"most servers of lab {name} are off"
        raise LabError(f"{problem}: `moorings node start {name}/{server}`, or `moorings up {name}` for all nodes")
