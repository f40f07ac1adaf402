"""The gateway's component in the agent: on a selected node it feeds the data plane, and says on the Node which ports it serves."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import Any

from moorings_core import problems
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SECRETS
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.log import get_logger
from moorings_core.monitoring import metrics
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key, Object, key_of
from moorings_core.supervise import until
from moorings_gateway import model
from moorings_gateway.parameters import selects
from moorings_gateway.resources import FRAGMENT, SERVED_PORTS
from moorings_gateway.routing_table import Changes, RoutingTable

from .data_plane import DataPlane, internal_ranges
from .endpoints import Endpoints, trim_slice
from .udp_relay import UdpRelay

log = get_logger(__name__)
TICK_SECONDS, SYNC_SECONDS, PAGE = 0.25, 600, 500
HANDOVER_SECONDS = 1.0
"""After a cordon, load balancers get so long to move away: a client that reconnects earlier would come back"""
Pending = dict[Key, Object | None]


class GatewayNode:
    """Serves while the node has the labels of nodeSelector."""

    def __init__(self, context: NodeContext, parameters: Mapping[str, Any], data_plane: Callable[[], DataPlane]) -> None:
        self._context, self._parameters, self._data_plane = context, parameters, data_plane
        self._node = SharedInformer(context.client, NODES, fields=f"metadata.name={context.name}")
        self._reports: KeyedWorker[str] = KeyedWorker("gateway ports", self._report, at_once=1)
        self._selected, self._flipped = False, asyncio.Event()
        self._ports: str | None = None
        self._cordoned_at = math.inf
        self._node.on_change(self._node_changed)

    async def run(self) -> None:
        """Run until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._node.run())
            tasks.create_task(self._reports.run())
            await self._node.synced(SYNC_SECONDS)
            while True:
                self._flipped.clear()
                await until(self._flipped, self._serve() if self._selected else self._rest())

    async def _serve(self) -> None:
        await _Feed(self._context, self._data_plane(), self._serves, self._is_drained).run()

    def _is_drained(self) -> bool:
        return time.monotonic() > self._cordoned_at + HANDOVER_SECONDS

    async def _rest(self) -> None:
        self._serves("")
        await self._data_plane().stop()
        await asyncio.Event().wait()

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            is_cordoned = (new.get("spec") or {}).get("unschedulable")
            self._cordoned_at = min(self._cordoned_at, time.monotonic()) if is_cordoned else math.inf
            if selects(self._parameters, new["metadata"].get("labels") or {}) != self._selected:
                self._selected = not self._selected
                self._flipped.set()
            self._reports.add(self._context.name)

    def _serves(self, ports: str) -> None:
        self._ports = ports
        self._reports.add(self._context.name)

    async def _report(self, name: str) -> None:
        node = self._node.get(name)
        if node and self._ports is not None and (node["metadata"].get("annotations") or {}).get(SERVED_PORTS, "") != self._ports:
            await self._context.client.patch(NODES, name, "", {"metadata": {"annotations": {SERVED_PORTS: self._ports or None}}})


class _Feed:
    """Gives the changes of fragments and EndpointSlices to the data plane and the UDP relay, as many at once as have come."""

    def __init__(self, context: NodeContext, data_plane: DataPlane, serves: Callable[[str], None], is_drained: Callable[[], bool]) -> None:
        self._data_plane, self._serves, self._is_drained, self._wake = data_plane, serves, is_drained, asyncio.Event()
        self._table, self._endpoints = RoutingTable(), Endpoints(["IPv6" if ":" in each else "IPv4" for each in context.addresses])
        self._relay = UdpRelay(context.addresses, internal_ranges(context))
        self._taken: set[int] = set()
        self._informers = (
            Informer(context.client, SECRETS, NAMESPACE, fields=f"type={FRAGMENT}", transform=_trim_secret, page=PAGE),
            Informer(context.client, ENDPOINT_SLICES, transform=trim_slice, page=PAGE),
        )
        self._pending: list[Pending] = [{}, {}]
        for number, informer in enumerate(self._informers):
            informer.on_change(partial(self._changed, number))

    async def run(self) -> None:
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
            stack.enter_context(metrics.register_source(self._data_plane.metrics))
            stack.push_async_callback(self._data_plane.close)
            stack.callback(self._relay.close)
            stack.callback(problems.clear, "gateway", "ports")
            for informer in self._informers:
                tasks.create_task(informer.run())
            for informer in self._informers:
                await informer.synced(SYNC_SECONDS)
            while True:
                self._wake.clear()
                await self._sync()
                with suppress(TimeoutError):
                    async with asyncio.timeout(TICK_SECONDS):
                        await self._wake.wait()

    def _changed(self, number: int, old: Object | None, new: Object | None) -> None:
        self._pending[number][key_of(new or old or {})] = new
        self._wake.set()

    async def _sync(self) -> None:
        (fragments, slices), self._pending = self._pending, [{}, {}]
        changes, services = await asyncio.to_thread(self._take_in, fragments, slices) if fragments or slices else (Changes(), set())
        self._data_plane.keep_alive(not self._is_drained())
        await self._data_plane.sync(self._table, self._endpoints, changes, services)
        self._relay.sync(self._table, self._endpoints, changes, services)
        taken = {*getattr(self._data_plane, "taken_ports", ()), *self._relay.taken_ports}
        if changes.frontends or taken != self._taken:
            self._taken = taken
            self._report_ports()

    def _report_ports(self) -> None:
        names = {frontend["nodePort"]: name for name, frontend in self._table.frontends.items()}
        self._serves(",".join(map(str, sorted(names.keys() - self._taken))))
        ports = ", ".join(f"{port} (for {names[port]})" for port in sorted(names.keys() & self._taken))
        if ports:
            log.warning("node ports are in use by another program", ports=ports)
        problems.report("gateway", ports and f"another program holds port {ports}: stop it or change gateway.parameters.nodePorts", "ports")

    def _take_in(self, fragments: Pending, slices: Pending) -> tuple[Changes, set[str]]:
        changes = Changes()
        for key, secret in fragments.items():
            self._table.update(key.name, None if secret is None else model.decode(secret), changes)
        return changes, {service for key, piece in slices.items() for service in self._endpoints.update(key, piece)}


def _trim_secret(secret: Object) -> Object:
    return {"metadata": {name: secret["metadata"][name] for name in ("namespace", "name", "resourceVersion")}, "data": secret["data"]}
