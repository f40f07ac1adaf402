"""Runs moorings' network on a node, or leaves it to a foreign CNI plugin, and moves the node's pods from one to the other.

A runtime calls DEL with its present configuration (containerd, cri/server/sandbox_stop.go). So all sandboxes stop before that changes,
and none starts until the runtime has read the new one. A file notes the result; without it, a restarted agent repeats the move.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import replace
from functools import partial

from moorings_core.base import atomic_files, problems
from moorings_core.base.polling import is_set_within
from moorings_core.client.resources import NODES
from moorings_core.config import backends
from moorings_core.config.backend_calls import call_backend
from moorings_core.network.transport_keeper import TransportKeeper, create_transport
from moorings_core.ports.backend import EXTERNAL_NAMES, Preflight
from moorings_core.ports.errors import ApiError, MooringsError, reason_of
from moorings_core.ports.gateway import RECOGNIZED
from moorings_core.ports.network import (
    ACCEPTS,
    CNI_NETWORK,
    ERROR,
    SENDS,
    ExternalNetwork,
    NetworkError,
    ReconfigurableNetwork,
)
from moorings_core.ports.node import NodeContext
from moorings_core.ports.runtime import NamesCniNetwork, Runtime
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Directive, Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.node_loop import cancel_tasks

from .handover import MISSING, bridged_peers, involves_external, is_external, is_mixed
from .node import NetworkSwap, with_present_ranges

MARKER = "external-network"
"""A file in the node's directory while the foreign plugin wires its pods"""
POLL_SECONDS = 0.2
RELOAD_SECONDS = 30
BLIND_RELOAD_SECONDS = 2
"""For a runtime that does not say which configuration it has read"""


class _Slot:
    """A task that is replaced when its key changes."""

    def __init__(self, tasks: asyncio.TaskGroup) -> None:
        self.key: object = None
        self._tasks = tasks
        self._task: asyncio.Task[None] | None = None

    async def set(self, key: object = None, run: Callable[[], Coroutine[None, None, None]] | None = None) -> None:
        if self._task:
            await cancel_tasks([self._task])
        self.key = key
        self._task = self._tasks.create_task(run()) if run else None


class NodeNetwork:
    """What the agent runs for `network:`. Unless a foreign plugin is involved, that is `NetworkSwap`."""

    def __init__(
        self, context: NodeContext, runtime: Runtime | None, unwired_pods: Callable[[], AbstractAsyncContextManager[None]]
    ) -> None:
        """unwired_pods: stops the sandboxes on the pod network, and keeps them from starting during its block.

        runtime: is asked whether it has read a new configuration.
        """
        self._context = context
        self._runtime: object = runtime
        self._unwired_pods = unwired_pods
        self._marker = context.root / MARKER
        self._component: Callable[[], object] = lambda: None
        """Returns the component that wires pods, or None until one is chosen"""
        self._own: NetworkSwap | None = None

    def own_network(self) -> NetworkSwap | None:
        """Return the network of moorings while it runs alone."""
        return self._own if self._own and self._wiring.key is NetworkSwap else None

    def is_serving(self) -> bool:
        """Whether pods can be wired, as far as the agent knows. Only the runtime knows that of a foreign plugin."""
        component = self._component()
        if component is None:
            return False
        return not isinstance(component, ReconfigurableNetwork) or component.is_serving or self._marker.exists()

    async def run(self) -> None:
        """Follow the cluster's choice until cancelled. Raises what the backend raises."""
        async with SwapFollower(self._context.client, "network", self._context.name) as follower, asyncio.TaskGroup() as tasks:
            self._follower = follower
            self._wiring = _Slot(tasks)
            self._routing = _Slot(tasks)
            while True:
                is_done = await self._follow(await follower.assignment())
                await is_set_within(follower.changed, None if is_done else POLL_SECONDS)

    async def _follow(self, assignment: Assignment) -> bool:
        """Work on an assignment and report it; return whether nothing is left to wait for."""
        if not involves_external(assignment):
            problems.clear("network", "external")
            return await self._run_own(assignment)
        try:
            if assignment.directive and assignment.stage is Stage.CHECK:
                check = partial(self._check, assignment, assignment.directive)
                await self._follower.during(assignment.directive, call_backend(assignment.directive.target.backend, check))
            if not await self._apply(assignment):
                return False
        except ApiError:
            return False
        except (MooringsError, OSError) as error:
            problems.report("network", reason_of(error), "external")
            await self._follower.report(assignment, reason_of(error))
            return False
        problems.clear("network", "external")
        is_awaited = assignment.stage is Stage.PREPARE and assignment.active.backend not in EXTERNAL_NAMES
        missing = self._external(assignment).missing() if is_awaited else ""
        await self._follower.report(assignment, detail={MISSING: missing})
        return not missing

    async def _apply(self, assignment: Assignment) -> bool:
        if assignment.active.backend not in EXTERNAL_NAMES:
            return await (self._run_own(assignment) if assignment.stage is Stage.CHECK else self._run_beside(assignment, assignment.active))
        if assignment.standby and is_mixed(assignment):
            return await self._run_beside(assignment, assignment.standby)
        await self._step_aside(assignment)
        return True

    async def _run_own(self, assignment: Assignment) -> bool:
        if self._marker.exists() and not await self._run_beside(assignment, assignment.active):
            return False
        if self._wiring.key is not NetworkSwap:
            await self._routing.set()
            swap = self._own = NetworkSwap(self._context_with(assignment, assignment.active))
            self._component = lambda: swap.component
            await self._wiring.set(NetworkSwap, swap.run)
        return True

    async def _run_beside(self, assignment: Assignment, own: Choice) -> bool:
        """Run our network beside the foreign one, and let the right one wire pods; return whether its routes are in place."""
        if self._wiring.key != own:
            await self._routing.set()
            await self._wiring.set()
            self._pods = self._yielding(self._context_with(assignment, own))
            self._pods.share_node(wires_pods=not self._marker.exists())
            self._component = lambda: self._pods
            await self._wiring.set(own, self._pods.run)
        if self._routing.key != assignment:
            peers = partial(bridged_peers, assignment, self._context.name) if is_mixed(assignment) else None
            self._keeper = TransportKeeper(self._context_with(assignment, own), self._pods, peers)
            await self._routing.set(assignment, self._keeper.run)
        to_external = is_external(assignment, self._context.name)
        if to_external != self._marker.exists():
            if to_external and assignment.stage is not Stage.REVERT:
                _require_plugin(self._external(assignment))
            async with self._rewiring(to_external=to_external):
                self._pods.share_node(wires_pods=not to_external)
        if obstacle := self._keeper.obstacle(own.backend):
            raise NetworkError(obstacle)
        return self._keeper.has_settled(own.backend)

    async def _step_aside(self, assignment: Assignment) -> None:
        if self._wiring.key is ExternalNetwork:
            return
        external = self._external(assignment)
        if not self._marker.exists():
            if external.replaces_own_network() and assignment.stage is not Stage.DISCARD:
                _require_plugin(external)
            async with self._rewiring(to_external=True):
                await self._clear(external)
        else:
            await self._clear(external)
        annotations = dict.fromkeys((ACCEPTS, SENDS, ERROR, RECOGNIZED))
        await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": annotations}})
        self._component = lambda: external
        await self._wiring.set(ExternalNetwork, external.run)

    async def _clear(self, external: ExternalNetwork) -> None:
        await self._routing.set()
        await self._wiring.set()
        await call_backend(EXTERNAL_NAMES[0], external.clear)

    @asynccontextmanager
    async def _rewiring(self, *, to_external: bool) -> AsyncIterator[None]:
        """The block changes the runtime's configuration."""
        async with self._unwired_pods():
            yield
            if to_external:
                atomic_files.write(self._marker, b"")
            else:
                self._marker.unlink()
            await self._until_reloaded(to_external=to_external)

    async def _until_reloaded(self, *, to_external: bool) -> None:
        if self._context.cni is None or not isinstance(self._runtime, NamesCniNetwork):
            await asyncio.sleep(BLIND_RELOAD_SECONDS)
            return
        try:
            async with asyncio.timeout(RELOAD_SECONDS):
                while (await self._runtime.cni_network() == CNI_NETWORK) == to_external:
                    await asyncio.sleep(POLL_SECONDS)
        except TimeoutError:
            raise NetworkError(f"the container runtime has not read the new CNI configuration in {RELOAD_SECONDS} s") from None

    def _check(self, assignment: Assignment, directive: Directive) -> None:
        for choice in (directive.source, directive.target):
            if choice.backend not in EXTERNAL_NAMES:
                context = self._context_with(assignment, choice)
                create_transport(context, context.config.network)
                self._yielding(context).check_sharing()
                if isinstance(backend := backends.load("network", choice.backend), Preflight):
                    backend.check(choice.parameters)

    def _context_with(self, assignment: Assignment, choice: Choice) -> NodeContext:
        network = with_present_ranges(assignment.config(choice).network, self._context)
        return replace(self._context, config=replace(self._context.config, network=network))

    def _yielding(self, context: NodeContext) -> ReconfigurableNetwork:
        config = context.config.network
        component = backends.create("network", config.backend, context, config.parameters)
        if not isinstance(component, ReconfigurableNetwork):
            raise NetworkError(f"{config.backend} can't share a node with another CNI plugin")
        return component

    def _external(self, assignment: Assignment) -> ExternalNetwork:
        component = backends.create("network", EXTERNAL_NAMES[0], self._context, assignment.active.parameters)
        assert isinstance(component, ExternalNetwork)
        return component


def _require_plugin(external: ExternalNetwork) -> None:
    if missing := external.missing():
        raise NetworkError(f"pods stay on the network of moorings: {missing}")
