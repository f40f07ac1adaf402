"""What both ends of a connection do alike: passing frames between `h2` and a transport, and limiting control frames.

GOAWAY bypasses h2, which refuses all frames after one, although open streams may finish (RFC 9113 section 6.8).
"""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Iterable

from h2.errors import ErrorCodes
from h2.events import Event
from h2.exceptions import DenialOfServiceError, ProtocolError
from h2.settings import SettingCodes
from hyperframe.exceptions import HyperframeError, InvalidDataError
from hyperframe.frame import Frame, GoAwayFrame, SettingsFrame

from moorings_core.base.limits import HTTP2_CONTROL_SECONDS, MAX_HTTP2_CONTROL_FRAMES, MAX_HTTP2_SETTINGS

from .bounded import HEAD, PREFACE, FrameSplitter, Protocol, RawFrame
from .fields import Field, encoded

FLUSH_BYTES = 64 * 1024
REASON_LENGTH = 200


class Http2Endpoint(asyncio.Protocol, ABC):
    """One end of a connection. Call `write` after each call that makes `h2` send something."""

    def __init__(self, transport: asyncio.Transport, settings: dict[SettingCodes, int], *, client: bool) -> None:
        self._transport = transport
        self._loop = asyncio.get_running_loop()
        preface = b"" if client else PREFACE
        self._reader = FrameSplitter(preface)
        self.h2 = Protocol(settings, client=client)
        self.h2.receive_data(preface)
        self._output = bytearray()
        self._has_settings = False
        self._control_frames = 0
        self._control_since = self._loop.time()

    def write(self, frame: Frame | None = None) -> None:
        """Write a frame; by default those of `h2`. Frames of one turn of the event loop share a TLS record and a system call."""
        data = frame.serialize() if frame else self.h2.data_to_send()
        if data and not self._output:
            self._loop.call_soon(self._flush)
        self._output += data
        if len(self._output) >= FLUSH_BYTES:
            self._flush()

    def send_headers(self, stream: int, fields: Iterable[Field], *, end: bool) -> None:
        """Write a field block. end: no body follows."""
        self.h2.send_headers(stream, encoded(fields), end_stream=end)
        self.write()

    def send_reset(self, stream: int, code: int) -> None:
        """End a stream with an error code."""
        self.h2.reset_stream(stream, code)
        self.write()

    def _send_goaway(self, last_stream: int, code: int = ErrorCodes.NO_ERROR, reason: str = "") -> None:
        self.write(GoAwayFrame(0, last_stream, code, reason[:REASON_LENGTH].encode()))

    def _flush(self) -> None:
        output = self._output
        self._output = bytearray()
        if output and not self._transport.is_closing():
            self._transport.write(output)

    def _handle(self, frame: RawFrame) -> None:
        """Act on a frame. Raises ProtocolError."""
        if not self._has_settings and frame.type != SettingsFrame.type:
            raise ProtocolError("the first frame is not SETTINGS")
        self._has_settings = True
        if frame.type == GoAwayFrame.type:
            self._count_control_frame()
            self._goaway_received(_goaway(frame))
        elif not self._received(frame):
            self._count_control_frame()

    def _events_of(self, frame: RawFrame) -> list[Event]:
        """Give a frame to `h2` and write its answer. Raises ProtocolError."""
        try:
            events = self.h2.receive_data(frame.data)
        except ProtocolError as error:
            if isinstance(error.__cause__, InvalidDataError):  # h2 4.4 drops the code that RFC 9113 section 6.5.2 requires
                error.error_code = ErrorCodes(error.__cause__.error_code)
            raise
        if len(self.h2.remote_settings) > MAX_HTTP2_SETTINGS:
            raise DenialOfServiceError(f"more than {MAX_HTTP2_SETTINGS} different settings")
        self.write()
        return events

    @abstractmethod
    def _received(self, frame: RawFrame) -> bool:
        """Do this end's part; return whether the frame has advanced a request. Raises ProtocolError."""

    def _goaway_received(self, frame: GoAwayFrame) -> None:
        """The peer accepts no more streams."""

    def _count_control_frame(self) -> None:
        if (now := self._loop.time()) - self._control_since > HTTP2_CONTROL_SECONDS:
            self._control_frames = 0
            self._control_since = now
        self._control_frames += 1
        if self._control_frames > MAX_HTTP2_CONTROL_FRAMES:
            raise DenialOfServiceError(f"more than {MAX_HTTP2_CONTROL_FRAMES} control frames in {HTTP2_CONTROL_SECONDS:g} s")


def reason_of(error: ProtocolError) -> str:
    """Return the text of a connection error; some of h2's have only a stream's number."""
    return f"{type(error).__name__}: {error}"[:REASON_LENGTH]


def _goaway(frame: RawFrame) -> GoAwayFrame:
    try:
        goaway = GoAwayFrame(frame.stream)
        goaway.parse_body(memoryview(frame.data)[HEAD.size :])
    except HyperframeError as error:
        raise ProtocolError(str(error)) from None
    return goaway
