"""The steps of a swap of the ranges. A rollback takes the same way as the swap, towards the source.

All nodes first treat the ranges of both sides as pods'. Each node then gets a standby range, which is routed and probed. Only then do new
pods get addresses from it, and the former range stands by until it is empty.
"""

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.config import cidr_checks
from moorings_core.config.range_record import RECORD, RETIRED, encode, encode_retired
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object, name_of, resource_version_of
from moorings_core.ports.ranges import ClusterRanges, assigned_ranges, versions_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report, Stage
from moorings_core.swaps.network.pod_probes import remove_probes
from moorings_core.swaps.network.probe_results import UNPROBED
from moorings_core.swaps.network.steps import NetworkSteps
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.services.steps import delete_probe

from . import host_routes, node_ranges, service_ranges
from .change import RangeChange, needs_other_ranges, present_ranges, ranges_of
from .cloud_routes import await_cloud_routes
from .messages import BASELINE, CLUSTER_IPS, MOVES_PODS, NODES_VERSION, OUTDATED, REWIRE
from .refusals import with_ranges
from .renewal import Renewal
from .retirement import OPEN_RETIRED, retirement_note
from .service_probes import probe_range

TRIAL_NODES = 8
"""How many nodes borrow a part of a range that is only added, so that probes can try it"""
POLL_SECONDS = 1.0
TRIED_PODS = "triedPods"
"""In the swap's state: the ranges of pods that probes try"""
NEW_SERVICES = "newServices"
"""In the swap's state: the ranges of Services that it adds"""
ONLY_PROBED = "onlyProbed"
"""In the swap's state: the ranges that it has brought, until pods can get addresses from them. A rollback need not retire these"""


class RangeSteps(NetworkSteps):
    """Swaps network.podCIDRs and services.CIDRs together."""

    def takes_part(self, node: Object) -> bool:
        """Whether a node runs an agent."""
        return has_agent(node)

    def probed_subject(self, run: SwapRun) -> str:
        """Name the ranges that are tried."""
        return ", ".join(run.state[TRIED_PODS])

    async def check(self, run: SwapRun) -> None:
        """Have this server and each node compare the new ranges with its routes. The forecast has checked all that the API can tell."""
        change = RangeChange(await _present(run), ranges_of(run.target))
        moves_pods = change.moves_pods(await node_ranges.read_nodes(run))
        await self.on_nodes(run, Stage.CHECK, {MOVES_PODS: moves_pods, UNPROBED: Waiver.SKIP_PROBES in run.waivers})
        if problem := await host_routes.first_collision(run.client, change):
            raise SwapFailed(f"the leading server: {problem}")
        tried = change.wanted.pods if moves_pods else change.unused_pods
        await run.remember(**{MOVES_PODS: moves_pods, TRIED_PODS: tried, NEW_SERVICES: change.new_services, ONLY_PROBED: change.new_pods})

    async def prepare(self, run: SwapRun) -> None:
        """Route the new ranges beside the present ones, and try them with probes alone."""
        wanted = ranges_of(run.target)
        present = await _present(run)
        standby = tuple(cidr for cidr in dict.fromkeys((*present.standby_pods, *wanted.pods)) if cidr not in present.pods)
        await _publish(run, standby_pods=standby)
        await self._settle(run, Stage.PREPARE, {BASELINE: Waiver.SKIP_PROBES not in run.waivers})
        if run.state[MOVES_PODS]:
            await self._offer(run, Stage.PREPARE, wanted.pods)
        elif borrowers := await _trial_nodes(run):
            await self._offer(run, Stage.PREPARE, run.state[TRIED_PODS], borrowers)
        await self._probe_pods(run, Stage.PREPARE)

    async def switch(self, run: SwapRun) -> None:
        """Write the file, and bring pods and Services into the new ranges."""
        if run.state[MOVES_PODS]:
            await run.remember(**{ONLY_PROBED: []})
        await self._converge(run, Stage.SWITCH, ranges_of(run.target))

    async def verify(self, run: SwapRun) -> None:
        """Probe the new ranges of pods once more, and those of Services."""
        if Waiver.SKIP_PROBES in run.waivers:
            await run.note("not verified by traffic: the swap was forced")
            return
        await self._probe_pods(run, Stage.VERIFY)
        for cidr in run.state[NEW_SERVICES]:
            await probe_range(run, cidr, lambda addresses: self.on_nodes(run, Stage.VERIFY, {CLUSTER_IPS: addresses}))

    async def retire(self, run: SwapRun) -> None:
        """Remove the former ranges, which are empty."""
        await self._finish(run, Stage.RETIRE, ranges_of(run.target))

    async def roll_back(self, run: SwapRun) -> None:
        """Bring pods and Services back. If that fails, the ranges of both sides stay in use."""
        wanted = ranges_of(run.source)
        await remove_probes(run)
        await delete_probe(run)
        if not run.state.get("reverted"):
            await self._converge(run, Stage.REVERT, wanted)
            await run.remember(reverted=True)
        await self._finish(run, Stage.DISCARD, wanted)

    async def _converge(self, run: SwapRun, stage: Stage, wanted: ClusterRanges) -> None:
        """Services have a family only while their pods do, so they lose it first and gain it last."""
        await run.direct(stage)
        versions = versions_of(wanted.services)
        staying = tuple(cidr for cidr in (await _present(run)).services if versions_of([cidr])[0] in versions)
        await _publish(run, services=staying)
        await service_ranges.drop_second_addresses(run.client, staying)
        if run.state[MOVES_PODS]:
            await self._move_pods(run, stage, wanted.pods)
        await service_ranges.add_service_cidrs(run.client, wanted.services)
        await _publish(run, services=wanted.services)
        await self._settle(run, stage)
        await service_ranges.add_second_addresses(run.client, wanted.services)

    async def _move_pods(self, run: SwapRun, stage: Stage, wanted: tuple[str, ...]) -> None:
        """Return when neither the API nor a node knows of an outdated pod. A pod's status shows its address only after a moment."""
        renewal = Renewal(run, wanted, partial(self._rewire, run, stage))
        present = await _present(run)
        await _publish(run, pods=wanted, standby_pods=tuple(cidr for cidr in (*present.pods, *present.standby_pods) if cidr not in wanted))
        while True:
            if any(needs_other_ranges(node, wanted) for node in await node_ranges.read_nodes(run)):
                await self._offer(run, stage, wanted)
                await node_ranges.assign(run, wanted)
            reports = await self._settle(run, stage)
            if stage is Stage.REVERT:
                await renewal.delete_unready()
            if await renewal.remaining():
                await renewal.renew_all()
                if stage is Stage.SWITCH:
                    await renewal.confirm_health()
            elif not (occupied := await _occupied_nodes(run, reports, wanted)):
                return
            else:
                await run.pause_for(f"the last pods with former addresses on {some(occupied)}", POLL_SECONDS)

    async def _finish(self, run: SwapRun, stage: Stage, wanted: ClusterRanges) -> None:
        """A range that is only added gives nodes their ranges from now on: until here, a rollback had no node to move."""
        if run.state[MOVES_PODS]:
            await self._move_pods(run, stage, wanted.pods)
        await _publish(run, offered=(), offered_to=())
        await self._settle(run, stage)  # also gives node IPAM the time to end its last offers
        await node_ranges.release_standby(run)
        await await_cloud_routes(run)
        await service_ranges.remove_service_cidrs(run.client, wanted.services)
        await service_ranges.forget_former_addresses(run.client)
        await _retire_others(run, wanted.pods)
        await self._settle(run, stage)

    async def _offer(self, run: SwapRun, stage: Stage, cidrs: Sequence[str], nodes: Sequence[str] = ()) -> None:
        await node_ranges.await_offers(run, await _publish(run, offered=tuple(cidrs), offered_to=tuple(nodes)))
        await await_cloud_routes(run)
        await self._settle(run, stage)

    async def _probe_pods(self, run: SwapRun, stage: Stage) -> None:
        if Waiver.SKIP_PROBES in run.waivers or not run.state[TRIED_PODS]:
            return
        results = await self._probe(run, stage) if (await _present(run)).offered else {}
        if passed := sum(result.passed for result in results.values()):
            await run.note(f"probes with addresses of {self.probed_subject(run)} passed on {passed} paths between nodes")
        else:
            await run.note(f"no probe has tried {self.probed_subject(run)}: that takes two nodes whose ranges the cluster assigns")

    async def _rewire(self, run: SwapRun, stage: Stage, uids: Sequence[str]) -> None:
        await self._settle(run, stage, {REWIRE: uids})

    async def _settle(self, run: SwapRun, stage: Stage, detail: Mapping[str, Any] | None = None) -> Mapping[str, Report]:
        """Wait until all nodes work with the record and the Nodes as they are now. The version makes each call a new directive."""
        version = max((int(resource_version_of(node)) for node in await node_ranges.read_nodes(run)), default=0)
        record = encode(await _present(run))
        return await self.on_nodes(run, stage, {NODES_VERSION: str(version), RECORD: record, **(detail or {})})


async def _present(run: SwapRun) -> ClusterRanges:
    return present_ranges(await stored_file.read_config_map(run.client), run.source)


async def _publish(run: SwapRun, **changes: Any) -> ClusterRanges:
    ranges = replace(await _present(run), **changes)
    await stored_file.annotate(run.client, {RECORD: encode(ranges)})
    return ranges


async def _retire_others(run: SwapRun, pods: tuple[str, ...]) -> None:
    """One write changes both annotations, so that no node sees a range in neither."""
    present = await _present(run)
    retired = present.retired_beside(pods, time.time(), run.state.get(ONLY_PROBED, ()))
    record = encode(replace(present, pods=pods, standby_pods=()))
    await stored_file.annotate(run.client, {RECORD: record, RETIRED: encode_retired(retired)})
    if retired and (await run.config(run.source)).network.backend == "wireguard":
        await run.note(retirement_note([each.cidr for each in retired]), OPEN_RETIRED)


async def _trial_nodes(run: SwapRun) -> list[str]:
    """Return the nodes that borrow a part of an added range, as far as it has room."""
    tried = run.state[TRIED_PODS]
    config = with_ranges(await run.config(run.target), tried)
    if not tried or not config.network.allocate_node_cidrs or Waiver.SKIP_PROBES in run.waivers:
        return []
    room = min(len(cidr_checks.node_ranges(config, TRIAL_NODES, version)) for version in versions_of(tried))
    return sorted(name_of(node) for node in await node_ranges.read_nodes(run) if is_ready(node) and assigned_ranges(node))[:room]


async def _occupied_nodes(run: SwapRun, reports: Mapping[str, Report], wanted: Sequence[str]) -> list[str]:
    """Return the nodes that may still have outdated pods. A report without a count confirms nothing."""
    unmoved = [name_of(node) for node in await node_ranges.read_nodes(run) if needs_other_ranges(node, wanted)]
    return sorted({*unmoved, *(name for name, report in reports.items() if report.detail.get(OUTDATED) != 0)})
