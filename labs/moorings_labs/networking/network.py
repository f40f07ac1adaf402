"""Creates and removes a lab's namespaces and links. Each step is idempotent: the next `up` finishes one that was killed anywhere."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Collection, Sequence
from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from moorings_cni.transports.underlay import send_gratuitous_arp
from moorings_core.base import programs
from moorings_core.kernel.namespaces import call_in, is_netns
from moorings_core.kernel.rtnetlink import connect
from moorings_core.kernel.rtnetlink.messages import delete_link
from moorings_core.kernel.wiring import process
from moorings_core.kernel.wiring.plan import Namespace
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import netns_exec
from moorings_labs.layout import TRIAL_LINK_PREFIX, Layout, State
from moorings_labs.topology.derivation import ACCESS_PORT
from moorings_labs.topology.model import Device, Topology

from . import link_settings, wiring_plan

NETNS = Path("/run/netns")
ALL_TABLES = range(1 << 32)


class NetworkError(MooringsError):
    """A namespace, link or route could not be made."""


def build(layout: Layout, topology: Topology, nodes: Collection[str]) -> None:
    """Create what is missing of switches, routers and the links of some nodes and hosts. Raises NetworkError, LinkError. Blocks."""
    if has_link(layout.switch, ACCESS_PORT) and not has_link("", layout.access_link):
        raise NetworkError(f"lab {layout.name} was started in another network namespace: run the command there, or take the lab down")
    devices = {device.name: device for device in topology.devices if device.kind not in ("node", "host") or device.name in nodes}
    new = [device for device in devices.values() if not exists(device)]
    for device in new:
        link_settings.forget(layout, topology, device.name)
    ensure(wiring_plan.plan(layout, topology, devices, machine_bridges()))
    link_settings.apply(layout, topology, devices)
    for device in new:
        if device.name in nodes:
            _announce(device, topology.address(device.name))


def restore_routes(layout: Layout, topology: Topology) -> None:
    """Put back the static routes that went with an interface that was down. Raises NetworkError. Blocks."""
    devices = {device.name for device in topology.devices if exists(device)}
    ensure([replace(namespace, interfaces=()) for namespace in wiring_plan.plan(layout, topology, devices, {})])


def ensure(plan: Sequence[Namespace]) -> None:
    """Create what is missing of a plan. Raises NetworkError. Blocks."""
    try:
        with process.running(netns_exec.outer_mount_namespace()) as builder:
            builder.build(plan)
    except OSError as error:
        raise NetworkError(str(error)) from error


def exists(device: Device) -> bool:
    """Whether a device has its namespace: a node that is powered off has none."""
    return device.netns is None or is_netns(device.netns)


def has_link(namespace: str, name: str) -> bool:
    """Whether a namespace exists and has an interface. namespace "": the machine's."""
    if namespace and not is_netns(str(NETNS / namespace)):
        return False
    with connect(str(NETNS / namespace) if namespace else None) as connection:
        return connection.link(name) is not None


def machine_bridges() -> dict[str, int]:
    """Return the MTU of each bridge of this machine."""
    with connect() as connection:
        return {link.name: link.mtu for link in connection.links() if link.kind == "bridge"}


def used() -> list[IPv4Network]:
    """Return the networks that this machine has routes to, in any table. Default routes are left out, as are a VPN's halves of one."""
    with connect() as connection:
        routes = connection.routes(socket.AF_INET, tables=ALL_TABLES)
        lasting = {link.index for link in connection.links() if not link.name.startswith(TRIAL_LINK_PREFIX)}
    destinations = [route.destination for route in routes if not route.link or route.link in lasting]
    return [destination for destination in destinations if isinstance(destination, IPv4Network) and destination.prefixlen >= 8]


async def remove(layout: Layout, state: State) -> None:
    """Remove the lab's links to the machine, with their routes, and its namespaces."""
    for namespace in (layout.switch, *map(layout.namespace, state.devices)):
        await asyncio.to_thread(remove_link, namespace, ACCESS_PORT)
    await asyncio.to_thread(remove_link, "", layout.access_link)  # of a switch that has lost its name
    await remove_namespaces(*state.namespaces)


async def unplug(layout: Layout, topology: Topology, node: str) -> None:
    """Remove a node's links, then its namespace: connections that can't be closed keep that for minutes."""
    for link in topology.links_of(node):
        port = link.peer(node)
        await asyncio.to_thread(remove_link, topology.device(port.device).namespace, port.name)
    await asyncio.to_thread(link_settings.forget, layout, topology, node)
    await remove_namespaces(layout.namespace(node))


def remove_link(namespace: str, name: str) -> None:
    """Remove an interface if it exists. namespace "": the machine's. Blocks."""
    if has_link(namespace, name):
        with connect(str(NETNS / namespace) if namespace else None) as connection:
            connection.apply([delete_link(name=name)])


async def remove_namespaces(*names: str) -> None:
    """Remove those of some network namespaces that exist. Raises NetworkError."""
    if lines := [f"netns delete {name}" for name in names if (NETNS / name).exists()]:
        outer = netns_exec.outer_mount_namespace()  # under `ip netns exec` a name has a second mount, which is out of reach from there
        command = [*(["nsenter", f"--mount={outer}"] if outer else []), "ip", "-batch", "-"]
        result = await asyncio.to_thread(programs.run, command, input="\n".join(lines).encode(), timeout=30, check=False)
        if result.returncode:
            raise NetworkError(result.stderr.strip())


def _announce(node: Device, address: str) -> None:
    """Send gratuitous ARP for a new node: its neighbours may have cached another MAC for its address."""

    def send() -> None:
        with connect() as connection:
            if link := connection.link("eth0"):
                send_gratuitous_arp(link, [IPv4Address(address)])

    call_in(node.netns, send)
