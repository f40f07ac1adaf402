"""What a lab adds to `apply` and `up -f`: the labels of its nodes, and its own copy of the cluster file.

That copy is written last. Until then it shows which of the lab's own changes an interrupted command has left.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from moorings_core.base import atomic_files
from moorings_core.base.terminal.plans import PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client import admin_client
from moorings_core.client.resources import NODES
from moorings_core.clusters.apply import change_plan
from moorings_core.clusters.apply.change_plan import ApplyMethod, PlannedChange
from moorings_core.clusters.apply.site import Site, Step
from moorings_core.config import load_text
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, LabNode
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import labels_of, name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.label_handover import LabelPatches, prepare_successors
from moorings_labs import layout as layouts
from moorings_labs.lab import Lab, find_lab
from moorings_labs.layout import Layout
from moorings_labs.networking import link_settings, network
from moorings_labs.node import node_overrides

from . import image_loading, manifests
from .kept_swaps import with_swaps_kept
from .simulated_nodes import remove_simulated


def planned_changes(layout: Layout, text: str) -> Sequence[PlannedChange]:
    """Return how a file differs from the last one that was applied to a lab, which need not run."""
    state = layouts.load(layout.name)
    return change_plan.plan(load_text(layout.cluster_file.read_text()), load_text(text), layout.name, dict(state.nodes) if state else ())


def _label_patches(changes: Sequence[PlannedChange]) -> LabelPatches:
    patches: dict[str, dict[str, str | None]] = {}
    for planned in changes:
        if planned.method is ApplyMethod.OBJECT and planned.change.path.startswith("lab.nodes["):
            node, labels = change_plan.labels(planned.change)
            patches.setdefault(node, {}).update(labels)
    return patches


class LabSite(Site):
    """A running lab whose machines, ports and way out the caller looks after, as `up` does."""

    drain_seconds = 5.0

    def __init__(self, lab: Lab, text: str) -> None:
        super().__init__(lab.layout.kubeconfig, text)
        self.lab = lab
        self.applied = load_text(lab.layout.cluster_file.read_text()).lab
        self.wanted = load_text(text)

    @property
    def title(self) -> str:
        """The target of its plans."""
        return f"lab {self.lab.state.name}"

    async def plan_machines(
        self, client: Client, stored: ClusterConfig, changes: Sequence[PlannedChange], waivers: Collection[Waiver]
    ) -> Sequence[PlanStep]:
        """Return none: `up` neither adds nor removes nodes."""
        return []

    def text_beside(self, stored: str) -> str:
        """Return the file to store: `up` keeps what swaps have changed, unless the file changes the same field."""
        return with_swaps_kept(self.text, self.lab.layout.cluster_file.read_text(), stored)

    async def changes(self, client: Client, stored: ClusterConfig, wanted: ClusterConfig) -> Sequence[PlannedChange]:
        """Return the fields that change; the labels that either file names are read from the Nodes."""
        page = await client.list(NODES, labels=REAL_NODES)
        labels = {name_of(node): labels_of(node) for node in page.items}
        wanted_labels = {node.name: node.labels for node in wanted.lab.nodes}

        def as_it_is(node: LabNode) -> LabNode:
            keys = {*node.labels, *wanted_labels.get(node.name, ())}
            actual = labels.get(node.name, wanted_labels.get(node.name, {}))
            return replace(node, labels={key: value for key, value in actual.items() if key in keys})

        nodes = tuple(map(as_it_is, self.applied.nodes))
        present = replace(stored, lab=replace(stored.lab, nodes=nodes, egress=self.applied.egress, host_ports=self.applied.host_ports))
        present = replace(present, lab=replace(present.lab, topology=self.applied.topology, manifests=self.applied.manifests))
        present = replace(present, lab=replace(present.lab, images=self.applied.images))
        return change_plan.plan(present, wanted, self.lab.state.name, dict(self.lab.state.nodes))

    def steps_after(self, client: Client, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Return the steps that complete the lab."""
        has_own = any(planned.change.path.startswith("lab.") for planned in changes)
        paths = [path for path in self.wanted.lab.manifests if path not in self.applied.manifests]
        deployment = [Step("manifests", partial(manifests.apply, replace(self.lab, config=self.wanted), paths, timeout))] if paths else []
        if images := [image for image in self.wanted.lab.images if image not in self.applied.images]:
            deployment.insert(0, Step("images", partial(self._load_images, images)))
        handover = Step("", partial(prepare_successors, client, _label_patches(changes), timeout))
        return [*deployment, handover, Step("lab" if has_own else "", partial(self.finish, client, changes))]

    async def apply_own_changes(self, timeout: float) -> None:
        """Apply the section `lab` alone, for a cluster that stores no cluster file."""

        async def apply(client: Client) -> None:
            changes = await self.changes(client, load_text(self.lab.layout.cluster_file.read_text()), self.wanted)
            for planned in changes:
                say(str(planned))
            for each in self.steps_after(client, changes, timeout):
                await each.run()

        await admin_client.connected(self.lab.layout.kubeconfig, apply)

    async def _load_images(self, images: Sequence[str]) -> None:
        await image_loading.load(find_lab(self.lab.state.name), images)

    async def finish(self, client: Client, changes: Sequence[PlannedChange]) -> None:
        """Label the nodes, remove simulated ones that no simulator is left for, and keep the file."""
        for node, labels in _label_patches(changes).items():
            await client.patch(NODES, node, "", {"metadata": {"labels": dict(labels)}})
        if self.applied.simulated and not self.wanted.lab.simulated:
            await remove_simulated(self.lab)
        await asyncio.to_thread(self._set_links)
        atomic_files.write(self.lab.layout.cluster_file, self.text.encode())

    def _set_links(self) -> None:
        lab = find_lab(self.lab.state.name)
        nodes = node_overrides.load(lab.layout).beside(self.wanted.lab.nodes).of(self.wanted.lab.nodes)
        topology = replace(lab, config=replace(self.wanted, lab=replace(self.wanted.lab, nodes=nodes))).topology
        link_settings.apply(lab.layout, topology, {device.name for device in topology.devices if network.exists(device)})
