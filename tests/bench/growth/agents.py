"""Rows of an informer, and of what an agent does about Nodes, Services and EndpointSlices, up to where it would call the kernel."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from pathlib import Path
from unittest.mock import patch

from moorings_core.agent.network_swap_plan import Announcements
from moorings_core.agent.peer_cache import PeerCache
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, PODS, SERVICES
from moorings_core.kernel.nftables import wire
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import ProxySettings, Table
from moorings_proxy import component as proxy
from moorings_proxy.dns import trimmed_objects
from moorings_proxy.dns.component import InformerCluster
from moorings_proxy.nftables.family_table import FamilyTable
from moorings_proxy.nftables.ruleset import Ruleset

from . import changes, cluster
from .fake_api import FakeApi
from .meter import Meter
from .running import rest, running, see_through

PORTS = [{"name": "", "port": 80, "protocol": "TCP"}]


def _slice(service: str, number: int, endpoints: range, *, ready: bool = True) -> Object:
    listed = [{"addresses": [cluster.address(10, n + 1)], "conditions": {"ready": ready or n > endpoints.start}} for n in endpoints]
    meta = {"labels": {"kubernetes.io/service-name": service}}
    return cluster.made(ENDPOINT_SLICES, f"{service}-{number}", meta=meta, addressType="IPv4", ports=PORTS, endpoints=listed)


def add_slices(api: FakeApi) -> None:
    """Give the Services their EndpointSlices."""
    for number in range(api.size.pods // 100):
        api.put(ENDPOINT_SLICES, _slice("all", number, range(number * 100, number * 100 + 100)))
    for key in [key for key in api.objects[SERVICES] if key.name.startswith("small")]:
        api.put(ENDPOINT_SLICES, _slice(key.name, 0, range(cluster.SMALL)))


def _endpoint(service: str, count: int, api: FakeApi, number: int) -> Iterator[None]:
    api.put(ENDPOINT_SLICES, _slice(service, 0, range(count), ready=number % 2 == 1))
    yield


def _service(api: FakeApi, number: int) -> Iterator[None]:
    api.put(SERVICES, cluster.service(f"new{number}", {"app": "new"}, 60_000 + number))
    yield


OF_SERVICES: dict[str, changes.Change] = {
    "Service is created": _service,
    "small Service's endpoint": partial(_endpoint, "small0", cluster.SMALL),
    "endpoint of the Service of all pods": partial(_endpoint, "all", 100),
}
Measure = Callable[[dict[str, changes.Change]], Awaitable[None]]


class _NoNetlink:
    def commit(self, batch: object) -> None:
        pass

    def rules(self, *_: object) -> dict:
        return {"services": ()}


class _NoKernel:
    """A proxy backend that makes the transactions of nftables for IPv4, and sends none."""

    def __init__(self) -> None:
        self._table = FamilyTable(Ruleset(wire.IPV4), ProxySettings(), _NoNetlink(), None)

    async def sync(self, table: Table) -> None:
        self._table.change(table)

    change = sync

    async def _nothing(self, *_: object) -> int:
        return 0

    configure = flush_conntrack = verify = close = _nothing

    async def watch(self) -> None:
        await asyncio.Event().wait()


async def _informer(api: FakeApi, measure: Measure) -> None:
    informer = Informer(api, PODS)
    informer.add_index("namespace", lambda pod: (pod["metadata"]["namespace"],))
    async with running(informer.run()):
        await informer.synced()
        await measure(changes.OF_PODS)


def _as_peer(node: Object) -> Object:
    """Return a node with a pod range and an address that others can route to: one on loopback is no peer."""
    number = int(node["metadata"]["name"][1:])
    addresses = [{"type": "InternalIP", "address": cluster.address(172, number + 2)}]
    return {**node, "spec": cluster.node(number)["spec"], "status": {**node["status"], "addresses": addresses}}


async def _peers(api: FakeApi, measure: Measure) -> None:
    nodes, peers, changed = Informer(api, NODES, transform=_as_peer), PeerCache("n0", ()), asyncio.Event()
    nodes.on_change(Announcements().note)
    nodes.on_change(lambda old, new: changed.set() if peers.notes(old, new) else None)

    async def follow() -> None:
        while await changed.wait():
            changed.clear()
            await peers.get(nodes.get("n0"), nodes.items.values(), ("10.0.0.0/9",))

    async with running(nodes.run(), follow()):
        await rest(lambda: nodes.has_synced)
        await measure(changes.OF_NODES)


async def _proxy(api: FakeApi, measure: Measure) -> None:
    add_slices(api)
    component = proxy.ProxyComponent(NodeContext("n0", (), api, ClusterConfig(), Path(), Path()), lambda settings: _NoKernel())
    with patch.object(proxy, "COALESCE", 0):
        async with running(component.run()):
            await component.serving.wait()
            await measure(OF_SERVICES)


async def _dns(api: FakeApi, measure: Measure) -> None:
    add_slices(api)
    services = Informer(api, SERVICES, transform=trimmed_objects.trim_service)
    slices = Informer(api, ENDPOINT_SLICES, transform=trimmed_objects.trim_slice("dns"))
    InformerCluster(services, slices)
    async with running(services.run(), slices.run()):
        await rest(lambda: slices.has_synced)
        await measure(OF_SERVICES)


ROWS = {"informer": _informer, "agent: peers of the pod network": _peers, "agent: service proxy": _proxy, "agent: records of DNS": _dns}


def rows() -> list[str]:
    """Return the names of the rows."""
    return list(ROWS)


async def _measure(meter: Meter, row: str, api: FakeApi, chosen: dict[str, changes.Change]) -> None:
    await rest()
    for name, change in chosen.items():
        await meter.measure(name, [row], partial(see_through, meter, row, api, change))


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    await measure_rows(size, {row: ROWS[row] for row in chosen}, meter)


async def measure_rows(size: cluster.Size, chosen: dict[str, Callable[[FakeApi, Measure], Awaitable[None]]], meter: Meter) -> None:
    """Measure components, each on an API of its own."""
    for row, run in chosen.items():
        api = FakeApi(size)
        await run(api, partial(_measure, meter, row, api))
