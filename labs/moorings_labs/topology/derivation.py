"""From the section `lab` of a cluster file to devices, links and addresses.

Switch N of the file has the lab's Nth /24, and links between routers have /31s (RFC 3021) of the one after the last switch.
A node has the same last byte, and the same port name, on each of its switches.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from ipaddress import IPv4Network

from moorings_core.ports.cluster import ClusterConfig, LabConfig, LabNode
from moorings_core.ports.topology import MACHINE, MAIN_SWITCH, LabSwitch
from moorings_labs import layout as layouts
from moorings_labs.layout import FIRST_NODE, Layout, State

from .model import BRIDGE, Device, Interface, Link, Topology

ACCESS_PORT = "access"


def derive(state: State, config: ClusterConfig) -> Topology:
    """Return the topology of a lab."""
    return _Derivation(state, config.lab, six=config.has_lab_ipv6).topology()


def preview(config: ClusterConfig, name: str = "") -> Topology:
    """Return the topology that a file gives on a machine where no range is in use. Raises NoSubnet."""
    return derive(layouts.place(name or config.name, config.lab.nodes, (), config.lab.subnet, config.lab.topology), config)


def port_name(address: str) -> str:
    """Return the name of a switch's port for the node with an address."""
    return f"p{position(address)}"


def position(address: str) -> int:
    """Return the number of a node's port: it stays when nodes before it are removed."""
    return int(address.rpartition(".")[2]) - FIRST_NODE


class _Derivation:
    def __init__(self, state: State, lab: LabConfig, *, six: bool) -> None:
        self._layout = Layout(state.name, state.number)
        self._addresses = dict(state.nodes)
        self._nodes = [node for node in lab.nodes if node.name in self._addresses]
        self._config = lab.topology
        self._switches = {switch.name: switch for switch in lab.topology.switches}
        self._six = six
        self._block = str(state.block)
        self._interface_counts = Counter[str]()
        self._machine = f"({MACHINE})" if MACHINE in self._addresses else MACHINE  # a one-switch lab may have a node of that name

    def topology(self) -> Topology:
        links = [*self._machine_links(), *self._router_links(), *(link for node in self._nodes for link in self._node_links(node))]
        properties = {frozenset(link.between): link.properties for link in self._config.links}
        links = [replace(link, properties=properties.get(frozenset(end.device for end in link.ends), link.properties)) for link in links]
        return Topology(tuple(self._devices()), tuple(links), self._block)

    def _devices(self) -> Iterator[Device]:
        namespace = self._layout.namespace
        yield Device(self._machine, "machine", "")
        for switch in self._config.switches:
            addresses = self._on_switch(switch, 1) if switch.name == MAIN_SWITCH else ()
            yield Device(switch.name, "switch", namespace(switch.name), switch.rack, switch.site, addresses=addresses)
        for router in self._config.routers:
            yield Device(router.name, "router", namespace(router.name), router.rack, router.site, router.asn, router.nat)
        for node in self._nodes:
            switch = self._switches[node.switches[0]]
            yield Device(node.name, "node" if node.roles else "host", namespace(node.name), switch.rack, switch.site)

    def _machine_links(self) -> Iterator[Link]:
        access = Interface(self._machine, self._layout.access_link, self._on_switch(self._switches[MAIN_SWITCH], 254))
        yield _link(access, Interface(MAIN_SWITCH, ACCESS_PORT, bridge=BRIDGE))
        for index, switch in enumerate(self._config.switches):
            if switch.bridge:
                port = Interface(self._machine, f"{self._layout.access_link}-{index}", bridge=switch.bridge)
                yield _link(port, Interface(switch.name, ACCESS_PORT, bridge=BRIDGE))

    def _router_links(self) -> Iterator[Link]:
        last_bytes = Counter({MAIN_SWITCH: 2})  # .1 and .2 belong to the way out
        for router in self._config.routers:
            for switch in router.switches:
                last_bytes[switch] += 1
                interface = self._interface(router.name, self._on_switch(self._switches[switch], last_bytes[switch]))
                yield _link(interface, Interface(switch, f"r{last_bytes[switch]}", bridge=BRIDGE))
        for index, link in enumerate(self._config.router_links):
            addresses = (self._layout.address(2 * index + side, len(self._switches)) for side in (0, 1))
            ends = (self._interface(name, self._dual(f"{address}/31")) for name, address in zip(link.between, addresses, strict=True))
            yield _link(*ends)

    def _node_links(self, node: LabNode) -> Iterator[Link]:
        address = self._addresses[node.name]
        for switch in node.switches:
            interface = self._interface(node.name, self._on_switch(self._switches[switch], FIRST_NODE + position(address)))
            link = _link(interface, Interface(switch, port_name(address), bridge=BRIDGE))
            yield replace(link, properties=node.link) if switch == node.switches[0] else link

    def _interface(self, device: str, addresses: tuple[str, ...]) -> Interface:
        self._interface_counts[device] += 1
        return Interface(device, f"eth{self._interface_counts[device] - 1}", addresses)

    def _on_switch(self, switch: LabSwitch, last_byte: int) -> tuple[str, ...]:
        if switch.subnet:
            return (f"{IPv4Network(switch.subnet)[last_byte]}/24",)
        return self._dual(f"{self._layout.address(last_byte, self._config.index_of(switch.name))}/24")

    def _dual(self, address: str) -> tuple[str, ...]:
        return (address, self._layout.prefix6(address)) if self._six else (address,)


def _link(first: Interface, second: Interface) -> Link:
    return Link(f"{first.device}:{second.device}", (first, second))
