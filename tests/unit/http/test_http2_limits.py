"""What the server's HTTP/2 does with invalid frames, and with too much of anything."""

import asyncio
import gc
import math
from contextlib import suppress

import pytest
import uvloop
from h2 import events
from h2.errors import ErrorCodes
from hpack import Encoder
from hyperframe import frame as f

from moorings_core.base import patience
from moorings_core.base.http import connection, connection_limits
from moorings_core.base.http.http2.bounded import PREFACE, Protocol
from moorings_core.base.http.http2.server_connection import ServerConnection
from moorings_core.base.http.http2.server_stream import ServerStream
from moorings_core.base.limits import MAX_HTTP2_CONTROL_FRAMES as MANY
from moorings_core.base.limits import MAX_HTTP2_STREAMS

from .http2_peers import Served, connected, until

PSEUDO = [(":method", "GET"), (":scheme", "https"), (":authority", "api")]
START = PREFACE + f.SettingsFrame().serialize()


@pytest.fixture
async def served(tmp_path):
    async with Served(tmp_path) as made:
        yield made


def get(stream, path="/", *headers, flags=("END_HEADERS", "END_STREAM"), **more):
    return f.HeadersFrame(stream, Encoder().encode([*PSEUDO, (":path", path), *headers], huffman=False), flags=flags, **more).serialize()


def raw(kind, stream=0, payload=b"", flags=0):
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


async def first(client, kind, stream=None):
    """Return the server's first frame of a kind."""
    async with patience.timeout(10):
        while True:
            frame, size = f.Frame.parse_frame_header(memoryview(await client.reader.readexactly(9)))
            frame.parse_body(memoryview(await client.reader.readexactly(size)))
            if isinstance(frame, kind) and stream in (None, frame.stream_id):
                return frame


UNFINISHED = get(1, flags=["END_STREAM"])
ERRORS = {
    "no preface": (b"GET / HTTP/1.1\r\n\r\n", "preface"),
    "no settings": (PREFACE + get(1), "first frame"),
    "large frame": (START + b"\x00\x40\x01" + bytes(6), "larger than 16384"),
    "short ping": (START + raw(6, 0, b"x"), ErrorCodes.FRAME_SIZE_ERROR),
    "odd settings": (START + raw(4, 0, b"x"), ErrorCodes.FRAME_SIZE_ERROR),
    "invalid setting": (START + raw(4, 0, b"\x00\x04\x80\x00\x00\x00"), ErrorCodes.FLOW_CONTROL_ERROR),
    "data on 0": (START + raw(0), ErrorCodes.PROTOCOL_ERROR),
    "push": (START + raw(5, 1, bytes(4)), "not allowed"),
    "idle stream": (START + f.RstStreamFrame(7).serialize(), ErrorCodes.PROTOCOL_ERROR),
    "even stream": (START + get(2), ErrorCodes.PROTOCOL_ERROR),
    "earlier stream": (START + get(5) + get(3), ErrorCodes.PROTOCOL_ERROR),
    "padding": (START + raw(1, 1, b"\x09x", 0xC), "padding"),
    "interrupted block": (START + UNFINISHED + raw(6, 0, bytes(8)), ErrorCodes.PROTOCOL_ERROR),
    "lone continuation": (START + raw(9, 1), ErrorCodes.PROTOCOL_ERROR),
    "continuations": (START + UNFINISHED + raw(9, 1) * 17, "more than 16 CONTINUATION"),
    "long block": (START + UNFINISHED + raw(9, 1, bytes(16384)), "headers are larger"),
    "empty update": (START + raw(8, 0, bytes(4)), ErrorCodes.PROTOCOL_ERROR),
    "overflow": (START + f.WindowUpdateFrame(0, 2**31 - 1).serialize(), ErrorCodes.FLOW_CONTROL_ERROR),
    "expanding block": (START + raw(1, 1, b"\x41\x7e" + b"x" * 126 + b"\xbe" * 200, 5), ErrorCodes.ENHANCE_YOUR_CALM),
    "unknown settings": (START + f.SettingsFrame(settings=dict.fromkeys(range(100, 200), 1)).serialize(), "different settings"),
    "goaways": (START + f.GoAwayFrame().serialize() * MANY, "control frames"),
    "pings": (START + raw(6, 0, bytes(8)) * MANY, "control frames"),
    "settings": (START + raw(4) * MANY, "control frames"),
    "unknown frames": (START + raw(99) * MANY, "control frames"),
    "updates": (START + f.WindowUpdateFrame(0, 1).serialize() * MANY, "control frames"),
    "empty data": (START + get(1, flags=["END_HEADERS"]) + raw(0, 1) * (MANY - 1), "control frames"),
    "resets": (START + b"".join(raw(1, n, b"\x82\x87\x84", 5) + raw(3, n, bytes(4)) for n in range(1, 2 * MANY, 2)), "control frames"),
}


@pytest.mark.security(15)
@pytest.mark.parametrize("case", ERRORS)
async def test_a_connection_error_is_named_and_ends_the_connection(served, case):
    data, reason = ERRORS[case]
    async with connected(served) as client:
        client.writer.write(data)
        goaway = await first(client, f.GoAwayFrame)
        assert goaway.error_code and goaway.additional_data
        assert reason in goaway.additional_data.decode() if isinstance(reason, str) else goaway.error_code == reason
        await until(lambda: not served.versions)


MALFORMED = [
    ("Upper", "x"),
    ("a", "b\r\nc: d"),
    ("a", " b"),
    ("upgrade", "x"),
    ("te", "gzip"),
    ("content-length", "1"),
    (":path", "/"),
    (":x", ""),
]


@pytest.mark.parametrize("request_", [*(get(1, "/", field) for field in MALFORMED), get(1, "/a b"), get(1, "")], ids=range(10))
async def test_a_malformed_request_is_reset_and_reaches_no_handler(served, request_):
    async with connected(served) as client:
        client.writer.write(START + request_ + get(3, "/next"))
        assert (await first(client, f.RstStreamFrame, 1)).error_code == ErrorCodes.PROTOCOL_ERROR
        await first(client, f.HeadersFrame, 3)
        assert [request.path for request in served.requests] == ["/next"]


async def test_padding_priorities_and_continuations_may_come_byte_by_byte(served):
    head = get(1, flags=["END_STREAM", "PADDED", "PRIORITY"], pad_length=3)
    async with connected(served) as client:
        for byte in START + f.PriorityFrame(9).serialize() + head + raw(9, 1, b"\x00\x01a\x01b", 4):
            client.writer.write(bytes([byte]))
            await asyncio.sleep(0)
        await first(client, f.HeadersFrame, 1)
        assert served.requests[0].headers == {"host": "api", "a": "b"}


@pytest.mark.security(15)
async def test_a_stream_beyond_the_limit_is_refused(served):
    async with connected(served) as client:
        client.writer.write(START + b"".join(get(2 * number + 1, "/hang") for number in range(MAX_HTTP2_STREAMS + 1)))
        reset = await first(client, f.RstStreamFrame)
        assert (reset.stream_id, reset.error_code) == (2 * MAX_HTTP2_STREAMS + 1, ErrorCodes.REFUSED_STREAM)
        await until(lambda: served.running == MAX_HTTP2_STREAMS)


@pytest.mark.security(15)
async def test_streams_count_in_their_users_share(served, monkeypatch):
    monkeypatch.setattr(connection_limits, "descriptor_limit", lambda: 6)
    async with connected(served) as client:
        streams = [client.request(f"/{name}?watch=1") for name in "abc"]
        assert [(await client.head(stream))[0][1] for stream in streams] == ["200", "200", "429"]
        served.events["/a"].put_nowait(None)
        await client.body(streams[0])
        assert (":status", "200") in await client.head(client.request("/"))


@pytest.mark.security(15)
async def test_a_connection_without_credentials_has_one_request(served):
    async with connected(served, user="") as client:
        client.writer.write(START + get(1, "/first") + get(3, "/second") + raw(6, 0, bytes(8)))
        assert (await first(client, f.GoAwayFrame)).last_stream_id == 1
        assert (await first(client, f.DataFrame)).data == b"{}"
        client.writer.write(raw(6, 0, b"and then"))
        while (await first(client, f.PingFrame)).opaque_data != b"and then":
            pass
        assert [request.path for request in served.requests] == ["/first"]


async def test_a_token_opens_the_connection_for_more(served):
    async with connected(served, user="") as client:
        streams = [client.request(f"/{name}?watch=1", ("authorization", "Bearer ann")) for name in "abc"]
        assert [(await client.head(stream))[0][1] for stream in streams] == ["200"] * 3


async def test_an_idle_connection_is_closed_but_none_with_a_watch(served):
    async with connected(served) as idle, connected(served) as watching:
        await idle.body(idle.request("/"))
        await watching.head(watching.request("/w?watch=1"))
        for each in list(served.server._connections):
            each.close_if_late(asyncio.get_running_loop().time() + connection.IDLE_SECONDS + 1)
        assert (await idle.next(0, events.ConnectionTerminated)).error_code == ErrorCodes.NO_ERROR
        assert await watching.body(watching.request("/")) == b"{}"


@pytest.mark.security(15)
@pytest.mark.slow
@pytest.mark.parametrize("run", [asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def test_a_client_that_opens_its_windows_and_does_not_read_is_held_and_then_dropped(tmp_path, run):
    async def stall():
        async with Served(tmp_path) as served, connected(served) as client:
            wide = f.SettingsFrame(settings={4: 2**30}).serialize() + f.WindowUpdateFrame(0, 2**30).serialize()
            client.writer.write(START + wide + get(1, "/endless"))
            await until(lambda: any(each._close_at < math.inf for each in served.server._connections))
            (held,) = served.server._connections
            assert served.produced < 32 * 2**20
            held.close_if_late(asyncio.get_running_loop().time() + 61)
            await until(lambda: not served.versions)

    run(stall())


@pytest.mark.security(14)
async def test_a_connection_of_a_retired_ca_is_closed(served, tmp_path):
    async with connected(served) as client:
        await client.head(client.request("/w?watch=1"))
        served.server.use_tls(served.context())
        assert await client.body(client.request("/")) == b"{}"
        served.server.use_tls(served.context(trusted=Served(tmp_path / "other").directory / "ca.crt"))
        with suppress(ConnectionResetError):
            assert await client.reader.read() == b""
        await until(lambda: served.running == 0)


@pytest.mark.slow
def test_closed_connections_and_their_streams_are_freed_without_a_garbage_collection(tmp_path):
    def alive():
        return sum(type(found) in (ServerConnection, ServerStream, Protocol, connection.Connection) for found in gc.get_objects())

    async def come_and_go():
        async with Served(tmp_path) as served:
            before = alive()
            async with connected(served) as client:
                client.request("/hang")
                await client.body(client.request("/"))
                for path in ("/endless", "/w?watch=1"):
                    await client.head(client.request(path))
                assert alive() == before + 5
            served.pushes.clear()
            await until(lambda: alive() == before)

    gc.collect()
    gc.disable()
    try:
        uvloop.run(come_and_go())
    finally:
        gc.enable()


async def test_finished_requests_leave_little_state_and_no_token_in_the_log(served, caplog):
    caplog.set_level("DEBUG")
    async with connected(served) as client:
        client.h2.update_settings({f.SettingsFrame.HEADER_TABLE_SIZE: 2**31})
        for _ in range(3 * MAX_HTTP2_STREAMS):
            await client.body(client.request("/", ("authorization", "Bearer hidden")))
        (server,) = served.server._connections
        assert len(server.h2.streams) + len(server.h2._closed_streams) <= 2 * MAX_HTTP2_STREAMS + 1
        assert not server.h2.encoder.header_table.dynamic_entries
    assert "hidden" not in caplog.text
