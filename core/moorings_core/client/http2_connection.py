"""The client's end of an HTTP/2 connection, for GET requests. Source: RFC 9113.

A stream's window is opened only as its body is read, so a watch that is not read stops itself and no other.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence

from moorings_core.http.http2 import frames
from moorings_core.http.http2.endpoint import Http2Endpoint
from moorings_core.http.http2.frames import Frame, ProtocolError
from moorings_core.http.http2.hpack import Field
from moorings_core.limits import MAX_HTTP2_HEADER_BYTES, MAX_HTTP2_STREAMS

from .transport import BaseResponse, ConnectionBroken

WINDOW = 512 * 1024
"""Bytes of a stream that may be on their way or unread"""
UNPROCESSED = (frames.REFUSED_STREAM, frames.HTTP_1_1_REQUIRED)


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
            self.connection.send_reset(self.id, frames.CANCEL)
            self.fail("closed in the middle of a response")

    def headers_received(self, fields: Sequence[Field]) -> None:
        """Take in the head; interim responses and trailers are skipped. Raises ProtocolError."""
        if self.status:
            return
        name, status = fields[0] if fields else ("", "")
        if name != ":status" or len(status) != 3 or not status.isdecimal():
            raise ProtocolError(frames.PROTOCOL_ERROR, "a response has no status")
        if int(status) >= 200:
            self.status, self.headers = int(status), dict(fields[1:])
            self._changed.set()

    def data_received(self, frame: Frame) -> None:
        """Take in a piece of the body. Raises ProtocolError."""
        self._unacknowledged += frame.size
        if self._unacknowledged > WINDOW:
            raise ProtocolError(frames.FLOW_CONTROL_ERROR, "the server has sent more than a stream's window allows")
        self._body += frame.payload
        self._changed.set()

    def end(self) -> None:
        """Note the end of the response. Raises ProtocolError."""
        if not self.status:
            raise ProtocolError(frames.PROTOCOL_ERROR, "a response has no status")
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
        super().__init__(transport)
        self._streams: dict[int, Stream] = {}
        self._next_stream, self._unacknowledged, self._frames = 1, 0, 0
        self.retired = self.closed = self.faulty = False
        """It takes no more requests; it has ended; the server has broken the protocol"""
        self.settled = asyncio.Event()
        """Set once the server's settings have come, or the connection has ended"""
        transport.write(frames.PREFACE)
        self._send_settings(
            {frames.ENABLE_PUSH: 0, frames.INITIAL_WINDOW_SIZE: WINDOW, frames.MAX_HEADER_LIST_SIZE: MAX_HTTP2_HEADER_BYTES}
        )
        self.send_window_update(0, frames.MAX_WINDOW - frames.DEFAULT_WINDOW)

    @property
    def capacity(self) -> int:
        """How many requests it carries at once."""
        return 0 if self.retired else self.peer_settings.get(frames.MAX_CONCURRENT_STREAMS, MAX_HTTP2_STREAMS)

    @property
    def has_room(self) -> bool:
        """Whether it takes another request."""
        return len(self._streams) < self.capacity

    async def get(self, fields: Sequence[Field]) -> Stream:
        """Send a request and return the response once its head is there. Raises ConnectionBroken."""
        stream = self._streams[self._next_stream] = Stream(self, self._next_stream)
        self._next_stream, frames_before = self._next_stream + 2, self._frames
        self.send_headers(stream.id, fields, end=True)
        self.retired |= self._next_stream > frames.MAX_STREAM_ID
        try:
            await stream.head()
        except asyncio.CancelledError:
            self.retired |= self._frames == frames_before  # it may be dead, so the next request tries a new one
            stream.close()
            raise
        return stream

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

    def data_received(self, data: bytes) -> None:
        """Handle the frames that are whole."""
        self._reader.feed(data)
        try:
            while not self.closed and (frame := self._reader.next()) is not None:
                self._frames += 1
                self._handle(frame)
        except ProtocolError as error:
            self.faulty = True
            self._send_goaway(0, error.code, str(error))
            self._flush()
            self.close(f"not HTTP/2: {error}")

    def _received(self, frame: Frame) -> bool:
        stream = self._streams.get(frame.stream)
        if frame.type in (frames.HEADERS, frames.DATA):
            self._response_received(frame, stream)
            return frame.type == frames.DATA or stream is not None
        if frame.type == frames.RST_STREAM and stream is not None:
            error = Unprocessed if frame.number in UNPROCESSED else ConnectionBroken
            stream.fail(f"the server has reset the stream with code {frame.number}", error)
        elif frame.type == frames.SETTINGS:
            self.settled.set()
        elif frame.type == frames.GOAWAY:
            self._goaway_received(frame)
        return False

    def _response_received(self, frame: Frame, stream: Stream | None) -> None:
        """The header table and the connection's window also change by frames of a stream that has been cancelled."""
        if frame.type == frames.HEADERS:
            fields = self._decoder.decode(frame.payload)
            if stream is not None:
                stream.headers_received(fields)
        else:
            self._acknowledge(frame.size)
            if stream is not None:
                stream.data_received(frame)
        if stream is not None and frame.flags & frames.END_STREAM:
            stream.end()

    def _acknowledge(self, size: int) -> None:
        self._unacknowledged += size
        if self._unacknowledged > frames.MAX_WINDOW // 2:
            self.send_window_update(0, self._unacknowledged)
            self._unacknowledged = 0

    def _goaway_received(self, frame: Frame) -> None:
        code, text = int.from_bytes(frame.payload[4:8]), frame.payload[8:208].decode(errors="replace")
        reason = f"the server closes the connection with code {code}" + (f": {text}" if text else "")
        for stream in [stream for stream in self._streams.values() if stream.id > frame.number]:
            stream.fail(reason, Unprocessed)
        if code == frames.NO_ERROR:
            self.retire()
        else:
            self.close(reason)
