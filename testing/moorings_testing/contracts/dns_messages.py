"""Both neighbours of a DNS server under test: a client, and a server of the rest of the world. Only to use them takes dnspython."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple, cast

from moorings_testing.netlab import Net

if TYPE_CHECKING:
    import dns.rrset

OUTSIDE = "www.example.org."
OUTSIDE_IP = "192.0.2.7"


class Record(NamedTuple):
    """A record; ttl in seconds, value as in a zone file."""

    type: str
    ttl: int
    value: str


@dataclass(frozen=True, slots=True)
class Answer:
    """What a server said. size: bytes of the message."""

    rcode: str
    records: tuple[Record, ...]
    authority: tuple[Record, ...]
    truncated: bool
    size: int

    def values(self, kind: str) -> set[str]:
        """Return the values of the records of a type; of SRV only port and target, as priority and weight are the server's own choice."""
        return {" ".join(r.value.split()[2:]) if kind == "SRV" else r.value for r in self.records if r.type == kind}


class Question(NamedTuple):
    """A name with its last dot, a type, and how it is asked. size: bytes that the client takes by UDP, 0: it knows no EDNS."""

    name: str
    type: str
    tcp: bool = False
    size: int = 1232


def ask(net: Net, where: str, server: tuple[str, int], question: Question, timeout: float) -> Answer:
    """Ask a server from a namespace. Raises TimeoutError, and OSError where it can't be reached."""
    import dns.exception
    import dns.flags
    import dns.message
    import dns.query
    import dns.rcode

    query = dns.message.make_query(question.name, question.type, use_edns=0 if question.size else False, payload=question.size or 512)
    exchange = dns.query.tcp if question.tcp else dns.query.udp
    try:
        message = net.call(where, lambda: exchange(query, server[0], timeout, server[1]))
    except (dns.exception.Timeout, EOFError) as error:
        raise TimeoutError(f"{server[0]} does not answer") from error
    rcode, truncated = dns.rcode.to_text(message.rcode()), bool(message.flags & dns.flags.TC)
    return Answer(rcode, _records(message.answer), _records(message.authority), truncated, len(message.wire or b""))


def _records(section: list[dns.rrset.RRset]) -> tuple[Record, ...]:
    import dns.rdatatype

    return tuple(Record(dns.rdatatype.to_text(rrset.rdtype), rrset.ttl, str(item)) for rrset in section for item in rrset)


class OutsideWorld(asyncio.DatagramProtocol):
    """A server that knows one name of the rest of the world: OUTSIDE."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Keep the transport."""
        self._transport = cast("asyncio.DatagramTransport", transport)

    def datagram_received(self, data: bytes, address: tuple[str | int, ...]) -> None:
        """Answer."""
        import dns.message
        import dns.rcode
        import dns.rdatatype
        import dns.rrset

        query = dns.message.from_wire(data)
        (asked,) = query.question
        answer = dns.message.make_response(query)
        if asked.name.to_text().lower() != OUTSIDE:
            answer.set_rcode(dns.rcode.NXDOMAIN)
        elif asked.rdtype == dns.rdatatype.A:
            answer.answer.append(dns.rrset.from_text(asked.name, 300, "IN", "A", OUTSIDE_IP))
        self._transport.sendto(answer.to_wire(), address)
