"""The steps of a swap of cluster DNS."""

import asyncio
from collections.abc import Mapping

from moorings_core.base.name_lists import some
from moorings_core.ports import dns
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Report, Stage
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from .kube_dns import KubeDns
from .outside_names import name_losses

MAX_PROBED = 8
DRAIN_SECONDS = 5.0
"""How long the old servers keep their flows: as long as a pod's resolver waits for an answer. Source: resolv.conf(5)"""


class DnsSteps(Steps):
    """Settings change on the nodes alone. A handover to or from an external DNS also changes the Service kube-dns."""

    async def check(self, run: SwapRun) -> None:
        """Refuse settings that a node can't use, and an external DNS that does not answer every node. Find the names that are lost."""
        if _is_handover(run):
            spec = await KubeDns(run.client).spec()
            ports = {(port.get("name"), port["protocol"]) for port in spec["ports"] if port["port"] == dns.PORT}
            if not _is_external(run.target) and ports != set(dns.PORTS):
                raise SwapFailed(f"name the ports 53 of the Service {dns.NAMESPACE}/{dns.NAME} `dns` (UDP) and `dns-tcp` (TCP) first")
            await run.remember(hadSelector=bool(spec.get("selector")))
        if _is_external(run.target):
            await _note_ignored_settings(run)
        reports = await self._probe(run, Stage.CHECK)
        await run.give_up(*name_losses(reports.values()))
        if not run.nodes.items:
            await run.note("not verified: the cluster has no nodes yet")

    async def prepare(self, run: SwapRun) -> None:
        """Give the Service endpoints of both servers."""
        if _is_external(run.target):
            await run.waiting_for("a ready endpoint of the external DNS")
            await KubeDns(run.client).select_pods()
        await self.on_nodes(run, Stage.PREPARE, {"probe": _is_external(run.source) and Waiver.SKIP_PROBES not in run.waivers})

    async def switch(self, run: SwapRun) -> None:
        """Send new queries to the target."""
        await self._activate(run, Stage.SWITCH, run.target)

    async def verify(self, run: SwapRun) -> None:
        """Have each node resolve a Service at the target's own addresses and at the ClusterIP, and the outside names in use."""
        await self._probe(run, Stage.VERIFY)

    async def retire(self, run: SwapRun) -> None:
        """Drain and remove the source."""
        await self._keep_only(run, Stage.RETIRE, run.target)

    async def roll_back(self, run: SwapRun) -> None:
        """Send new queries to the source, then drain and remove the target."""
        if not run.state.get("reverted"):
            await self._activate(run, Stage.REVERT, run.source)
            await run.remember(reverted=True)
        await self._keep_only(run, Stage.DISCARD, run.source)

    async def _probe(self, run: SwapRun, stage: Stage) -> Mapping[str, Report]:
        servers = await KubeDns(run.client).pod_servers() if _is_external(run.target) else []
        addresses = sorted((server.address, server.port) for server in servers)[:MAX_PROBED]
        return await self.on_nodes(run, stage, {"probe": Waiver.SKIP_PROBES not in run.waivers, "servers": addresses})

    async def _activate(self, run: SwapRun, stage: Stage, choice: Choice) -> None:
        """The nodes' servers are never ready under the policy Cluster, where one agent's restart would cost queries of all nodes."""
        service = KubeDns(run.client)
        if _is_handover(run) and not _is_external(choice):
            await service.patch({"internalTrafficPolicy": "Local"})
        reports = await self.on_nodes(run, stage)
        if _is_external(choice):
            await service.delete_node_slices(keep=reports)  # with the policy Cluster, all pods would query a node that is off
            await service.patch({"internalTrafficPolicy": "Cluster"})

    async def _keep_only(self, run: SwapRun, stage: Stage, choice: Choice) -> None:
        service = KubeDns(run.client)
        if _is_handover(run):
            seconds = run.options.get("drainSeconds", DRAIN_SECONDS)
            await run.extend(seconds + run.timeout)
            await run.waiting_for("the last queries to the other DNS server")
            if _is_external(choice):
                await asyncio.sleep(seconds)
            elif stage is Stage.RETIRE or not run.state["hadSelector"]:
                await service.deselect_pods(seconds)
        await self.on_nodes(run, stage)
        if _is_external(choice):
            await service.delete_node_slices()


async def _note_ignored_settings(run: SwapRun) -> None:
    # resolvConf stays in effect, for pods with dnsPolicy Default.
    if ignored := [f"services.dns.{name}" for name, value in run.target.settings.items() if value and name != "resolvConf"]:
        await run.note(f"an external DNS ignores {some(ignored)}: set the same in its own configuration")


def _is_external(choice: Choice) -> bool:
    return choice.backend in EXTERNAL_NAMES


def _is_handover(run: SwapRun) -> bool:
    return _is_external(run.source) != _is_external(run.target)
