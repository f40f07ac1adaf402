"""The client's end of an HTTP/2 connection, for GET requests. Source: RFC 9113.

A stream's window is opened only as its body is read, so a watch that is not read stops itself and no other.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence

from h2 import events
from h2.errors import ErrorCodes
from h2.exceptions import ProtocolError
from h2.settings import SettingCodes
from hyperframe.frame import DataFrame, GoAwayFrame, HeadersFrame, WindowUpdateFrame

from moorings_core.base.http.http2.bounded import RawFrame
from moorings_core.base.http.http2.endpoint import REASON_LENGTH, Http2Endpoint, reason_of
from moorings_core.base.http.http2.fields import Field, decoded
from moorings_core.base.limits import MAX_HTTP2_STREAMS

from .transport import BaseResponse, ConnectionBroken

WINDOW = 512 * 1024
"""Bytes of a stream that may be on their way or unread"""
CONNECTION_WINDOW = 2**30
UNPROCESSED = (ErrorCodes.REFUSED_STREAM, ErrorCodes.HTTP_1_1_REQUIRED)


class Unprocessed(ConnectionBroken):
    """The server has declined a request without acting on it (section 8.7)."""


class Stream(BaseResponse):
    """The response to one request. Close it when it is no longer read."""

    def __init__(self, connection: Http2Connection, number: int) -> None:
        self.status, self.headers = 0, {}
        self.connection, self.id = connection, number
        self._body, self._unacknowledged = bytearray(), 0
        self._ended = False
        self._failure: tuple[type[ConnectionBroken], str] | None = None
        self._changed = asyncio.Event()

    async def head(self) -> None:
        """Wait for the status and the headers. Raises ConnectionBroken."""
        while not self.status:
            await self._wait()

    async def chunks(self) -> AsyncIterator[bytes]:
        """Yield the body as it comes. Raises ConnectionBroken when the stream or the connection ends first."""
        while self._body or not self._ended:
            if self._unacknowledged >= WINDOW // 4 and not (self._ended or self._failure):
                self.connection.send_window_update(self.id, self._unacknowledged)
                self._unacknowledged = 0
            if self._body:
                yield self._take()
            else:
                await self._wait()

    def close(self) -> None:
        """Cancel the request, unless it has ended."""
        if not (self._ended or self._failure):
            self.connection.send_reset(self.id, ErrorCodes.CANCEL)
            self.fail("closed in the middle of a response")

    def headers_received(self, fields: Sequence[Field]) -> None:
        """Take in the head. Raises ProtocolError."""
        name, status = fields[0] if fields else ("", "")
        if name != ":status" or len(status) != 3 or not status.isdecimal():
            raise ProtocolError("a response has no status")
        self.status = int(status)
        self.headers = dict(fields[1:])
        self._changed.set()

    def data_received(self, event: events.DataReceived) -> None:
        """Take in a piece of the body."""
        self._unacknowledged += event.flow_controlled_length
        self._body += event.data
        self._changed.set()

    def end(self) -> None:
        """Note the end of the response. Raises ProtocolError."""
        if not self.status:
            raise ProtocolError("a response has no status")
        self._ended = True
        self._changed.set()
        self.connection.forget(self)

    def fail(self, reason: str, error: type[ConnectionBroken] = ConnectionBroken) -> None:
        """End the response with an error, which the reader gets after what has arrived."""
        self._failure = error, reason
        self._changed.set()
        self.connection.forget(self)

    def _take(self) -> bytes:
        body, self._body = self._body, bytearray()
        return bytes(body)

    async def _wait(self) -> None:
        if self._failure is not None:
            raise self._failure[0](self._failure[1], fresh=not self.status)
        self._changed.clear()
        await self._changed.wait()


class Http2Connection(Http2Endpoint):
    """A connection on which the server has selected HTTP/2."""

    def __init__(self, transport: asyncio.Transport) -> None:
        super().__init__(transport, {SettingCodes.ENABLE_PUSH: 0, SettingCodes.INITIAL_WINDOW_SIZE: WINDOW}, client=True)
        self._streams: dict[int, Stream] = {}
        self._next_stream, self._unacknowledged, self._frames = 1, 0, 0
        self.retired = self.closed = self.faulty = False
        """It takes no more requests; it has ended; the server has broken the protocol"""
        self.settled = asyncio.Event()
        """Set once the server's settings have come, or the connection has ended"""
        self._discarded = 0
        self.send_window_update(None, CONNECTION_WINDOW)

    @property
    def capacity(self) -> int:
        """How many requests it carries at once."""
        return 0 if self.retired else self.h2.remote_settings.get(SettingCodes.MAX_CONCURRENT_STREAMS, MAX_HTTP2_STREAMS)

    @property
    def has_room(self) -> bool:
        """Whether it takes another request."""
        return len(self._streams) < self.capacity

    async def get(self, fields: Sequence[Field]) -> Stream:
        """Send a request and return the response once its head is there. Raises ConnectionBroken."""
        stream = self._streams[self._next_stream] = Stream(self, self._next_stream)
        self._next_stream, frames_before = self._next_stream + 2, self._frames
        self.send_headers(stream.id, fields, end=True)
        self.retired |= self._next_stream > self.h2.HIGHEST_ALLOWED_STREAM_ID
        try:
            await stream.head()
        except asyncio.CancelledError:
            self.retired |= self._frames == frames_before  # it may be dead, so the next request tries a new one
            stream.close()
            raise
        return stream

    def send_window_update(self, stream: int | None, size: int) -> None:
        """Allow the server to send more bytes on a stream; None: on the connection."""
        self.h2.increment_flow_control_window(size, stream)
        self.write()

    def retire(self) -> None:
        """Take no more requests, and close when the present ones have ended."""
        self.retired = True
        if not self._streams:
            self.close()

    def forget(self, stream: Stream) -> None:
        """Free the place of a stream that has ended."""
        del self._streams[stream.id]
        if self.retired and not self.closed:
            self.retire()

    def close(self, reason: str = "the connection is closed") -> None:
        """Drop it at once."""
        if not self.closed:
            self.retired = self.closed = True
            self.settled.set()
            self._transport.abort()
            for stream in list(self._streams.values()):
                stream.fail(reason)

    def connection_lost(self, error: Exception | None) -> None:
        """End all streams."""
        self.close(str(error or "") or "closed by the server")
        self.h2.release()

    def data_received(self, data: bytes) -> None:
        """Handle the frames that are whole."""
        self._reader.feed(data)
        try:
            while not self.closed and (frame := self._reader.next()) is not None:
                self._frames += 1
                self._handle(frame)
        except ProtocolError as error:
            self.faulty = True
            self._send_goaway(0, error.error_code, reason_of(error))
            self._flush()
            self.close(f"not HTTP/2: {reason_of(error)}")

    def _received(self, frame: RawFrame) -> bool:
        stream = self._streams.get(frame.stream)
        if frame.type == DataFrame.type and stream is None:
            self._discard(frame.size)
            return True
        for event in self._events_of(frame):
            if isinstance(event, events.RemoteSettingsChanged):
                self.settled.set()
            elif isinstance(event, events.RequestReceived):
                raise ProtocolError("the server has opened a stream")
            elif stream is not None:
                self._stream_event(event, stream)
        return stream is not None and frame.type in (HeadersFrame.type, DataFrame.type)

    def _stream_event(self, event: events.Event, stream: Stream) -> None:
        if isinstance(event, events.DataReceived):
            self._acknowledge(event.flow_controlled_length)
            stream.data_received(event)
        elif isinstance(event, events.ResponseReceived):
            stream.headers_received(decoded(event.headers))
        elif isinstance(event, events.StreamEnded):
            stream.end()
        elif isinstance(event, events.StreamReset):
            error = Unprocessed if event.error_code in UNPROCESSED else ConnectionBroken
            stream.fail(f"the server has reset the stream with code {event.error_code}", error)

    def _acknowledge(self, size: int) -> None:
        self._unacknowledged += size
        if self._unacknowledged > CONNECTION_WINDOW // 2:
            self.send_window_update(None, self._unacknowledged)
            self._unacknowledged = 0

    def _discard(self, size: int) -> None:
        """Skip data of a cancelled stream. h2 would answer each frame with a reset, which a server takes for a flood."""
        self._discarded += size
        if self._discarded > WINDOW:
            self.write(WindowUpdateFrame(0, self._discarded))
            self._discarded = 0

    def _goaway_received(self, frame: GoAwayFrame) -> None:
        code = frame.error_code
        text = frame.additional_data[:REASON_LENGTH].decode(errors="replace")
        reason = f"the server closes the connection with code {code}" + (f": {text}" if text else "")
        for stream in [stream for stream in self._streams.values() if stream.id > frame.last_stream_id]:
            stream.fail(reason, Unprocessed)
        if code == ErrorCodes.NO_ERROR:
            self.retire()
        else:
            self.close(reason)
