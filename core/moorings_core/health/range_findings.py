"""Ranges of pods and Services that are about to run out, or that a swap has left behind. Pure."""

from collections.abc import Iterator, Sequence
from ipaddress import ip_network

from moorings_core.config.cidr_checks import NODE_PREFIX_V6
from moorings_core.network import peers
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.objects import Object, is_deleting, spec_of
from moorings_core.ports.ranges import ClusterRanges, is_within, versions_of
from moorings_core.swaps.ranges.change import leftover_pods
from moorings_core.swaps.ranges.retirement import OPEN_RETIRED, retirement_note
from moorings_core.swaps.ranges.service_ranges import cluster_ips

LOW_PART = 0.2
"""The free part of a family's ranges up to which the status warns"""
AREA = "addresses"


def pod_ranges(network: NetworkConfig, nodes: Sequence[Object], services: Sequence[str]) -> Iterator[Finding]:
    """Yield a warning for each family that has few ranges or blocks left for nodes. services: ranges that nodes don't get."""
    block_size = str(network.parameters.get("blockSize") or "")
    if not (network.allocate_node_cidrs or block_size.isdigit()):
        return
    held = [cidr for node in nodes for cidr in peers.read(node).peer.pod_cidrs]
    for version in versions_of(network.pod_cidrs):
        ranges = _of_version(network.pod_cidrs, version)
        if network.allocate_node_cidrs:
            bits = 32 - network.node_prefix if version == 4 else 128 - max(network.node_prefix, NODE_PREFIX_V6)
        else:
            bits = 32 - int(block_size)
        total = _count(ranges, bits)
        free = max(total - _count([cidr for cidr in (*held, *services) if is_within(cidr, ranges)], bits), 0)
        if free <= total * LOW_PART:
            unit = "ranges for nodes" if network.allocate_node_cidrs else "blocks"
            yield _warning(f"{', '.join(ranges)}: {free} of {total} {unit} are free", "network.podCIDRs")


def service_ranges(service_cidrs: Sequence[Object], services: Sequence[Object]) -> Iterator[Finding]:
    """Yield a warning for each family that has few ClusterIPs left."""
    cidrs = {cidr for each in service_cidrs if not is_deleting(each) for cidr in spec_of(each).get("cidrs") or ()}
    outermost = sorted(cidr for cidr in cidrs if not is_within(cidr, cidrs - {cidr}))
    addresses = [address for service in services for address in cluster_ips(service)]
    for version in versions_of(outermost):
        ranges = _of_version(outermost, version)
        total = _count(ranges, 0) - len(ranges) * (2 if version == 4 else 1)
        free = max(total - len(_of_version(addresses, version)), 0)
        if free <= total * LOW_PART:
            yield _warning(f"{', '.join(ranges)}: {free} of {total} addresses for Services are free", "services.CIDRs")


def former_ranges(record: ClusterRanges, network: NetworkConfig, swaps: Sequence[Object], now: float) -> Iterator[Finding]:
    """Yield the former ranges of pods that are still in use or closed."""
    if leftovers := leftover_pods(record, swaps):
        text = f"a change of the ranges did not finish, and pods may still be in {', '.join(leftovers)}"
        yield Finding(AREA, text, verdict=Verdict.WARNING, advice="apply the cluster file again")
    retired = [each.cidr for each in record.retired_at(now)]
    if retired and network.backend == "wireguard":
        yield Finding(AREA, f"{retirement_note(retired)}; {OPEN_RETIRED}")


def _of_version(cidrs: Sequence[str], version: int) -> list[str]:
    return [cidr for cidr in cidrs if (":" in cidr) == (version == 6)]


def _count(cidrs: Sequence[str], bits: int) -> int:
    """Return how many parts of 2 ** bits addresses some ranges take up."""
    return sum(max(ip_network(cidr).num_addresses >> max(bits, 0), 1) for cidr in cidrs)


def _warning(text: str, field: str) -> Finding:
    return Finding(AREA, text, verdict=Verdict.WARNING, advice=f"add a range to {field}, then: moorings apply -f FILE")
