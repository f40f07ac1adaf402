"""Checks pod to pod traffic between all pairs of probes, with small and with full packets."""

import shlex
from itertools import permutations

from moorings_core.ports.findings import Failed, Skipped

from .context import Context
from .probes import BYTES_PORT, REQUEST_SECONDS, Hop, Probe, direct_hop

TCP_HEADER = 32
"""With the timestamps that Linux sends by default (RFC 7323)"""
BULK_BYTES = 1 << 17


async def check_pods(context: Context) -> str:
    """Each probe reaches each other one at all of its addresses."""
    paths = _paths(context)
    hops = {direct_hop(source, server, address): {source.node, server.node} for source, server, address in paths}
    if broken := await context.prober.broken(list(hops)):
        common = set.intersection(*(hops[hop] for hop in broken))
        place = f"on {min(common)}" if len(common) == 1 else "between the nodes"
        cause = f"a missing route or a firewall {place}: the tunnel's port, or the pods' addresses, must pass"
        if context.settings.namespace:
            cause += f"; or a NetworkPolicy in {context.settings.namespace}"
        raise Failed.at(*(hop.failure(answer, cause) for hop, answer in broken.items()))
    return f"{len(paths)} paths between {len({probe.node for probe in context.probes})} nodes"


async def check_mtu(context: Context) -> str:
    """One packet of the pods' MTU arrives, and so does a bulk transfer. Offloading lets the latter cross virtual links of any MTU."""
    paths = _paths(context)
    if not all(probe.mtu for probe in context.probes):
        raise Skipped("pods do not show the MTU of eth0")
    hops = [_bytes_hop(*path, BULK_BYTES, "a bulk transfer") for path in paths]
    for source, server, address in paths:
        mtu = min(source.mtu, server.mtu)
        hops.append(_bytes_hop(source, server, address, mtu - TCP_HEADER - (40 if ":" in address else 20), f"a packet of {mtu} bytes"))
    doubtful = list(await context.prober.broken(hops, 0))
    if doubtful and await context.prober.broken([_bytes_hop(*path, 1, "1 byte") for path in paths]):
        raise Skipped("small packets do not pass either")
    if broken := await context.prober.broken(doubtful):
        cause = "the pods' MTU is larger than the path MTU between the nodes: lower network.mtu, or raise the MTU of the links"
        raise Failed.at(
            *(hop.failure(f"small packets pass; of {hop.expected} bytes came {answer}", cause) for hop, answer in broken.items())
        )
    return f"packets of {min(probe.mtu for probe in context.probes)} bytes on {len(paths)} paths"


def _paths(context: Context) -> list[tuple[Probe, Probe, str]]:
    if len({probe.node for probe in context.probes}) < 2:
        raise Skipped("only one node runs probes")
    return [(source, server, address) for source, server in permutations(context.probes, 2) for address in server.addresses]


def _bytes_hop(source: Probe, server: Probe, address: str, size: int, description: str) -> Hop:
    command = f"echo {size} | timeout {REQUEST_SECONDS} nc {shlex.quote(address)} {BYTES_PORT} | wc -c"
    return Hop(source, f"pod on {server.node} ({address}), fetching {description}", command, str(size))
