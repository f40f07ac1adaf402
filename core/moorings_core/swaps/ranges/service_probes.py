"""Shows by traffic that a new range of Services works: every node connects to a probe Service in it."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from ipaddress import ip_network

from moorings_core.client.paging import all_of
from moorings_core.client.resources import IP_ADDRESSES
from moorings_core.ports.objects import name_of
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report
from moorings_core.swaps.network.pod_probes import on_each
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.services.steps import create_probe, delete_probe, probe_from_pod

from .messages import CLUSTER_IPS

Connect = Callable[[Sequence[str]], Awaitable[Mapping[str, Report]]]
"""Has all nodes connect to some ClusterIPs"""


async def probe_range(run: SwapRun, cidr: str, connect: Connect) -> None:
    """Raise SwapFailed unless all nodes reach a Service in a range. Pods stand in on a node that has no route there."""
    await delete_probe(run)
    addresses = await create_probe(run, await _free_address(run, cidr))
    if not addresses:
        raise SwapFailed(f"no Ready node has an address of the family of {cidr}, so no Service there can be verified")
    reports = await connect(addresses)
    if unprobed := [name for name, report in reports.items() if not report.detail.get(CLUSTER_IPS)]:
        await on_each(run, unprobed, partial(probe_from_pod, run, addresses[0]))
    await delete_probe(run)
    await run.note(f"all nodes reached a Service in {cidr}")


async def _free_address(run: SwapRun, cidr: str) -> str:
    """The lowest addresses are the last that are given out by chance. Source: KEP-3070."""
    taken = set(map(name_of, await all_of(run.client, IP_ADDRESSES)))
    if address := next((str(host) for host in ip_network(cidr).hosts() if str(host) not in taken), ""):
        return address
    raise SwapFailed(f"{cidr} has no free address for a probe Service")
