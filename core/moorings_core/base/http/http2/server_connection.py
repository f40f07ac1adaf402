"""The server's end of an HTTP/2 connection: GET and HEAD go to the same handler as by HTTP/1.1, each in a task of its own.

Other requests are reset with HTTP_1_1_REQUIRED. A connection without a certificate gets one request, and further ones only if that
has authenticated. Source: RFC 9113; k8s.io/apiserver pkg/endpoints/filters/authentication.go, UnauthenticatedHTTP2DOSMitigation.
"""

from __future__ import annotations

import asyncio
import functools
import math
from typing import Any

from h2 import events
from h2.errors import ErrorCodes
from h2.exceptions import ProtocolError
from h2.settings import SettingCodes
from hyperframe.frame import WindowUpdateFrame

from moorings_core.base.http import connection, response_writer
from moorings_core.base.http.connection_limits import ConnectionLimits, OpenConnection
from moorings_core.base.http.message import Handler, Request, refusal, subject_of
from moorings_core.base.limits import MAX_HTTP2_STREAMS, MAX_UNAUTHENTICATED_SECONDS

from . import fields
from .bounded import RawFrame
from .endpoint import Http2Endpoint, reason_of
from .send_window import SendWindow
from .server_stream import ServerStream

WRITE_HIGH = 256 * 1024
"""Bytes in the write buffer, behind which an event has to wait"""
# Bytes of frames that are handled before other connections have their turn, and what each frame counts besides its payload
TURN_BYTES = 4096
FRAME_COST = 64


class ServerConnection(Http2Endpoint):
    """One client's connection, taken over after its TLS handshake."""

    def __init__(self, transport: asyncio.Transport, handler: Handler, connections: set[OpenConnection], clients: ConnectionLimits) -> None:
        super().__init__(transport, {SettingCodes.MAX_CONCURRENT_STREAMS: MAX_HTTP2_STREAMS}, client=False)
        self._handler, self._connections, self._clients = handler, connections, clients
        self._peer = subject_of(transport.get_extra_info("peercert"))
        self._remote = str((transport.get_extra_info("peername") or ("",))[0])
        self._window, self._streams = SendWindow(self.h2), dict[int, ServerStream]()
        self._user, self._last_stream = "", 0
        self._authenticating = self._going_away = self._closed = self._has_turn = False
        self._idle_since = self._loop.time()
        self._close_at = math.inf

    def start(self) -> None:
        """Take the transport over."""
        self._transport.set_protocol(self)
        self._transport.set_write_buffer_limits(high=WRITE_HIGH)
        if (limit := getattr(self._transport, "set_read_buffer_limits", None)) is not None:
            limit(high=2 * connection.TLS_RECORD, low=connection.TLS_RECORD)
        self._connections.add(self)
        self._clients.opened(self)
        self.write()
        if names := self._peer.get("commonName"):
            self._authenticated(names[0])

    def connection_lost(self, error: Exception | None) -> None:
        """The client has disconnected: cancel its requests."""
        self._stop()
        self.h2.release()
        self._connections.discard(self)
        self._clients.gone(self)

    def data_received(self, data: bytes) -> None:
        """Handle the frames, or keep them until their turn."""
        if not self._closed:
            self._reader.feed(data)
            if not self._has_turn:
                self._read()

    def pause_writing(self) -> None:
        """The client reads too slowly: its frames wait too, since answers to them would pile up."""
        self._window.writable, self._close_at = False, min(self._close_at, self._loop.time() + response_writer.WRITE_STALL_SECONDS)

    def resume_writing(self) -> None:
        """The client has caught up."""
        if not self._closed:
            self._window.writable, self._close_at = True, math.inf
            self._window.wake_all()
            self._read_soon()

    @property
    def busy(self) -> bool:
        """Whether a request is being answered."""
        return bool(self._streams)

    def distrust(self, issuers: frozenset[Any]) -> None:
        """Close the connection if the client's certificate is of one of these CAs."""
        if not self._closed and (self._transport.get_extra_info("peercert") or {}).get("issuer") in issuers:
            self.drop()

    def drop(self) -> None:
        """Close the connection at once."""
        self._stop()
        self._transport.abort()

    def refuse_body(self) -> None:
        """No body is ever under way."""

    def close(self, code: int = ErrorCodes.NO_ERROR, reason: str = "") -> None:
        """Say which requests were not looked at, and hang up."""
        if not self._closed:
            self._stop()
            self._send_goaway(self._last_stream, code, reason)
            self._flush()
            self._close_at = self._loop.time() + connection.LINGER_SECONDS
            self._transport.close()

    def close_if_late(self, now: float) -> None:
        """Close the connection if the client does not read, or has had no request for too long."""
        if now > self._close_at:
            self.drop()
        elif not self._streams and now - self._idle_since > (connection.IDLE_SECONDS if self._user else MAX_UNAUTHENTICATED_SECONDS):
            self.close()

    def _stop(self) -> None:
        self._closed = True
        for stream in self._streams.values():
            stream.cancel()

    def _read_soon(self) -> None:
        if not self._has_turn:
            self._has_turn = True
            self._loop.call_soon(self._read)

    def _read(self) -> None:
        self._has_turn = False
        if self._closed or self._transport.is_closing():
            return
        try:
            wants_more = self._handle_frames()
        except ProtocolError as error:
            self._clients.warn("HTTP/2 connection closed for an error", remote=self._remote, user=self._user, error=reason_of(error))
            self.close(error.error_code, reason_of(error))
            return
        if wants_more:
            self._transport.resume_reading()
        else:
            self._transport.pause_reading()

    def _handle_frames(self) -> bool:
        """Handle the frames of one turn; return whether none is left. Raises ProtocolError."""
        spent = 0
        while self._window.writable and not self._authenticating:
            if spent > TURN_BYTES:
                self._read_soon()
                break
            if (frame := self._reader.next()) is None:
                return True
            self._handle(frame)
            spent += frame.size + FRAME_COST
        return False

    def _received(self, frame: RawFrame) -> bool:
        for event in self._events_of(frame):
            if isinstance(event, events.RequestReceived):
                return self._request_received(event)
            if isinstance(event, events.WindowUpdated):
                self._window_updated(event)
            elif isinstance(event, events.RemoteSettingsChanged):
                self._window.wake_all()
        if (stream := self._streams.get(frame.stream)) and not stream.ended and self.h2.streams[stream.id].closed:
            stream.cancel()  # reset by the client, or by h2, which does not always have an event for that
        return frame.type == WindowUpdateFrame.type and self._window.take_update()

    def _window_updated(self, event: events.WindowUpdated) -> None:
        if event.stream_id:
            self._window.wake(event.stream_id)
        elif self.h2.outbound_flow_control_window == event.delta:
            self._window.wake_all()

    def _request_received(self, event: events.RequestReceived) -> bool:
        if self._going_away:
            self.send_reset(event.stream_id, ErrorCodes.REFUSED_STREAM)
            return False
        self._last_stream = event.stream_id
        headers = fields.decoded(event.headers)
        if not event.stream_ended or not fields.is_served(headers):
            self.send_reset(event.stream_id, ErrorCodes.HTTP_1_1_REQUIRED)
        elif len(self._streams) >= MAX_HTTP2_STREAMS:
            self.send_reset(event.stream_id, ErrorCodes.REFUSED_STREAM)
        elif (request := fields.request_of(headers, self._peer, self._remote)) is None:
            self.send_reset(event.stream_id, ErrorCodes.PROTOCOL_ERROR)
        else:
            self._open(event.stream_id, request)
            return True
        return False

    def _open(self, number: int, request: Request) -> None:
        stream = self._streams[number] = ServerStream(number, self, self._window)
        self._authenticating = not self._user
        admitted = not self._user or self._clients.take_share(stream, self._user)
        stream.task = self._loop.create_task(self._answer(stream, request, admitted))
        stream.task.add_done_callback(functools.partial(self._done, stream))

    async def _answer(self, stream: ServerStream, request: Request, admitted: bool) -> None:
        if admitted:
            response = await connection.response_to(request, self._handler)
        else:
            response = refusal(429, f"user {self._user} has too many connections and streams to this server open: close some")
        if self._authenticating:
            self._end_authentication(request.user)
        await stream.respond(request, response)

    def _done(self, stream: ServerStream, task: asyncio.Task[None]) -> None:
        """A stream keeps its place until its task has ended: resets can't start more work than the limit allows (CVE-2023-44487)."""
        stream.reset(ErrorCodes.INTERNAL_ERROR)
        stream.task = None  # its traceback refers to the stream, and a server makes no full garbage collection
        del self._streams[stream.id]
        self._clients.release_share(stream)
        self._idle_since = self._loop.time()

    def _end_authentication(self, user: str) -> None:
        self._authenticating = False
        if self._closed:
            return
        if user:
            self._authenticated(user)
        else:
            self._going_away = True
            self._send_goaway(self._last_stream, ErrorCodes.NO_ERROR, "a connection without credentials may send only one request")
        self._read_soon()

    def _authenticated(self, user: str) -> None:
        self._user = user
        self._clients.authenticated(self, user)
