"""Plans the moves of a swap before its class and its driver exist: where each volume lands, and which pods restart. Only reads."""

import asyncio
import time
from collections.abc import Sequence

from moorings_core.client.resources import CSI_DRIVERS, CSI_NODES, NODES, STORAGE_CLASSES
from moorings_core.config.storage_choice import is_cloud_disks
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.kubernetes.controllers.framework import Cache, View
from moorings_core.ports.losses import Forecast, Waiver
from moorings_core.ports.objects import Key, Object, Resource, name_of
from moorings_core.ports.sites import has_site_label
from moorings_core.swaps.backend_swap import waivers_of
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.placement_losses import placement_losses
from moorings_core.volumes.planning.traits import DeclaredTraits

from .swap_plan import SwapPlan

MAX_LINES = 100
"""Of each kind of note about single claims; a swap's status has room for 200 notes"""


def declared_traits(plan: SwapPlan) -> DeclaredTraits:
    """Return the traits of the drivers that run during a swap."""
    return DeclaredTraits(plan.drivers)


async def move_forecast(view: View, plan: SwapPlan, claims: Sequence[Key]) -> Forecast:
    """Return the forecast for the claims that move. Raises BrokenBackend."""
    declared = declared_traits(plan)
    traits = await declared.of_class(plan.change.wanted)
    view = _after_switch(view, plan, traits.topology if traits else None)
    spec = {"storageClassName": plan.name, "force": Waiver.ALLOW_UNOWNED_PODS in waivers_of(plan.spec)}
    idle = [claim for claim in claims if not moves.unfinished(view, claim)]
    planned, refusals = await asyncio.to_thread(moves.attempt, view, idle, spec)
    losses = await placement_losses(planned, [name_of(node) for node in view.all(NODES)], declared)
    notes = [*_first(moves.budget_warnings(view, claims), MAX_LINES // 2), *_first(list(map(str, planned)), MAX_LINES)]
    if traits is None and plan.old_driver is None and plan.provisioner in plan.drivers:
        notes.insert(0, f"{plan.target.backend} does not say which nodes reach its volumes, so their places are checked once it runs")
    return Forecast(losses, refusals, notes)


def _first(lines: Sequence[str], count: int) -> Sequence[str]:
    return [*lines[:count], f"and {len(lines) - count} more claims"] if len(lines) > count else lines


def _after_switch(view: View, plan: SwapPlan, topology: str | None) -> View:
    """Return the cluster with the new class and its driver. Only the running driver will know its capacity, so none is tracked."""
    csi_driver = plan.csi_driver | {"spec": {"storageCapacity": False}}
    changed = {STORAGE_CLASSES: [plan.change.wanted], CSI_DRIVERS: [csi_driver]}
    if plan.provisioner in plan.drivers:
        changed[CSI_NODES] = [_with_driver(view, node, plan, topology) for node in view.all(NODES)]
    return View({**view.caches, **{resource: _cache(resource, objects) for resource, objects in changed.items()}})


def _with_driver(view: View, node: Object, plan: SwapPlan, topology: str | None) -> Object:
    present = view.get(CSI_NODES, name_of(node))
    drivers = {driver["name"]: driver for driver in (present["spec"].get("drivers") or () if present else ())}
    will_run = has_agent(node) and not (is_cloud_disks(plan.target.backend) and has_site_label(node))
    if will_run and plan.provisioner not in drivers:
        drivers[plan.provisioner] = {"name": plan.provisioner}
    if (
        plan.provisioner in drivers
        and topology is not None
        and (plan.reconfigures_driver or not drivers[plan.provisioner].get("topologyKeys"))
    ):
        drivers[plan.provisioner] = {"name": plan.provisioner, "topologyKeys": [topology] if topology else []}
    return {"metadata": {"name": name_of(node)}, "spec": {"drivers": list(drivers.values())}}


def _cache(resource: Resource, objects: Sequence[Object]) -> Cache:
    cache = Cache(resource, time.monotonic)
    for obj in objects:
        cache.observe(None, obj)
    return cache
