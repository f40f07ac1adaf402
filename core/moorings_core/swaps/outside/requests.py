"""Test traffic to entrances: a TCP handshake, and for a route a HEAD request, which changes nothing. Source: RFC 9110, 9.2.1 and 9.3.2."""

import asyncio
from collections.abc import Sequence
from contextlib import closing, suppress
from enum import IntEnum
from urllib.parse import quote

from moorings_core.base.addresses import parse_address, url_host
from moorings_core.client.transport import Connection, any_certificate

from .entrances import HTTPS_PORT, ROUTE, Entrance

AT_ONCE = 128
SECONDS = 1.5
"""Allows for one lost SYN, which Linux repeats after a second"""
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
    with closing(writer):
        return await _http_answer(entrance, reader, writer) if entrance.kind == ROUTE else Answer.CONNECTED


async def _http_answer(entrance: Entrance, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> Answer:
    headers = {"Host": quote(entrance.host) or url_host(entrance.address), "User-Agent": "moorings-swap", "Connection": "close"}
    with suppress(OSError, ValueError), closing(Connection(reader, writer)) as connection:
        async with asyncio.timeout(SECONDS):
            if entrance.port == HTTPS_PORT:
                await writer.start_tls(any_certificate(), server_hostname=entrance.host or None)
            response = await connection.exchange("HEAD", quote(entrance.path, safe="/%"), headers, b"")
            return Answer.HTTP if response.status in NOT_ROUTED else Answer.ROUTED
    return Answer.CONNECTED


def _is_routable(text: str) -> bool:
    """An object's status must not lead the server to its own loopback ports, or to a cloud's metadata service."""
    address = parse_address(text)
    return address is None or not (address.is_loopback or address.is_link_local or address.is_unspecified or address.is_multicast)
