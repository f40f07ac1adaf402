"""HTTP/1.1 as bytes, for requests that client libraries refuse to send and servers refuse to read."""

import asyncio
import json
from contextlib import closing, suppress
from dataclasses import dataclass

from moorings_core.base import patience

from .world import LOOPBACK


@dataclass
class Answer:
    """status: 0 if the connection was closed without a response."""

    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def seen(self):
        return json.loads(self.body)


def _head(data: bytes) -> tuple[str, dict[str, str]]:
    """Return the second word of the first line, and the headers."""
    first, *lines = data.decode("latin-1").removesuffix("\r\n\r\n").split("\r\n")
    headers: dict[str, list[str]] = {}
    for name, _, value in (line.partition(":") for line in lines):
        headers.setdefault(name.lower(), []).append(value.strip())
    return first.split(" ")[1], {name: ", ".join(values) for name, values in headers.items()}


async def send(port: int, host: str, target="/", *headers: str, source=LOOPBACK, preamble=b"") -> Answer:
    reader, writer = await asyncio.open_connection(LOOPBACK, port, local_addr=(source, 0))
    with closing(writer), suppress(asyncio.IncompleteReadError, ConnectionError):
        writer.write(preamble + "\r\n".join([f"GET {target} HTTP/1.1", f"Host: {host}", *headers, "", ""]).encode())
        async with patience.timeout(30):
            status, fields = _head(await reader.readuntil(b"\r\n\r\n"))
            return Answer(int(status), fields, await reader.readexactly(int(fields.get("content-length", 0))))
    return Answer(0, {}, b"")


async def raw_service(world, name: str) -> int:
    """Create a Service that answers with the target and headers that it got, and return its endpoint's port."""

    async def answer(reader, writer):
        with closing(writer), suppress(asyncio.IncompleteReadError):
            target, headers = _head(await reader.readuntil(b"\r\n\r\n"))
            body = json.dumps({"name": name, "target": target, "headers": headers}).encode()
            writer.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\nx-user: ann\r\ncontent-length: %d\r\n\r\n%b" % (len(body), body))

    server = await world.stack.enter_async_context(await asyncio.start_server(answer, LOOPBACK))
    port = server.sockets[0].getsockname()[1]
    await world.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}})
    await world.endpoint(name, port)
    return port
