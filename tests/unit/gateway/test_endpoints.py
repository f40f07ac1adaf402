"""Backends that follow the changes of slices have the endpoints that a look at all slices finds."""

import asyncio
import random
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.ports.objects import Key
from moorings_gateway.node import udp_relay
from moorings_gateway.node.endpoints import Endpoints, Servers
from moorings_gateway.routing_table import Changes, Host, Location

TARGETS = [{"service": service, "port": port} for service in ("n/a", "n/b") for port in ("", "p")]
IPS = [f"10.0.0.{each}" for each in range(24)]
RANDOM = st.integers().map(random.Random)


def piece(draw):
    found = {"service": draw.choice(("n/a", "n/a", "n/a", "n/b")), "family": draw.choice(("IPv4", "IPv4", "IPv6", "FQDN"))}
    ports = draw.choice(({"": 80}, {"": 80}, {"": 81, "p": 82}, {}))
    return found | {"ports": ports} | {state: draw.choices(IPS, k=draw.choice((0, 3, 16))) for state in ("ready", "terminating")}


def history(draw):
    """Yield the same Endpoints after each change, the Services that it concerns, and Endpoints made of the present slices."""
    endpoints, slices = Endpoints(), {}
    for _ in range(50):
        key = Key("n", draw.choice("stuv"))
        if slices.get(key) and draw.random() < 0.6:
            slices[key] = slices[key] | {"ready": [*slices[key]["ready"][1:], *draw.choices(IPS, k=draw.randrange(2))]}
        else:
            slices[key] = piece(draw) if draw.random() < 0.8 else None
        fresh = Endpoints()
        for each in slices.items():
            fresh.update(*each)
        yield endpoints, endpoints.update(key, slices[key]), fresh


@pytest.mark.slow
@settings(max_examples=40)
@given(RANDOM)
def test_servers_report_the_difference_however_many_changes_they_have_missed(draw):
    followers = [(Servers(), target, share) for target in TARGETS for share in (1, 0.2)]
    for endpoints, _, fresh in history(draw):
        for servers, target, share in followers:
            if draw.random() < share:
                is_used = draw.random() < 0.95
                before, wanted = set(servers.addresses), fresh.of(target) if is_used else set()
                assert servers.follow(endpoints, target if is_used else None) == (sorted(wanted - before), sorted(before - wanted))
                assert servers.addresses == wanted


@pytest.mark.slow
@settings(max_examples=20)
@given(RANDOM)
def test_the_udp_relay_draws_from_all_endpoints(draw):
    backend = udp_relay._Backend({"weight": 1, "target": TARGETS[0]})
    for endpoints, services, fresh in history(draw):
        if TARGETS[0]["service"] in services:
            backend.follow(endpoints)
        assert sorted(backend.listed) == sorted(fresh.of(TARGETS[0]))


async def test_a_flow_lasts_until_its_endpoint_goes_or_its_route_changes():
    loop, relay, endpoints = asyncio.get_running_loop(), udp_relay.UdpRelay(["127.0.0.1"]), Endpoints()
    rule = {"backends": [{"weight": 1, "target": TARGETS[0]}]}
    table = SimpleNamespace(frontends={"f": {"nodePort": 0, "listeners": [{"protocol": "UDP"}]}}, rules=lambda location: [rule])

    def put(name, server, service="n/a"):
        piece = server and {"service": service, "family": "IPv4", "ports": {"": server.getsockname()[1]}, "ready": ["127.0.0.1"]}
        relay.sync(table, endpoints, Changes(), endpoints.update(Key("n", name), piece and piece | {"terminating": []}))

    async def source_at(server):
        client.sendto(b"?", relay._ports["f", 0][0]._socket.getsockname())
        return (await patience.wait_for(loop.sock_recvfrom(server, 1), 5))[1]

    with ExitStack() as stack:
        stack.callback(relay.close)
        client, first, second = (stack.enter_context(udp_relay._open(("127.0.0.1", 0))) for _ in range(3))
        relay.sync(table, endpoints, Changes(frontends=True), ())
        put("s", first)
        source = await source_at(first)
        put("t", second)
        assert await source_at(first) == source
        put("s", None)
        assert await source_at(second)
        put("u", first, "n/b")
        rule["backends"] = [{"weight": 1, "target": TARGETS[2]}]
        relay.sync(table, endpoints, Changes(locations={Location(Host("f", ""), "/")}), ())
        assert await source_at(first)
