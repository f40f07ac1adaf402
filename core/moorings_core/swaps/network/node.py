"""The node's network component: runs the backend that wires pods and its transports, and does the node's part of each stage of a swap."""

import asyncio
import time
from collections.abc import Mapping
from contextlib import closing
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.config import backends
from moorings_core.config.backend_calls import call_backend
from moorings_core.network.transport_calls import CALL_SECONDS
from moorings_core.network.transport_keeper import TransportKeeper, create_transport
from moorings_core.ports.backend import Preflight, require_base_if_used
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.errors import reason_of
from moorings_core.ports.network import NetworkBackend, NetworkError, ReconfigurableNetwork, Transport
from moorings_core.ports.node import NodeComponent, NodeContext
from moorings_core.ports.objects import resource_version_of
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Directive, Report, Stage
from moorings_core.swaps.follower import Assignment, SwapFollower

from .handover import involves_external
from .probe_results import ROUND, UNPROBED
from .probes import Probes

POLL_SECONDS = 0.05


class NetworkSwap:
    """The network of one node, as a `NodeComponent`: what the agent runs for `network:` of the cluster file."""

    def __init__(self, context: NodeContext, parameters: Mapping[str, Any] | None = None) -> None:
        """parameters: of a standalone CNI server, which takes only the backend and the pod CIDRs from a cluster file."""
        self.component: NodeComponent | None = None
        self._context = context
        self._is_standalone = parameters is not None
        self._initial = context.config.network if parameters is None else replace(context.config.network, parameters=parameters)
        self._is_chosen = asyncio.Event()
        self._configs: dict[str, NetworkConfig] = {}
        self._text = ""
        self._stage_started = 0.0
        self.has_transport = False
        self._choice: tuple[NetworkConfig, NetworkConfig | None] = self._initial, None

    async def run(self) -> None:
        """Wire pods and follow the configuration until cancelled. Raises UnknownBackend, and what the component raises."""
        backend = backends.load("network", self._initial.backend)
        self.component = component = require_base_if_used(backend.create(self._context, self._initial.parameters), ReconfigurableNetwork)
        self._pods = component if isinstance(component, ReconfigurableNetwork) else None
        self._keeper = TransportKeeper(self._context, self._pods)
        self._choice = self._initial, None
        self._pass_choice()
        self.has_transport = isinstance(backend, NetworkBackend)
        self._probes = Probes(self._context, self._keeper)
        self._is_chosen.clear()
        async with SwapFollower(self._context.client, "network", self._context.name) as follower, asyncio.TaskGroup() as tasks:
            tasks.create_task(component.run())
            if isinstance(backend, NetworkBackend):
                tasks.create_task(self._keep_transports())
                tasks.create_task(self._follow(follower))
                tasks.create_task(self._context.ranges.follow("network", self._adopt_ranges))
            else:
                tasks.create_task(self._refuse_swaps(follower))

    @property
    def is_starting(self) -> bool:
        """Whether the methods below have to wait."""
        return self.component is None or (self.has_transport and not self._keeper.has_started)

    async def settle(self, version: int) -> None:
        """Wait until pods and transports follow the Nodes as of a resource version. Raises NetworkError."""
        while all(int(resource_version_of(node)) < version for node in self._keeper.nodes.items.values()):
            await asyncio.sleep(POLL_SECONDS)
        self._stage_started = time.monotonic()
        await self._keeper.refresh()
        while not self._has_settled(self._choice[0]):
            await asyncio.sleep(POLL_SECONDS)

    def transport(self) -> Transport:
        """Return a new instance of the active transport."""
        return create_transport(self._context, with_present_ranges(self._choice[0], self._context))

    async def pod_mtu(self) -> int:
        """Return the pods' MTU. Raises NetworkError."""
        if self._pods is None:
            raise NetworkError(f"{self._initial.backend} does not tell its pods' MTU")
        return await _pod_mtu(self._pods, self._choice[0])

    def new_probes(self, context: NodeContext) -> Probes:
        """Return probes for a swap of something else than the network. Only one swap at a time may open any."""
        return Probes(context, self._keeper)

    async def _keep_transports(self) -> None:
        """Start only with the present choice, or the standby of a running swap would be removed. Upstream's API server has none."""
        files = cluster_file_informer(self._context.client)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(files.run())
            await files.synced()
            if files.items:
                await self._is_chosen.wait()
            await self._keeper.run()

    async def _refuse_swaps(self, follower: SwapFollower) -> None:
        while True:
            await follower.report(await follower.assignment(), f"{self._initial.backend} has no transport, so it can't be swapped")
            await follower.changed.wait()

    async def _follow(self, follower: SwapFollower) -> None:
        self._follower = follower
        self._keeper.on_progress = follower.changed.set
        entered: Assignment | None = None
        report: Report | None = None
        with closing(self._probes):
            while True:
                assignment = await follower.assignment()
                if involves_external(assignment):  # `NodeNetwork` follows these
                    await follower.changed.wait()
                    continue
                if assignment != entered:
                    await self._enter(assignment)
                    entered = assignment
                    report = None
                if assignment.directive and self._keeper.has_started and (report is None or report.error):
                    report = await self._outcome(assignment, assignment.directive)
                    if report:
                        await follower.report(assignment, report.error, report.detail)
                await follower.changed.wait()

    async def _enter(self, assignment: Assignment) -> None:
        self._stage_started = time.monotonic()
        if assignment.stage is not Stage.PREPARE:
            await self._probes.end_trial()
        if assignment.stage in (None, Stage.RETIRE, Stage.DISCARD):
            self._probes.close()
        if assignment.stage in (None, Stage.CHECK):
            self._probes.forget_baseline()
        if assignment.stage is not Stage.PREPARE or not self._keeper.has_started:  # else the baseline comes first
            self._choose(assignment)

    def _choose(self, assignment: Assignment) -> None:
        standby = self._config(assignment, assignment.standby) if assignment.standby else None
        self._choice = self._config(assignment, assignment.active), standby
        self._pass_choice()
        self._is_chosen.set()

    async def _adopt_ranges(self) -> None:
        self._pass_choice()

    def _pass_choice(self) -> None:
        active, standby = self._choice
        self._keeper.choose(with_present_ranges(active, self._context), standby and with_present_ranges(standby, self._context))

    def _config(self, assignment: Assignment, choice: Choice) -> NetworkConfig:
        if assignment.text != self._text or assignment.directive is None:
            self._text = assignment.text
            self._configs.clear()
        if repr(choice) not in self._configs:
            self._configs[repr(choice)] = assignment.config(choice).network
        config = self._configs[repr(choice)]
        return replace(self._initial, backend=config.backend, pod_cidrs=config.pod_cidrs) if self._is_standalone else config

    async def _outcome(self, assignment: Assignment, directive: Directive) -> Report | None:
        """Work on a stage; return None while it is not done."""
        try:
            return await self._do(assignment, directive)
        except Exception as error:  # a backend of any package: whatever it raises fails the swap, not the node's network
            return Report(error=reason_of(error))

    async def _do(self, assignment: Assignment, directive: Directive) -> Report | None:
        source = self._config(assignment, directive.source)
        target = self._config(assignment, directive.target)
        pods = None if directive.detail.get(UNPROBED) else self._pods
        if directive.stage is Stage.CHECK:
            await self._follower.during(directive, call_backend(target.backend, partial(self._check, source, target)))
            if pods:
                await self._probes.open()
            return Report()
        if directive.stage is Stage.PREPARE:
            if pods:
                await self._probes.take_baseline(directive.swap, partial(_pod_mtu, pods, source))
            self._choose(assignment)
        if not self._has_settled(source if directive.stage in (Stage.REVERT, Stage.DISCARD) else target):
            return None
        if not pods or ROUND not in directive.detail:
            return Report()
        mtu = await _pod_mtu(pods, target)
        probe = self._probes.trial if directive.stage is Stage.PREPARE else self._probes.verify
        return Report(detail=asdict(await probe(directive.swap, mtu, create_transport(self._context, target))))

    def _check(self, source: NetworkConfig, target: NetworkConfig) -> None:
        create_transport(self._context, target)
        backend = backends.load("network", target.backend)
        if isinstance(backend, Preflight):
            backend.check(target.parameters)
        if self._pods:
            self._pods.check_change(source, target)
        elif replace(source, backend=target.backend) != target:
            raise NetworkError(f"{self._initial.backend} can't change parameters or the MTU under running pods")

    def _has_settled(self, config: NetworkConfig) -> bool:
        """Raises NetworkError with what prevents it, once routers have had their time."""
        if obstacle := self._keeper.obstacle(config.backend):
            transport = create_transport(self._context, config)
            if time.monotonic() - self._stage_started >= transport.settling_seconds:
                raise NetworkError(obstacle)
        return self._keeper.has_settled(config.backend)


def with_present_ranges(config: NetworkConfig, context: NodeContext) -> NetworkConfig:
    """Return a configuration with all ranges in which pods may have addresses: the file names only one side of their swap."""
    return replace(config, pod_cidrs=context.pod_cidrs) if context.ranges.current else config


async def _pod_mtu(pods: ReconfigurableNetwork, config: NetworkConfig) -> int:
    return await call_backend(config.backend, partial(pods.pod_mtu, config), CALL_SECONDS)
