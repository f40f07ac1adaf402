"""Why a cluster can't get other ranges, as far as its file and its Nodes tell. Pure."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from ipaddress import ip_network
from itertools import combinations

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.limits import MAX_CLUSTER_RANGES
from moorings_core.base.name_lists import some
from moorings_core.config import cidr_checks, machines_checks
from moorings_core.config.parameters import capabilities, is_routed_outside
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.network import peers
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.parameters import Capability
from moorings_core.ports.ranges import is_within, overlapping, versions_of

from .change import RangeChange

PODS = "network.podCIDRs"
SERVICES = "services.CIDRs"
UNROUTABLE = ("0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "::/64", "fe80::/10", "ff00::/8")
"""Unspecified, loopback, link-local and multicast addresses. Source: RFC 6890"""


def of_ranges(change: RangeChange, config: ClusterConfig, service_cidrs: Sequence[str]) -> Iterator[str]:
    """Yield what is wrong with the ranges themselves. service_cidrs: those of all ServiceCIDRs."""
    present, wanted = change.present, change.wanted
    for path, ranges, new in ((PODS, wanted.pods, change.new_pods), (SERVICES, wanted.services, change.new_services)):
        if len(ranges) > MAX_CLUSTER_RANGES:
            yield f"{path} has {len(ranges)} ranges, and may have at most {MAX_CLUSTER_RANGES}: give fewer and larger ones"
            return
        for one, other in combinations(ranges, 2):
            if one == other:
                yield f"{path} has {one} twice: remove one"
            elif overlapping(one, [other]) and (one in new or other in new):
                yield f"{path}: {one} overlaps {other}: keep only the larger one"
        for cidr in new:
            for reserved in overlapping(cidr, UNROUTABLE)[:1]:
                yield f"{path}: {cidr} overlaps {reserved}, which no node forwards: choose a private range"
    for network in map(ip_network, change.new_pods) if config.network.allocate_node_cidrs else ():
        if network.version == 4 and network.prefixlen > config.network.node_prefix:
            yield f"{PODS}: {network} is smaller than a node's part, which is a /{config.network.node_prefix}: give a larger range"
    if wanted.services[:1] != present.services[:1]:
        yield f"{SERVICES}: {present.services[0]} has to stay first, because pods and certificates know its addresses of the API and DNS"
    if versions_of(wanted.pods)[:1] != versions_of(present.pods)[:1]:
        yield f"{PODS}: the first range has to stay of the same IP family, which is the primary one of all pods"
    if change.changes_families and (lacking := set(versions_of(wanted.services)) - set(versions_of(wanted.pods))):
        yield f"Services would have IPv{min(lacking)} addresses and pods none: change {PODS} and {SERVICES} together"
    pools = [str(pool) for pool in cidr_checks.announced_ranges(config)]
    yield from _overlaps(PODS, change.new_pods, "Services", [*wanted.services, *service_cidrs])
    yield from _overlaps(PODS, change.new_pods, "load balancers or egress addresses", pools)
    yield from _overlaps(SERVICES, change.new_services, "pods", [*wanted.pods, *present.pods_in_use])
    yield from _overlaps(SERVICES, change.new_services, "load balancers or egress addresses", pools)


def _overlaps(path: str, new: Sequence[str], users: str, taken: Sequence[str]) -> Iterator[str]:
    for cidr in new:
        for other in overlapping(cidr, taken)[:1]:
            yield f"{path}: {cidr} overlaps {other}, which {users} use: choose another range"


def of_nodes(change: RangeChange, config: ClusterConfig, nodes: Sequence[Object]) -> Iterator[str]:
    """Yield what keeps the nodes from following. config: with the wanted ranges."""
    foreign = [name_of(node) for node in nodes if not has_agent(node)]
    if foreign and len(foreign) == len(nodes):
        yield "the nodes run upstream's kubelet, whose ranges never change: that takes a new cluster"
    elif foreign:
        yield f"no agent of moorings runs on {some(foreign)}, and other kubelets don't follow a change of the ranges: remove these nodes"
    addresses = {name_of(node): _addresses_of(node) for node in nodes}
    for cidr in (*change.new_pods, *change.new_services):
        if inside := [f"{name} ({address})" for name, own in addresses.items() for address in own if is_within(address, [cidr])]:
            yield f"{cidr} contains the addresses of the nodes {some(inside)}: choose another range"
    for version in sorted(change.new_pod_versions):
        if lacking := [name_of(node) for node in nodes if version not in versions_of(peers.read(node).peer.addresses)]:
            advice = "give each agent a --node-ip of both families first; a lab needs `lab.ipv6: true` from its start"
            yield f"{some(lacking)} have no IPv{version} InternalIP: {advice}"
    if not change.moves_pods(nodes):
        return
    if absent := [name_of(node) for node in nodes if not is_ready(node) and peers.spec_ranges(node)]:
        yield f"{some(absent)} are not Ready, so their pods can't be renewed: start or remove these nodes first"
    for version in versions_of(change.wanted.pods) if config.network.allocate_node_cidrs else ():
        if (room := len(cidr_checks.node_ranges(config, len(nodes), version))) < len(nodes):
            yield f"{PODS} has IPv{version} ranges for {room} of the {len(nodes)} nodes: give a larger range"


def of_new_nodes(stored: ClusterConfig, wanted: ClusterConfig) -> Iterator[str]:
    """Yield why nodes and ranges can't come in one `apply`, which starts the nodes first."""
    count = _node_count(wanted)
    if count > _node_count(stored) and stored.network.allocate_node_cidrs:
        room = min(len(cidr_checks.node_ranges(stored, count, version)) for version in versions_of(stored.network.pod_cidrs))
        if room < count:
            yield f"the present {PODS} have room for {room} of the {count} nodes: apply the new ranges first, and then add the nodes"


def _node_count(config: ClusterConfig) -> int:
    return machines_checks.node_count(config.machines) or sum("node" in node.roles for node in config.lab.nodes)


def of_platform(change: RangeChange, config: ClusterConfig, *, moves_pods: bool) -> Iterator[str]:
    """Yield the backends and platforms that keep their own idea of the pods' ranges."""
    if not (moves_pods or change.new_pods):
        return
    if config.network.backend in EXTERNAL_NAMES:
        yield f"{PODS} can't change under another CNI plugin, which has its own ranges: swap to a network of moorings first"
    if config.services.backend in EXTERNAL_NAMES:
        yield f"{PODS} can't change under another service proxy, which would masquerade the new pods: swap to a proxy of moorings first"
    if moves_pods and not config.network.allocate_node_cidrs:
        yield f"with allocateNodeCIDRs: false, {PODS} can only get further ranges of its present families"
    cloud = config.cloud
    if cloud.parameters.get("podRange") or cloud.parameters.get("routes") in ("alias", "prefixes"):
        yield f"{PODS} can't change, because {cloud.backend} takes pods' addresses from its subnet (cloud.parameters.routes and podRange)"
    if not is_routed_outside(config.network):
        return
    if change.new_pod_versions and Capability.ROUTES in (capabilities("cloud", cloud.backend, cloud.parameters) or ()):
        yield f"a second IP family can't be added while {cloud.backend} routes the pods: swap to vxlan or wireguard first"
    if change.former_pods and config.machines.pools:
        yield f"the firewall of `machines` admits only {PODS}, so no range can go while the cloud routes the pods: swap to vxlan first"


def with_ranges(config: ClusterConfig, pods: Sequence[str]) -> ClusterConfig:
    """Return a configuration with other ranges of pods."""
    return replace(config, network=replace(config.network, pod_cidrs=tuple(pods)))


def _addresses_of(node: Object) -> tuple[str, ...]:
    peer = peers.read(node).peer
    return *peer.addresses, *peer.external_addresses
