"""The agent's part: passes the record of the ranges to the node's components, and reports the stages of their swap."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import asdict, replace

from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.errors import reason_of
from moorings_core.ports.network import NetworkError, ReconfigurableNetwork
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.choice import RANGES, config_of
from moorings_core.swaps.directives import Directive, Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.network.node import NetworkSwap
from moorings_core.swaps.network.probe_results import ROUND, UNPROBED
from moorings_core.swaps.network.probes import Probes
from moorings_core.swaps.services.probe import probe_addresses

from . import host_routes
from .change import RangeChange, ranges_of
from .messages import BASELINE, CLUSTER_IPS, MOVES_PODS, NODES_VERSION, OUTDATED, REWIRE

POLL_SECONDS = 0.05
RETRY_SECONDS = 1.0


class NodeRanges:
    """What the agent runs for network.podCIDRs and services.CIDRs."""

    def __init__(
        self, context: NodeContext, network: Callable[[], NetworkSwap | None], rewire: Callable[[Collection[str]], Awaitable[None]]
    ) -> None:
        """network: returns the node's network, unless another plugin's runs. rewire: restarts pods in place, by their UIDs."""
        self._context = context
        self._network = network
        self._rewire = rewire
        self._probes: Probes | None = None

    async def run(self) -> None:
        """Follow until cancelled."""
        async with SwapFollower(self._context.client, RANGES, self._context.name) as follower:
            try:
                done = ""
                while True:
                    assignment = await follower.assignment()
                    if follower.config_map is not None:
                        self._context.ranges.publish(recorded_ranges(follower.config_map))
                    directive = assignment.directive
                    if directive is None or directive.stage in (Stage.RETIRE, Stage.DISCARD):
                        self._close_probes()
                    if directive and directive.id != done:
                        await follower.during(directive, self._report(follower, assignment, directive))
                    done = directive.id if directive else ""
                    await follower.changed.wait()
            finally:
                self._close_probes()

    async def _report(self, follower: SwapFollower, assignment: Assignment, directive: Directive) -> None:
        """A stage without a way back waits until an error has passed."""
        while True:
            try:
                await follower.report(assignment, detail=await self._do(assignment, directive))
                return
            except Exception as error:  # backends of any package
                await follower.report(assignment, reason_of(error))
            await asyncio.sleep(RETRY_SECONDS)

    async def _do(self, assignment: Assignment, directive: Directive) -> Mapping[str, object]:
        detail = directive.detail
        if directive.stage is Stage.CHECK:
            await self._check(assignment, directive)
            return {}
        if CLUSTER_IPS in detail:
            return {CLUSTER_IPS: await probe_addresses(detail[CLUSTER_IPS], is_external=False)}
        network = await self._started_network(assignment)
        if network and ROUND in detail:
            return await self._probe(network, directive)
        while self._context.ranges.lagging:
            await asyncio.sleep(POLL_SECONDS)
        if network is None:
            return {OUTDATED: 0}
        await network.settle(int(detail.get(NODES_VERSION, 0)))
        if detail.get(BASELINE):
            await self._probes_of(network).take_baseline(directive.swap, network.pod_mtu)
        elif directive.stage is Stage.PREPARE and self._probes:
            await self._open_probes(network)
        pods: object = network.component
        if not isinstance(pods, ReconfigurableNetwork):
            return {OUTDATED: 0}
        await self._rewire(set(pods.outdated_pods()).intersection(detail.get(REWIRE, ())))
        return {OUTDATED: len(pods.outdated_pods())}

    async def _check(self, assignment: Assignment, directive: Directive) -> None:
        context = self._context
        change = RangeChange(context.ranges.current or ranges_of(directive.source), ranges_of(directive.target))
        if problem := await host_routes.first_collision(context.client, change):
            raise NetworkError(problem)
        moves_pods = bool(directive.detail.get(MOVES_PODS))
        if not (moves_pods or change.new_pods):
            return
        config = config_of(assignment.text)
        network = await self._started_network(assignment)
        pods: object = network.component if network else None
        if network is None or not isinstance(pods, ReconfigurableNetwork):
            raise NetworkError(f"the network {config.network.backend} can't change its ranges: swap to another one first")
        if "proxy" not in context.ranges.followers:
            raise NetworkError(f"the proxy {config.services.backend} does not run, or can't change its ranges")
        await asyncio.to_thread(pods.check_ranges, change.wanted.pods, moves_pods=moves_pods)
        if not directive.detail.get(UNPROBED):
            self._close_probes()
            self._probes_of(network).forget_baseline()
            await self._open_probes(network)

    async def _probe(self, network: NetworkSwap, directive: Directive) -> Mapping[str, object]:
        probes = await self._open_probes(network)
        transport = network.transport()
        result = await probes.verify(directive.swap, await network.pod_mtu(), transport)
        return asdict(replace(result, settling=transport.settling_seconds))

    async def _started_network(self, assignment: Assignment) -> NetworkSwap | None:
        """Return None where no transport of moorings runs."""
        if config_of(assignment.text).network.backend in EXTERNAL_NAMES:
            return None
        while (network := self._network()) is None or network.is_starting:
            await asyncio.sleep(POLL_SECONDS)
        return network if network.has_transport else None

    async def _open_probes(self, network: NetworkSwap) -> Probes:
        probes = self._probes_of(network)
        probes.tried = self._context.ranges.current.offered if self._context.ranges.current else ()
        await probes.open()
        return probes

    def _probes_of(self, network: NetworkSwap) -> Probes:
        """They have a directory of their own, because the network deletes its baseline whenever the cluster file changes."""
        if self._probes is None:
            directory = self._context.run / RANGES
            directory.mkdir(exist_ok=True)
            self._probes = network.new_probes(replace(self._context, run=directory))
        return self._probes

    def _close_probes(self) -> None:
        if self._probes:
            self._probes.close()
            self._probes = None
