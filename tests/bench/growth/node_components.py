"""Rows of the parts of an agent that only some clusters run: the metal speaker, the gateway's node part, the CSI sidecars' leader."""

from __future__ import annotations

import asyncio
import itertools
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from socket import inet_aton
from types import SimpleNamespace
from unittest.mock import patch

from moorings_cloud.metal import announcer, layer2, speaker
from moorings_cloud.metal.heartbeat import ENTRIES, Claims, encode
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kubernetes.csi_sidecars import driver_assignment
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, key_of
from moorings_gateway.haproxy.slot_kinds import PLAIN
from moorings_gateway.haproxy.slots import Slots
from moorings_gateway.node import component as gateway
from moorings_gateway.node.endpoints import trim_slice
from moorings_gateway.routing_table import Changes, Host, Location

from . import changes, cluster
from .agents import OF_SERVICES, Measure, add_slices, endpoint_slice, measure_rows
from .fake_api import FakeApi
from .meter import Meter
from .no_kernel import Nftables
from .running import rest, running


class _Silent:
    """Announces nothing."""

    def __init__(self, *_: object, **__: object) -> None:
        pass

    saw = want = unwant = announce = withdraw = __init__


def _balance(api: FakeApi) -> None:
    """Make every Service a load balancer with the traffic policy Local."""
    for number, key in enumerate(list(api.objects[SERVICES])):
        status = {"loadBalancer": {"ingress": [{"ip": cluster.address(172, number + 1)}]}}
        api.change(SERVICES, key.name, {"spec": {"type": "LoadBalancer", "externalTrafficPolicy": "Local"}, "status": status})


def _on_nodes(nodes: int, piece: Object) -> Object:
    """Return a slice with its endpoints on nodes. Those that arrive and are lost have some of the Service of all pods."""
    first, count = (nodes, nodes + Meter.repeats) if piece["metadata"]["name"].startswith("all") else (0, nodes)
    numbers = (int.from_bytes(inet_aton(each["addresses"][0])[1:]) - 1 for each in piece["endpoints"])
    return piece | {
        "endpoints": [each | {"nodeName": f"n{(first + n) % count}"} for each, n in zip(piece["endpoints"], numbers, strict=True)]
    }


async def _speaker(api: FakeApi, measure: Measure) -> None:
    add_slices(api)
    _balance(api)
    with patch.multiple(speaker, Layer2=_Silent, BgpAnnouncer=_Silent, COALESCE=0):
        part = speaker.Speaker(NodeContext("n0", (), api, ClusterConfig(), Path(), Path()))
        part._slices._transform = partial(_on_nodes, api.size.nodes)
        informers = (part._services, part._slices, part._node_objects)
        async with running(*(each.run() for each in informers)):
            await rest(lambda: all(each.has_synced for each in informers))
            await measure(changes.OF_NODES | OF_SERVICES)


class _Socket(_Silent):
    """Takes frames and heartbeats."""

    def send(self, datagrams: object) -> bool:
        return bool([*datagrams])

    setsockopt = _Silent.__init__


async def _layer2(api: FakeApi, measure: Measure) -> None:
    """This node and another one hold an address each for every ten pods. An address moves here from the other, and is given up."""
    with patch.multiple(announcer, _packet_socket=_Socket, attach_filter=_Silent, call_in=_Socket):
        link = announcer.LinkAnnouncer(Link(2, "eth0", mac="02:00:00:00:00:01"))
    part, kernel, now = layer2.Layer2("n0", (), _Silent, predecessor=lambda *_: ["192.0.2.2"]), Nftables(), time.monotonic() + 3600
    part._routers, part.ownership._looked = (float("inf"), ()), now
    part._handover._connection, part._handover._asked = kernel, now
    turn = partial(part._turn, link, _Socket(), now)  # time stands still: no heartbeat is due
    held = range(api.size.pods // 10 // ENTRIES * ENTRIES + ENTRIES)  # whole datagrams, so that the changed one is the same at all sizes
    other, counts = Claims({cluster.address(173, number): 1 for number in held}), itertools.count()

    def hear(change: Callable[[], object]) -> None:
        change()
        for datagram in encode("n1", 1, next(counts), 0, other, b"", other.take_changes()[1]):
            part._hear(datagram)
        part.ownership._peers["n1"].heard = now

    def comes_and_goes(api: FakeApi, number: int) -> Iterator[None]:
        address, before = cluster.address(192, number), kernel.transactions
        there = (partial(hear, partial(other.update, {address: 1})), partial(hear, partial(other.pop, address)))
        for change in (*there, partial(part.want, address, ""), partial(part.unwant, address)):
            asyncio.get_running_loop().call_soon(lambda change=change: (change(), turn()))
            yield
            assert (address in part._answered, part.ownership.is_claimed(address)) == (change.func == part.want, change is there[0])
        assert kernel.transactions > before

    for number in held:
        part.want(cluster.address(172, number), "")
    with patch.object(layer2, "log", SimpleNamespace(info=lambda *_, **__: None)):
        hear(lambda: None)
        turn()
        await measure({"address comes and goes": comes_and_goes})


async def _gateway(api: FakeApi, measure: Measure) -> None:
    add_slices(api)
    slices, endpoints = Informer(api, ENDPOINT_SLICES, transform=trim_slice), gateway.Endpoints(["IPv4"])
    slots = Slots()
    for key in api.objects[SERVICES]:
        slots.acquire({"service": str(key), "port": "", "protocol": "http"}, PLAIN)

    def take_in(old: Object | None, new: Object | None) -> None:
        services = endpoints.update(key_of(new or old), new)
        if slices.has_synced:
            slots.follow(endpoints, services)

    slices.on_change(take_in)
    async with running(slices.run()):
        await rest(lambda: slices.has_synced)
        slots.declare(endpoints)
        await measure(OF_SERVICES)


async def _udp_relay(api: FakeApi, measure: Measure) -> None:
    relay, endpoints, backend = gateway.UdpRelay(()), gateway.Endpoints(["IPv4"]), {"weight": 1, "target": {"service": "d/all", "port": ""}}
    table = SimpleNamespace(frontends={"f": {"nodePort": 0, "listeners": [{"protocol": "UDP"}]}}, rules=lambda _: [{"backends": [backend]}])

    def put(number: int, first: int) -> set[str]:
        piece = trim_slice(endpoint_slice("all", number, range(first, first + 60)))
        return endpoints.update(key_of(piece), piece)

    def exchanged(api: FakeApi, number: int) -> Iterator[None]:
        asyncio.get_running_loop().call_soon(relay.sync, table, endpoints, Changes(), put(0, api.size.pods + 60 * number))
        yield

    def weighted(api: FakeApi, number: int) -> Iterator[None]:
        backend["weight"] += 1
        asyncio.get_running_loop().call_soon(relay.sync, table, endpoints, Changes(locations={Location(Host("f", ""), "/")}), ())
        yield
        assert [each.weight for each in relay._backends["f"]] == [backend["weight"]]

    for number in range(api.size.pods // 60):
        put(number, 60 * number)
    relay.sync(table, endpoints, Changes(frontends=True), ())
    await measure({"60 endpoints are replaced": exchanged, "UDPRoute's weight": weighted})


async def _leader(api: FakeApi, measure: Measure) -> None:
    driver = SimpleNamespace(name=cluster.DRIVER, controller=True, topology={}, client=SimpleNamespace(socket="csi.sock"))
    plugins = SimpleNamespace(drivers={driver.name: driver}, on_registered=[], on_gone=[])
    part = driver_assignment.DriverAssignment(api, plugins, {}, "n0")

    def restarts(api: FakeApi, number: int) -> Iterator[None]:
        for drivers, calls in (({}, plugins.on_gone), ({driver.name: driver}, plugins.on_registered)):
            plugins.drivers = drivers
            for call in calls:
                call()
            yield

    with patch.object(driver_assignment, "SETTLE_SECONDS", 0):
        async with running(part.run(), *(each.run() for each in part.informers[1:])):
            await rest(lambda: all(each.has_synced for each in part.informers[1:]))
            await measure(changes.OF_NODES | {"driver restarts": restarts})


ROWS = {"agent: metal speaker": _speaker, "agent: ARP and heartbeats of metal": _layer2}
ROWS |= {"agent: endpoints of the gateway": _gateway, "agent: UDP relay": _udp_relay, "agent: leader of CSI sidecars": _leader}


def rows() -> list[str]:
    """Return the names of the rows."""
    return list(ROWS)


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    await measure_rows(size, {row: ROWS[row] for row in chosen}, meter)
