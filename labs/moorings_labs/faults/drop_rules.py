"""Plans the nftables rules of `partition` and `loss`. Source: nft(8).

At priority 0, prerouting comes after destination NAT and postrouting before source NAT: a peer behind a Service has its own address there.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from ipaddress import IPv6Address
from pathlib import Path

from moorings_core.ports import dns
from moorings_labs import endpoints
from moorings_labs.lab import Lab
from moorings_labs.topology.model import Topology

from . import components, wires
from .records import FaultRecord, Pod
from .wires import Wire

CHANCES = 1_000_000
NEIGHBOUR_DISCOVERY = ("meta protocol arp", "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }")
"""These pass: without its answers a one-way partition would close the other way, too, once the neighbour's entry has expired"""


@dataclass(frozen=True, slots=True)
class Rule:
    """Packets to drop. is_claim: they belong to neighbour discovery."""

    netns: str
    family: str
    hook: str
    match: str
    is_claim: bool = False


@dataclass(frozen=True, slots=True)
class _Side:
    devices: Sequence[str]
    pods: Sequence[Pod]
    sends: bool
    """whether what it sends is dropped"""


def table_name(fault: FaultRecord) -> str:
    """Return the name of a fault's tables."""
    return f"fault_{fault.id}"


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
        if fault.kind == "partition" and fault.target_type == "node" and not fault.options.one_way:
            rules += _claims(wire, topology.link(wire.link).end(fault.target).ips)
    return rules


def render(fault: FaultRecord, family: str, rules: Sequence[Rule]) -> str:
    """Return the transaction that gives one table these rules, and keeps its counter."""
    table = f"{family} {table_name(fault)}"
    share = round((fault.options.percent or 100) * CHANCES / 100)
    chance = f"numgen random mod {CHANCES} < {share}" if share < CHANCES else ""
    verdict = f'{chance} counter name hits drop comment "fault {fault.id}"'
    lines = [f"add table {table}", f"add counter {table} hits", f"flush table {table}"]
    for hook in dict.fromkeys(rule.hook for rule in rules):
        lines.append(f"add chain {table} {hook} {{ type filter hook {hook} priority 0; }}")
        lines += [f"add rule {table} {hook} {match} accept" for match in NEIGHBOUR_DISCOVERY[family != "bridge" :]]
    lines += [f"{'insert' if rule.is_claim else 'add'} rule {table} {rule.hook} {rule.match} {verdict}" for rule in rules]
    return "\n".join(lines)


def _between(lab: Lab, topology: Topology, fault: FaultRecord) -> Iterator[Rule]:
    """A partition watches both sides, as NAT may hide either. A loss must draw once for each packet, at the side that sees most."""

    def sight(side: _Side) -> tuple[bool, bool, bool]:
        devices = [device for device in topology.devices if device.name in side.devices]
        hidden_sites = {device.site for device in topology.devices if device.nat}
        return bool(side.pods), any(device.site in hidden_sites for device in devices), any(device.kind == "node" for device in devices)

    sides = [_Side(fault.devices, fault.pods, sends=True), _Side(fault.peer_devices, fault.peer_pods, sends=not fault.options.one_way)]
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
                    yield Rule(port.netns, "bridge", "forward", f'iifname "{source.interface}" oifname "{destination.interface}"')
            else:
                addresses = addresses or _addresses(lab, topology, peer)
                for match in _address_matches("daddr" if is_leaving else "saddr", addresses):
                    yield from _at(wire, match, is_leaving=is_leaving)


def _at(wire: Wire, match: str = "", *, is_leaving: bool) -> Iterator[Rule]:
    if port := wire.port.find():
        hook, key = ("prerouting", "iifname") if is_leaving == (wire.port == wire.outer) else ("postrouting", "oifname")
        yield Rule(wire.port.netns, "bridge" if port.master else "inet", hook, f'{key} "{port.name}" {match}')


def _claims(wire: Wire, own_addresses: Sequence[str]) -> Iterator[Rule]:
    """A node that is cut off must not draw a load balancer's address to itself. Source: RFC 4861, 4.4, for the target's offset."""
    foreign_target = " ".join(f"@th,64,128 != {int(IPv6Address(address)):#x}" for address in own_addresses if ":" in address)
    for match in (f"arp saddr ip != {own_addresses[0]}", f"icmpv6 type nd-neighbor-advert {foreign_target}"):
        yield Rule(wire.port.netns, "bridge", "prerouting", f'iifname "{wire.port.interface}" {match}', is_claim=True)


def _addresses(lab: Lab, topology: Topology, side: _Side) -> list[str]:
    """A node stands for its pods, too: without a tunnel their packets bear their own addresses."""
    addresses = {address for link in topology.links for end in link.ends if end.device in side.devices for address in end.ips}
    addresses |= {address for pod in side.pods if pod.netns and Path(pod.netns).exists() for address in pod.addresses}
    if side.devices:
        addresses |= {address for pod in endpoints.pods(lab) if pod.node in side.devices for address in pod.addresses}
    return sorted(addresses)


def _address_matches(field: str, addresses: Collection[str]) -> Iterator[str]:
    for header, is_ipv6 in (("ip", False), ("ip6", True)):
        if members := [address for address in addresses if (":" in address) == is_ipv6]:
            yield f"{header} {field} {{ {', '.join(members)} }}"
