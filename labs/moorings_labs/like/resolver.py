"""The DNS server of a cloud's machines. It knows the names of load balancers, and no others: the lab is closed."""

import socket
from collections.abc import Callable, Mapping
from contextlib import suppress

from moorings_proxy.dns import wire

PORT = 53
TTL = 1
Names = Mapping[str, str]
"""IPv4 addresses by name"""


def answer(packet: bytes, names: Names) -> bytes:
    """Return the reply to a query. Pure. Raises WireError."""
    query = wire.parse_query(packet)
    address = next((address for name, address in names.items() if name.lower() == query.name), None)
    if address is None:
        return wire.reply(query, wire.NXDOMAIN)
    records = [wire.Record(query.name, wire.A, TTL, socket.inet_aton(address))] if query.type == wire.A else []
    return wire.reply(query, wire.NOERROR, records)


def listen(address: str) -> socket.socket:
    """Return a socket in the calling thread's network namespace. Every reply fits into a datagram, so there is no TCP."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((address, PORT))
    return server


def serve(server: socket.socket, names: Callable[[], Names]) -> None:
    """Answer until the process ends."""
    while True:
        with suppress(wire.WireError, OSError):
            packet, client = server.recvfrom(4096)
            server.sendto(answer(packet, names()), client)
