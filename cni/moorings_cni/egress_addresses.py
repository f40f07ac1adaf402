"""Egress addresses: which source address a namespace's pods have outside the cluster, and which node they leave through. Pure.

A Namespace's annotation `moorings.dev/egress-addresses` lists addresses. A node holds one if it is on one of the node's interfaces, or if
a cloud backend's Lease names the node. Pods whose addresses have no holder are cut off from the outside.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from ipaddress import ip_address
from typing import NamedTuple

from moorings_core.base.component_helpers.egress_addresses import EgressRequest, parse
from moorings_core.client.events import EventType
from moorings_core.ports.network import EGRESS_ADDRESSES, EGRESS_HELD, Peer


@dataclass(frozen=True, slots=True)
class Gateway:
    """An egress address and the node that holds it. is_floating: a Lease says so, and the cloud backend moves it when the node fails."""

    address: str
    node: Peer
    is_local: bool = False
    is_floating: bool = False


class Notice(NamedTuple):
    """An Event about a Namespace."""

    namespace: str
    type: EventType
    reason: str
    message: str


def find_gateways(own: Peer, on_interfaces: Iterable[str], peers: Iterable[Peer], leases: Mapping[str, str]) -> dict[str, Gateway]:
    """Return the holder of each address. An interface counts before a Lease, and this node before others.

    on_interfaces: this node's egress addresses. peers: live ones first. leases: node names by address.
    """
    nodes = {peer.name: peer for peer in peers if not peer.foreign}
    gateways = {address: Gateway(address, own, is_local=True) for address in on_interfaces}
    for peer in nodes.values():
        for address in peer.annotations.get(EGRESS_HELD, "").split(","):
            if address and parse(address).addresses == (address,):
                gateways.setdefault(address, Gateway(address, peer))
    nodes[own.name] = own
    for address, name in leases.items():
        if name in nodes:
            gateways.setdefault(address, Gateway(address, nodes[name], is_local=name == own.name, is_floating=True))
    return gateways


def applies(request: EgressRequest, version: int) -> bool:
    """Whether a request covers an IP version. An invalid entry may have been meant for either."""
    return bool(request.problem) or any(ip_address(address).version == version for address in request.addresses)


def choose(request: EgressRequest, version: int, gateways: Mapping[str, Gateway]) -> Gateway | None:
    """Return the first address on this node's interfaces, else the first whose node is alive, else the first that has a node."""
    held = [gateways[address] for address in request.addresses if address in gateways and ip_address(address).version == version]
    return min(held, key=lambda gateway: (not gateway.is_local or gateway.is_floating, not gateway.node.live), default=None)


def pod_notices(namespace: str, request: EgressRequest, version: int, gateway: Gateway | None) -> Iterator[Notice]:
    """Yield the warnings for a namespace that has pods of an IP version on this node."""
    if request.problem:
        yield Notice(namespace, "Warning", "InvalidEgressAddress", f"annotation {EGRESS_ADDRESSES}: {request.problem}")
    if not applies(request, version):
        message = f"no IPv{version} egress address is listed, so IPv{version} traffic leaves with the address of each pod's node"
        yield Notice(namespace, "Warning", "EgressAddressMissing", message)
    elif gateway is None:
        message = (
            f"no node holds one of the IPv{version} egress addresses, so traffic that leaves the cluster is dropped: "
            "add an address to a node's interface, or on metal to cloud.parameters.egressAddresses"
        )
        yield Notice(namespace, "Warning", "EgressAddressUnavailable", message)
    elif not gateway.node.live:
        message = f"node {gateway.node.name} holds {gateway.address} and is not ready; no other node has an egress address of the namespace"
        yield Notice(namespace, "Warning", "EgressAddressUnavailable", message)


def holder_notice(namespace: str, gateway: Gateway, cloud: str) -> Notice:
    """Return what the holder of an address says about it. cloud: the name of the cloud backend."""
    if gateway.is_floating:
        outlook = "it moves to another node if this one fails"
    elif cloud in ("", "none", "metal"):
        outlook = "it is configured on the node's interface and does not fail over"
    else:
        outlook = f"it does not fail over on {cloud}, and the cloud must have assigned it to this machine"
    return Notice(namespace, "Normal", "EgressAddressAssigned", f"node {gateway.node.name} holds {gateway.address}; {outlook}")
