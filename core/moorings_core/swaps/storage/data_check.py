"""The part of a swap's check that measures the data of the claims. It takes time, so `diff` does without it."""

import asyncio
from collections.abc import Sequence

from moorings_core.ports.objects import key_of
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.node_loop import cancel_tasks
from moorings_core.swaps.run import SwapRun
from moorings_core.volumes.controllers.moves.preflight import least_size
from moorings_core.volumes.planning.fullness import Fullness, Transfer, fullness

from .drift import BoundClaim
from .move_forecast import declared_traits
from .namespace_checks import quota_refusals
from .swap_plan import SwapPlan

OFFER = "--grow-volumes makes it {size}"


async def check_data(run: SwapRun, plan: SwapPlan, moving: Sequence[BoundClaim]) -> None:
    """Name the claims that would be nearly full, or choose larger sizes for them. Raises SwapFailed if data does not fit."""
    if not moving:
        return
    found = await _measured(run, plan, moving)
    sizes = {each.claim: each.larger for each in found.cramped} if run.options.get("growVolumes") else {}
    refusals = []
    if sizes:
        await run.note(*(f"{each.claim}: grows to {each.larger}, because it would have {each.figures}" for each in found.cramped))
        await run.remember(sizes={str(claim): larger for claim, larger in sizes.items()})
        refusals = await quota_refusals(run.client, [bound for bound in moving if key_of(bound.claim) in sizes], plan.name, sizes)
        found = found._replace(cramped=())
    result = found.forecast(OFFER)
    await run.give_up(*result.losses)
    await run.note(*result.notes)
    if refusals := [*refusals, *result.refusals]:
        raise SwapFailed("\n".join(refusals))


async def _measured(run: SwapRun, plan: SwapPlan, moving: Sequence[BoundClaim]) -> Fullness:
    """Measuring has its own limits, so it does not use up the swap's time."""
    transfers = [Transfer(claim, volume, least_size(claim, volume)) for claim, volume in moving]
    measuring = asyncio.create_task(fullness(run.client, transfers, plan.change.wanted, declared_traits(plan)))
    try:
        while not (await asyncio.wait([measuring], timeout=min(run.timeout / 4, 5)))[0]:
            await run.waiting_for("the nodes to measure the data")
            await run.extend()
        return measuring.result()
    finally:
        await cancel_tasks([measuring])
