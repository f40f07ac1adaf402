"""Validation of a cluster file's CIDR ranges: sizes and overlaps, before any is used. Pure.

Errors are ranges with which the cluster can't work; warnings are those where some addresses will not be reached.
"""

from collections.abc import Iterator, Mapping, Sequence
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network, summarize_address_range
from itertools import islice
from typing import Any, NamedTuple

from moorings_core.ports import dns
from moorings_core.ports.cluster import ClusterConfig

from .parameters import Problem, declarations

Network = IPv4Network | IPv6Network
NODE_PREFIX_V6 = 64
AGENT_PORT = 10250
SMALLEST_SERVICES = 16
"""Addresses that a range of Services needs: the first is the Service kubernetes, the tenth kube-dns"""


class RangeProblems(NamedTuple):
    """Errors and warnings about the ranges."""

    errors: Sequence[Problem]
    warnings: Sequence[Problem]


def check(config: ClusterConfig, nodes: int, routes: Mapping[str, Sequence[Network]] | None = None) -> RangeProblems:
    """Validate the ranges. nodes: how many there are at first; routes: what this machine reaches, by the link."""
    pods, services = _networks(config.network.pod_cidrs), _networks(config.services.cidrs)
    needed = {"services.CIDRs": services} | ({"network.podCIDRs": pods} if config.network.allocate_node_cidrs else {})
    if empty := [path for path, ranges in needed.items() if not ranges]:
        return RangeProblems([Problem(path, "expected at least one range, such as 10.64.0.0/16") for path in empty], ())
    errors = [*_small_services(services), *_small_pods(config, pods, services, nodes), *_simulated(config, [*pods, *services])]
    if pods and not {pod.version for pod in pods} & {service.version for service in services}:
        text = f"pods have IPv{pods[0].version} addresses and Services IPv{services[0].version}: give both a range of one family"
        errors.append(Problem("services.CIDRs", text))
    reached = _reached(routes or {}, {"network.podCIDRs": pods, "services.CIDRs": services})
    warnings = [*_node_ports(config), *_pools(config, [*pods, *services]), *reached]
    if not config.network.allocate_node_cidrs:
        warnings += _beside(pods, services)
    return RangeProblems(errors, warnings)


def _networks(cidrs: Sequence[str]) -> Sequence[Network]:
    return [ip_network(cidr) for cidr in cidrs]


def _overlap(one: Network, others: Sequence[Network]) -> Network | None:
    return next((other for other in others if one.version == other.version and one.overlaps(other)), None)


def _small_services(services: Sequence[Network]) -> Iterator[Problem]:
    for i, service in enumerate(services):
        if service.num_addresses < SMALLEST_SERVICES:
            text = f"{service} has {service.num_addresses} addresses, and Services need at least {SMALLEST_SERVICES}"
            yield Problem(f"services.CIDRs[{i}]", text)


def node_ranges(config: ClusterConfig, nodes: int, version: int = 4) -> list[Network]:
    """Return the pod ranges of a family that the first nodes get. `controllers.nodeipam` gives none that Services have, too."""
    services = _networks(config.services.cidrs)
    prefix = max(config.network.node_prefix, NODE_PREFIX_V6 if version == 6 else 0)
    mine = [pod for pod in _networks(config.network.pod_cidrs) if pod.version == version]
    parts = (part for pod in mine for part in pod.subnets(new_prefix=max(prefix, pod.prefixlen)))
    return list(islice((part for part in parts if not _overlap(part, services)), nodes))


def _small_pods(config: ClusterConfig, pods: Sequence[Network], services: Sequence[Network], nodes: int) -> Iterator[Problem]:
    """Yield a problem for each family in which not every node gets a range."""
    for version in sorted({pod.version for pod in pods}) if config.network.allocate_node_cidrs else ():
        room = len(node_ranges(config, nodes, version))
        if room == nodes:
            continue
        mine = [pod for pod in pods if pod.version == version]
        prefix = max(config.network.node_prefix, NODE_PREFIX_V6 if version == 6 else 0)
        taken = next((found for pod in mine if (found := _overlap(pod, services))), None)
        excluded = f" outside {taken} of services.CIDRs, which it overlaps" if taken else ""
        count = f"{room} node{'' if room == 1 else 's'} with a /{prefix} each{excluded}, and there are {nodes}"
        advice = "another range" if taken else "a larger range or a greater nodePrefix"
        yield Problem("network.podCIDRs", f"{' and '.join(map(str, mine))} has room for {count}: give {advice}")


def _simulated(config: ClusterConfig, real: Sequence[Network]) -> Iterator[Problem]:
    """Yield ranges of simulated pods that are too small, or that real pods or Services have."""
    nodes, bits = sum(group.count for group in config.lab.simulated), config.lab.simulated_host_bits
    for i, cidr in enumerate(_networks(config.lab.simulation.pod_cidrs) if nodes else ()):
        path, room = f"lab.simulation.podCIDRs[{i}]", cidr.num_addresses >> bits
        if other := _overlap(cidr, real):
            yield Problem(path, f"{cidr} overlaps {other}, which real pods or Services have: give simulated pods another range")
        elif room < nodes:
            each = f"a /{cidr.max_prefixlen - bits} each"
            yield Problem(path, f"{cidr} has room for {room} simulated nodes with {each}, and there are {nodes}: give a larger range")


def _node_ports(config: ClusterConfig) -> Iterator[Problem]:
    low, high = config.services.node_ports
    for port, user in ((dns.PORT, "the nodes' DNS"), (config.server.port, "the API"), (AGENT_PORT, "the agent")):
        if low <= port <= high:
            yield Problem("services.nodePorts", f"{low}-{high} contains {port}, the port of {user}: a Service could take it")


def _beside(pods: Sequence[Network], services: Sequence[Network]) -> Iterator[Problem]:
    """Yield overlaps where nodes claim ranges themselves."""
    for i, pod in enumerate(pods):
        if other := _overlap(pod, services):
            yield Problem(
                f"network.podCIDRs[{i}]", f"{pod} overlaps {other} of services.CIDRs: pods that get an address there are unreachable"
            )


def _reached(routes: Mapping[str, Sequence[Network]], own: Mapping[str, Sequence[Network]]) -> Iterator[Problem]:
    for path, ranges in own.items():
        for i, one in enumerate(ranges):
            for link, reached in routes.items():
                if other := _overlap(one, reached):
                    text = f"{one} overlaps {other}, which this machine reaches by {link}: pods will not reach hosts in that range"
                    yield Problem(f"{path}[{i}]", text)


def _pools(config: ClusterConfig, ranges: Sequence[Network]) -> Iterator[Problem]:
    """Yield load balancer pools that overlap the cluster's own ranges."""
    for path, text in _pool_entries(config):
        if other := next((found for part in _parts(text) if (found := _overlap(part, ranges))), None):
            yield Problem(path, f"{text} overlaps {other}, which pods or Services use: give load balancers their own range")


def address_pools(config: ClusterConfig) -> list[Network]:
    """Return the ranges from which the cloud gives load balancers their addresses, if the file lists them."""
    return [part for _, text in _pool_entries(config) for part in _parts(text)]


def announced_ranges(config: ClusterConfig) -> list[Network]:
    """Return the address pools and the egress addresses that the file lists."""
    declared = declarations("cloud").get(config.cloud.backend)
    texts = config.cloud.parameters.get(declared.egress_ranges) if declared else None
    egress = [part for text in texts for part in _parts(text)] if isinstance(texts, list) else []
    return [*address_pools(config), *egress]


def _pool_entries(config: ClusterConfig) -> Iterator[tuple[str, Any]]:
    """Yield the path of a pool with each of its ranges."""
    declared = declarations("cloud").get(config.cloud.backend)
    if declared is None or not declared.address_pools:
        return
    pools = config.cloud.parameters.get(declared.address_pools)
    for i, pool in enumerate(pools if isinstance(pools, list) else ()):
        texts = pool.get("addresses") if isinstance(pool, Mapping) else [pool]
        for text in texts if isinstance(texts, list) else ():
            yield f"cloud.parameters.{declared.address_pools}[{i}]", text


def _parts(text: Any) -> Sequence[Network]:
    """Return a range as networks, none for an invalid one."""
    try:
        if "-" not in str(text):
            return [ip_network(str(text))]
        first, last = (ip_address(part.strip()) for part in str(text).split("-"))
        return list(summarize_address_range(first, last))
    except (TypeError, ValueError):
        return []
