"""What the pod network guarantees for one connection. Pure, and it imports none of the product's code.

The client is on the node NEAR, or arrives there from outside. FAR is in the same site, and OFFICE is behind NAT.
A party is a node's name (for its InternalIP), POD, GATEWAY, OUTSIDER or a `tunnel_end`.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

NEAR, FAR, OFFICE = NODES = ("near", "far", "office-1")
POD, GATEWAY, OUTSIDER = "pod", "gateway", "outside host"
ANY_NODE = "any node"
"""Where the gateway is that a load balancer chooses"""


class Place(NamedTuple):
    node: str
    host_network: bool = False


ENDPOINTS = {
    "same node": Place(NEAR),
    "other node": Place(FAR),
    "other site": Place(OFFICE),
    "hostNetwork on the same node": Place(NEAR, True),
    "hostNetwork on another node": Place(FAR, True),
    "hostNetwork in another site": Place(OFFICE, True),
}
FAR_NODE_PORT = "another node's NodePort"
SERVICE_ADDRESSES = ("ClusterIP", "NodePort", FAR_NODE_PORT, "load balancer", "external IP")
POLICIES = ("none", "ingress from pods", "ingress from nodes", "ingress closed", "egress to pods", "egress closed", "Admin Deny")
"""Rules for pods also select the gateway, and so does the Admin Deny. The rule for nodes has an ipBlock for each InternalIP."""
DIMENSIONS = {
    "client": (POD, "hostNetwork pod", "node", OUTSIDER, GATEWAY),
    "address": ("pod", *SERVICE_ADDRESSES, "host port", "Ingress"),
    "endpoint": tuple(ENDPOINTS),
    "traffic_policy": ("Cluster", "Local"),
    "policy": POLICIES,
    "protocol": ("TCP", "UDP"),
    "family": (4, 6),
    "transport": ("vxlan", "routed", "underlay", "wireguard"),
    "proxy": ("nftables", "ebpf", "ipvs"),
}


class Case(NamedTuple):
    """traffic_policy: both the internal and the external one."""

    client: str
    address: str
    endpoint: str
    traffic_policy: str = "Cluster"
    policy: str = "none"
    protocol: str = "TCP"
    family: int = 4
    transport: str = "wireguard"
    proxy: str = "nftables"

    @property
    def place(self) -> Place:
        return ENDPOINTS[self.endpoint]

    @property
    def party(self) -> str:
        return NEAR if self.client in ("node", "hostNetwork pod") else self.client

    @property
    def arrival(self) -> str:
        """The node that chooses a Service's endpoint."""
        return FAR if self.address == FAR_NODE_PORT and self.client != POD else NEAR

    def __str__(self) -> str:
        return ", ".join(map(str, self))


@dataclass(frozen=True)
class Guarantee:
    obstacle: str
    """"Egress" or "Ingress" for the side whose policy denies it, "no endpoint", or "" if it is admitted"""
    judged_as: str
    """The party that the endpoint's policies see"""
    source: str
    """The party that the server sees"""
    may_be_in_clear: bool
    """Between nodes"""

    @property
    def is_admitted(self) -> bool:
        return not self.obstacle


def is_possible(case: Case) -> bool:
    """Whether a user can make such a connection at all."""
    place = case.place
    return not (
        (place.node == OFFICE and case.transport != "wireguard")
        or (case.traffic_policy == "Local" and case.address not in SERVICE_ADDRESSES)
        or (case.client == GATEWAY and case.address != "pod")
        or (case.protocol == "UDP" and (case.client == GATEWAY or case.address == "Ingress"))
        or (case.address == "host port" and place.host_network)
        or (case.client == OUTSIDER and case.address in ("pod", "ClusterIP"))
        or (case.client == OUTSIDER and case.address == "host port" and place.node == OFFICE)
    )


def tunnel_end(node: str) -> str:
    """Return the party for the first address of a node's pod range, to which hosts of other sites answer through the tunnel."""
    return f"{node}'s tunnel"


def guarantee(case: Case) -> Guarantee:
    judged_as, source = _identities(case)
    if source in NODES and case.place.node == OFFICE and _goes_to_another_host(case):
        judged_as = source = tunnel_end(source)
    return Guarantee(_obstacle(case, judged_as), judged_as, source, _may_be_in_clear(case))


def _identities(case: Case) -> tuple[str, str]:
    if case.address == "Ingress":
        return GATEWAY, GATEWAY
    if case.client == POD and _leaves_beside_vxlan(case):
        return NEAR, NEAR
    if case.client == POD or case.address not in SERVICE_ADDRESSES or case.traffic_policy == "Local":
        return case.party, case.party
    if case.place.node != case.arrival:
        return case.arrival, case.arrival
    return case.party, (case.party if case.place.host_network else case.arrival)


def _goes_to_another_host(case: Case) -> bool:
    return case.place.node != NEAR and (case.place.host_network or case.address == "host port")


def _leaves_beside_vxlan(case: Case) -> bool:
    """Of a node's addresses only the tunnel's end is routed into the tunnel: a Node could name any other, and get its traffic."""
    return case.transport == "vxlan" and case.family == 6 and _goes_to_another_host(case)


def _obstacle(case: Case, judged_as: str) -> str:
    if not _has_endpoint(case):
        return "no endpoint"
    if not _may_leave(case):
        return "Egress"
    return "" if _may_enter(case, judged_as) else "Ingress"


def _has_endpoint(case: Case) -> bool:
    if case.traffic_policy == "Cluster":
        return True
    if case.address == FAR_NODE_PORT:
        return case.place.node == FAR
    return case.place.node == NEAR or (case.address != "ClusterIP" and case.party in (POD, NEAR))


def _may_leave(case: Case) -> bool:
    if case.client != POD or not case.policy.startswith("egress"):
        return True
    if case.address == "Ingress":
        return case.policy == "egress to pods"
    if case.place == Place(NEAR, host_network=True):
        return True
    return case.policy == "egress to pods" and not _goes_to_another_host(case)


def _may_enter(case: Case, party: str) -> bool:
    if case.place.host_network or party == case.place.node:
        return True
    admitted = {
        "ingress from pods": (POD, GATEWAY),
        "ingress from nodes": (*NODES, GATEWAY),
        "ingress closed": (),
        "Admin Deny": (*NODES, *map(tunnel_end, NODES), OUTSIDER),
    }
    return case.policy not in admitted or party in admitted[case.policy]


def legs(case: Case) -> list[tuple[Place, Place]]:
    """Return the parts of the path that may lead from one node to another."""
    end = Place(case.place.node, True) if case.address == "host port" else case.place
    stops = [] if case.client == OUTSIDER else [Place(NEAR, case.party == NEAR)]
    if case.address == "Ingress":  # the gateway listens as its node, and sends as a pod
        node = NEAR if case.client == OUTSIDER else ANY_NODE
        stops += [Place(node, True), Place(node)]
    elif case.address in SERVICE_ADDRESSES and case.client != POD:
        stops.append(Place(case.arrival, True))
    return [(start, stop) for start, stop in pairwise([*stops, end]) if start.node != stop.node]


def _may_be_in_clear(case: Case) -> bool:
    return any(case.transport != "wireguard" or not _is_tunnelled(start, stop) for start, stop in legs(case))


def _is_tunnelled(start: Place, stop: Place) -> bool:
    return not (start.host_network and stop.host_network) or stop.node == OFFICE
