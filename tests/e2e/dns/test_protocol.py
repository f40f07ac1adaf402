"""What clients may send beside plain questions, by UDP and TCP. The slow upstream server is a socket that does not answer."""

import asyncio
import socket
import struct

import dns.edns
import dns.flags
import dns.message
import dns.opcode
import dns.rcode
import dns.rdataclass
import dns.update
import pytest

from moorings_core.base.limits import MAX_DNS_TCP_CONNECTIONS_PER_CLIENT
from moorings_proxy.dns import forward
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.server import Server
from moorings_proxy.dns.service_records import Zone

from .test_upstream import Cluster

NAME, OUTSIDE = "kubernetes.default.svc.cluster.local", "www.example.com"


def question(name: str = NAME, kind: str = "A", **options) -> dns.message.Message:
    return dns.message.make_query(name, kind, **options)


def two_questions() -> bytes:
    message = question()
    message.question.append(question(OUTSIDE).question[0])
    return message.to_wire()


def with_opt(record: bytes, count: int) -> bytes:
    wire = question().to_wire()
    return wire[:10] + struct.pack(">H", count) + wire[12:] + record * count


OPT = b"\0" + struct.pack(">HHIH", 41, 1232, 0, 0)
NOTIFY = question()
NOTIFY.set_opcode(dns.opcode.NOTIFY)
UPDATE = dns.update.UpdateMessage("cluster.local")
UPDATE.add("x", 5, "A", "192.0.2.1")
ODD = [
    pytest.param(question(use_edns=1).to_wire(), dns.rcode.BADVERS, id="EDNS version 1"),
    pytest.param(with_opt(OPT, 1), dns.rcode.NOERROR, id="one OPT"),
    pytest.param(with_opt(OPT, 2), dns.rcode.FORMERR, id="two OPT"),
    pytest.param(with_opt(b"\1a" + OPT, 1), dns.rcode.FORMERR, id="an OPT with a name"),
    pytest.param(two_questions(), dns.rcode.FORMERR, id="two questions"),
    pytest.param(question().to_wire()[:-3], dns.rcode.FORMERR, id="cut"),
    pytest.param(question().to_wire()[:12] + b"\xc0\x00\0\1\0\1", dns.rcode.FORMERR, id="a name in the header"),
    pytest.param(NOTIFY.to_wire(), dns.rcode.NOTIMP, id="NOTIFY"),
    pytest.param(UPDATE.to_wire(), dns.rcode.NOTIMP, id="UPDATE"),
    pytest.param(question(NAME, "AXFR").to_wire(), dns.rcode.REFUSED, id="zone transfer"),
    pytest.param(question("version.bind", "TXT", rdclass=dns.rdataclass.CH).to_wire(), dns.rcode.REFUSED, id="class CH"),
]


@pytest.mark.parametrize(("data", "rcode"), ODD)
def test_odd_questions_get_the_code_for_them(data: bytes, rcode: dns.rcode.Rcode) -> None:
    resolver = Resolver(Zone("cluster.local", Cluster()), Forwarder(list))
    for _ in range(2):  # made, and kept
        answer = resolver.answer(data)
        assert isinstance(answer, bytes)
        found = dns.message.from_wire(answer)
        assert (found.rcode(), found.id, bool(found.flags & dns.flags.QR)) == (rcode, struct.unpack(">H", data[:2])[0], True)


@pytest.fixture
async def port(monkeypatch):
    monkeypatch.setattr(forward, "TRY_SECONDS", 0.1)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 0))
        server = Server(Resolver(Zone("cluster.local", Cluster()), Forwarder(lambda: [silent.getsockname()])))
        yield await server.listen(["127.0.0.1"], 0)
        await server.close()


async def connect(port: int, *messages: dns.message.Message) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"".join(struct.pack(">H", len(wire)) + wire for wire in (m.to_wire() for m in messages)))
    return reader, writer


async def read(reader: asyncio.StreamReader) -> dns.message.Message:
    length = struct.unpack(">H", await reader.readexactly(2))[0]
    return dns.message.from_wire(await reader.readexactly(length))


async def test_a_slow_answer_does_not_hold_up_the_next_of_its_connection_and_comes_after_the_clients_end(port) -> None:
    slow, quick = question(OUTSIDE), question()
    reader, writer = await connect(port, slow, quick)
    writer.write_eof()
    assert [(m.id, m.rcode()) for m in (await read(reader), await read(reader))] == [
        (quick.id, dns.rcode.NOERROR), (slow.id, dns.rcode.SERVFAIL),
    ]  # fmt: skip
    assert await reader.read() == b""
    writer.close()


async def test_one_client_has_a_part_of_the_connections(port) -> None:
    held = [await connect(port, question()) for _ in range(MAX_DNS_TCP_CONNECTIONS_PER_CLIENT)]
    for reader, _ in held:
        assert (await read(reader)).answer
    refused, writer = await connect(port)
    assert await refused.read() == b""
    writer.close()
    held.pop()[1].close()
    while True:  # its place is free as soon as the server has seen its end
        held.append(await connect(port, question()))
        try:
            assert (await read(held[-1][0])).answer
            break
        except (asyncio.IncompleteReadError, ConnectionResetError):
            held.pop()[1].close()
    for _, writer in held:
        writer.close()
