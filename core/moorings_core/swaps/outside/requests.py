"""Test traffic to entrances: a TCP handshake, and for a route a HEAD request, which changes nothing. Source: RFC 9110, 9.2.1 and 9.3.2."""

import asyncio
import re
import ssl
from collections.abc import Sequence
from contextlib import suppress
from enum import IntEnum
from functools import cache
from urllib.parse import quote

from moorings_core.base.addresses import parse_address, url_host

from .entrances import HTTPS_PORT, ROUTE, Entrance

AT_ONCE = 128
SECONDS = 1.5
"""Allows for one lost SYN, which Linux repeats after a second"""
STATUS_LINE = re.compile(rb"HTTP/1\.[01] (\d{3})")
NOT_ROUTED = (400, 404, 421)
"""A 5xx means that the route exists, and the health check judges its pods"""


class Answer(IntEnum):
    """How far a request gets."""

    NONE = 0
    CONNECTED = 1
    HTTP = 2
    ROUTED = 3


SHORTFALLS = {Answer.NONE: "does not answer", Answer.CONNECTED: "sends no HTTP response", Answer.HTTP: "does not serve the route"}


async def answers_of(entrances: Sequence[Entrance]) -> list[Answer]:
    """Try each entrance once."""
    limit = asyncio.Semaphore(AT_ONCE)

    async def limited(entrance: Entrance) -> Answer:
        async with limit:
            return await _answer_of(entrance)

    return await asyncio.gather(*map(limited, entrances))


async def _answer_of(entrance: Entrance) -> Answer:
    if not _is_routable(entrance.address):
        return Answer.NONE
    try:
        async with asyncio.timeout(SECONDS):
            reader, writer = await asyncio.open_connection(entrance.address, entrance.port)
    except (OSError, UnicodeError):
        return Answer.NONE
    try:
        return await _http_answer(entrance, reader, writer) if entrance.kind == ROUTE else Answer.CONNECTED
    finally:
        writer.close()


async def _http_answer(entrance: Entrance, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Answer:
    host = quote(entrance.host) or url_host(entrance.address)
    request = f"HEAD {quote(entrance.path, safe='/%')} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: moorings-swap\r\nConnection: close\r\n\r\n"
    with suppress(OSError, ValueError):
        async with asyncio.timeout(SECONDS):
            if entrance.port == HTTPS_PORT:
                await writer.start_tls(_any_certificate(), server_hostname=entrance.host or None)
            writer.write(request.encode())
            if status := STATUS_LINE.match(await reader.readline()):
                return Answer.HTTP if int(status[1]) in NOT_ROUTED else Answer.ROUTED
    return Answer.CONNECTED


def _is_routable(text: str) -> bool:
    """An object's status must not lead the server to its own loopback ports, or to a cloud's metadata service."""
    address = parse_address(text)
    return address is None or not (address.is_loopback or address.is_link_local or address.is_unspecified or address.is_multicast)


@cache
def _any_certificate() -> ssl.SSLContext:
    """The server need not know the workloads' authorities, and it sends nothing secret."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
