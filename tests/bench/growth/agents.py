"""Rows of an informer and of DNS, and what the rows of an agent share."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from functools import partial

from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, PODS, SERVICES
from moorings_core.ports.objects import Object
from moorings_proxy.dns import trimmed_objects
from moorings_proxy.dns.component import InformerCluster

from . import changes, cluster
from .fake_api import FakeApi
from .meter import Meter
from .running import rest, running, see_through

PORTS = [{"name": "", "port": 80, "protocol": "TCP"}]


def endpoint_slice(service: str, number: int, endpoints: range, *, ready: bool = True) -> Object:
    """Return a slice of a Service; ready: whether its first endpoint is."""
    listed = [{"addresses": [cluster.address(10, n + 1)], "conditions": {"ready": ready or n > endpoints.start}} for n in endpoints]
    meta = {"labels": {"kubernetes.io/service-name": service}}
    return cluster.made(ENDPOINT_SLICES, f"{service}-{number}", meta=meta, addressType="IPv4", ports=PORTS, endpoints=listed)


def add_slices(api: FakeApi) -> None:
    """Give the Services their EndpointSlices."""
    for number in range(api.size.pods // 100):
        api.put(ENDPOINT_SLICES, endpoint_slice("all", number, range(number * 100, number * 100 + 100)))
    for key in [key for key in api.objects[SERVICES] if key.name.startswith("small")]:
        api.put(ENDPOINT_SLICES, endpoint_slice(key.name, 0, range(cluster.SMALL)))


def _endpoint(service: str, count: int, api: FakeApi, number: int) -> Iterator[None]:
    api.put(ENDPOINT_SLICES, endpoint_slice(service, 0, range(count), ready=number % 2 == 1))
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


async def _informer(api: FakeApi, measure: Measure) -> None:
    informer = Informer(api, PODS)
    informer.add_index("namespace", lambda pod: (pod["metadata"]["namespace"],))
    async with running(informer.run()):
        await informer.synced()
        await measure(changes.OF_PODS)


async def _dns(api: FakeApi, measure: Measure) -> None:
    add_slices(api)
    services = Informer(api, SERVICES, transform=trimmed_objects.trim_service)
    slices = Informer(api, ENDPOINT_SLICES, transform=trimmed_objects.trim_slice("dns"))
    InformerCluster(services, slices)
    async with running(services.run(), slices.run()):
        await rest(lambda: slices.has_synced)
        await measure(OF_SERVICES)


ROWS = {"informer": _informer, "agent: records of DNS": _dns}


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
