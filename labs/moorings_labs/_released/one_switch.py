"""The names of `moorings_labs.network` that know only labs with one switch."""

import asyncio
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from moorings_core.kernel.rtnetlink import connect
from moorings_core.kernel.wiring.plan import Namespace
from moorings_core.ports.cluster import ClusterConfig, LabConfig, LabNode
from moorings_core.ports.topology import TopologyConfig
from moorings_labs.layout import Layout, State
from moorings_labs.networking import network, wiring_plan
from moorings_labs.topology.derivation import derive, port_name
from moorings_labs.topology.derivation import position as position
from moorings_labs.topology.model import Topology

MACHINE = ""
ROUTE_6 = "route replace ::/0 dev eth0"


@dataclass(frozen=True, slots=True)
class View:
    """What a namespace has: names of links, addresses with their prefix."""

    links: frozenset[str] = frozenset()
    addresses: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Batch:
    """Lines of ip(8) to run in one namespace."""

    namespace: str
    lines: tuple[str, ...]


async def make(layout: Layout, state: State, nodes: Collection[str], *, six: bool = False) -> None:
    """Create what is missing of the switch and of these nodes' links."""
    await asyncio.to_thread(network.build, layout, _topology(state, nodes, six), nodes)


async def remove_port(layout: Layout, address: str) -> None:
    """Remove the link to a node."""
    await asyncio.to_thread(network.remove_link, layout.switch, port_name(address))


async def remove_namespace(name: str) -> None:
    """Remove a network namespace if it exists."""
    await network.remove_namespaces(name)


def read(layout: Layout, state: State) -> dict[str, View]:
    """Return what exists of a lab, by namespace."""
    views = {}
    for name in (MACHINE, *(name for name in state.namespaces if (network.NETNS / name).exists())):
        with connect(str(network.NETNS / name) if name else None) as connection:
            addresses = frozenset(str(entry.address) for entry in connection.addresses())
            views[name] = View(frozenset(link.name for link in connection.links()), addresses)
    return views


def plan(layout: Layout, state: State, nodes: Collection[str], actual: Mapping[str, View], *, six: bool = False) -> list[Batch]:
    """Return what `make` would do, as commands."""
    topology = _topology(state, nodes, six)
    machine, switch, *others = wiring_plan.plan(layout, topology, [device.name for device in topology.devices], {})
    batches = [Batch(MACHINE, tuple(f"netns add {namespace.name}" for namespace in (switch, *others) if namespace.name not in actual))]
    batches += [
        Batch(namespace.name, tuple(_lines(namespace, actual.get(namespace.name, View())))) for namespace in (switch, machine, *others)
    ]
    return [batch for batch in batches if batch.lines]


def _lines(namespace: Namespace, view: View) -> Iterator[str]:
    for interface in namespace.interfaces:
        name = interface.name
        if name not in view.links and interface.kind == "bridge":
            yield f"link add {name} type bridge"
        if name not in view.links and interface.bridge:
            yield f"link add {name} type veth peer name {interface.peer[1]} netns {interface.peer[0] or 1}"
            yield f"link set {name} master {interface.bridge} up"
        if not view.addresses.issuperset(interface.addresses):
            yield from ("link set lo up", f"link set {name} address {interface.mac} up")
            yield from (f"address replace {address} dev {name}{' nodad' * (':' in address)}" for address in interface.addresses)
            yield from (
                f"route replace default via {hop.gateway}" if hop.gateway else ROUTE_6 for route in namespace.routes for hop in route.hops
            )


def _topology(state: State, nodes: Collection[str], six: bool) -> Topology:
    return derive(state, ClusterConfig(lab=LabConfig(nodes=tuple(map(LabNode, nodes)), topology=TopologyConfig(ipv6=six))))
