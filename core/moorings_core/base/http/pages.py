"""A small HTTP server for metrics and health checks. Plain asyncio, to save the agent's memory."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import Callable, Mapping
from functools import partial
from typing import NamedTuple

READ_SECONDS = 5.0
REASONS = {200: "OK", 403: "Forbidden", 404: "Not Found", 503: "Service Unavailable"}
PLAIN = "text/plain; version=0.0.4; charset=utf-8"
Page = Callable[[], tuple[int, str, bytes]]
"""Returns (code, content type, body)."""


class Reply(NamedTuple):
    """A whole response."""

    code: int
    content_type: str
    body: bytes
    headers: tuple[tuple[str, str], ...] = ()


async def answer(reply: Callable[[str, str], Reply], reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answer a connection's first request, and close it. `reply` gets the request's path and the client's address."""
    with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.LimitOverrunError):
        async with asyncio.timeout(READ_SECONDS):
            words = (await reader.readuntil(b"\r\n\r\n")).split(b" ", 2)
            path = words[1].decode("latin-1").split("?")[0] if len(words) > 2 else ""
            code, kind, body, headers = reply(path, str(writer.get_extra_info("peername")[0]))
            head = f"HTTP/1.1 {code} {REASONS[code]}\r\nContent-Type: {kind}\r\nX-Content-Type-Options: nosniff\r\n"
            head += "".join(f"{name}: {value}\r\n" for name, value in headers)
            writer.write(f"{head}Content-Length: {len(body)}\r\nConnection: close\r\n\r\n".encode() + body)
            await writer.drain()


async def listen(
    pages: Mapping[str, Page], address: str = "", *, sock: socket.socket | None = None, refused: Callable[[str], str] = lambda _: ""
) -> asyncio.Server:
    """Serve pages by path at "ADDRESS:PORT", or on a bound socket. Raises OSError.

    refused: returns why a client, by its address, gets none of them; "": it does.
    """

    def reply(path: str, client: str) -> Reply:
        if reason := refused(client):
            return Reply(403, "text/plain", f"{reason}\n".encode())
        return Reply(*pages[path]()) if path in pages else Reply(404, "text/plain", b"404 page not found\n")

    if sock is not None:
        return await asyncio.start_server(partial(answer, reply), sock=sock)
    host, _, port = address.rpartition(":")
    return await asyncio.start_server(partial(answer, reply), host.strip("[]") or None, int(port))
