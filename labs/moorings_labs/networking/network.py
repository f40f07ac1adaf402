"""The lab network: a bridge in a namespace of its own, a link to each node, one access link to the machine.

Read what is there, plan what is missing (pure), apply it: one `ip -batch` per namespace, because starting processes is what making a
lab costs. A lab whose `up` was killed anywhere is finished by the next one.
"""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from moorings_cni.transports.underlay import send_gratuitous_arp
from moorings_core.kernel.namespaces import call_in, is_netns
from moorings_core.kernel.rtnetlink import connect
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import netns_exec
from moorings_labs.layout import FIRST_NODE, Layout, State

NETNS = Path("/run/netns")
ROUTE_6 = "route replace ::/0 dev eth0"
"""Without a route to a Service's address, a process on the node is refused before the service proxy sees its packets"""
MACHINE = ""
"""Stands for the machine's own network namespace: the one in which `up` runs."""
ALL_TABLES = range(1 << 32)


class NetworkError(MooringsError):
    """A namespace or link could not be made; the text is ip's own."""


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
    """Create what is missing of the switch and of these nodes' links; six: with IPv6 addresses in addition. Raises NetworkError."""
    actual = await asyncio.to_thread(read, layout, state)
    if "access" in actual.get(layout.switch, View()).links and layout.access_link not in actual[MACHINE].links:
        raise NetworkError(f"lab {layout.name} was started in another network namespace: run the command there, or take the lab down")
    batches = plan(layout, state, nodes, actual, six=six, machine_pid=os.getpid())
    for batch in (each for each in batches if each.namespace in (MACHINE, layout.switch)):
        await _apply(batch)
    await asyncio.gather(*(_apply(each) for each in batches if each.namespace not in (MACHINE, layout.switch)))
    new = {node: address for node, address in state.nodes if node in nodes and layout.namespace(node) not in actual}
    await asyncio.to_thread(_announce, layout, new)


def _announce(layout: Layout, nodes: Mapping[str, str]) -> None:
    """Send gratuitous ARP for new nodes: a lab of an earlier release has other MACs in its caches."""

    def tell(address: str) -> None:
        with connect() as connection:
            if link := connection.link("eth0"):
                send_gratuitous_arp(link, [IPv4Address(address)])

    for node, address in nodes.items():
        call_in(str(NETNS / layout.namespace(node)), partial(tell, address))


async def remove(layout: Layout, state: State) -> None:
    """Remove the lab's namespaces; links go with them."""
    if layout.access_link in (await asyncio.to_thread(_view, None)).links:
        await _apply(Batch(MACHINE, (f"link delete {layout.access_link}",)))
    await _remove_link(layout, "access")  # of a lab that was started in another network namespace
    await remove_namespaces(layout.switch, *(layout.namespace(node) for node, _ in state.nodes))


async def remove_port(layout: Layout, address: str) -> None:
    """Remove the link to a node at once; with its namespace alone it would go a little later."""
    await _remove_link(layout, port_name(address))


async def _remove_link(layout: Layout, port: str) -> None:
    if is_netns(str(NETNS / layout.switch)) and port in (await asyncio.to_thread(_view, str(NETNS / layout.switch))).links:
        await _apply(Batch(layout.switch, (f"link delete {port}",)))


async def remove_namespaces(*names: str) -> None:
    """Remove those of some network namespaces that are there."""
    if lines := tuple(f"netns delete {name}" for name in names if (NETNS / name).exists()):
        await _apply(Batch(MACHINE, lines))


def used() -> list[IPv4Network]:
    """Return the networks that this machine has routes to, in any table. Default routes are left out, as are a VPN's halves of one."""
    with connect() as connection:
        destinations = [route.destination for route in connection.routes(socket.AF_INET, tables=ALL_TABLES)]
    return [destination for destination in destinations if isinstance(destination, IPv4Network) and destination.prefixlen >= 8]


def read(layout: Layout, state: State) -> dict[str, View]:
    """Return what is there of a lab, by namespace."""
    names = [layout.switch, *(layout.namespace(node) for node, _ in state.nodes)]
    found = {name: _view(str(NETNS / name)) for name in names if (NETNS / name).exists()}
    return {MACHINE: _view(None), **found}


def plan(
    layout: Layout, state: State, nodes: Collection[str], actual: Mapping[str, View], *, six: bool = False, machine_pid: int = 1
) -> list[Batch]:
    """Return what to run so that the switch and the nodes named are there and joined; nothing when they are.

    machine_pid: a process in the machine's network namespace.
    """
    wanted = [(position(address), node, address) for node, address in state.nodes if node in nodes]
    names = [layout.switch, *(layout.namespace(node) for _, node, _ in wanted)]
    batches = [Batch(MACHINE, tuple(f"netns add {name}" for name in names if name not in actual))]
    batches.append(Batch(layout.switch, _switch(layout, wanted, actual, machine_pid)))
    machine = f"{layout.address(254)}/24"
    if machine not in actual[MACHINE].addresses:
        batches.append(Batch(MACHINE, (f"link set {layout.access_link} up", f"address replace {machine} dev {layout.access_link}")))
    if six and f"{layout.address6(layout.address(254))}/64" not in actual[MACHINE].addresses:
        batches.append(Batch(MACHINE, (_six(layout, layout.address(254), layout.access_link),)))
    for _, node, address in wanted:
        needed = {f"{address}/24", *([f"{layout.address6(address)}/64"] if six else [])}
        if not needed <= actual.get(layout.namespace(node), View()).addresses:
            batches.append(Batch(layout.namespace(node), _node(layout, address, six=six)))
    return [batch for batch in batches if batch.lines]


def port_name(address: str) -> str:
    """Return the name of the switch's port for the node with an address."""
    return f"p{position(address)}"


def position(address: str) -> int:
    """Return the number of a node's port on the switch: it stays when nodes before it are removed."""
    return int(address.rpartition(".")[2]) - FIRST_NODE


def _switch(layout: Layout, wanted: Sequence[tuple[int, str, str]], actual: Mapping[str, View], machine_pid: int) -> tuple[str, ...]:
    have = actual.get(layout.switch, View())
    lines: list[str] = []
    if "br0" not in have.links:
        lines += ["link set lo up", "link add br0 type bridge", "link set br0 up"]
    if f"{layout.address(1)}/24" not in have.addresses:
        lines.append(f"address add {layout.address(1)}/24 dev br0")
    if "access" not in have.links:
        lines.append(f"link add access type veth peer name {layout.access_link} netns {machine_pid}")
        lines.append("link set access master br0 up")
    for position, node, address in wanted:
        if f"p{position}" not in have.links:
            lines.append(f"link add p{position} type veth peer name eth0 address {layout.mac(address)} netns {layout.namespace(node)}")
            lines.append(f"link set p{position} master br0 up")
    return tuple(lines)


def _node(layout: Layout, address: str, *, six: bool) -> tuple[str, ...]:
    up = ("link set lo up", "link set eth0 up", *([ROUTE_6, _six(layout, address, "eth0")] if six else []))
    return (*up, f"route replace default via {layout.address(1)} dev eth0 onlink", f"address replace {address}/24 dev eth0")


def _six(layout: Layout, address: str, link: str) -> str:
    """Return the line that gives a link its IPv6 address, usable at once: it can't be a duplicate."""
    return f"address replace {layout.address6(address)}/64 dev {link} nodad"


def _view(netns: str | None) -> View:
    with connect(netns) as connection:
        links = frozenset(link.name for link in connection.links())
        return View(links, frozenset(str(a.address) for a in connection.addresses()))


async def _apply(batch: Batch) -> None:
    await asyncio.to_thread(run, batch)


def run(batch: Batch) -> None:
    """Run a batch. Raises NetworkError. Blocks."""
    command = ["ip", *(["-n", batch.namespace] if batch.namespace else []), "-batch", "-"]
    if outer := netns_exec.outer_mount_namespace():  # a namespace's name is a mount, which has to outlast this command
        command = ["nsenter", f"--mount={outer}", *command]
    text = "\n".join(batch.lines)
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False, timeout=30)
    if done.returncode != 0:
        raise NetworkError(f"{batch.namespace or 'this machine'}: {done.stderr.strip()}")


async def remove_namespace(name: str) -> None:
    """Remove a network namespace if it exists. For scripts of release 94d2a0b."""
    await remove_namespaces(name)
