"""Upstream servers that are silent, slow or refuse."""

import asyncio
import contextlib
import socket

import dns.message
import dns.rcode
import pytest

from moorings_core.base import patience
from moorings_core.config.cluster_file import load_text
from moorings_core.config.resolv_conf import parse_upstreams
from moorings_core.ports.errors import MooringsError
from moorings_proxy.dns import forward, upstream_health
from moorings_proxy.dns.forward import Forwarder
from moorings_testing import until

from .test_answers_of_others import answer, resolve, upstream


@pytest.fixture(autouse=True)
def _short_tries(monkeypatch):
    monkeypatch.setattr(forward, "TRY_SECONDS", 0.4)


def uncached(query, address="192.0.2.2"):
    message = answer(query, address)
    message.answer[0].ttl = 0
    return [message.to_wire()]


def refusal(query):
    message = dns.message.make_response(query)
    message.set_rcode(dns.rcode.REFUSED)
    return [message.to_wire()]


@pytest.mark.usefixtures("steady_clock")
async def test_a_silent_server_is_skipped_until_it_answers_again(monkeypatch):
    monkeypatch.setattr(upstream_health, "CHECK_SECONDS", 0)
    back = asyncio.Event()
    async with (
        upstream(lambda query: uncached(query, "192.0.2.1") if back.is_set() else []) as (first, _),
        upstream(uncached) as (second, _),
    ):
        forwarder = Forwarder(lambda: [first, second])

        async def answered_by(address):
            return (await resolve(forwarder)).answer[0][0].address == address

        for _ in range(upstream_health.MAX_FAILS):
            assert await answered_by("192.0.2.2")
        monkeypatch.setattr(forward, "TRY_SECONDS", 60)
        assert await patience.wait_for(answered_by("192.0.2.2"), 10)
        back.set()
        await until(lambda: answered_by("192.0.2.1"), "the first server is preferred again")


@pytest.mark.usefixtures("steady_clock")
async def test_an_answer_that_comes_after_the_next_attempt_is_used():
    loop = asyncio.get_running_loop()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        server.settimeout(5)
        lookup = asyncio.create_task(resolve(Forwarder(lambda: [server.getsockname()])))
        query, client = await loop.run_in_executor(None, server.recvfrom, 512)
        await loop.run_in_executor(None, server.recvfrom, 512)
        server.sendto(uncached(dns.message.from_wire(query))[0], client)
        assert (await lookup).answer


@pytest.mark.parametrize("failure", [lambda query: [], refusal], ids=["silent", "refusing"])
@pytest.mark.usefixtures("steady_clock")
async def test_the_fourth_server_is_asked(failure):
    async with contextlib.AsyncExitStack() as stack:
        servers = [(await stack.enter_async_context(upstream(behaviour)))[0] for behaviour in (failure, failure, failure, uncached)]
        assert (await resolve(Forwarder(lambda: servers))).answer


def test_the_cluster_file_takes_ports():
    def upstreams(text):
        config = load_text(f"{{apiVersion: moorings/v1, kind: Cluster, services: {{dns: {{upstreams: [{text}]}}}}}}", "cluster.yaml")
        return parse_upstreams(config.services.dns.upstreams, ())

    assert upstreams("'192.0.2.1:5353', '[fd00::1]:54', 'fd00::2'") == [("192.0.2.1", 5353), ("fd00::1", 54), ("fd00::2", 53)]
    for wrong in ("192.0.2.1:0", "192.0.2.1:x", "name:53", "[fd00::1"):
        with pytest.raises(MooringsError, match="ADDRESS:PORT"):
            upstreams(repr(wrong))
