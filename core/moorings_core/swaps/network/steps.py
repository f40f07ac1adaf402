"""The steps of a network swap. Nodes probe each other over the target before pod traffic moves, and again afterwards."""

import asyncio
import secrets
import time
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.client.paging import all_of
from moorings_core.client.resources import PODS
from moorings_core.network.announcements import view_of
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object, condition_of, is_deleting
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report, Stage, runs_port
from moorings_core.swaps.probing import SKIP_ADVICE
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from .pod_probes import probe, remove_probes, require_pods
from .probe_results import ROUND, UNPROBED, ProbeResult, isolated_nodes, unconfirmed_nodes

FAILING_ROUNDS = 3
"""A restarting agent leaves probes unanswered in two rounds at most: the second one waits for its report"""
RETURN_SECONDS = 30.0
"""How long a node that is no longer Ready is still awaited"""
ADVICE = "Check the firewalls, source address checks and MTU between these nodes"
OUTSIDE_ADVICE = "A host that pods reach without masquerading needs a route back to the pods"


class NetworkSteps(Steps):
    """Swaps the transport, its parameters and the pods' MTU."""

    timeout = 120.0
    """Allows for a node that dies during the swap, or for a cloud's routes"""
    needs_node = True

    async def check(self, run: SwapRun) -> None:
        """Refuse what a node can't do."""
        ready = {key.name: node for key, node in run.nodes.items.items() if is_ready(node)}
        standalone = [name for name, node in ready.items() if self.takes_part(node) and not runs_port(node, "network")]
        if standalone and replace(run.source, backend=run.target.backend) != run.target:
            raise SwapFailed(f"the standalone CNI on {some(standalone)} can swap only the backend, not parameters or MTU")
        await self.on_nodes(run, Stage.CHECK, {UNPROBED: Waiver.SKIP_PROBES in run.waivers})

    async def prepare(self, run: SwapRun) -> None:
        """Have nodes accept the target, and try it with probes alone."""
        await self.on_nodes(run, Stage.PREPARE, {UNPROBED: Waiver.SKIP_PROBES in run.waivers})
        if Waiver.SKIP_PROBES in run.waivers:
            return
        results = await self._probe(run, Stage.PREPARE)
        if len(results) < 2 and (absent := await _absent_nodes_with_pods(run, results)):
            advice = f"Wait for them, or run `moorings swap network` with {Waiver.SKIP_PROBES.flag}"
            raise SwapFailed(f"no path between nodes can be probed, and these have pods but are not Ready: {some(absent)}. {advice}")
        await require_pods(run, unconfirmed_nodes(results))

    async def verify(self, run: SwapRun) -> None:
        """Probe by the routes that pods use now. Real pods stand in where agents can't probe."""
        if Waiver.SKIP_PROBES in run.waivers:
            await run.note("not verified by traffic: the swap was forced")
            return
        results = await self._probe(run, Stage.VERIFY)
        if excused := [f"{node} -> {peer}" for node, result in results.items() for peer in result.excused if peer in results]:
            await run.note(f"probes were lost both before and after the swap: {some(excused)}")
        if passed := sum(result.passed for result in results.values()):
            await run.note(f"probes passed on {passed} paths between nodes")
        if unconfirmed := unconfirmed_nodes(results):
            ring = sorted(results)
            partners = {name: ring[position - 1] for position, name in enumerate(ring)}
            await probe(run, {name: partners[name] for name in unconfirmed}, run.target.backend)
            await run.note(f"new pods on {some(unconfirmed)} reached other nodes")

    async def roll_back(self, run: SwapRun) -> None:
        """Remove the probe pods last: a chained plugin that fails ADD may fail DEL, too."""
        await super().roll_back(run)
        await remove_probes(run)

    def takes_part(self, node: Object) -> bool:
        """Whether a node runs an agent or the standalone CNI."""
        return runs_port(node, "network") or bool(view_of(node).accepts)

    async def on_nodes(self, run: SwapRun, stage: Stage, detail: Mapping[str, Any] | None = None) -> Mapping[str, Report]:
        """Also wait for nodes that were Ready a moment ago: if only the agent is restarting, the next stage would cut its pods off."""
        while True:
            reports = await super().on_nodes(run, stage, detail)
            awaited = [key.name for key, node in run.nodes.items.items() if key.name not in reports and _may_return(node)]
            if not awaited or stage in (Stage.CHECK, Stage.RETIRE, Stage.DISCARD) or Waiver.SKIP_PROBES in run.waivers:
                return reports
            await run.waiting_for(f"{some(awaited)} to be Ready again")
            while all((node := run.nodes.get(name)) and _may_return(node) for name in awaited):
                await asyncio.sleep(0.2)
                if any(is_ready(run.nodes.get(name) or {}) for name in awaited):
                    break

    def probed_subject(self, run: SwapRun) -> str:
        """Return what the probes try, for messages."""
        return run.target.backend

    async def _probe(self, run: SwapRun, stage: Stage) -> Mapping[str, ProbeResult]:
        """Repeat rounds until one has no loss. A peer that has not reported the round itself is down, and does not count."""
        started = time.monotonic()
        streaks = Counter[str]()
        while True:
            reports = await self.on_nodes(run, stage, {ROUND: secrets.token_hex(4)})
            results = {node: ProbeResult.from_detail(report.detail) for node, report in reports.items()}
            losses = {f"{node} -> {peer}": loss for node in results for peer, loss in results[node].failed.items() if peer in results}
            isolated = [] if losses else isolated_nodes(results)
            losses |= dict.fromkeys(isolated, "no full-size probe passes to any node, and none did before the swap")
            outside = {f"{node} -> {host}" for node in results for host in results[node].cut_off}
            losses |= dict.fromkeys(outside, "this host outside the cluster answered before the swap")
            if not losses:
                return results
            streaks = Counter({pair: streaks[pair] + 1 for pair in losses})
            lasting = [f"{pair} ({loss})" for pair, loss in losses.items() if streaks[pair] >= FAILING_ROUNDS]
            if lasting and time.monotonic() - started >= min(run.timeout / 2, max(result.settling for result in results.values())):
                advice = f"{ADVICE}; {SKIP_ADVICE}" if isolated else ADVICE
                if outside.issuperset(losses):
                    advice = f"{OUTSIDE_ADVICE}; {SKIP_ADVICE}"
                raise SwapFailed(f"pod traffic does not pass over {self.probed_subject(run)}: {some(lasting)}. {advice}")


async def _absent_nodes_with_pods(run: SwapRun, present: Collection[str]) -> list[str]:
    """Their pods may still serve, and a network that no probe has crossed could cut them off for good."""
    absent = {key.name for key, node in run.nodes.items.items() if key.name not in present and view_of(node).sends}
    pods = await all_of(run.client, PODS) if absent else ()
    wired = (pod for pod in pods if pod["status"]["phase"] == "Running" and not pod["spec"].get("hostNetwork") and not is_deleting(pod))
    return sorted(absent & {pod["spec"].get("nodeName") for pod in wired})


def _may_return(node: Object) -> bool:
    since = (condition_of(node, "Ready") or {}).get("lastTransitionTime")
    return bool(since and view_of(node).sends and abs(time.time() - datetime.fromisoformat(since).timestamp()) < RETURN_SECONDS)
