"""Changes the ranges of Nodes. A node's routes stay while its assigned and standby ranges change places, in one write."""

from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.name_lists import some
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, is_deleting, name_of, resource_version_of, uid_of
from moorings_core.ports.ranges import STANDBY_RANGES, ClusterRanges, first_of_each_family, fits, is_within, routed_ranges, standby_ranges
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.run import SwapRun

from .change import needs_other_ranges


async def read_nodes(run: SwapRun) -> Sequence[Object]:
    """Return the real Nodes. The run's cache may lack the swap's last writes."""
    return await all_of(run.client, NODES, labels=REAL_NODES)


async def await_offers(run: SwapRun, ranges: ClusterRanges) -> None:
    """Wait until node IPAM has given the nodes their offered ranges."""
    while lacking := [name_of(node) for node in await read_nodes(run) if ranges.lacking_versions(node) and not is_deleting(node)]:
        await run.pause_for(f"a free range in {', '.join(ranges.offered)} for {some(lacking)}")


async def assign(run: SwapRun, wanted: Sequence[str]) -> None:
    """Have new pods get addresses from the wanted ranges. Raises Conflict, after which the controller repeats the step."""
    for node in await read_nodes(run):
        if needs_other_ranges(node, wanted) and (patch := exchange(node, wanted)):
            patch["metadata"]["resourceVersion"] = resource_version_of(node)
            with suppress(NotFound):
                await run.client.patch(NODES, name_of(node), "", patch)


def exchange(node: Object, wanted: Sequence[str]) -> Object | None:
    """Return the patch that assigns a Node its ranges within the wanted ones; None while it lacks one. Pure."""
    routed = routed_ranges(node)
    assigned = first_of_each_family([cidr for cidr in routed if is_within(cidr, wanted)])
    if not fits(assigned, wanted):
        return None
    assigned.sort(key=lambda cidr: (":" in cidr) != (":" in wanted[0]))
    standby = ",".join(cidr for cidr in routed if cidr not in assigned)
    return {"metadata": {"annotations": {STANDBY_RANGES: standby or None}}, "spec": {"podCIDR": assigned[0], "podCIDRs": assigned}}


async def release_standby(run: SwapRun) -> None:
    """Take the standby ranges from all Nodes."""
    for node in filter(standby_ranges, await read_nodes(run)):
        with suppress(NotFound):
            await run.client.patch(NODES, name_of(node), "", {"metadata": {"uid": uid_of(node), "annotations": {STANDBY_RANGES: None}}})
