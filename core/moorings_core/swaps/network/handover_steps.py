"""The steps of a swap to or from a foreign CNI plugin: node by node, each drained, rewired and probed before it takes pods again."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from typing import TypeVar

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import MAX_ERROR, Report, Stage, report_of, runs_port
from moorings_core.swaps.health import confirm_health
from moorings_core.swaps.record import time_in
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from . import handover_drain
from .handover import ALL_NODES, MISSING, UP_TO
from .last_replicas import SINCE, await_replacements
from .pod_probes import NodeDeleted, on_each, probe, remove_probes
from .service_probes import probe_dns, probe_services

T = TypeVar("T")
RING_NODES = 8
SPLIT_ADVICE = (
    "Have the other plugin take addresses from each node's spec.podCIDRs, "
    "or use --allow-partition to accept that moved and unmoved pods can't reach each other during the swap"
)


class HandoverSteps(Steps):
    """State: `upTo`; `done`, the last node that takes pods again; `absent`, the nodes that were not Ready at the start."""

    def takes_part(self, node: Object) -> bool:
        """Whether a node runs an agent or the chart's CNI."""
        return runs_port(node, "network")

    async def check(self, run: SwapRun) -> None:
        """Refuse nodes that can't follow, and pods that can't be evicted."""
        if others := [key.name for key, node in run.nodes.items.items() if is_ready(node) and not runs_port(node, "network")]:
            await run.note(f"not moved, because no agent of moorings runs there: {some(others)}")
        if Waiver.ALLOW_UNOWNED_PODS not in run.waivers and (pods := await handover_drain.unmanaged_pods(run)):
            raise SwapFailed(f"no controller would replace {some(pods)}: delete these pods, or use --allow-unowned-pods to restart them")
        if not _is_rescue(run):
            await self.on_nodes(run, Stage.CHECK)
        await run.note("nodes are drained one at a time, and every pod on the pod network restarts")
        if run.target.backend in EXTERNAL_NAMES:
            await run.note("NetworkPolicies, host ports, masquerading and the metadata block become the job of the other plugin")

    async def prepare(self, run: SwapRun) -> None:
        """Have both networks on all nodes."""
        await run.remember(absent=sorted(set(_nodes(run)) - set(ready_nodes(run))), **{SINCE: time_in(0)})
        if not _is_rescue(run):
            await self.on_nodes(run, Stage.PREPARE)
        if missing := _missing_plugins(run):
            await run.note("install the other CNI plugin now; no node uses it before it is drained")
        while missing:
            await run.pause_for(f"the other CNI plugin on {missing}")
            missing = _missing_plugins(run)

    async def switch(self, run: SwapRun) -> None:
        """Move the nodes, then change the cluster file."""
        while remaining := [name for name in _nodes(run) if name > run.state.get("done", "") and name not in run.state["absent"]]:
            name = remaining[0]
            try:
                await self._move(run, name)
            except (SwapFailed, NotFound):
                if run.nodes.get(name):  # an autoscaler deletes a node that the drain has emptied
                    raise
                await run.note(f"{name} was deleted during the swap")
            await run.remember(done=name)
        if run.state["absent"]:
            await run.note(f"not Ready, so their pods are restarted without a drain: {some(run.state['absent'])}")
        await run.remember(**{UP_TO: ALL_NODES}, done=ALL_NODES)
        await self.on_nodes(run, Stage.SWITCH)

    async def verify(self, run: SwapRun) -> None:
        """Probe once more, now that nothing of moorings helps a foreign plugin."""
        await self.on_nodes(run, Stage.VERIFY)
        await probe_ring(run, run.target.backend)
        if Waiver.SKIP_PROBES not in run.waivers:
            await _despite_deleted_nodes(partial(_probe_first_node, run))

    async def retire(self, run: SwapRun) -> None:
        """End the sharing of nodes. What a foreign plugin has installed is not ours to delete."""
        await super().retire(run)
        if run.source.backend in EXTERNAL_NAMES:
            await run.note("uninstall the other CNI plugin now: its files, links and rules are still on the nodes")

    async def roll_back(self, run: SwapRun) -> None:
        """Move the nodes back, last first."""
        if not run.state.get("reverted"):
            await self._revert(run, run.state.get(UP_TO, ""))
            for name in reversed(_nodes(run)):
                if name <= run.state[UP_TO]:
                    await self._move_back(run, name)
                await handover_drain.uncordon(run, name)
            await run.remember(reverted=True)
        await remove_probes(run)
        if not _is_rescue(run):
            await self.on_nodes(run, Stage.DISCARD)

    async def _move(self, run: SwapRun, name: str) -> None:
        if name > run.state.get(UP_TO, ""):
            spares_replicas = run.waivers.isdisjoint((Waiver.SKIP_HEALTH_CHECK, Waiver.ALLOW_PARTITION))
            if staying := await handover_drain.empty(run, name, spares_replicas=spares_replicas, spares_jobs=True):
                raise SwapFailed(f"{name} can't be drained: {staying}")
            await run.remember(**{UP_TO: name})
        while name not in await self.on_nodes(run, Stage.PREPARE, {UP_TO: name}):
            if not run.nodes.get(name):
                raise SwapFailed(f"{name} was deleted")
            await run.pause_for(f"{name} to be Ready", 1)
        partner = await _despite_deleted_nodes(partial(_probe_moved_node, run, name))
        probes_services = partner == name and Waiver.SKIP_PROBES not in run.waivers
        if probes_services:
            await on_each(run, [name], partial(probe_services, run))
        await handover_drain.uncordon(run, name)
        # Across a partition, pods may not be Ready before all have moved. The verification still waits for them.
        if Waiver.ALLOW_PARTITION not in run.waivers:
            await confirm_health(run, f"the drain of {name}", handover_drain.seconds_of(run), restarts_pods=True)
            if probes_services:  # only now, because the drain may have evicted the DNS servers
                await on_each(run, [name], partial(probe_dns, run))
        await run.note(f"{name} uses {run.target.backend}; a new pod there reached one on {partner}")

    async def _move_back(self, run: SwapRun, name: str) -> None:
        if name in ready_nodes(run) and Waiver.SKIP_HEALTH_CHECK not in run.waivers:
            await await_replacements(run, name)
        # Pods on a broken network may never satisfy their budget, and the cluster must not stay split.
        if name in ready_nodes(run) and (staying := await handover_drain.empty(run, name)):
            await run.note(f"restarted in place for the rollback: {staying}")
        await self._revert(run, max((other for other in _nodes(run) if other < name), default=""))

    async def _revert(self, run: SwapRun, up_to: str) -> None:
        await run.remember(**{UP_TO: up_to})
        if _is_rescue(run):
            await run.direct(Stage.REVERT, {UP_TO: up_to})
        else:
            await self.on_nodes(run, Stage.REVERT, {UP_TO: up_to})


async def probe_ring(run: SwapRun, network: str) -> None:
    """Probe from node to node, around a sample of the Ready ones. Raises SwapFailed."""
    await _despite_deleted_nodes(partial(_probe_sample, run, network))


async def _despite_deleted_nodes(attempt: Callable[[], Awaitable[T]]) -> T:
    """Probe again without a node that was deleted meanwhile: an autoscaler deletes the nodes that drains have emptied."""
    while True:
        with suppress(NodeDeleted):
            return await attempt()


async def _probe_moved_node(run: SwapRun, name: str) -> str:
    """Return the node on which a new pod of a moved node has reached another."""
    if not run.nodes.get(name):
        raise SwapFailed(f"{name} was deleted")
    ready = ready_nodes(run)
    partner = max((other for other in ready if other < name), default=name)
    await probe(run, {name: partner}, run.target.backend)
    unmoved = [other for other in ready if other > name]
    if partner == name and unmoved and Waiver.ALLOW_PARTITION not in run.waivers:
        await probe(run, {unmoved[0]: name}, "both networks", SPLIT_ADVICE)
    return partner


async def _probe_first_node(run: SwapRun) -> None:
    for work in (probe_services, probe_dns):
        await on_each(run, ready_nodes(run)[:1], partial(work, run))


async def _probe_sample(run: SwapRun, network: str) -> None:
    ready = ready_nodes(run)
    if not ready:
        raise SwapFailed(f"no node is Ready with {network}: see `kubectl describe nodes`")
    sample = ready[:: max(len(ready) // RING_NODES, 1)][:RING_NODES]
    await probe(run, {name: sample[position - 1] for position, name in enumerate(sample)}, network)
    await run.note(f"new pods reached each other on {some(sample)}")


def ready_nodes(run: SwapRun) -> list[str]:
    """Return the Ready nodes with an agent, in order."""
    return [name for name in _nodes(run) if is_ready(run.nodes.get(name) or {})]


def _nodes(run: SwapRun) -> list[str]:
    return sorted(key.name for key, node in run.nodes.items.items() if runs_port(node, "network"))


def _is_rescue(run: SwapRun) -> bool:
    """Without a working foreign plugin no node is Ready to confirm a stage, and the swap is the way out of that."""
    return run.source.backend in EXTERNAL_NAMES and (not ready_nodes(run) or run.state.get("absent") == _nodes(run))


def _missing_plugins(run: SwapRun) -> str:
    reports = {name: report_of(run.nodes.get(name) or {}, "network") or Report() for name in ready_nodes(run)}
    missing = [f"{name} ({str(report.detail[MISSING])[:MAX_ERROR]})" for name, report in reports.items() if report.detail.get(MISSING)]
    return some(missing) if missing else ""
