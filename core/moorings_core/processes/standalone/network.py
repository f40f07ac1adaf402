"""The pod network of a node under another kubelet: what the agent's `NodeNetwork` needs, from the runtime and the API alone."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.config import backends
from moorings_core.config.parameters import is_routed_outside
from moorings_core.kubernetes.cri import cni_cache
from moorings_core.network.announcements import view_of
from moorings_core.ports.network import NetworkError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.runtime import Runtime, RuntimeContext, RuntimeFailure
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.follower import SwapFollower
from moorings_core.swaps.network.handover import involves_external
from moorings_core.swaps.network.handover_node import MARKER, NodeNetwork

from .network_condition import keep_available

log = get_logger(__name__)
CACHE_SECONDS = 10.0
GRACE_SECONDS = 30.0
"""Upstream's default for pods"""
Hold = Callable[[], AbstractAsyncContextManager[None]]


class KubeletNetwork:
    """hold: keeps the runtime from connecting new pods during its block."""

    def __init__(self, context: NodeContext, runtime_socket: Path, hold: Hold) -> None:
        self._context = context
        self._runtime_socket = runtime_socket
        self._hold = hold
        self._marker = context.root / MARKER
        self._nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)

    @property
    def is_external(self) -> bool:
        """Whether a foreign plugin wires this node's pods."""
        return self._marker.exists()

    @property
    def has_routes(self) -> bool:
        """Whether the Node says that a transport leads to its peers."""
        node = self._nodes.get(self._context.name)
        return bool(node and view_of(node).sends)

    async def leave_pods_to_foreign_plugin(self) -> bool:
        """For a node on which moorings is new: note that its pods are the foreign plugin's, if the cluster has one; return whether."""
        async with SwapFollower(self._context.client, "network") as follower:
            if involves_external(await follower.assignment()):
                self._marker.touch()
        return self.is_external

    async def run(self) -> None:
        """Follow the cluster's choice until cancelled. Raises what the backend raises."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._nodes.run())
            tasks.create_task(_repair_cni_cache())
            tasks.create_task(keep_available(self._context, self._is_responsible))
            await NodeNetwork(self._context, None, self._unwired_pods).run()

    async def _is_responsible(self) -> bool:
        """Where a cloud routes to pods, the Node's condition is the cloud's."""
        if self.is_external:
            return False
        async with SwapFollower(self._context.client, "network") as follower:
            assignment = await follower.assignment()
        return not is_routed_outside(assignment.config(assignment.active).network)

    @asynccontextmanager
    async def _unwired_pods(self) -> AsyncIterator[None]:
        runtime = backends.create("runtime", "cri", RuntimeContext(self._runtime_socket), {})
        try:
            try:
                await runtime.version()
            except RuntimeFailure as error:
                raise NetworkError(f"no container runtime at {self._runtime_socket}; set the chart's cni.runtimeSocket: {error}") from None
            async with self._hold():
                while sandboxes := await self._wired_sandboxes(runtime):
                    await asyncio.gather(*(_stop(runtime, sandbox) for sandbox in sandboxes))
                yield
        finally:
            await runtime.close()

    async def _wired_sandboxes(self, runtime: Runtime) -> list[str]:
        """One on the host's network has no address, or the node's."""
        ready = [sandbox.id for sandbox in await runtime.sandboxes() if sandbox.ready]
        return [sandbox for sandbox in ready if set(await runtime.sandbox_addresses(sandbox)) - set(self._context.addresses)]


def forget_foreign_plugin(context: NodeContext) -> None:
    """Delete the note that a foreign plugin wires the node's pods."""
    (context.root / MARKER).unlink(missing_ok=True)


async def _repair_cni_cache() -> None:
    while True:
        for file in await asyncio.to_thread(cni_cache.remove_all_damaged):
            log.warning("removed a damaged CNI result, with which the runtime can't stop its sandbox", file=str(file))
        await asyncio.sleep(CACHE_SECONDS)


async def _stop(runtime: Runtime, sandbox: str) -> None:
    containers = [container.id for container in await runtime.containers() if (container.sandbox, container.state) == (sandbox, "running")]
    await asyncio.gather(*(runtime.stop_container(container, GRACE_SECONDS) for container in containers))
    try:
        await runtime.stop_sandbox(sandbox)
    except RuntimeFailure as error:  # a plugin whose DEL fails must not keep the node from leaving it
        if any(other.ready and other.id == sandbox for other in await runtime.sandboxes()):
            raise
        log.warning("disconnecting a stopped pod failed", sandbox=sandbox, error=str(error))
