"""Asks a cloud that owns resources what other parameters would do to them, and waits until it has done that."""

import asyncio
from collections.abc import Collection

from moorings_core.config.backend_calls import await_backend
from moorings_core.ports.cloud import Outlook, PlansResources
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Loss, LossKind, ObjectName, enumeration
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.run import SwapRun

from .address_users import with_routes

UNSETTLED = "unsettled"
"""In the swap's state: what the source had not finished, or could not build"""
POLL_SECONDS = 2.0
ROUTES = "routes"
"""The group of the routes to pods"""


async def compare_outlooks(run: SwapRun, source: object, target: PlansResources) -> None:
    """Refuse parameters with which a load balancer can't be built, and name the addresses that they would replace. Raises SwapFailed."""
    after = await await_backend(run.target.backend, target.outlook())
    before = await _present_outlook(run, source)
    if before is None:  # the swap may be the repair
        await run.remember(**{UNSETTLED: list(after.problems)})
        return
    if problems := [f"{name}: {problem}" for name, problem in after.problems.items() if name not in before.problems]:
        raise SwapFailed(f"{run.target.backend} could not serve with these parameters: {enumeration(problems)}")
    lost = {key: [address for address in kept if address not in after.addresses.get(key, kept)] for key, kept in before.addresses.items()}
    if names := [ObjectName("Service", *key, ", ".join(addresses)) for key, addresses in lost.items() if addresses]:
        advice = "their load balancers are replaced, or no longer looked after"
        await run.give_up(Loss(LossKind.ADDRESS, "the addresses of", await with_routes(run.client, names), advice))
    await _give_up_firewall_rules(run, set(after.unadmitted) - set(before.unadmitted), after)
    await run.remember(**{UNSETTLED: [*before.pending, *before.problems]})


async def _give_up_firewall_rules(run: SwapRun, groups: Collection[str], outlook: Outlook) -> None:
    served = {key: addresses for key, addresses in outlook.addresses.items() if addresses and str(key) in groups}
    if services := [ObjectName("Service", *key, ", ".join(addresses)) for key, addresses in served.items()]:
        advice = "unless your own rules admit their clients and the cloud's health checks"
        await run.give_up(Loss(LossKind.ROUTE, "the firewall rules for", await with_routes(run.client, services), advice))
    if ROUTES in groups:
        nodes = [ObjectName.of("Node", node) for node in run.nodes.items.values()]
        await run.give_up(Loss(LossKind.ROUTE, "the firewall rules for the pods of", nodes, "unless your own rules admit the pod ranges"))


async def await_resources(run: SwapRun, target: PlansResources) -> None:
    """Return when the cloud has what the target's parameters ask for, so that test traffic meets the result."""
    while True:
        outlook = await await_backend(run.target.backend, target.outlook())
        pending = [name for name in outlook.pending if name not in run.state.get(UNSETTLED, ())]
        if not pending:
            return
        await run.waiting_for(f"{run.target.backend} to update the resources of {enumeration(pending)} (see `moorings cloud plan`)")
        await asyncio.sleep(POLL_SECONDS)


async def _present_outlook(run: SwapRun, source: object) -> Outlook | None:
    try:
        return await await_backend(run.source.backend, source.outlook()) if isinstance(source, PlansResources) else None
    except MooringsError:
        return None
