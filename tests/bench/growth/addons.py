"""Rows of the controllers of a cloud and of the gateway."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from types import SimpleNamespace
from unittest.mock import AsyncMock, patch

from moorings_cloud.controller import component, node_controller
from moorings_cloud.controller.context import Timing
from moorings_cloud.engine import executor
from moorings_cloud.engine.provider import Instance
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, ROLE_BINDINGS, SERVICES
from moorings_core.ports.client import Delete, Write
from moorings_core.ports.objects import Object
from moorings_gateway.controller import main, writer
from moorings_gateway.resources import SERVED_PORTS
from tests.unit.cloud.memory_cloud import IncrementalCloud
from tests.unit.cloud.vendor_clouds import VendorCloud
from tests.unit.controllers.simulator import merge

from . import changes, cluster
from .agents import Measure, measure_rows
from .fake_api import FakeApi
from .meter import Meter
from .pod_network import NEVER
from .running import rest, running

CHANGES = changes.OF_PODS | {name: changes.OF_NODES[name] for name in ("node's heartbeat", "node's label")}
ROUTED = {"type": "NetworkUnavailable", "status": "False", "reason": "RouteCreated"}
SERVING = {"metadata": {"annotations": {SERVED_PORTS: "28000,28001"}}}
RESTS = [None] * 5
"""A change passes the node controller, the API and the route controller, which takes more than one rest"""


class _Cloud(IncrementalCloud):
    """Finds machines by an index, as its own work would count for the row."""

    def __init__(self) -> None:
        super().__init__()
        self.by_name: dict[str, Instance] = {}

    def start(self, name: str) -> None:
        self.by_name[name] = Instance(f"memory://{name}", frozenset([name]))

    def instances(self) -> list[Instance]:
        return [*super().instances(), *self.by_name.values()]

    def instances_of(self, provider_ids: list[str], names: list[str]) -> list[Instance]:
        return [found for each in (*provider_ids, *names) if (found := self.by_name.get(each.removeprefix("memory://")))]


def _arrival(cloud: _Cloud, api: FakeApi, number: int) -> Iterator[None]:
    name = api.put(NODES, cluster.node(api.size.nodes + number))["metadata"]["name"]
    cloud.start(name)
    yield from RESTS
    assert ("route", f"{name}-0") in cloud.resources
    api.change(NODES, name, {"status": {"conditions": [*cluster.READY, ROUTED]}})  # the FakeApi replaces lists at a strategic patch
    yield


def _loss(cloud: _Cloud, api: FakeApi, number: int) -> Iterator[None]:
    """The machine is deleted, so the controllers delete its Node and its route."""
    name = f"n{api.size.nodes + number}"
    del cloud.by_name[name]
    api.change(NODES, name, {"status": {"conditions": cluster.UNREADY}})
    yield from RESTS
    assert ("", name) not in api.objects[NODES] and ("route", f"{name}-0") not in cloud.resources


async def _without_thread(self: object, function: Callable[[], object], **_: object) -> object:
    return function()


@patch.object(node_controller, "SOON", 0)
@patch.object(executor.Executor, "call", _without_thread)
@patch.object(executor, "log", SimpleNamespace(info=lambda *_, **__: None))
async def _cloud(api: FakeApi, measure: Measure) -> None:
    """Every node has a machine and a route. No Service has a load balancer."""
    cloud = _Cloud()
    for _, name in list(api.objects[NODES]):
        api.change(NODES, name, {"spec": {"providerID": f"memory://{name}"}, "status": {"conditions": [*cluster.READY, ROUTED]}})
        cloud.start(name)
    for route in cloud.routes(api.objects[NODES].values(), None):
        cloud.types["route"].create(route, "")
    part = component.CloudController(api, lambda _: cloud, "test", routes=True, timing=Timing(NEVER, NEVER, pause=0))
    async with running(part.run()):
        await rest(lambda: ("instances", "", "") in cloud.calls)
        await measure(CHANGES | {"node arrives": partial(_arrival, cloud), "node is lost": partial(_loss, cloud)})


def _member(cloud: VendorCloud, arrives: bool, api: FakeApi, number: int) -> Iterator[None]:
    number += api.size.nodes
    if arrives:
        api.put(NODES, {**cluster.node(number), "spec": {"providerID": cloud.provider_id(number)}})
    else:
        api.remove(NODES, f"n{number}")
    yield from RESTS
    is_member = any(f"i-{number:04}" in each for each in cloud.groups.members.values())
    assert is_member == arrives or (arrives and api.size.nodes > 2000)  # full groups leave some out


@patch.object(executor.Executor, "call", _without_thread)
@patch.object(executor, "log", SimpleNamespace(info=lambda *_, **__: None))
async def _load_balancers(vendor: str, api: FakeApi, measure: Measure) -> None:
    """Two Services have load balancers, one for each traffic policy."""
    cloud, policies = VendorCloud(vendor), ("Cluster", "Local")
    for number in range(api.size.nodes):
        api.change(NODES, f"n{number}", {"spec": {"providerID": cloud.provider_id(number)}})
    spec = {"type": "LoadBalancer", "ports": [{"port": 80, "protocol": "TCP", "nodePort": 30080}], "healthCheckNodePort": 30081}
    for policy in policies:
        api.put(SERVICES, cluster.made(SERVICES, policy.lower(), spec=spec | {"externalTrafficPolicy": policy}, status={}))
    async with running(component.CloudController(api, lambda _: cloud, "test", timing=Timing(NEVER, NEVER, pause=0)).run()):
        await rest(lambda: all(api.read(SERVICES, policy.lower())["status"].get("loadBalancer") for policy in policies))
        await measure(CHANGES | {"node arrives": partial(_member, cloud, True), "node is lost": partial(_member, cloud, False)})


async def _store(api: FakeApi, write: Write) -> None:
    """Stands in for server-side apply. Only what depends on nodes is written."""
    if isinstance(write, Delete):
        await api.commit([write])
    elif write.resource in (SERVICES, ENDPOINT_SLICES, ROLE_BINDINGS):
        defaults = {"spec": {"ipFamilies": ["IPv4"]}} if write.resource == SERVICES else {}
        api.put(write.resource, merge(write.patch, {"metadata": {"uid": write.name}, **defaults}))


def _gateway_node(number: int) -> Object:
    """Its address is not on loopback, which no EndpointSlice may have."""
    addresses = [{"type": "InternalIP", "address": cluster.address(172, number + 2)}]
    return merge(cluster.node(number), {**SERVING, "status": {"addresses": addresses}})


def _serving(arrives: bool, api: FakeApi, number: int) -> Iterator[None]:
    node = _gateway_node(3 * (api.size.nodes + number))
    api.changes.clear()
    if arrives:
        api.put(NODES, node)
    else:
        api.remove(NODES, node["metadata"]["name"])
    yield from RESTS
    assert Counter(resource for resource, *_ in api.changes) == {NODES: 1, ENDPOINT_SLICES: 2, ROLE_BINDINGS: 1}


async def _gateway(api: FakeApi, measure: Measure) -> None:
    """A third of the nodes are selected, and serve the two ports of Ingresses."""
    for _, name in list(api.objects[NODES]):
        api.put(NODES, _gateway_node(int(name.removeprefix("n"))))
    part = main.GatewayController(api, {"nodeSelector": {cluster.ZONE: "z0"}, "nodePorts": "28000-28001"})
    with patch.object(main, "install", AsyncMock(return_value="standard")), patch.object(writer, "apply", _store):
        async with running(part.run()):
            await rest(lambda: api.objects[ENDPOINT_SLICES] and not (part._queue._queue or part._queue._running))
            await measure(CHANGES | {"node arrives": partial(_serving, True), "node is lost": partial(_serving, False)})


ROWS = {
    "cloud controllers": _cloud,
    **{f"cloud controllers, load balancers of {vendor}": partial(_load_balancers, vendor) for vendor in ("gce", "aws")},
    "gateway controller": _gateway,
}


def rows() -> list[str]:
    """Return the names of the rows."""
    return list(ROWS)


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    await measure_rows(size, {row: ROWS[row] for row in chosen}, meter)
