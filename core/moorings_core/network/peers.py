"""Peer nodes of the pod network, parsed from Node objects; invalid values are ignored and reported. Pure.

Nodes are written by agents, cloud controllers and people, and every node reads all of them: a slip in one must cost no other node
anything. So each value is parsed here, once, and where two Nodes claim the same range or tunnel MAC, the older Node has it.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache

from moorings_core.base.addresses import REMEMBERED, Address, Network, parse_address, parse_network
from moorings_core.base.bounded_cache import memoize
from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.ports.network import ACCEPTS, RANGES, VTEP_MAC, Peer
from moorings_core.ports.objects import Object, annotation_of, annotations_of, name_of, status_of
from moorings_core.ports.ranges import assigned_ranges, routed_ranges
from moorings_core.ports.sites import nat_address, site_of

from .announcements import view_of
from .peer_claims import address_block, range_block
from .range_holders import RangeClaim, RangeHolders

UNICAST_MAC = re.compile(r"[0-9a-f][02468ace](:[0-9a-f]{2}){5}")
SWAP_REPORTS = "moorings.dev/swap-"
"""The prefix of annotations that only the swap controller reads"""
NO_MAC = "00:00:00:00:00:00"
BROADCAST = 0xFFFFFFFF


@dataclass(frozen=True, slots=True)
class ParsedNode:
    """A Node as far as it makes sense by itself; wrong: what does not, in words."""

    peer: Peer
    wrong: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class PeerView:
    """What all Nodes together come to. wrong: what does not make sense, by Node.

    peers: Nodes with addresses and pod ranges on which a pod network has run, live ones first, then by age.
    """

    own: Peer
    peers: tuple[Peer, ...]
    wrong: dict[str, tuple[str, ...]]


def read(node: Object, addresses: Iterable[str] = ()) -> ParsedNode:
    """Return a Node as its peers see it; addresses where its status has none."""
    annotations = dict(annotations_of(node))
    listed = status_of(node).get("addresses") or []
    hosts = tuple(internal_ips(node))
    found, ranges, mac, wrong = _parsed(hosts, tuple(_ranges(node)), str(annotations.pop(VTEP_MAC, "") or "").lower())
    if mac:
        annotations[VTEP_MAC] = mac
    external = (parse_address(str(item.get("address"))) for item in listed if item.get("type") == "ExternalIP")
    peer = Peer(
        name_of(node),
        found or tuple(addresses),
        ranges,
        annotations,
        site=site_of(node),
        behind_nat=bool(nat_address(node)),
        external_addresses=tuple(str(address) for address in external if address),
    )
    return ParsedNode(peer, wrong)


@memoize(REMEMBERED)
def _parsed(hosts: tuple[str, ...], ranges: tuple[str, ...], mac: str) -> tuple[tuple[str, ...], tuple[str, ...], str, tuple[str, ...]]:
    """Return what makes sense of addresses, ranges and a MAC, and in words what does not."""
    wrong: list[str] = []
    addresses = dict.fromkeys(str(ip) for text in hosts if (ip := _host(text, wrong)))
    networks = dict.fromkeys(str(network) for text in ranges if (network := _range(text, wrong)))
    if mac and (mac == NO_MAC or not UNICAST_MAC.fullmatch(mac)):
        wrong.append(f"annotation {VTEP_MAC}: {mac[:40]!r} is not the MAC of an interface")
        mac = ""
    return tuple(addresses), tuple(networks), mac, tuple(wrong)


def facts(node: Object | None) -> tuple[object, ...]:
    """Return what of a Node matters to its peers, unparsed: every Node changes every few seconds, and this hardly ever."""
    if node is None:
        return ()
    metadata, view = node["metadata"], view_of(node)
    addresses = status_of(node).get("addresses")
    annotations = {key: value for key, value in (metadata.get("annotations") or {}).items() if not key.startswith(SWAP_REPORTS)}
    return assigned_ranges(node), addresses, annotations, metadata.get("creationTimestamp"), view.live, site_of(node)


def spec_ranges(node: Object | None) -> tuple[str, ...]:
    """Return the pod ranges that a Node's spec gives it."""
    return tuple(str(network) for text in assigned_ranges(node or {}) if (network := _range(text, [])))


def resolve_peers(own: Object, nodes: Sequence[Object], addresses: Sequence[str] = (), cluster: Sequence[str] = ()) -> PeerView:
    """Return what a node goes by: own is its Node, addresses are its own, cluster the ranges of all pods.

    Ranges outside of cluster are nobody's: a route to one could lead away what is not for pods, such as the API server. Where the
    node's own range is outside, cluster is not what this cluster has, and ranges are only compared with one another.
    """
    ledger = RangeLedger(cluster, read(own, addresses).peer)
    for node in {name_of(node): node for node in (*nodes, own)}.values():
        for claim in ledger.claims(node):
            ledger.holders.add(claim)
    return resolve_part(own, nodes, addresses, ledger)


def resolve_part(own: Object, nodes: Sequence[Object], addresses: Sequence[str], ledger: RangeLedger) -> PeerView:
    """As `resolve_peers`, for Nodes that share no tunnel MAC with the others. ledger: has the claims of all Nodes."""
    readings = {name_of(node): read(node) for node in nodes}
    mine = read(own, addresses)
    readings[mine.peer.name] = mine
    wrong = {name: list(reading.wrong) for name, reading in readings.items()}
    by_age = sorted([own, *(n for n in nodes if name_of(n) != mine.peer.name)], key=seniority)
    order = [name_of(node) for node in by_age]
    macs = _macs(order, readings, wrong)
    cidrs = {name: ledger.ranges(readings[name].peer, wrong[name]) for name in order}
    found: list[Peer] = []
    for node in sorted(by_age, key=lambda node: not view_of(node).live):
        name, peer = name_of(node), readings[name_of(node)].peer
        hosts = ledger.addresses(peer, wrong[name]) if name != mine.peer.name else ()
        is_foreign = ACCEPTS not in peer.annotations
        is_live = view_of(node).live
        if hosts and cidrs[name] and (is_live or not is_foreign):
            found.append(replace(peer, addresses=hosts, pod_cidrs=cidrs[name], annotations=macs[name], foreign=is_foreign, live=is_live))
    own_peer = replace(mine.peer, annotations=macs[mine.peer.name])
    return PeerView(own_peer, tuple(found), {name: tuple(words) for name, words in wrong.items() if words})


def seniority(node: Object) -> tuple[bool, str, str]:
    """Ranges that an administrator's side gave (spec) count more than those that a node says it has; then the older Node's."""
    metadata = node["metadata"]
    return not assigned_ranges(node), str(metadata.get("creationTimestamp") or ""), metadata["name"]


def _macs(order: Sequence[str], readings: dict[str, ParsedNode], wrong: dict[str, list[str]]) -> dict[str, dict[str, str]]:
    """Return every Node's annotations, with each tunnel MAC at one Node only."""
    found: dict[str, dict[str, str]] = {}
    holders: dict[str, str] = {}
    for name in order:
        found[name] = dict(readings[name].peer.annotations)
        mac = found[name].get(VTEP_MAC)
        if mac and holders.setdefault(mac, name) != name:
            del found[name][VTEP_MAC]
            wrong[name].append(f"annotation {VTEP_MAC}: {mac} is already used by node {holders[mac]}")
    return found


class RangeLedger:
    """Which pod ranges Nodes get, as one node sees it: its own come first."""

    def __init__(self, cluster: Sequence[str], own: Peer) -> None:
        whole = _networks(cluster)
        self._cluster = whole if all(_within(network, whole) for network in _networks(own.pod_cidrs)) else []
        self._name, self._own = own.name, [ip for text in own.addresses if (ip := parse_address(text))]
        self.holders = RangeHolders()

    def claims(self, node: Object) -> list[RangeClaim]:
        """Return what `holders` has to know of a Node."""
        peer = read(node).peer
        rank = peer.name != self._name, *seniority(node)
        valid = (network for network in _networks(peer.pod_cidrs) if not self._invalid(network))
        return [RangeClaim((*rank, place), peer.name, range_block(network)) for place, network in enumerate(valid)]

    def ranges(self, peer: Peer, wrong: list[str]) -> tuple[str, ...]:
        """Return the ranges that a Node claims and no other has."""
        return tuple(cidr for cidr in peer.pod_cidrs if (network := parse_network(cidr)) and self._gets(network, peer.name, wrong))

    def addresses(self, peer: Peer, wrong: list[str]) -> tuple[str, ...]:
        """Return a Node's addresses that no pod can have."""
        found = []
        for text in peer.addresses:
            ip = parse_address(text)
            if ip and (holder := self.holders.holder(address_block(ip))):
                wrong.append(f"InternalIP {text} is in the pod range of node {holder.node}")
            elif ip:
                found.append(text)
        return tuple(found)

    def _gets(self, network: Network, name: str, wrong: list[str]) -> bool:
        block = range_block(network)
        if reason := self._invalid(network):
            wrong.append(f"pod range {network} {reason}")
        elif (holder := self.holders.holder(block)) and (holder.node, holder.block) != (name, block):
            wrong.append(f"pod range {network} overlaps one of node {holder.node}")
        else:
            return True
        return False

    def _invalid(self, network: Network) -> str:
        """Return why no Node can have a range, or ""."""
        if self._cluster and not _within(network, self._cluster):
            return f"is not in the cluster's podCIDRs {', '.join(map(str, self._cluster))}"
        return "has addresses of nodes in it" if any(ip in network for ip in self._own) else ""


def _networks(cidrs: Iterable[str]) -> list[Network]:
    return [network for text in cidrs if (network := parse_network(text))]


@lru_cache(REMEMBERED)
def _span(network: Network) -> tuple[int, int]:
    return int(network.network_address), int(network.broadcast_address)


def _within(network: Network, cluster: Iterable[Network]) -> bool:
    first, last = _span(network)
    return any(whole.version == network.version and _span(whole)[0] <= first and last <= _span(whole)[1] for whole in cluster)


def _ranges(node: Object) -> list[str]:
    said = annotation_of(node, RANGES)
    return routed_ranges(node) or said.replace(",", " ").split()


def _host(text: str, wrong: list[str]) -> Address | None:
    ip = parse_address(text)
    if ip is None:
        wrong.append(f"InternalIP {text[:60]!r} is not an IP address")
    elif ip.is_unspecified or ip.is_loopback or ip.is_multicast or ip.is_link_local or (ip.version == 4 and int(ip) == BROADCAST):
        wrong.append(f"InternalIP {ip} is not reachable from other machines")
    else:
        return ip
    return None


def _range(text: str, wrong: list[str]) -> Network | None:
    network = parse_network(text)
    if network is None:
        wrong.append(f"pod range {text[:60]!r} is not a CIDR")
    return network
