"""Remote commands (exec and attach): connects a client's streams with the runtime's streaming server."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from urllib.parse import urlsplit

import orjson

from moorings_core.base.http.duplex import run_until_first_ends
from moorings_core.client.transport import request_head
from moorings_core.ports.errors import ServiceUnavailable

from . import spdy
from .client_streams import CLOSE, ERROR, RESIZE, STDERR, STDIN, STDOUT, Client

PLAIN = "channel.k8s.io"
PROTOCOLS = ("v5.channel.k8s.io", "v4.channel.k8s.io", PLAIN)
HEAD_SECONDS = 30.0
CHUNK = 64 * 1024
BROKEN = b'{"metadata":{},"status":"Failure","message":"the runtime ended the stream without a verdict","reason":"InternalError"}'


@dataclass(frozen=True, slots=True)
class Channels:
    """Which streams a session has."""

    stdin: bool
    stdout: bool
    stderr: bool
    tty: bool

    def opened(self) -> list[tuple[int, str]]:
        """Return (channel, stream type) in the order in which the runtime wants them opened."""
        found = [(ERROR, "error")]
        found += [(STDIN, "stdin")] if self.stdin else []
        found += [(STDOUT, "stdout")] if self.stdout else []
        found += [(STDERR, "stderr")] if self.stderr and not self.tty else []
        return found + ([(RESIZE, "resize")] if self.tty else [])


class _Lasting(asyncio.StreamReaderProtocol):
    """What has arrived can still be read after the peer has refused what we wrote: a command may end while its input is under way.

    A transport whose write fails closes at once and leaves what the kernel has received, the runtime's verdict above all.
    """

    _rest: socket.socket | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._rest = socket.socket(fileno=os.dup(transport.get_extra_info("socket").fileno()))
        super().connection_made(transport)

    def connection_lost(self, exc: Exception | None) -> None:
        assert self._rest is not None
        with self._rest as rest:
            if exc is not None:
                self._read(rest)
        super().connection_lost(None)

    def _read(self, rest: socket.socket) -> None:
        rest.setblocking(False)
        with suppress(OSError):  # all is read
            while data := rest.recv(CHUNK):
                with suppress(RuntimeError):  # the reader keeps it, and can't pause a transport that is closed
                    self.data_received(data)


async def dial_spdy(url: str, protocol: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Return a connection to a streaming URL after its upgrade. Raises ServiceUnavailable."""
    parts, loop = urlsplit(url), asyncio.get_running_loop()
    reader = asyncio.StreamReader(loop=loop)
    transport, lasting = await loop.create_connection(lambda: _Lasting(reader, loop=loop), parts.hostname or "", parts.port or 80)
    writer = asyncio.StreamWriter(transport, lasting, reader, loop)
    target = parts.path + (f"?{parts.query}" if parts.query else "")
    headers = {"Host": parts.netloc, "Connection": "Upgrade", "Upgrade": "SPDY/3.1", "X-Stream-Protocol-Version": protocol}
    writer.write(request_head("POST", target, (headers | {"Content-Length": "0"}).items()))
    async with asyncio.timeout(HEAD_SECONDS):
        head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1")
    if " 101 " not in head.split("\r\n", 1)[0] + " ":
        writer.close()
        raise ServiceUnavailable(f"the runtime does not stream: {head.splitlines()[0]}")
    return reader, writer


class Upstream:
    """One connection to the runtime's streaming server, and the channels that lead there."""

    def __init__(self, url: str, channels: Channels) -> None:
        self._url, self._channels = url, channels
        self._session = spdy.Session()
        self._streams: dict[int, int] = {}
        self._numbers: dict[int, int] = {}
        self._early: list[spdy.Event] = []

    async def open(self) -> None:
        """Connect, open all streams and wait until they are accepted. Raises as dial_spdy.

        A server of containerd never gets over a connection that ends before: it waits to close the streams, and the container can't be
        removed. Source: moby/spdystream, stream.go (waitWriteReply); containerd, cri/io/container_io.go (Pipe).
        """
        self._reader, self._writer = await dial_spdy(self._url, "v4.channel.k8s.io")
        for channel, kind in self._channels.opened():
            number, frame = self._session.open({"streamtype": kind})
            self._streams[number], self._numbers[channel] = channel, number
            self._writer.write(frame)
        try:
            async with asyncio.timeout(HEAD_SECONDS):
                await self._accepted()
        except BaseException:
            self.close()
            raise

    async def _accepted(self) -> None:
        waiting = set(self._streams)
        while waiting:
            data = await self._reader.read(CHUNK)
            if not data:
                raise ServiceUnavailable("the runtime closed the connection before it had accepted all streams")
            self._early += (events := list(self._session.feed(data)))
            waiting -= {event.stream for event in events if isinstance(event, spdy.Replied | spdy.Reset)}

    def close(self) -> None:
        """Close the connection."""
        self._writer.close()

    async def send(self, data: bytes) -> None:
        """Pass on a message of the client, if it is for one of these channels."""
        channel, payload = data[0], data[1:]
        if channel == CLOSE and payload:
            number = self._numbers.get(payload[0])
            if number is not None:
                self._writer.write(self._session.data(number, b"", fin=True))
        elif channel in self._numbers and payload:
            self._writer.write(self._session.data(self._numbers[channel], payload))
        if not self._writer.is_closing():  # what a command that has ended does not read any more is nobody's loss
            await self._writer.drain()

    async def receive(self, client: Client) -> bytes:
        """Pass output on to the client until all of it has ended; return the runtime's verdict."""
        status, ended = b"", set[int]()
        outputs = {n for c, n in self._numbers.items() if c in (STDOUT, STDERR, ERROR)}
        events: Iterable[spdy.Event] = self._early
        while True:
            for event in events:
                match event:
                    case spdy.Data(number, payload, fin):
                        channel = self._streams.get(number, -1)
                        if channel == ERROR:
                            status += payload
                        elif payload:
                            client.send(channel, payload)
                        if fin:
                            ended.add(number)
                    case spdy.Reset(number):
                        ended.add(number)
                    case spdy.Pinged(reply):
                        self._writer.write(reply)
                    case _:
                        pass
            await client.drain()
            if not outputs - ended or not (data := await self._reader.read(CHUNK)):
                return status or BROKEN
            events = self._session.feed(data)


class RemoteCommandSession:
    """One exec or attach."""

    def __init__(self, url: str, channels: Channels) -> None:
        self._output = Upstream(url, channels)

    async def run(self, client: Client) -> None:
        """Carry bytes between the client and the runtime until the command has ended or the client is gone."""
        opened = list[Upstream]()
        try:
            for upstream in self._upstreams():
                await upstream.open()
                opened.append(upstream)
        except (OSError, TimeoutError, ServiceUnavailable, asyncio.IncompleteReadError) as error:
            failed = {"metadata": {}, "status": "Failure", "message": str(error), "reason": "InternalError"}
            await run_until_first_ends(self._from_client(client, ()), client.end(orjson.dumps(failed)))
        else:
            await run_until_first_ends(self._from_client(client, opened), self._until_over(client))
        finally:
            for upstream in opened:
                upstream.close()

    def _upstreams(self) -> tuple[Upstream, ...]:
        return (self._output,)

    async def _from_client(self, client: Client, upstreams: Sequence[Upstream]) -> None:
        async for data in client.messages():
            for upstream in upstreams:
                await upstream.send(data)

    async def _until_over(self, client: Client) -> None:
        await client.end(await self._verdict(client))

    async def _verdict(self, client: Client) -> bytes:
        return await self._output.receive(client)
