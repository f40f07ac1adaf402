"""The steps of a storage swap: the driver starts and is tried, the class changes, its volumes move, unused drivers end.

If no volume could be moved, or the swap is cancelled, it is rolled back, and moved volumes return. If only some could, the swap fails
and the class stays: to return the others would restart healthy pods a second time. The next swap of the class moves the rest.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.base.name_lists import some
from moorings_core.base.terminal.plans import counted
from moorings_core.client.lookup import delete_exactly, find
from moorings_core.client.resources import CSI_DRIVERS
from moorings_core.config import load_text, with_storage
from moorings_core.ports.objects import annotation_of, key_of, name_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Section
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.health import confirm_health
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import CLEANUP_SECONDS, Steps
from moorings_core.volumes.planning.driver_set import provisioner
from moorings_core.volumes.volume_moves import FORMER_OF, RETURNED, SWAP, is_former

from . import checks, new_drivers, trial
from .class_moves import ClassMoves
from .class_objects import (
    delete_helper,
    mark_default,
    put_class,
    put_csi_driver,
    put_helper,
    remove_class,
)
from .class_plan import OF_VOLUMES
from .data_check import check_data
from .drift import BoundClaim, note_parameters, stale_claims, volumes_of
from .former_classes import StorageInventory, former_suffix
from .leftovers import await_deletions, drivers_with_data, drop_unused_drivers, pin_drivers
from .origin import read_origin
from .swap_plan import SwapPlan

MOVING_SECONDS = 365 * 86400.0
"""Moves are bounded by their progress. A deadline would also pass while the server is down, and undo hours of copying"""


class StorageSteps(Steps):
    """Adds, changes or removes one class."""

    async def check(self, run: SwapRun) -> None:
        """Record what exists, and refuse what can't work."""
        await run.remember(origin=await read_origin(run.client, run.section.name, run.target))
        plan = _plan(run)
        if plan.removes:
            if not run.options.get("remove"):
                raise SwapFailed(f"the cluster file has no {run.section}: name a backend")
            if plan.old_entry is None and plan.old_class is not None:
                raise SwapFailed(f"the cluster file has no {run.section}: `kubectl delete storageclass {plan.name}` removes that class")
            return
        await checks.check_csi_driver(run.client, plan)
        await checks.check_controller(run.client, plan)
        moving, notes = await checks.check_claims(run.client, plan)
        await run.note(*notes)
        parameters = {**plan.driver.parameters, **plan.entry.parameters}
        await self.on_nodes(run, Stage.CHECK, {"parameters": parameters, "reconfigures": plan.reconfigures_driver})
        await check_data(run, plan, moving)

    async def prepare(self, run: SwapRun) -> None:
        """Run the target's driver on all nodes, and try it."""
        plan = _plan(run)
        await pin_drivers(run.client, plan.drivers)
        if plan.removes:
            return
        await put_csi_driver(run.client, plan.csi_driver)
        if plan.provisioner in plan.drivers:
            await self.on_nodes(run, Stage.PREPARE, {"driver": plan.provisioner, "parameters": plan.driver.parameters})
            await run.waiting_for(f"{plan.provisioner} to register on all nodes (kubectl describe csinodes)")
            await new_drivers.registered(run.client, {plan.driver.backend: plan.driver.parameters}, None)
        await trial.try_class(run, plan)

    async def switch(self, run: SwapRun) -> None:
        """Change the class and the cluster file."""
        plan = _plan(run)
        await run.extend()
        await run.remember(isSwitching=True)
        await note_parameters(run.client, plan.name)
        if not plan.is_outside_file:
            await run.choose(run.target)  # first: a server that starts creates the missing classes of the file
        await _keep_old_class(run, plan)
        if not plan.removes:
            await put_class(run.client, plan.change.wanted, plan.old_class)
        elif plan.old_entry is not None:
            await remove_class(run.client, plan.name, provisioner(plan.old_entry.backend, plan.old_entry.parameters))
        for name in plan.former_defaults:
            await mark_default(run.client, name, default=False)

    async def verify(self, run: SwapRun) -> None:
        """Move the volumes, and read back that none is left."""
        plan = _plan(run)
        if plan.removes:
            return
        await run.extend(MOVING_SECONDS)
        forward = ClassMoves(run, run.uid)
        await _await_capacities(run, plan)
        problems = _listing(await forward.complete(partial(_left_behind, run, plan), {}))
        if problems and not await forward.has_switched_any():
            raise SwapFailed(f"{problems}\n`moorings volume moves -A` has the details")
        await run.remember(problems=problems)

    async def retire(self, run: SwapRun) -> None:
        """End the drivers that nothing needs."""
        async with _bounded(run):
            await drop_unused_drivers(run.client, run.name)
            await self.on_nodes(run, Stage.RETIRE)
        if problems := run.state.get("problems"):
            raise SwapFailed(f"{problems}\n`moorings volume moves -A` has the details; repeat the swap to move the remaining volumes")

    async def confirm(self, run: SwapRun) -> None:
        """A workload may have recovered only because its user has returned it to the old volume."""
        has_moved = bool(run.state.get("moves"))
        await confirm_health(run, "the swap", restarts_pods=has_moved)
        left = await _left_behind(run, _plan(run)) if has_moved else ()
        if returned := [bound for bound in left if annotation_of(bound.volume, RETURNED)]:
            claims = some([str(key_of(bound.claim)) for bound in returned])
            raise SwapFailed(f"these claims are on their old volumes again: {claims}. Repeat the swap to move them, or swap the class back")

    async def roll_back(self, run: SwapRun) -> None:
        """Restore class, file and drivers, and return the volumes that the swap has changed."""
        plan = _plan(run)
        problems: list[str] = []
        if run.state.get("isSwitching"):
            await run.extend(MOVING_SECONDS)
            await ClassMoves(run, run.uid).cancel()
            await _restore_class(run, plan)
            problems = await _return_volumes(run, plan)
        async with _bounded(run):
            await trial.clean_up(run)
            await await_deletions(run.client, plan.name, plan.origin["time"])
            await _restore_drivers(run, plan)
            await self.on_nodes(run, Stage.DISCARD)
        if problems:
            raise SwapFailed(f"{_listing(problems)}\nswap class {plan.name} to its current backend to move the remaining volumes")


async def _left_behind(run: SwapRun, plan: SwapPlan) -> list[BoundClaim]:
    stale = await stale_claims(run.client, plan.change.wanted, None)
    return [bound for bound in stale if bound.is_movable(returned=plan.moves_returned_volumes)]


async def _await_capacities(run: SwapRun, plan: SwapPlan) -> None:
    """The class is only a moment old, and a move would report that it has no capacity. If that lasts, the move says so."""
    if "moves" not in run.state and await _left_behind(run, plan):
        with suppress(SwapTimeout):
            await new_drivers.capacities_published(run.client, plan.change.wanted, run.timeout)


def _listing(problems: Sequence[str]) -> str:
    """Return a heading, and a line for each of the first problems."""
    return f"{counted(len(problems), 'volume')} did not move:\n  " + some(problems, "\n  ") if problems else ""


def _plan(run: SwapRun) -> SwapPlan:
    return SwapPlan(run.spec, run.section.split_passwords(run.target)[0], run.state["origin"])


async def _keep_old_class(run: SwapRun, plan: SwapPlan) -> None:
    """Copy the class for its snapshots. A copy that an earlier swap has made for its own snapshots outlives a rollback."""
    if "formerSuffix" not in run.state:
        inventory = await StorageInventory.read(run.client)
        suffix = former_suffix(plan, inventory)
        present = inventory.classes.get(f"{plan.name}-{suffix}")
        await run.remember(formerSuffix="" if present and inventory.is_needed(present) else suffix)
    if run.state["formerSuffix"]:
        await put_helper(run.client, plan.origin["storageClass"], run.state["formerSuffix"])


@asynccontextmanager
async def _bounded(run: SwapRun) -> AsyncIterator[None]:
    """Limit the clean-up after moves, for which the swap's deadline was lifted."""
    try:
        async with asyncio.timeout(max(run.timeout, CLEANUP_SECONDS)):
            yield
    except TimeoutError:
        raise SwapFailed(f"timed out while cleaning up: `kubectl describe backendswap {run.name}` shows the nodes") from None


async def _restore_class(run: SwapRun, plan: SwapPlan) -> None:
    await note_parameters(run.client, plan.name)
    if not plan.is_outside_file:
        await run.choose(run.source)
    if plan.removes:
        await stored_file.edit_file(run.client, lambda text: _in_old_order(text, plan))
    for name in plan.former_defaults:
        await _restore_default(run, Section("storage", name))
    if plan.old_class is not None:
        await put_class(run.client, plan.old_class, None if plan.removes else plan.change.wanted)
    elif not plan.removes:
        await remove_class(run.client, plan.name, plan.provisioner)
    if suffix := run.state.get("formerSuffix"):
        await delete_helper(run.client, plan.name, suffix)


def _in_old_order(text: str, plan: SwapPlan) -> str:
    """A restored entry is appended, but the first entry of a backend configures its driver."""
    places = {entry.name: place for place, entry in enumerate(plan.old_entries)}
    return with_storage(text, sorted(load_text(text).storage, key=lambda entry: places.get(entry.name, len(places))))


async def _restore_default(run: SwapRun, section: Section) -> None:
    await stored_file.edit_file(run.client, lambda text: section.write(text, replace(section.read(text), settings={"default": True})))
    await mark_default(run.client, section.name, default=True)


async def _return_volumes(run: SwapRun, plan: SwapPlan) -> list[str]:
    """Move the claims whose volumes were made during the swap: to their old volumes, or to new ones where those are gone."""
    old_class = plan.old_class
    if old_class is None or plan.removes or not plan.change.differs(OF_VOLUMES):
        return []

    async def changed() -> list[BoundClaim]:
        stale = [bound for bound in await stale_claims(run.client, old_class, None) if bound.is_movable(returned=False)]
        recent = [bound for bound in stale if bound.volume["metadata"]["creationTimestamp"] >= plan.origin["time"]]
        return [bound for bound in recent if annotation_of(bound.volume, SWAP) != run.uid]

    former = {
        volume["metadata"]["labels"][FORMER_OF]: name_of(volume)
        for volume in await volumes_of(run.client, plan.name)
        if is_former(volume) and annotation_of(volume, SWAP) == run.uid
    }
    return await ClassMoves(run, f"{run.uid}-back").complete(changed, former)


async def _restore_drivers(run: SwapRun, plan: SwapPlan) -> None:
    drivers = plan.drivers | plan.old_drivers
    if not plan.removes:
        has_data = plan.provisioner in await drivers_with_data(run.client)
        if has_data and plan.old_driver is not None and plan.old_driver.fixed_changes(plan.driver):
            drivers = plan.drivers
            await run.note(f"{plan.provisioner} keeps its new parameters, because it has created volumes with them")
        if plan.origin["csiDriver"]:
            await put_csi_driver(run.client, plan.origin["csiDriver"])
        elif not has_data and (created := await find(run.client, CSI_DRIVERS, plan.provisioner)):
            await delete_exactly(run.client, CSI_DRIVERS, created)
    await pin_drivers(run.client, drivers)
    await drop_unused_drivers(run.client, run.name)
