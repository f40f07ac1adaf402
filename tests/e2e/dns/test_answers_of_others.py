"""Upstream servers that BIND can't play: one beside which somebody forges answers, and one that does not know EDNS."""

import asyncio
import contextlib
from collections.abc import Callable, Sequence

import dns.flags
import dns.message
import dns.rcode
import dns.rrset
import pytest

from moorings_proxy.dns import forward, wire
from moorings_proxy.dns.forward import Forwarder

NAME = "www.example.com."


def answer(query: dns.message.Message, address: str, name: str = NAME) -> dns.message.Message:
    made = dns.message.make_response(query)
    made.answer.append(dns.rrset.from_text(name, 300, "IN", "A", address))
    return made


@contextlib.asynccontextmanager
async def upstream(answers: Callable[[dns.message.Message], Sequence[bytes]]):
    """Answer each query with some packets; yield the address and what has been asked."""
    asked: list[dns.message.Message] = []

    class Protocol(asyncio.DatagramProtocol):
        def connection_made(self, transport):
            self.transport = transport

        def datagram_received(self, data, address):
            asked.append(dns.message.from_wire(data))
            for packet in answers(asked[-1]):
                self.transport.sendto(packet, address)

    transport, _ = await asyncio.get_running_loop().create_datagram_endpoint(Protocol, local_addr=("127.0.0.1", 0))
    try:
        yield transport.get_extra_info("sockname"), asked
    finally:
        transport.close()


async def resolve(forwarder: Forwarder, **options) -> dns.message.Message:
    query = wire.parse_query(dns.message.make_query(NAME, "A", **options).to_wire())
    return dns.message.from_wire(await forwarder.ask(query, "127.0.0.1"))


def forged(query: dns.message.Message) -> Sequence[bytes]:
    """Return answers with another id, to another question, and no answer at all, before the true one."""
    other = dns.message.make_query("other.example.com", "A", id=query.id)
    wrong_id = answer(query, "203.0.113.1")
    wrong_id.id = query.id ^ 1
    question = answer(query, "203.0.113.3")
    question.flags &= ~dns.flags.QR
    return [wrong_id.to_wire(), answer(other, "203.0.113.2").to_wire(), question.to_wire(), b"", answer(query, "192.0.2.80").to_wire()]


async def test_only_the_answer_to_our_own_question_counts() -> None:
    async with upstream(forged) as (address, asked):
        found = await resolve(Forwarder(lambda: [address]))
        assert [item.address for rrset in found.answer for item in rrset] == ["192.0.2.80"]
        assert len(asked) == 1


@pytest.mark.parametrize("refuses", ["with the question", "without it", "by silence"])
@pytest.mark.usefixtures("steady_clock")
async def test_a_server_that_does_not_know_edns_is_asked_without(refuses: str, monkeypatch: pytest.MonkeyPatch) -> None:
    if refuses == "by silence":
        monkeypatch.setattr(forward, "TRY_SECONDS", 0.3)

    def old(query: dns.message.Message) -> Sequence[bytes]:
        if query.edns < 0:
            return [answer(query, "192.0.2.80").to_wire()]
        refusal = dns.message.make_response(query)
        refusal.use_edns(False)
        refusal.set_rcode(dns.rcode.FORMERR)
        refusal.question = refusal.question if refuses == "with the question" else []
        return [] if refuses == "by silence" else [refusal.to_wire()]

    async with upstream(old) as (address, asked):
        found = await resolve(Forwarder(lambda: [address]), use_edns=0)
        assert (found.rcode(), found.edns, len(found.answer)) == (dns.rcode.NOERROR, 0, 1)
        assert [query.edns for query in asked] == [0, 0, -1][refuses != "by silence" :]


async def test_a_name_counts_as_in_use_although_its_answer_may_not_be_cached() -> None:
    def fleeting(query: dns.message.Message) -> Sequence[bytes]:
        made = answer(query, "192.0.2.80")
        made.answer[0].ttl = 0
        return [made.to_wire()]

    async with upstream(fleeting) as (address, asked):
        forwarder = Forwarder(lambda: [address])
        await resolve(forwarder)
        await resolve(forwarder)
    assert (forwarder.resolved(), len(asked)) == ([("www.example.com", wire.A)], 2)
