"""Whether nodes announce the addresses in use, for a swap that keeps its cloud.

Test traffic can't show that: a client remembers for minutes which node has answered its ARP request.
"""

import secrets
from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers import egress_addresses
from moorings_core.base.limits import MAX_PROBED_ADDRESSES
from moorings_core.base.polling import Attempts
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES
from moorings_core.ports.client import Client
from moorings_core.ports.cloud import Reach
from moorings_core.ports.losses import Loss, LossKind, ObjectName, enumeration
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report, Stage
from moorings_core.swaps.outside.entrances import given_up
from moorings_core.swaps.probing import SKIP_ADVICE, recovery_seconds
from moorings_core.swaps.run import SwapRun

from .address_users import balanced_services, with_routes
from .reach_reports import ADDRESSES, ANNOUNCEABLE, ANNOUNCED, best_reach

BASELINE = "announced"
POLL_SECONDS = 0.5
SHORTFALLS = {
    Reach.NONE: "no node would announce them",
    Reach.STATIC_ROUTE: "routers would not learn them, because no node would have a BGP peer",
    Reach.BGP: "hosts in their subnet would get no answer; only routers would learn them",
}


async def users_by_address(client: Client) -> dict[str, list[ObjectName]]:
    """Return the addresses that nodes should announce, with the Services and Namespaces that have them. Raises ApiError."""
    users = await balanced_services(client)
    for namespace in await all_of(client, NAMESPACES):
        for address in egress_addresses.parse(egress_addresses.requested(namespace)).addresses:
            users.setdefault(address, []).append(ObjectName.of("Namespace", namespace, address))
    return dict(sorted(users.items())[:MAX_PROBED_ADDRESSES])


async def record_announcements(run: SwapRun, users: Mapping[str, Sequence[ObjectName]], reports: Mapping[str, Report]) -> None:
    """Name the addresses that the target would announce less widely, and remember how the others are announced."""
    before = best_reach(list(users), reports.values(), ANNOUNCED)
    after = best_reach(list(users), reports.values(), ANNOUNCEABLE)
    if before is None or after is None:
        return
    named = given_up(run.losses)
    kept = [address for address in users if before[address] and named.isdisjoint(name.identity for name in users[address])]
    for reach, advice in SHORTFALLS.items():
        if names := [name for address in kept if after[address] == reach < before[address] for name in users[address]]:
            await run.give_up(Loss(LossKind.ADDRESS, "the addresses of", await with_routes(run.client, names), advice))
    if not run.spec.get("dryRun"):
        await run.remember(**{BASELINE: {address: int(before[address]) for address in kept if after[address] >= before[address]}})


async def confirm_announcements(run: SwapRun) -> None:
    """Wait until each address of the baseline that is still in use has its former reach. Raises SwapFailed."""
    awaited: Mapping[str, int] = run.state.get(BASELINE, {})
    if not awaited:
        return
    seconds = recovery_seconds(run.timeout)
    async for _ in Attempts(seconds, POLL_SECONDS):
        await run.extend(seconds)
        users = await users_by_address(run.client)
        addresses = [address for address in awaited if address in users]
        reports = await run.on_nodes(Stage.VERIFY, detail={ADDRESSES: addresses, "round": secrets.token_hex(4)})
        reach = best_reach(addresses, reports.values(), ANNOUNCED) or dict.fromkeys(addresses, Reach.NONE)
        awaited = {address: awaited[address] for address in addresses if reach[address] < awaited[address]}
        if not awaited:
            return
        silent = enumeration([f"{users[address][0].kind} {users[address][0]}" for address in awaited])
        await run.waiting_for(f"a node to announce the addresses of {silent}")
    advice = "Check the BGP sessions, and that the selected nodes are in the addresses' subnets"
    raise SwapFailed(f"no node announces the addresses of {silent} as before. {advice}; {SKIP_ADVICE}")
