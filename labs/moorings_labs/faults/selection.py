"""Chooses where a fault meets the packets of its target, peer and port, so that it takes each packet once.

Devices are watched at their wires (`drop_rules`). Pods are watched in their node's hooks input, forward and output. A packet passes one
of these after destination NAT and before source NAT, so it has the addresses and ports of the pods, whatever the proxy or tunnel.
Source: nft(8); net/netfilter/ipvs/ip_vs_core.c, ip_vs_ops4.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from ipaddress import ip_address, ip_network

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import is_netns
from moorings_core.ports import dns
from moorings_labs.lab import Lab
from moorings_labs.topology.model import Topology

from . import drop_rules, wires
from .records import FaultRecord, Pod
from .rule import Rule, address_matches, other_addresses
from .wires import Wire

HOOKS = {True: ("input", "forward", "output"), False: ("forward", "output")}
"""By whether a packet leaves its pod. IPVS sends a pod's packet on through output"""
ANSWERING_KINDS = ("reject", "reset")
"""A bridge can't answer on every kernel, so these act inside the device"""
TUNNEL_KINDS = ("vxlan", "wireguard", "tun", "geneve", "ipip")


def plan(lab: Lab, fault: FaultRecord) -> list[Rule]:
    """Return a fault's rules for the pods and wires that exist."""
    rules = [replace(rule, match=f"{rule.match} {port}") for rule in _of_any_port(lab, fault) for port in _port_matches(fault, rule)]
    return list(dict.fromkeys(rules))


def _of_any_port(lab: Lab, fault: FaultRecord) -> Iterator[Rule]:
    takes_whole_wires = fault.kind in ("partition", "loss", "delay", "rate") and not fault.options.is_narrow
    if takes_whole_wires:
        yield from drop_rules.plan(lab, fault)
    elif fault.kind == "dns":  # behind all NAT, so that the relay's own response can take the loopback
        yield from (Rule(pod.netns, "inet", "input", 'iifname != "lo"', is_leaving=False) for pod in fault.pods if is_netns(pod.netns))
    elif fault.pods or fault.peer_pods:
        yield from _of_pods(lab, fault)
    elif fault.kind in ANSWERING_KINDS:
        yield from _in_devices(lab, fault, with_wires=True)
    else:
        yield from drop_rules.plan(lab, fault)
        if fault.ports or (fault.peer_ranges and not _contain(fault.peer_ranges, lab.addresses.values())):
            yield from _in_devices(lab, fault, with_wires=False)  # on the wire, a tunnel hides these


def _port_matches(fault: FaultRecord, rule: Rule) -> list[str]:
    if fault.kind == "dns":
        return [f"meta l4proto {{ tcp, udp }} th sport {dns.PORT}"]
    fields = ("ct original proto-dst",) if rule.is_before_nat else ("th dport", "th sport")
    matches = []
    for port in fault.ports:
        protocol, _, numbers = port.rpartition("/")
        matches += [f"meta l4proto {protocol or '{ tcp, udp, sctp }'} {field} {numbers}" for field in fields]
    return matches or [""]


def _directions(fault: FaultRecord) -> tuple[bool, ...]:
    """Return the values of `is_leaving`, as the target sees them."""
    return (True,) if fault.options.one_way else (True, False)


def _of_pods(lab: Lab, fault: FaultRecord) -> Iterator[Rule]:
    topology = lab.topology
    if fault.pods:
        pods = fault.pods
        others = _peer_addresses(lab, topology, fault)
        directions = _directions(fault)
    else:
        pods = fault.peer_pods
        others = _device_addresses(lab, topology, fault.devices)
        directions = tuple(not is_leaving for is_leaving in _directions(fault))
    everywhere = _pod_addresses(pods)
    is_outside = others is not None and _has_outside_party(lab, topology, fault, everywhere)
    for node in lab.distribution.members(topology):
        if not (node.netns and is_netns(node.netns)):
            continue
        local = _pod_addresses([pod for pod in pods if pod.node == node.name])
        for is_leaving in directions:
            if others is not None and not is_leaving and len(directions) > 1:  # between two of the pods, the sender's node has acted
                matches = [*_between(local - others, others, is_leaving), *_between(local & others, others - everywhere, is_leaving)]
            else:
                matches = list(_between(local, others, is_leaving))
            if is_outside:  # the node that it enters by hides its address from the pod's node
                matches += [f"ct status dnat {match}" for match in _between(everywhere - local, others, is_leaving)]
            dialled = list(_of_virtual_addresses(local, fault.peer_ranges, is_leaving))
            for hook in HOOKS[is_leaving]:
                yield from (Rule(node.netns, "inet", hook, match, is_leaving=is_leaving) for match in matches)
                yield from (Rule(node.netns, "inet", hook, match, is_leaving=is_leaving, is_before_nat=True) for match in dialled)


def _has_outside_party(lab: Lab, topology: Topology, fault: FaultRecord, pod_addresses: Collection[str]) -> bool:
    nodes = {node.name for node in lab.distribution.members(topology)}
    if fault.peer_ranges:
        pod_ranges = [ip_network(cidr) for cidr in lab.distribution.settings().network.pod_cidrs]
        has_pods = any(ip_network(peer).overlaps(cidr) for peer in fault.peer_ranges for cidr in pod_ranges)
        return not has_pods and not _contain(fault.peer_ranges, [*pod_addresses, *(lab.addresses[node] for node in nodes)])
    devices = (*fault.devices, *fault.peer_devices)
    return bool(devices) and nodes.isdisjoint(devices)


def _of_virtual_addresses(own: Collection[str], ranges: Collection[str], is_leaving: bool) -> Iterator[str]:
    """A range may have the address of a Service, which only conntrack still knows."""
    for match in address_matches(saddr=own, daddr=ranges):
        yield f"ct direction {'original' if is_leaving else 'reply'} {match.replace('ip', 'ct original ip')}"


def _in_devices(lab: Lab, fault: FaultRecord, *, with_wires: bool) -> Iterator[Rule]:
    """Watch the tunnels of nodes, and perhaps each wire at an end that has an IP stack."""
    topology = lab.topology
    peers = _peer_addresses(lab, topology, fault)
    for wire in filter(Wire.exists, wires.of(topology, fault)):
        is_inner = wire.inner_device is not None and wire.inner_device.kind not in ("switch", "machine")
        end, device = (wire.inner, wire.inner_device) if is_inner else (wire.outer, wire.outer_device)
        if device is None or device.kind in ("switch", "machine"):
            continue
        interfaces = [link.name for link in _tunnels(end.netns)]
        if with_wires:
            interfaces.append(end.interface)
        for is_leaving in _directions(fault):
            key, own_hook = ("oifname", "output") if is_leaving == is_inner else ("iifname", "input")
            parties = list(_between(None, peers, is_leaving))
            if peers is None and own_hook == "output":  # there, oifname is still that of the route to a Service's address
                parties = list(other_addresses("daddr", drop_rules.addresses_of(lab, topology, [device.name])))
            matches = [f'{key} "{interface}" {match}' for interface in interfaces for match in parties]
            yield from (Rule(end.netns, "inet", hook, match, is_leaving=is_leaving) for hook in (own_hook, "forward") for match in matches)


def _between(own: Collection[str] | None, others: Collection[str] | None, is_leaving: bool) -> Iterator[str]:
    return address_matches(saddr=own, daddr=others) if is_leaving else address_matches(saddr=others, daddr=own)


def _peer_addresses(lab: Lab, topology: Topology, fault: FaultRecord) -> set[str] | None:
    if not fault.options.peer:
        return None
    return {*fault.peer_ranges, *_pod_addresses(fault.peer_pods), *_device_addresses(lab, topology, fault.peer_devices)}


def _device_addresses(lab: Lab, topology: Topology, devices: Sequence[str]) -> set[str]:
    """A node reaches the pods of other nodes from the address of its tunnel."""
    addresses = set(drop_rules.addresses_of(lab, topology, devices))
    for node in lab.distribution.members(topology):
        if node.name in devices and node.netns and is_netns(node.netns):
            tunnels = {link.index for link in _tunnels(node.netns)}
            with rtnetlink.connect(node.netns) as connection:
                addresses |= {str(entry.address.ip) for entry in connection.addresses() if entry.link in tunnels}
    return addresses


def _pod_addresses(pods: Sequence[Pod]) -> set[str]:
    return {address for pod in pods if pod.netns and is_netns(pod.netns) for address in pod.addresses}


def _tunnels(netns: str) -> list[rtnetlink.Link]:
    with rtnetlink.connect(netns) as connection:
        return [link for link in connection.links() if link.kind in TUNNEL_KINDS]


def _contain(ranges: Collection[str], addresses: Collection[str]) -> bool:
    return any(ip_address(address) in ip_network(network) for network in ranges for address in addresses)
