"""An HTTP/1.1 connection: llhttp parses, one request at a time is handled, the next waits in the socket.

Requests of the fast path are answered in place; for all others there is a task.

Limits: header bytes, body bytes, seconds until a request is complete. A body that does not come in one piece with its head is received
only once the headers have authenticated the client: else the request is refused without it. A request with both Content-Length and
Transfer-Encoding is refused by the parser's strict mode (request smuggling). Source: RFC 9112.
"""

from __future__ import annotations

import asyncio
import math
import socket
from collections import deque
from collections.abc import Awaitable, Callable
from typing import Any, cast

import httptools

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.limits import MAX_BODY_BYTES, MAX_HEADER_BYTES, MAX_UNAUTHENTICATED_SECONDS
from moorings_core.base.log import get_logger

from .connection_limits import ConnectionLimits, OpenConnection
from .message import FastPath, Handler, Peer, Request, Response, head, refusal, subject_of
from .response_writer import ResponseWriter

log = get_logger(__name__)
REQUEST_SECONDS = 60.0
IDLE_SECONDS = 300.0
TLS_RECORD = 20 * 1024
"""Bytes that a TLS record has at most, and some: with less in its buffer a paused connection might never go on (RFC 8446 section 5.2)"""
LINGER_SECONDS = 5.0
"""How long a client that is still sending has to read a refusal: a connection closed at once may lose it (RFC 9112 section 9.6)"""
# Bytes that are parsed at once: pipelined requests take far more memory parsed than as bytes
HEAD_PIECE = 4 * 1024
BODY_PIECE = 64 * 1024

CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
TakesBody = Callable[[Request], bool | Awaitable[bool]]
"""Decides by the headers whether a request's body is received; if not, the handler answers without it"""
NO_ISSUERS: frozenset[Any] = frozenset()


class Connection(asyncio.Protocol):
    """One client's connection."""

    def __init__(
        self,
        sock: socket.socket,
        handler: Handler,
        fast_path: FastPath,
        takes_body: TakesBody,
        connections: set[OpenConnection],
        clients: ConnectionLimits,
        serve_http2: Callable[[asyncio.Transport], OpenConnection],
    ) -> None:
        self._socket: socket.socket | None = sock
        self._handler, self._fast_path, self._takes_body = handler, fast_path, takes_body
        self._connections, self._clients, self._serve_http2 = connections, clients, serve_http2
        self._parser: Any = httptools.HttpRequestParser(self)
        self._transport: asyncio.Transport | None = None
        self._peer: Peer = {}
        self._remote = ""
        self._user = ""
        self._over_share = False
        self._idle_seconds = self._request_seconds = MAX_UNAUTHENTICATED_SECONDS
        self._task: asyncio.Task[None] | None = None
        self._loop = asyncio.get_running_loop()  # to get it costs a system call (getpid) before Python 3.12
        self._time = self._loop.time
        self._deadline = math.inf
        self._waiting: list[bytes] = []
        self._requests: deque[tuple[Request, bool]] = deque()
        """Requests that came in one piece with the one that is being answered"""
        self._refusal: Response | None = None
        """The final response, sent after those in progress; the connection is closed after it"""
        self._deaf = self._gone = False
        self._distrusted: frozenset[Any] = NO_ISSUERS
        self._begin()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Set the transport; read the client's certificate once."""
        self._transport, self._socket = cast("asyncio.Transport", transport), None
        if (tls := transport.get_extra_info("ssl_object")) is not None and tls.selected_alpn_protocol() == "h2":
            self._switch_to_http2(self._transport)
            return
        self._writer = ResponseWriter(self._transport)
        self._peer = subject_of(transport.get_extra_info("peercert"))
        self._remote = str((transport.get_extra_info("peername") or ("",))[0])
        self._connections.add(self)
        self._clients.opened(self)
        if names := self._peer.get("commonName"):
            self._authenticated(names[0])
        elif (limit := getattr(transport, "set_read_buffer_limits", None)) is not None:
            limit(high=2 * TLS_RECORD, low=TLS_RECORD)
        self._arm(self._idle_seconds)
        self._drop_if_distrusted()

    def _switch_to_http2(self, transport: asyncio.Transport) -> None:
        self._transport = self._parser = None
        self._clients.gone(self)
        self._serve_http2(transport).distrust(self._distrusted)

    def connection_lost(self, error: Exception | None) -> None:
        """The client has disconnected: cancel the request in progress."""
        self._gone = True
        self._parser = None  # it refers to this object: memory of closed connections would wait for the garbage collector
        self._writer.stop()
        self._disarm()
        self._connections.discard(self)
        self._clients.gone(self)
        if self._task is not None:
            self._task.add_done_callback(self._cancelled)
            self._task.cancel()

    def _cancelled(self, task: asyncio.Task[None]) -> None:
        """Forget the cancelled request: its traceback refers to this object, as the parser does."""
        self._task = None

    def data_received(self, data: bytes) -> None:
        """Feed the parser; while a request is being answered, keep the bytes."""
        if self._deaf:
            return
        if self._task is not None:
            self._wait(data)
        elif len(data) > HEAD_PIECE:
            self._feed_in_pieces(data)
            if self._in_body and self._task is None and len(data) > BODY_PIECE:
                self._pause_for_others()
        else:
            self._feed(data)

    @property
    def busy(self) -> bool:
        """Whether a request is being answered."""
        return self._task is not None

    def distrust(self, issuers: frozenset[Any]) -> None:
        """Close the connection if the client's certificate is of one of these CAs, now or when its handshake ends.

        issuers: subjects as the ssl module gives them.
        """
        self._distrusted |= issuers
        self._drop_if_distrusted()

    def _drop_if_distrusted(self) -> None:
        if not self._distrusted or self._transport is None:
            return
        issuers, self._distrusted = self._distrusted, NO_ISSUERS
        if (self._transport.get_extra_info("peercert") or {}).get("issuer") in issuers:
            self._deaf = True  # a request may have arrived with the end of the handshake
            self.drop()

    def drop(self) -> None:
        """Close the connection at once, in the middle of its TLS handshake, too."""
        if self._transport is not None:
            self._transport.abort()
        elif self._socket is not None:
            try:
                self._socket.shutdown(socket.SHUT_RDWR)
            except OSError as error:
                log.debug("connection has ended already", error=str(error))

    def refuse_body(self) -> None:
        """Refuse the request whose body is under way."""
        self._refuse(429, "the server is receiving too many request bodies at once, please try again later")

    def pause_writing(self) -> None:
        """The client reads too slowly."""
        self._writer.writable.clear()

    def resume_writing(self) -> None:
        """The client has caught up."""
        self._writer.writable.set()

    def close(self) -> None:
        """Hang up."""
        if self._transport is not None:
            self._transport.close()

    def on_url(self, url: bytes) -> None:
        """Parser: a part of the request target."""
        self._target += url
        self._count(len(url))

    def on_header(self, name: bytes, value: bytes) -> None:
        """Parser: one header."""
        self._count(len(name) + len(value))
        if self._in_body:
            return  # a trailer, which must not change what the head said (RFC 9110 section 6.5.1)
        key, text = _key(name), value.decode("latin-1")
        if key in self._headers:
            self._repeated.setdefault(key, [self._headers[key]]).append(text)
        self._headers[key] = text

    def on_headers_complete(self) -> None:
        """Parser: the head is whole."""
        self._in_body = True
        length = self._headers.get("content-length", "0")
        if self._over_share:
            self._refuse(429, f"user {self._user} has too many connections to this server open: close some, or let requests share them")
        elif length.isdigit() and int(length) > MAX_BODY_BYTES:
            self._refuse(413, "the request body is larger than 3 MiB")

    def on_body(self, data: bytes) -> None:
        """Parser: a part of the body."""
        self._body += data
        if len(self._body) > MAX_BODY_BYTES and not self._deaf:
            self._refuse(413, "the request body is larger than 3 MiB")

    def on_message_complete(self) -> None:
        """Parser: the request is whole."""
        if self._gone or self._deaf:
            return
        if self._received:
            self._clients.body_ended(self)
        request = self._request(bytes(self._body))
        keep, upgrade = self._parser.should_keep_alive(), self._parser.should_upgrade()
        self._begin()
        if self._task is not None:
            self._requests.append((request, keep))
        elif upgrade or not self._answer_now(request, keep):
            self._disarm()
            self._task = self._loop.create_task(self._answer(request, keep))

    def _request(self, body: bytes) -> Request:
        target, method = self._target.decode("latin-1"), self._parser.get_method().decode()
        return Request(method, target, self._headers, body, self._peer, self._repeated, self._remote)

    def _answer_now(self, request: Request, keep: bool) -> bool:
        """Try the fast path; return whether it has answered the request."""
        try:
            response = self._fast_path(request) if self._writer.writable.is_set() else None
        except Exception:
            log.exception("fast path failed", method=request.method, target=request.target.partition("?")[0])
            response = None
        if response is None:
            return False
        assert self._transport is not None
        if not self._user and request.user:
            self._authenticated(request.user)
        self._transport.write(head(response, close=not keep) + response.body)
        self._arm(self._idle_seconds)
        if not keep:
            self._transport.close()
        return True

    async def _answer(self, request: Request, keep: bool) -> None:
        assert self._transport is not None
        response = await response_to(request, self._handler)
        if self._gone:
            return
        if not self._user and request.user:
            self._authenticated(request.user)
        if response.takeover is not None:
            await self._hand_over(response)
            return
        try:
            await self._writer.send(response, b"" if request.method == "HEAD" else response.body, keep)
        except TimeoutError:
            log.warning("write timeout: slow client disconnected")
            self._transport.abort()
        except (OSError, EOFError, ValueError) as error:  # a relayed response was cut off: the client has to notice
            log.warning("response aborted", target=request.target.partition("?")[0], error=str(error) or type(error).__name__)
            self._transport.abort()
        except Exception:
            log.exception("sending a response failed", target=request.target.partition("?")[0])
            self._transport.abort()
        if self._gone or self._transport.is_closing():
            return
        self._task = None
        if self._deaf and not self._requests and self._refusal is None:
            self._linger()
        elif not keep:
            self._transport.close()
        else:
            self._next()

    async def _hand_over(self, response: Response) -> None:
        assert self._transport is not None
        assert response.takeover is not None
        self._transport.write(head(response, close=False))
        leftover = b"".join(self._waiting)
        self._transport.resume_reading()
        try:
            await response.takeover(self._transport, leftover)
        finally:
            self._clients.gone(self)
            self._connections.discard(self)  # last, as it keeps this task alive: the event loop holds tasks only weakly

    def _next(self) -> None:
        """Process the data that has arrived meanwhile."""
        assert self._transport is not None
        if self._transport.is_closing():
            return
        if self._requests:
            self._task = self._loop.create_task(self._answer(*self._requests.popleft()))
            return
        if self._refusal is not None:
            self._hang_up(self._refusal)
            return
        self._arm(self._request_seconds if self._head_size else self._idle_seconds)
        if self._in_body:
            self._receive()
        if self._task is not None:
            return
        waiting, self._waiting = self._waiting, []
        self._transport.resume_reading()
        for data in waiting:
            self.data_received(data)

    def _begin(self) -> None:
        self._target = b""
        self._headers: dict[str, str] = {}
        self._repeated: dict[str, list[str]] = {}
        self._body = bytearray()
        self._head_size = self._unparsed = 0
        self._in_body = self._received = False

    def _wait(self, data: bytes) -> None:
        self._waiting.append(data)
        if self._transport is not None:
            self._transport.pause_reading()

    def _feed_in_pieces(self, data: bytes) -> None:
        """Feed the parser until a request is being answered; after each piece that contains headers other tasks run."""
        while len(data) > (size := BODY_PIECE if self._received else HEAD_PIECE):
            self._feed(data[:size])
            data = data[size:]
            if self._deaf or self._gone:
                return
            if self._task is None and not self._in_body:
                self._task = self._loop.create_task(self._give_turn())
            if self._task is not None:
                self._wait(data)
                return
        self._feed(data)

    def _pause_for_others(self) -> None:
        """Receive the rest of a body in the event loop's next turn: each TLS record may have to wait for worker threads."""
        if self._transport is not None and not self._deaf:
            self._transport.pause_reading()
            self._loop.call_soon(self._go_on)

    def _go_on(self) -> None:
        if self._transport is not None and self._task is None and not (self._deaf or self._gone):
            self._transport.resume_reading()

    async def _give_turn(self) -> None:
        await asyncio.sleep(0)
        self._task = None
        self._next()

    def _feed(self, data: bytes) -> None:
        fresh, before = self._head_size == 0, len(self._body)
        try:
            self._parser.feed_data(data)
        except httptools.HttpParserUpgrade as upgrade:
            offset = upgrade.args[0] if upgrade.args else len(data)
            if offset < len(data):
                self._waiting.append(data[offset:])
        except httptools.HttpParserError as error:
            if not self._deaf:
                self._refuse(400, f"malformed request: {error}")
        if not self._head_size or self._deaf:
            return
        if not fresh and len(self._body) == before:  # the parser keeps a header until it is whole, and a trailer likewise
            self._unparsed += len(data)
            if self._unparsed > MAX_HEADER_BYTES:
                self._count(self._unparsed)
        if self._task is None:  # the rest of it is still to come
            if fresh:
                self._arm(self._request_seconds)
            if self._in_body:
                self._receive()

    def _receive(self) -> None:
        """Continue to receive a body, if it is accepted."""
        if self._received:
            self._clients.body_grew(self, len(self._body))
            return
        takes = self._takes_body(self._request(b""))
        if isinstance(takes, bool):
            self._decided(takes)
        else:
            assert self._transport is not None
            self._transport.pause_reading()
            self._task = self._loop.create_task(self._decide(takes))

    async def _decide(self, takes: Awaitable[bool]) -> None:
        try:
            answer = await takes
        except Exception:
            log.exception("early authentication failed")
            answer = False
        if not self._gone:
            self._task = None
            self._decided(answer)
            if self._task is None:
                self._next()

    def _decided(self, takes: bool) -> None:
        assert self._transport is not None
        if takes:
            self._received = True
            self._clients.body_grew(self, len(self._body))
            if self._headers.get("expect", "").lower() == "100-continue":
                self._transport.write(CONTINUE)
            return
        request = self._request(b"")
        self._stop_listening()
        self._disarm()
        self._task = self._loop.create_task(self._answer(request, False))

    def _stop_listening(self) -> None:
        """Stop reading, so that the TCP window stops the client: discarding the data would cost its decryption."""
        self._deaf, self._body = True, bytearray()
        self._waiting.clear()
        self._clients.body_ended(self)
        if self._transport is not None and not self._transport.is_closing():
            self._transport.pause_reading()

    def _count(self, size: int) -> None:
        self._head_size += size
        if self._head_size > MAX_HEADER_BYTES and not self._deaf:
            self._refuse(431, "the request header is larger than 64 KiB")

    def _refuse(self, status: int, text: str) -> None:
        """Send an error after the responses in progress, and close the connection: the rest of the request is not read."""
        if self._transport is None or self._transport.is_closing():
            return
        self._stop_listening()
        response = refusal(status, text)
        if self._task is None:
            self._hang_up(response)
        else:
            self._refusal = response

    def _hang_up(self, response: Response) -> None:
        """Send the final response, and give the client time to read it."""
        assert self._transport is not None
        self._refusal = None
        self._transport.write(head(response, close=True) + response.body)
        self._linger()

    def _linger(self) -> None:
        self._arm(LINGER_SECONDS)
        self._clients.refused(self)

    def _authenticated(self, user: str) -> None:
        self._user, self._idle_seconds, self._request_seconds = user, IDLE_SECONDS, REQUEST_SECONDS
        self._over_share = not self._clients.authenticated(self, user)
        if (limit := getattr(self._transport, "set_read_buffer_limits", None)) is not None:
            limit()

    def close_if_late(self, now: float) -> None:
        """Close the connection if the client's deadline has passed."""
        if now > self._deadline:
            self._disarm()
            self.drop()

    def _arm(self, seconds: float) -> None:
        self._deadline = self._time() + seconds

    def _disarm(self) -> None:
        self._deadline = math.inf


async def response_to(request: Request, handler: Handler) -> Response:
    """Return the handler's response, or 500 if it fails."""
    try:
        return await handler(request)
    except Exception:
        log.exception("handler failed", method=request.method, target=request.target.partition("?")[0])
        return Response(500, b'{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"InternalError","code":500}')


@memoize(1024)
def _key(name: bytes) -> str:
    """Return a header's name in lower case, cached: there are few, and each request has them."""
    return name.decode("latin-1").lower()
