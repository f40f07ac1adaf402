"""The steps of `moorings apply` that `up` makes by itself or refuses: a lab's machines, published ports and way out."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.apply import change_plan
from moorings_core.clusters.apply.change_plan import ApplyMethod, PlannedChange
from moorings_core.clusters.apply.site import NoCluster, NotRunning, Step
from moorings_core.clusters.restarts.settings import RANGE_FIELDS
from moorings_core.config import with_lab
from moorings_core.config.diff import Change
from moorings_core.config.lab_manifests import with_absolute_manifests
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, LabNode
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.node_needs import placement_with_needs
from moorings_labs import layout as layouts
from moorings_labs.egress import control as egress
from moorings_labs.egress import settings as egress_settings
from moorings_labs.lab import Lab, LabError, NoSuchLab, find_lab, need_server
from moorings_labs.networking.load_balancer_pool import with_pools
from moorings_labs.node import node_overrides

from . import add_remove_node, lab_lifecycle, late_ceph, preflight
from .lab_site import LabSite, planned_changes
from .locks import locked


class LabMissing(NoCluster, NoSuchLab):
    """The file's lab does not exist."""


class LabStopped(NotRunning, LabError):
    """The lab's server is off."""


def site_of(name: str, text: str, source: str) -> WholeLabSite:
    """Return a running lab with the file that it is to follow. Raises ConfigError, LabError."""
    preflight.check(name, text, source)
    if layouts.load(name) is None:
        raise LabMissing(f"lab {name} does not exist: `moorings up` creates it")
    lab = find_lab(name)
    text = with_pools(with_lab(with_absolute_manifests(text, Path(source))), lab.layout)
    try:
        need_server(lab)
    except LabError as error:
        raise LabStopped(str(error), planned_changes(lab.layout, text)) from None
    return WholeLabSite(lab, text)


class WholeLabSite(LabSite):
    """Each step locks the lab for itself, so that nodes can be started while a swap or a restart waits for them."""

    def __init__(self, lab: Lab, text: str) -> None:
        super().__init__(lab, text)
        self._name = lab.state.name
        self._waivers: Collection[Waiver] = ()
        self._recorded = egress_settings.load(lab.layout)
        self._way_out = egress.plan(self.wanted, self._recorded.variables, open_by_default=lab.state.open_by_default)
        self.applied = replace(self.applied, nodes=tuple(node for node in self.applied.nodes if node.name in dict(lab.state.nodes)))

    def text_beside(self, stored: str) -> str:
        """Return the file to store: `apply` undoes what swaps have changed."""
        return self.text

    async def changes(self, client: Client, stored: ClusterConfig, wanted: ClusterConfig) -> Sequence[PlannedChange]:
        """Return the fields that change, with nodes that come and go."""
        changes = change_plan.with_members(await super().changes(client, stored, wanted))
        if self._way_out.is_open == self._recorded.is_open:
            return changes
        states = ("closed", "open") if self._way_out.is_open else ("open", "closed")
        advice = f"{'opens' if self._way_out.is_open else 'closes'} the lab's way out"
        others = [planned for planned in changes if planned.change.path != "lab.egress"]
        return [*others, PlannedChange(Change("lab.egress", *states), ApplyMethod.PORTS, advice)]

    async def plan_machines(
        self, client: Client, stored: ClusterConfig, changes: Sequence[PlannedChange], waivers: Collection[Waiver]
    ) -> Sequence[PlanStep]:
        """Return the nodes and hosts that come and go."""
        self._waivers = waivers
        coming, going = self._members(changes)
        steps = [PlanStep(f"{'node' if node.roles else 'host'} {node.name}", "add", Method.CREATE) for node in coming]
        if not going:
            return steps
        placement = await placement_with_needs(client, going, self.wanted)
        for node in coming:
            if node.roles:
                placement.expect(node.name, node.labels)
        staying = [*coming, *(node for node in self.lab.config.lab.nodes if node.name not in going)]
        return [*steps, *(add_remove_node.plan_removal(self.lab, node, placement, staying, waivers) for node in going)]

    def steps_before(self, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Add nodes first: they take the pods of those that go."""
        coming, going = self._members(changes)
        return [
            Step("", partial(late_ceph.provide, self._name, self.wanted.storage, timeout)),
            *(Step(f"adding {node.name}", partial(add_remove_node.add, self._name, node, timeout)) for node in coming),
            *(Step(f"removing {node}", partial(self._remove, node, timeout)) for node in going),
            Step("" if self._way_out == self._recorded else "the way out", partial(self._change_way_out, timeout)),
        ]

    def steps_after(self, client: Client, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """The way out is closed to the cluster's ranges, so it follows them once the lab has its new file."""
        steps = super().steps_after(client, changes, timeout)
        if any(planned.change.path in RANGE_FIELDS for planned in changes):
            steps.append(Step("", partial(self._change_way_out, timeout)))
        return steps

    async def finish(self, client: Client, changes: Sequence[PlannedChange]) -> None:
        """Also publish the ports."""
        with locked(self._name):
            await super().finish(client, changes)
            node_overrides.save(self.lab.layout, node_overrides.load(self.lab.layout).beside(self.wanted.lab.nodes))
            await asyncio.to_thread(lab_lifecycle.publish_ports, find_lab(self._name))

    def _members(self, changes: Sequence[PlannedChange]) -> tuple[list[LabNode], list[str]]:
        """Return the nodes that come, and the names of those that go."""
        names = {change_plan.node_of(planned.change) for planned in changes if planned.method is ApplyMethod.MEMBER}
        coming = [node for node in self.wanted.lab.nodes if node.name in names]
        return coming, sorted(names - {node.name for node in coming})

    async def _remove(self, node: str, timeout: float) -> None:
        """The step was shown as a part of the whole plan."""
        await add_remove_node.remove(self._name, node, timeout, review=Review(write=lambda text: None), waivers=self._waivers)

    async def _change_way_out(self, timeout: float) -> None:
        with locked(self._name):
            await egress.apply(find_lab(self._name), self._way_out, timeout, optional=not self.wanted.lab.egress)
