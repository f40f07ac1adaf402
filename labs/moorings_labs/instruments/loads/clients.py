"""One request in each protocol. Nothing is sent twice here; what the kernel's TCP repeats is counted.

HTTP is spoken directly on llhttp because client libraries repeat a request that fails on a reused connection (RFC 9112, 9.3.1).
"""

from __future__ import annotations

import asyncio
import itertools
import os
import socket
import ssl
import struct
from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass

import dns.flags
import dns.message
import dns.rcode
import httptools

from .targets import Target

CHUNK = 1 << 16
CLOSE_SECONDS = 1.0
TOTAL_RETRANSMITS = struct.Struct("100xI")
"""Source: linux/tcp.h, tcp_info.tcpi_total_retrans"""
RESET_ON_CLOSE = struct.pack("ii", 1, 0)
MAX_ORDERLY_RATE = 200
"""Who closes first keeps the port for 60 s, so a client runs out of ports at 470 connections a second, unless it resets them"""
DNS_HEADER = struct.Struct("!2sH2xH4x")
"""ID, flags, answers. Source: RFC 1035, 4.1.1"""
ECHO_WINDOW = 1 << 20
"""Bytes of a stream that may be on their way; later requests wait"""
ECHO_NUMBER = b"%016d\n"


class BadAnswer(ValueError):
    """The server's answer is an error, or is incomplete."""


class _Search:
    """Looks for bytes in a stream without keeping it."""

    def __init__(self, pattern: bytes) -> None:
        self.has_match = not pattern
        self._pattern = pattern
        self._tail = b""

    def feed(self, data: bytes) -> None:
        if not self.has_match:
            self._tail = self._tail[-len(self._pattern) :] + data
            self.has_match = self._pattern in self._tail

    def require(self) -> None:
        if not self.has_match:
            raise BadAnswer("answer without the expected text")


class _Response:
    """The callbacks of httptools."""

    def __init__(self, expect: bytes) -> None:
        self.parser = httptools.HttpResponseParser(self)
        self.body = _Search(expect)
        self.status = 0
        self.has_length = False
        self.is_complete = False
        self.keeps_alive = False

    def on_header(self, name: bytes, value: bytes) -> None:
        self.has_length |= name.lower() in (b"content-length", b"transfer-encoding")

    def on_headers_complete(self) -> None:
        self.status = self.parser.get_status_code()
        self.keeps_alive = self.parser.should_keep_alive()

    def on_body(self, body: bytes) -> None:
        self.body.feed(body)

    def on_message_complete(self) -> None:
        self.is_complete = self.status >= 200

    async def read(self, reader: asyncio.StreamReader) -> None:
        try:
            while not self.is_complete and (data := await reader.read(CHUNK)):
                self.parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade):
            raise BadAnswer("malformed HTTP") from None
        if self.status < 200:
            raise BadAnswer("closed without an answer")
        if self.status >= 400:
            raise BadAnswer(f"HTTP {self.status}")
        if self.has_length and not self.is_complete:
            raise BadAnswer("truncated answer")
        self.body.require()


@dataclass(slots=True)
class _Connection:
    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    retransmits: int = 0

    def send(self, data: bytes) -> None:
        if not self.writer.is_closing():  # uvloop would raise RuntimeError; the next read says what has happened
            self.writer.write(data)

    def close(self) -> None:
        if not self.reader.at_eof() and not self.writer.is_closing():
            with suppress(OSError):
                self.writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET_ON_CLOSE)
        self.writer.transport.abort()


class _Stream:
    """A connection to an echo server. Requests overlap, and read their echoes in the order in which they were sent."""

    def __init__(self, connection: _Connection) -> None:
        self.connection = connection
        self.is_broken = False
        self._turn = asyncio.Lock()

    async def skip_greeting(self) -> None:
        mark = os.urandom(8).hex().encode() + b"\n"
        self.connection.send(mark)
        with self._closed_on_error():
            await self.connection.reader.readuntil(mark)

    async def exchange(self, data: bytes) -> None:
        self.connection.send(data)
        with self._closed_on_error():
            async with self._turn:
                if self.is_broken:
                    raise BadAnswer("stream ended")
                if await self.connection.reader.readexactly(len(data)) != data:
                    raise BadAnswer("echo differs")

    @contextmanager
    def _closed_on_error(self) -> Iterator[None]:
        """After any failure, even a timeout, later echoes can't be matched to their requests."""
        try:
            yield
        except BaseException as error:
            self.is_broken = True
            self.connection.close()
            if isinstance(error, asyncio.IncompleteReadError | asyncio.LimitOverrunError):
                raise BadAnswer("stream ended" if isinstance(error, EOFError) else "echo differs") from None
            raise


class Client:
    """Sends requests to one target, any number at a time."""

    def __init__(self, target: Target, rate: float = 0) -> None:
        self.retransmits = 0
        """TCP segments of answered requests that the kernel has sent again"""
        self._target = target
        self._rate = rate
        self._idle: deque[_Connection] = deque()
        self._closing: set[asyncio.Task[None]] = set()
        self._idle_sockets: deque[socket.socket] = deque()
        self._stream: _Stream | None = None
        self._opening = asyncio.Lock()
        self._window = asyncio.Semaphore(ECHO_WINDOW // len(ECHO_NUMBER % 0 + target.request))
        self._numbers = itertools.count()
        self._query = dns.message.make_query(target.name, target.record_type, use_edns=0).to_wire() if target.scheme == "dns" else b""
        self._tls: ssl.SSLContext | None = None
        if target.scheme == "https":
            self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            self._tls.check_hostname = False
            self._tls.verify_mode = ssl.CERT_NONE  # as for the kubelet's probes: a lab's certificates have no known issuer

    async def request(self) -> None:
        """Send one request and check its answer; the caller bounds the time. Raises OSError, BadAnswer."""
        await {"tcp": self._tcp, "udp": self._udp, "dns": self._dns, "echo": self._echo}.get(self._target.scheme, self._http)()

    async def close(self) -> None:
        """Close the connections that no request uses."""
        while self._idle:
            self._idle.pop().writer.close()
        while self._idle_sockets:
            self._idle_sockets.pop().close()
        if self._stream:
            self._stream.connection.writer.close()
        await asyncio.gather(*self._closing)

    async def _http(self) -> None:
        while self._idle and (self._idle[0].reader.at_eof() or self._idle[0].writer.is_closing()):
            self._idle.popleft().close()
        connection = self._idle.popleft() if self._idle else await self._connect()
        response = _Response(self._target.expect)
        try:
            connection.send(self._target.request)
            await response.read(connection.reader)
        except BaseException:
            connection.close()
            raise
        self._count_retransmits(connection)
        if self._target.keep_alive and response.keeps_alive:
            self._idle.append(connection)
        else:
            self._close_later(connection)

    def _close_later(self, connection: _Connection) -> None:
        task = asyncio.create_task(_close_after_server(connection))
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)

    async def _tcp(self) -> None:
        connection = await self._connect()
        try:
            if self._target.request or self._target.expect:
                connection.send(self._target.request)
                await _read_answer(connection.reader, self._target.expect)
        except BaseException:
            connection.close()
            raise
        self._count_retransmits(connection)
        if self._rate > MAX_ORDERLY_RATE or connection.writer.is_closing():
            connection.close()
        else:
            connection.writer.write_eof()
            self._close_later(connection)

    async def _echo(self) -> None:
        """A stream that has ended between two requests fails the second one, and only then is another opened."""
        async with self._window:
            async with self._opening:
                if self._stream is None or self._stream.is_broken:
                    self._stream = _Stream(await self._connect())
                    await self._stream.skip_greeting()
                stream = self._stream
            await stream.exchange(ECHO_NUMBER % next(self._numbers) + self._target.request)
        self._count_retransmits(stream.connection)

    async def _udp(self) -> None:
        search = _Search(self._target.expect)
        search.feed(await self._datagram(self._target.request))
        search.require()

    async def _dns(self) -> None:
        query = os.urandom(2) + self._query[2:]
        answer = await self._datagram(query)
        identifier, flags, records = DNS_HEADER.unpack_from(answer) if len(answer) >= DNS_HEADER.size else (b"", 0, 0)
        if identifier != query[:2] or not flags & dns.flags.QR:
            raise BadAnswer("malformed DNS")
        if code := dns.rcode.from_flags(flags, 0):
            raise BadAnswer(f"DNS {dns.rcode.to_text(code)}")
        if not records:
            raise BadAnswer("DNS answer without records")

    async def _datagram(self, data: bytes) -> bytes:
        """Each socket has one request at a time, so an answer needs no number."""
        family = socket.AF_INET6 if ":" in self._target.host else socket.AF_INET
        is_reused = bool(self._idle_sockets)
        sock = self._idle_sockets.popleft() if is_reused else socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        with ExitStack() as cleanup:
            cleanup.enter_context(sock)
            if is_reused:
                _discard_duplicates(sock)
            else:
                sock.connect((self._target.host, self._target.port))
            sock.send(data)
            answer = await asyncio.get_running_loop().sock_recv(sock, CHUNK)
            if self._target.keep_alive:
                cleanup.pop_all()
                self._idle_sockets.append(sock)
        return answer

    async def _connect(self) -> _Connection:
        name = self._target.name if self._tls else None
        return _Connection(*await asyncio.open_connection(self._target.host, self._target.port, ssl=self._tls, server_hostname=name))

    def _count_retransmits(self, connection: _Connection) -> None:
        if not connection.writer.is_closing() and (sock := connection.writer.get_extra_info("socket")):
            with suppress(OSError):  # TLS closes the socket as soon as the server does
                (total,) = TOTAL_RETRANSMITS.unpack(sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMITS.size))
                self.retransmits += total - connection.retransmits
                connection.retransmits = total


def _discard_duplicates(sock: socket.socket) -> None:
    with suppress(BlockingIOError):
        while True:
            sock.recv(CHUNK)


async def _read_answer(reader: asyncio.StreamReader, expect: bytes) -> None:
    search = _Search(expect)
    if not (data := await reader.read(CHUNK)):
        raise BadAnswer("closed without an answer")
    search.feed(data)
    while not search.has_match and (data := await reader.read(CHUNK)):
        search.feed(data)
    search.require()


async def _close_after_server(connection: _Connection) -> None:
    try:
        with suppress(OSError):
            async with asyncio.timeout(CLOSE_SECONDS):
                while await connection.reader.read(CHUNK):
                    pass
    finally:
        connection.close()


def cause_of(error: OSError | BadAnswer) -> str:
    """Return why a request has failed, in words that are the same for all failures of one kind."""
    if isinstance(error, TimeoutError):
        return "timeout"
    if isinstance(error, ssl.SSLError):
        return f"TLS {error.reason}"
    if isinstance(error, OSError):
        return os.strerror(error.errno).lower() if error.errno else "connection lost"
    return str(error)
