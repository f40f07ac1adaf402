"""HTTPS for Google's host names, in front of the double: clients in the lab use the same URLs as against the real cloud."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import suppress

from moorings_core.base import atomic_files
from moorings_core.base.pki.authority import CA_DAYS, Authority
from moorings_labs.layout import Layout
from moorings_labs.node import platform_environment
from moorings_labs.node.platform_environment import API_PORT, GOOGLE_HOSTS
from moorings_labs.platform_record import DAEMON

HTTPS = 443


def context(layout: Layout) -> ssl.SSLContext:
    """Return the server's settings. Only the lab's machines trust its CA."""
    directory = layout.node_root(DAEMON) / "pki"
    authority = Authority.load_or_create(directory, f"cloud of lab {layout.name}")
    trusted = platform_environment.shared_directory(layout) / "ca.crt"
    atomic_files.write(trusted, authority.cert_pem, 0o644)
    authority.issue("double", hosts=[f"{host}.googleapis.com" for host in GOOGLE_HOSTS], days=CA_DAYS).write(directory, "server")
    settings = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    settings.load_cert_chain(directory / "server.crt", directory / "server.key")
    return settings


async def listen(layout: Layout) -> asyncio.Server:
    """Serve in the calling thread's network namespace."""
    address = platform_environment.api_address(layout)

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        api_reader, api_writer = await asyncio.open_connection(address, API_PORT)
        await asyncio.gather(_copy(reader, api_writer), _copy(api_reader, writer))

    return await asyncio.start_server(relay, address, HTTPS, ssl=context(layout))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    writer.close()
