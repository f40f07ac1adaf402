"""Shows an answer to the pod network before it is sent, so that policies by domain name admit its addresses in time."""

from ipaddress import ip_address

from moorings_core.base import dns_answers
from moorings_core.client.flows.dns_observers import observers

from . import upstream_answers, wire

ADDRESS_LENGTHS = {wire.A: 4, wire.AAAA: 16}


async def admit(answer: bytes, client: str) -> None:
    """Wait for the client's listener, if it has one."""
    observe(answer, client)
    listener = dns_answers.listeners.get(client)
    if listener and (parsed := _parse(answer, client)):
        await listener(parsed)


def observe(answer: bytes, client: str) -> None:
    """Show an answer to the flow log, if it is recording."""
    if observers and (parsed := _parse(answer, client)):
        for observer in tuple(observers):
            observer(parsed)


def _parse(answer: bytes, client: str) -> dns_answers.DnsAnswer | None:
    """The addresses at the end of a chain of aliases count for the name that was asked."""
    try:
        addresses = {
            str(ip_address(answer[record.data : record.end])): record.ttl
            for record in upstream_answers.places(answer)
            if record.section == upstream_answers.ANSWER and ADDRESS_LENGTHS.get(record.type) == record.end - record.data
        }
        name = wire.read_name(answer, 12)[0] if addresses else ""
    except wire.WireError:
        return None
    return dns_answers.DnsAnswer(client, name, addresses) if addresses else None
