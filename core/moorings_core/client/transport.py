"""HTTP/1.1 over TLS for `http.HttpClient`: connections, a pool of idle ones, streamed responses. Knows nothing of Kubernetes.

Bodies are parsed by httptools (llhttp) as they arrive; asyncio's stream limits give back-pressure, so a watch that is not read
stops the server and does not fill memory. One exchange at a time on a connection; no pipelining (RFC 9112 section 9.3).
"""

from __future__ import annotations

import asyncio
import re
import socket
import ssl
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from functools import cache
from typing import NamedTuple, Protocol

import httptools

from moorings_core.base.limits import MAX_RESPONSE_BYTES
from moorings_core.base.tasks import cancel_all

CONNECT_TIMEOUT = 10.0
MAX_HEAD_BYTES = 256 * 1024
READ_SIZE = 64 * 1024
MAX_IDLE_SECONDS = 30.0  # seconds; below the keep-alive time of any server worth talking to, so that few idle connections die under us
# Idle connections that stay open, and the time after which those beyond are closed: a burst's would cost memory on both ends
SPARE = 2
SURPLUS_SECONDS = 2.0

IDEMPOTENT = frozenset({"GET", "HEAD", "OPTIONS"})
TOKEN = re.compile(r"[!#$%&'*+\-.^_`|~0-9A-Za-z]+")
TARGET = re.compile(r"[\x21-\x7e\x80-\xff]+")
VALUE = re.compile(r"[\t\x20-\x7e\x80-\xff]*")


class ConnectionBroken(ConnectionError):
    """The connection ended before the response did. `fresh`: not one byte of a response had come."""

    def __init__(self, reason: str, fresh: bool = False) -> None:
        super().__init__(reason)
        self.fresh = fresh


class InvalidRequest(ValueError):
    """A request line or a header contains characters that would end it early, such as a line end."""


def request_head(method: str, target: str, headers: Iterable[tuple[str, str]]) -> bytes:
    """Return a request's first line and headers as they are sent: the one place where requests are written. Raises InvalidRequest.

    Each character stands for one byte; `as_sent` makes that of other text. What users, objects and issuers say may stand in any part.
    Source: RFC 9110 sections 5.5 and 5.6.2, RFC 9112 section 3; Go's net/http refuses the same (httpguts.ValidHeaderFieldValue).
    """
    if not TOKEN.fullmatch(method):
        raise InvalidRequest(f"invalid method {method!r}")
    if not TARGET.fullmatch(target):
        raise InvalidRequest("the request target is empty, or has a space or a control character in it")
    lines = [f"{method} {target} HTTP/1.1"]
    for name, value in headers:
        if not TOKEN.fullmatch(name):
            raise InvalidRequest(f"invalid header field name {name!r}")
        if not VALUE.fullmatch(value):
            raise InvalidRequest(f"invalid header field value for {name!r}")
        lines.append(f"{name}: {value}")
    return "\r\n".join(lines).encode("latin-1") + b"\r\n\r\n"


def as_sent(text: str) -> str:
    """Return text for a header, a character a byte of its UTF-8."""
    return text if text.isascii() else text.encode(errors="surrogateescape").decode("latin-1")


Dial = Callable[[], Awaitable[socket.socket]]


class Endpoint(NamedTuple):
    """Where to connect. tls creates the context, called for each connection so that renewed certificates are used.

    dial: another way there than the machine's own routes; it returns a connected socket.
    """

    host: str
    port: int
    tls: Callable[[], ssl.SSLContext] | None
    server_name: str = ""
    dial: Dial | None = None


class Upgraded(NamedTuple):
    """A connection taken over after 101 Switching Protocols. The caller closes the writer."""

    reader: asyncio.StreamReader
    writer: asyncio.StreamWriter
    headers: Mapping[str, str]


class _Parser(Protocol):
    """What is used of httptools.HttpResponseParser."""

    def feed_data(self, data: bytes) -> None: ...

    def get_status_code(self) -> int: ...

    def should_keep_alive(self) -> bool: ...


async def open_streams(endpoint: Endpoint, limit: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect. limit: the reader's buffer. Raises OSError (ssl.SSLError among them), TimeoutError after CONNECT_TIMEOUT.

    asyncio's error for a peer that closes before TLS is set up has no text (asyncio/sslproto.py, eof_received), and that of a reset
    does not mention TLS. A tunnel to a pod's port on which nothing listens ends that way, too.
    """
    context = endpoint.tls() if endpoint.tls else None
    name = (endpoint.server_name or endpoint.host) if context else None
    try:
        async with asyncio.timeout(CONNECT_TIMEOUT):
            if endpoint.dial is not None:
                return await asyncio.open_connection(sock=await endpoint.dial(), limit=limit, ssl=context, server_hostname=name)
            return await asyncio.open_connection(endpoint.host, endpoint.port, limit=limit, ssl=context, server_hostname=name)
    except ConnectionResetError as error:
        if context is None:
            raise
        raise ConnectionResetError("the connection was closed before the TLS handshake was complete") from error


@cache
def any_certificate() -> ssl.SSLContext:
    """Return a TLS context that verifies no server, for requests that carry no secret. It is shared, so don't change it."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


class Connection:
    """One TCP or TLS connection to an endpoint."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer
        self.used = self.retired = False
        self.idle_since = 0.0
        self._response: Response | None = None

    @classmethod
    async def open(cls, endpoint: Endpoint) -> Connection:
        """Connect. Raises OSError (ssl.SSLError among them), TimeoutError after CONNECT_TIMEOUT."""
        reader, writer = await open_streams(endpoint, MAX_HEAD_BYTES)
        if endpoint.dial is None:
            detect_dead_peers(writer.get_extra_info("socket"))
        return cls(reader, writer)

    @property
    def alive(self) -> bool:
        """Whether the peer has not, as far as is known, closed it."""
        return not (self.writer.is_closing() or self.reader.at_eof())

    def close(self) -> None:
        """Drop it at once."""
        self.writer.transport.abort()
        self.forget_response()

    def forget_response(self) -> None:
        """End the last response; what is left of its body can't be read. It refers to this object, as its parser does to it:

        buffers of closed connections would wait for a full garbage collection, which a server never makes.
        """
        if self._response is not None:
            self._response.end()
            self._response = None

    async def exchange(self, method: str, target: str, headers: Mapping[str, str], body: bytes) -> Response:
        """Send a request and return the response once its head is there. Raises ConnectionBroken, ssl.SSLError, InvalidRequest."""
        length = [("Content-Length", str(len(body)))] if body or method in ("POST", "PUT", "PATCH") else []
        self.writer.write(request_head(method, target, [*headers.items(), *length]) + body)
        try:
            await self.writer.drain()
            return await self._head(method)
        except asyncio.IncompleteReadError as error:
            raise ConnectionBroken("closed before the response", fresh=not error.partial) from error
        except asyncio.LimitOverrunError as error:
            raise ConnectionBroken("response head too long") from error
        except httptools.HttpParserError as error:
            raise ConnectionBroken(f"not HTTP: {error}") from error
        except OSError as error:
            raise ConnectionBroken(str(error) or type(error).__name__, fresh=True) from error

    async def _head(self, method: str) -> Response:
        while True:
            head = await self.reader.readuntil(b"\r\n\r\n")
            self.forget_response()
            response = self._response = Response(self, method)
            upgraded = response.feed_head(head)
            if upgraded or response.status >= 200:
                return response  # 1xx but 101 are interim answers


class BaseResponse(ABC):
    """A response of either version of HTTP. headers are in lower case."""

    status: int
    headers: dict[str, str]

    @abstractmethod
    def chunks(self) -> AsyncIterator[bytes]:
        """Yield the body as it comes. Raises ConnectionBroken."""

    async def read(self, most: int = MAX_RESPONSE_BYTES) -> bytes:
        """Return the whole body. Raises ConnectionBroken, also where it is longer than most."""
        parts, size = [], 0
        async for chunk in self.chunks():
            parts.append(chunk)
            size += len(chunk)
            if size > most:
                raise ConnectionBroken(f"the response is longer than {most} bytes")
        return b"".join(parts)


class Response(BaseResponse):
    """A response whose body is read on demand. Close it, or read it to its end: then the connection can be used again."""

    def __init__(self, connection: Connection, method: str) -> None:
        self.connection = connection
        self.status = 0
        self.headers: dict[str, str] = {}
        self._parser: _Parser | None = httptools.HttpResponseParser(self)
        self._chunks: deque[bytes] = deque()
        self._complete = self._keep_alive = False
        self._has_body = method != "HEAD"

    def on_header(self, name: bytes, value: bytes) -> None:
        """Take a header in; called by the parser."""
        self.headers[name.decode("latin-1").lower()] = value.decode("latin-1")

    def on_body(self, data: bytes) -> None:
        """Take a piece of the body in; called by the parser."""
        self._chunks.append(data)

    def on_message_complete(self) -> None:
        """Note the end; called by the parser, which only now knows whether the connection stays open."""
        assert self._parser is not None
        self._complete, self._keep_alive = True, self._parser.should_keep_alive()

    def feed_head(self, head: bytes) -> bool:
        """Parse the head; return whether the connection now speaks another protocol."""
        assert self._parser is not None
        try:
            self._parser.feed_data(head)
        except httptools.HttpParserUpgrade:
            self.status = self._parser.get_status_code()
            return self.status == 101
        self.status = self._parser.get_status_code()
        self._complete = self._complete or not self._has_body
        return False

    def end(self) -> None:
        """Let go of the parser."""
        self._parser = None

    @property
    def reusable(self) -> bool:
        """Whether the body has been read to its end and the connection stays open."""
        return self._complete and self._keep_alive and self.connection.alive

    async def chunks(self) -> AsyncIterator[bytes]:
        """Yield the body as it comes. Raises ConnectionBroken when the connection ends first."""
        while True:
            while self._chunks:
                yield self._chunks.popleft()
            if self._complete:
                return
            try:
                data = await self.connection.reader.read(READ_SIZE)
            except OSError as error:
                raise ConnectionBroken(str(error) or type(error).__name__) from error
            if not data:
                if "content-length" in self.headers or "transfer-encoding" in self.headers:
                    raise ConnectionBroken("closed in the middle of a response")
                return  # RFC 9112 6.3: a body of unknown length ends with the connection
            if self._parser is None:
                raise ConnectionBroken("closed in the middle of a response")
            try:
                self._parser.feed_data(data)
            except httptools.HttpParserError as error:
                raise ConnectionBroken(f"not HTTP: {error}") from error


class Pool:
    """Idle connections to one endpoint, the newest used first. Plain requests are bounded by `limit`, streams are not."""

    def __init__(self, endpoint: Endpoint, limit: int = 16) -> None:
        self.endpoint = endpoint
        self.slots = asyncio.Semaphore(limit)
        self._idle: list[Connection] = []
        self._open: set[Connection] = set()
        self._attempts: set[asyncio.Timeout] = set()
        self._closed = False
        self._trimming: asyncio.TimerHandle | None = None

    async def take(self, fresh: bool = False) -> Connection:
        """Return an idle connection that seems alive, or a new one; always a new one if `fresh`."""
        if self._closed:
            raise ConnectionBroken("client is closed")
        now = asyncio.get_running_loop().time()
        while self._idle and not fresh:
            connection = self._idle.pop()
            if connection.alive and now - connection.idle_since < MAX_IDLE_SECONDS:
                return connection
            self.drop(connection)
        connection = await self._connect()
        self._open.add(connection)
        return connection

    async def _connect(self) -> Connection:
        """Open a connection; that begins again if the pool is retired or moved meanwhile: a frozen server answers no handshake."""
        while True:
            try:
                async with asyncio.timeout(None) as attempt:
                    self._attempts.add(attempt)
                    connection = await Connection.open(self.endpoint)
                    connection.retired = attempt not in self._attempts
                    return connection
            except TimeoutError:
                if not attempt.expired():
                    raise
            finally:
                self._attempts.discard(attempt)

    def retire(self) -> None:
        """Use none of the present connections for another request."""
        while self._attempts:
            self._attempts.pop().reschedule(0)
        for connection in self._open:
            connection.retired = True
        while self._idle:
            self.drop(self._idle.pop())

    def move_to(self, endpoint: Endpoint) -> None:
        """Close all connections, and make new ones to another endpoint."""
        self.endpoint = endpoint
        self.retire()
        for connection in list(self._open):
            self.drop(connection)

    def give(self, response: Response) -> None:
        """Keep the connection of a finished response, or close it."""
        connection = response.connection
        if self._closed or connection.retired or not response.reusable:
            self.drop(connection)
            return
        connection.used, connection.idle_since = True, asyncio.get_running_loop().time()
        self._idle.append(connection)
        self._trim_later()

    def _trim_later(self) -> None:
        if self._trimming is None and len(self._idle) > SPARE:
            self._trimming = asyncio.get_running_loop().call_at(self._idle[0].idle_since + SURPLUS_SECONDS, self._trim)

    def _trim(self) -> None:
        self._trimming, due = None, asyncio.get_running_loop().time() - SURPLUS_SECONDS
        while len(self._idle) > SPARE and self._idle[0].idle_since <= due:
            self.drop(self._idle.pop(0))
        self._trim_later()

    def drop(self, connection: Connection) -> None:
        """Close a connection."""
        self._open.discard(connection)
        connection.close()

    def release(self, connection: Connection) -> None:
        """Forget a connection that its new owner closes."""
        self._open.discard(connection)
        connection.forget_response()

    async def send(self, method: str, target: str, headers: Mapping[str, str], body: bytes) -> Response:
        """Do an exchange. A pooled connection that turns out dead is replaced once, for idempotent requests only."""
        connection = await self.take()
        try:
            return await self._exchange(connection, method, target, headers, body)
        except ConnectionBroken as error:
            if not (error.fresh and connection.used and method in IDEMPOTENT):
                raise
        return await self._exchange(await self.take(fresh=True), method, target, headers, body)

    async def _exchange(self, connection: Connection, method: str, target: str, headers: Mapping[str, str], body: bytes) -> Response:
        try:
            return await connection.exchange(method, target, headers, body)
        except BaseException:
            self.drop(connection)
            raise

    async def close(self) -> None:
        """Close every connection, those in use too, and wait until they are gone (a second at most)."""
        self._closed = True
        connections, self._idle = list(self._open), []
        for connection in connections:
            self.drop(connection)
        waits = [asyncio.create_task(connection.writer.wait_closed()) for connection in connections]
        if waits:
            await asyncio.wait(waits, timeout=1)
            await cancel_all(waits)


def detect_dead_peers(sock: socket.socket | None) -> None:
    """Have the kernel notice within half a minute that the peer lost power; a watch may be silent for longer (tcp(7))."""
    if sock is None or sock.family not in (socket.AF_INET, socket.AF_INET6):
        return
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in ((socket.TCP_KEEPIDLE, 10), (socket.TCP_KEEPINTVL, 5), (socket.TCP_KEEPCNT, 4)):
        sock.setsockopt(socket.IPPROTO_TCP, option, value)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 30_000)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
