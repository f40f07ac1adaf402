"""Plans the nftables rules that take a fault's packets at its wires. Source: nft(8).

At priority 0, prerouting comes after destination NAT and postrouting before source NAT: a peer behind a Service has its own address there.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from ipaddress import IPv6Address, ip_network
from pathlib import Path

from moorings_cni.uplink import LOOPBACK_INDEX
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import is_netns
from moorings_core.ports import dns
from moorings_labs import endpoints
from moorings_labs.lab import Lab
from moorings_labs.topology.model import Topology

from . import components, wires
from .records import FaultRecord, Pod
from .rule import Rule as Rule
from .rule import address_matches
from .wires import Wire


@dataclass(frozen=True, slots=True)
class _Side:
    devices: Sequence[str]
    pods: Sequence[Pod]
    sends: bool
    """whether what it sends is dropped"""
    ranges: Sequence[str] = ()


def plan(lab: Lab, fault: FaultRecord) -> list[Rule]:
    """Return the rules for the wires that exist."""
    if fault.options.component:
        return [
            Rule(str(components.netns(lab, node)), "inet", hook, f"meta l4proto {{ tcp, udp }} th {port} {dns.PORT}")
            for node in fault.nodes
            for hook, port in (("input", "dport"), ("output", "sport"))
        ]
    topology = lab.topology
    if fault.options.peer:
        return list(dict.fromkeys(_between(lab, topology, fault)))
    rules: list[Rule] = []
    for wire in filter(Wire.exists, wires.of(topology, fault)):
        rules += _at(wire, is_leaving=True)
        if not fault.options.one_way:
            rules += _at(wire, is_leaving=False)
        if fault.kind == "partition" and fault.target_type == "node" and not (fault.options.one_way or fault.ports):
            rules += _claims(wire, topology.link(wire.link).end(fault.target).ips)
    return rules


def _between(lab: Lab, topology: Topology, fault: FaultRecord) -> Iterator[Rule]:
    """A partition watches both sides, as NAT may hide either. A loss must draw once for each packet, at the side that sees most."""
    members = lab.distribution.members(topology)

    def sight(side: _Side) -> tuple[bool, bool, bool]:
        devices = [device for device in topology.devices if device.name in side.devices]
        hidden_sites = {device.site for device in topology.devices if device.nat}
        return bool(side.pods), any(device.site in hidden_sites for device in devices), any(device in members for device in devices)

    sides = [
        _Side(fault.devices, fault.pods, sends=True),
        _Side(fault.peer_devices, fault.peer_pods, sends=not fault.options.one_way, ranges=fault.peer_ranges),
    ]
    first, second = sorted(sides, key=sight, reverse=True)
    yield from _towards(lab, topology, first, second)
    if fault.kind == "partition":
        yield from _towards(lab, topology, second, first)


def _towards(lab: Lab, topology: Topology, side: _Side, peer: _Side) -> Iterator[Rule]:
    addresses: list[str] = []
    peer_wires = wires.around(topology, peer.devices, ())
    for wire in filter(Wire.exists, wires.around(topology, side.devices, side.pods)):
        ports = [other.outer for other in peer_wires if other.outer_device == wire.outer_device and wire.outer_device.kind == "switch"]
        for is_leaving in [True] * side.sends + [False] * peer.sends:
            if wire.link and wire.outer_device.name in peer.devices:
                yield from _at(wire, is_leaving=is_leaving)
            elif ports:
                for port in ports:
                    source, destination = (wire.outer, port) if is_leaving else (port, wire.outer)
                    yield Rule(
                        port.netns,
                        "bridge",
                        "forward",
                        f'iifname "{source.interface}" oifname "{destination.interface}"',
                        is_leaving=is_leaving,
                    )
            else:
                addresses = addresses or [*peer.ranges, *addresses_of(lab, topology, peer.devices, peer.pods)]
                for match in address_matches(daddr=addresses) if is_leaving else address_matches(saddr=addresses):
                    yield from _at(wire, match, is_leaving=is_leaving)


def _at(wire: Wire, match: str = "", *, is_leaving: bool) -> Iterator[Rule]:
    if port := wire.port.find():
        hook, key = ("prerouting", "iifname") if is_leaving == (wire.port == wire.outer) else ("postrouting", "oifname")
        yield Rule(wire.port.netns, "bridge" if port.master else "inet", hook, f'{key} "{port.name}" {match}', is_leaving=is_leaving)


def _claims(wire: Wire, own_addresses: Sequence[str]) -> Iterator[Rule]:
    """A node that is cut off must not draw a load balancer's address to itself. Source: RFC 4861, 4.4, for the target's offset."""
    foreign_target = " ".join(f"@th,64,128 != {int(IPv6Address(address)):#x}" for address in own_addresses if ":" in address)
    for match in (f"arp saddr ip != {own_addresses[0]}", f"icmpv6 type nd-neighbor-advert {foreign_target}"):
        yield Rule(wire.port.netns, "bridge", "prerouting", f'iifname "{wire.port.interface}" {match}', is_claim=True)


def addresses_of(lab: Lab, topology: Topology, devices: Sequence[str], pods: Sequence[Pod] = ()) -> list[str]:
    """Return the addresses of devices and pods. A node stands for its pods, too: without a tunnel their packets bear their own."""
    addresses = {address for link in topology.links for end in link.ends if end.device in devices for address in end.ips}
    addresses |= {address for pod in pods if pod.netns and Path(pod.netns).exists() for address in pod.addresses}
    if any(node.name in devices for node in lab.distribution.members(topology)):
        addresses |= {address for pod in endpoints.pods(lab) if pod.node in devices for address in pod.addresses}
    for node in lab.distribution.members(topology):
        if node.name in devices and node.netns and is_netns(node.netns):
            addresses |= gateway_addresses(lab, node.netns)
    return sorted(addresses)


def gateway_addresses(lab: Lab, netns: str) -> set[str]:
    """Return the addresses from which a node's gateway connects to pods. See `moorings_cni.gateway_address`."""
    pod_ranges = [ip_network(cidr) for cidr in lab.distribution.settings().network.pod_cidrs]
    with rtnetlink.connect(netns) as connection:
        addresses = [entry.address.ip for entry in connection.addresses() if entry.link == LOOPBACK_INDEX]
    return {str(address) for address in addresses if any(address in network for network in pod_ranges)}
