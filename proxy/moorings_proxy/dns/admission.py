"""Shows an answer to the pod network before it is sent, so that policies by domain name admit its addresses in time."""

from __future__ import annotations

from ipaddress import ip_address

from moorings_core import dns_answers

from . import upstream_answers, wire

ADDRESS_LENGTHS = {wire.A: 4, wire.AAAA: 16}


async def admit(answer: bytes, client: str) -> None:
    """Wait for the client's listener, if it has one. The addresses at the end of a chain of aliases count for the name that was asked."""
    listener = dns_answers.listeners.get(client)
    if listener is None:
        return
    try:
        addresses = {
            str(ip_address(answer[record.data : record.end])): record.ttl
            for record in upstream_answers.places(answer)
            if record.section == upstream_answers.ANSWER and ADDRESS_LENGTHS.get(record.type) == record.end - record.data
        }
        name = wire.read_name(answer, 12)[0] if addresses else ""
    except wire.WireError:
        return
    if addresses:
        await listener(dns_answers.DnsAnswer(client, name, addresses))
