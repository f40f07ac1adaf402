"""The gateway's component in the agent: on a selected node it feeds the data plane, and says on the Node which ports it serves."""

import asyncio
import math
import time
from collections.abc import Callable, Collection
from contextlib import AsyncExitStack, suppress
from functools import partial

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.monitoring import metrics
from moorings_core.base.supervise import until
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.network import gateway_ports
from moorings_core.ports.backend import require_base
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.gateway import SERVED_PORTS, Parameters, SwappableNode, selects
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, annotations_of, labels_of, spec_of
from moorings_gateway import model
from moorings_gateway.parameters import port_range
from moorings_gateway.routing_table import Changes, RoutingTable

from .arrivals import until_quiet
from .data_plane import DataPlane, internal_ranges
from .endpoints import Endpoints
from .feed import SYNC_SECONDS, Feed
from .probe import probe
from .udp_relay import UdpRelay

log = get_logger(__name__)
HANDOVER_SECONDS = 1.0
"""After a cordon, load balancers get so long to move away: a client that reconnects earlier would come back"""
LOAD_SECONDS = 10.0
POLL_SECONDS = 0.05


class PortTaken(MooringsError):
    """Another program holds a node port."""


def _node_ports(table: RoutingTable) -> set[int]:
    return {port for frontend in table.frontends.values() for port in model.node_ports(frontend)}


class GatewayNode:
    """Serves while the node has the labels of nodeSelector. It is a `ports.gateway.SwappableNode`."""

    def __init__(self, context: NodeContext, parameters: Parameters, data_plane: Callable[[], DataPlane]) -> None:
        self._context = context
        self._parameters = parameters
        self._standby: Parameters | None = None
        self._new_data_plane: Callable[[], DataPlane] = lambda: require_base(data_plane(), DataPlane)
        self._data_plane: DataPlane | None = None
        self._feed: Feed | None = None
        self._relay = UdpRelay(context.addresses, internal_ranges(context))
        self._node = SharedInformer(context.client, NODES, fields=f"metadata.name={context.name}")
        self._reports: KeyedWorker[str] = KeyedWorker("gateway ports", self._report, at_once=1)
        self._selected = False
        self._flipped = asyncio.Event()
        self._is_resting = False
        self._ports: str | None = None
        self._taken: set[int] = set()
        self._cordoned_at = math.inf
        self._node.on_change(lambda old, new: self._reconsider())

    async def run(self) -> None:
        """Run until cancelled."""
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
            stack.callback(self._close_relay)
            tasks.create_task(self._node.run())
            tasks.create_task(self._reports.run())
            tasks.create_task(self._context.ranges.follow("gateway", self._adopt_ranges))
            await self._node.synced(SYNC_SECONDS)
            while True:
                self._flipped.clear()
                self._is_resting = False
                await until(self._flipped, self._serve() if self._selected else self._rest())

    async def _adopt_ranges(self) -> None:
        """A data plane reads them as it is created. Its successor takes over as after a restart of the agent."""
        if (internal := internal_ranges(self._context)) != self._relay.internal:
            self._relay.internal = internal
            self._flipped.set()

    def stand_by(self, parameters: Parameters | None) -> None:
        """Serve also if the other choice selects this node."""
        self._standby = parameters
        self._reconsider()

    def succeed(self, previous: SwappableNode) -> None:
        """Take over the UDP sockets and flows. The predecessor gets the unused relay to close."""
        if isinstance(previous, GatewayNode):
            self._relay, previous._relay = previous._relay, self._relay

    async def listening(self, parameters: Parameters) -> None:
        """Wait until the ports of a choice are served and the Node says so. Raises PortTaken."""
        while not (self._node.has_synced and self._listens(parameters) and self._is_reported()):
            await asyncio.sleep(POLL_SECONDS)

    async def probe(self) -> None:
        """Send requests through the running data plane. Raises ProbeFailed."""
        if self._feed and self._is_selected_by(self._parameters):
            await probe(self._feed, self._context.addresses[0], self._parameters)

    async def drained(self) -> None:
        """Wait until load balancers and service proxies have left the ports that close next."""
        frontends = self._feed.frontends.values() if self._feed else ()
        staying = {frontend["nodePort"] for frontend in frontends} if self._is_selected_by(self._parameters) else set()
        if closing := {port for frontend in frontends for port in model.node_ports(frontend)} - staying:
            await until_quiet(closing)

    async def try_out(self) -> None:
        """Start the data plane with all routes and send requests through it. Raises ProbeFailed, and what the data plane raises."""
        data_plane = self._data_plane = self._new_data_plane()
        feed = Feed(self._context)
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
            stack.push_async_callback(data_plane.close)
            feeding = tasks.create_task(feed.run(data_plane.sync))
            await probe(feed, self._context.addresses[0], self._parameters)
            feeding.cancel()

    async def withdraw(self) -> None:
        """Stop the data plane; its connections end in their own time."""
        data_plane = self._data_plane or self._new_data_plane()
        feed = self._feed
        was_trial = self._data_plane is not None and feed is None
        if data_plane.is_running() and not was_trial:
            if feed is None or not feed.frontends:
                feed = Feed(self._context)
                with suppress(TimeoutError):  # the node may have lost its right to read fragments
                    async with asyncio.timeout(LOAD_SECONDS):
                        await feed.load()
            await data_plane.hand_over(feed.table, feed.endpoints)
        await data_plane.stop()
        if not was_trial:
            await gateway_ports.announce(self._context.name, ())
        self._feed = None
        self._data_plane = None

    async def _serve(self) -> None:
        data_plane = self._data_plane = self._new_data_plane()
        self._feed = Feed(self._context)
        async with AsyncExitStack() as stack:
            stack.enter_context(metrics.register_source(data_plane.metrics))
            stack.push_async_callback(data_plane.close)
            stack.callback(problems.clear, "gateway", "ports")
            await self._feed.run(partial(self._sync, data_plane, self._relay))

    async def _sync(
        self, data_plane: DataPlane, relay: UdpRelay, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]
    ) -> None:
        data_plane.keep_alive(time.monotonic() <= self._cordoned_at + HANDOVER_SECONDS)
        node = self._context.name
        if changes.frontends:
            await gateway_ports.announce(node, gateway_ports.open_ports(node) | _node_ports(table))
            if self._feed and not self._feed.frontends and gateway_ports.is_guarded(node):
                await self._feed.await_sources()
        await data_plane.sync(table, endpoints, changes, services)
        relay.sync(table, endpoints, changes, services)
        taken = {*data_plane.taken_ports, *relay.taken_ports}
        if changes.frontends or taken != self._taken:
            self._taken = taken
            self._report_ports(table.frontends.values())
            await gateway_ports.announce(node, _node_ports(table))

    async def _rest(self) -> None:
        self._serves("")
        self._close_relay()
        await self.withdraw()
        self._is_resting = True
        await asyncio.Event().wait()

    def _close_relay(self) -> None:
        self._relay.close()

    def _listens(self, parameters: Parameters) -> bool:
        if not self._is_selected_by(parameters):
            return self._selected or self._is_resting
        frontends = self._feed.frontends if self._feed else {}
        wanted = port_range(parameters)
        names = {port: name for name, frontend in frontends.items() for port in model.node_ports(frontend) if port in wanted}
        if conflict := self._conflict(names):
            raise PortTaken(conflict)
        is_moving = any("standbyPort" in frontend for frontend in frontends.values())
        if is_moving and not (self._data_plane and self._data_plane.serves_standby_ports):
            raise MooringsError("this data plane can't listen on two ranges of nodePorts at once: swap to none first")
        return model.HTTPS in frontends and set(names.values()) == frontends.keys() and (self._standby is not None or not is_moving)

    def _conflict(self, names: dict[int, str]) -> str:
        ports = ", ".join(f"{port} (for {names[port]})" for port in sorted(names.keys() & self._taken))
        return ports and f"another program holds port {ports}: stop it or change gateway.parameters.nodePorts"

    def _report_ports(self, frontends: Collection[model.Frontend]) -> None:
        names = {port: frontend["name"] for frontend in frontends for port in model.node_ports(frontend)}
        self._serves(",".join(map(str, sorted(names.keys() - self._taken))))
        if conflict := self._conflict(names):
            log.warning("node ports are in use by another program", reason=conflict)
        problems.report("gateway", conflict, "ports")

    @property
    def _own_node(self) -> Object | None:
        return self._node.get(self._context.name)

    def _is_selected_by(self, parameters: Parameters | None) -> bool:
        node = self._own_node
        return node is not None and parameters is not None and selects(parameters, labels_of(node))

    def _reconsider(self) -> None:
        """A node that only the standby choice selects ends kept connections, as a cordoned one does."""
        if node := self._own_node:
            is_active = self._is_selected_by(self._parameters)
            is_cordoned = spec_of(node).get("unschedulable") or not is_active
            self._cordoned_at = min(self._cordoned_at, time.monotonic()) if is_cordoned else math.inf
            if (is_active or self._is_selected_by(self._standby)) != self._selected:
                self._selected = not self._selected
                self._flipped.set()
            self._reports.add(self._context.name)

    def _serves(self, ports: str) -> None:
        self._ports = ports
        self._reports.add(self._context.name)

    def _is_reported(self) -> bool:
        node = self._own_node
        return not node or self._ports in (None, annotations_of(node).get(SERVED_PORTS, ""))

    async def _report(self, name: str) -> None:
        if not self._is_reported():
            await self._context.client.patch(NODES, name, "", {"metadata": {"annotations": {SERVED_PORTS: self._ports or None}}})
