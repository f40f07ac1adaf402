"""WebSocket frames: what RFC 6455 forbids ends the connection with the status that says why, in both directions."""

import asyncio
import struct

import pytest

from moorings_core.base import patience
from moorings_core.base.http import websocket
from moorings_core.base.http.duplex import websocket_messages
from moorings_core.base.http.websocket import BINARY, CLOSE, CONTINUATION, PING, TEXT, Reader, WebSocketError, frame, masked_frame

FIN = 0x80


def made(kind, data=b"", *, first=FIN, size=None, masked=True):
    """Return a frame of any kind, right or wrong; size: the bytes of its length, however long it is."""
    length = bytes([len(data)]) if size is None else size
    length = bytes([length[0] | (0x80 if masked else 0)]) + length[1:]
    return bytes([first | kind]) + length + (bytes(4) if masked else b"") + data


WRONG = [
    ("unmasked from a client", made(BINARY, b"a", masked=False), 1002),
    ("a reserved bit", made(BINARY, b"a", first=FIN | 0x40), 1002),
    ("an unknown opcode", made(3, b"a"), 1002),
    ("an unknown control opcode", made(11), 1002),
    ("a long control frame", made(PING, bytes(126), size=b"\x7e" + struct.pack(">H", 126)), 1002),
    ("a fragmented control frame", made(PING, first=0), 1002),
    ("a continuation of nothing", made(CONTINUATION, b"a"), 1002),
    ("a message within another", made(BINARY, b"a", first=0) + made(BINARY, b"b"), 1002),
    ("a length in two bytes that needs one", made(BINARY, b"a", size=b"\x7e\0\x01"), 1002),
    ("a length in eight bytes that needs one", made(BINARY, b"a", size=b"\x7f" + struct.pack(">Q", 1)), 1002),
    ("a length of 2^63", made(BINARY, b"", size=b"\x7f" + struct.pack(">Q", 1 << 63)), 1002),
    ("a close code that is never sent", made(CLOSE, struct.pack(">H", 1005)), 1002),
    ("a close code that nobody has", made(CLOSE, struct.pack(">H", 999)), 1002),
    ("half a close code", made(CLOSE, b"\x03"), 1002),
    ("text that is no UTF-8", made(TEXT, b"\xff"), 1007),
    ("text that ends in a character", made(TEXT, b"\xc3"), 1007),
    ("a reason that is no UTF-8", made(CLOSE, b"\x03\xe8\xff"), 1007),
]


@pytest.mark.parametrize(("data", "code"), [case[1:] for case in WRONG], ids=[case[0] for case in WRONG])
def test_what_breaks_the_protocol_is_an_error_with_its_status(data, code):
    with pytest.raises(WebSocketError) as caught:
        list(Reader(masked=True).feed(data))
    assert caught.value.code == code


def test_a_server_must_not_mask():
    with pytest.raises(WebSocketError):
        list(Reader(masked=False).feed(masked_frame(b"a")))
    assert list(Reader(masked=False).feed(frame(b"a"))) == [(BINARY, b"a")]


@pytest.mark.parametrize("size", [1, 3, 100, 1 << 20])
def test_messages_come_whole_however_the_bytes_come(size):
    parts = (
        made(TEXT, "\u00e9".encode()[:1], first=0)
        + made(PING, b"p")
        + made(CONTINUATION, first=0)
        + made(CONTINUATION, "\u00e9".encode()[1:])
    )
    data = masked_frame(bytes(70_000)) + masked_frame(b"") + parts + masked_frame(websocket.NORMAL, CLOSE)
    reader, found = Reader(masked=True), []
    for at in range(0, len(data), size):
        found += reader.feed(data[at : at + size])
    assert found == [(BINARY, bytes(70_000)), (BINARY, b""), (PING, b"p"), (TEXT, "\u00e9".encode()), (CLOSE, websocket.NORMAL)]


def test_a_message_without_an_end_has_a_bound(monkeypatch):
    monkeypatch.setattr(websocket, "MAX_WEBSOCKET_MESSAGE_BYTES", 100_000)
    reader = Reader(masked=True)
    list(reader.feed(made(BINARY, b"a", first=0)))
    with pytest.raises(WebSocketError) as caught:
        for _ in range(10_000):
            list(reader.feed(made(CONTINUATION, bytes(100), first=0)))
    assert caught.value.code == 1009


@pytest.mark.parametrize("masked", [True, False])
async def test_outgoing_websocket_frames_have_the_right_opcode(masked):
    """Both ends: the one that hears the other's masked frames answers without a mask, and the other way round."""
    heard = asyncio.get_running_loop().create_future()

    async def serve(reader, writer):
        got = []
        try:
            async for data in websocket_messages(reader, writer, masked=masked):
                got.append(data)
        except WebSocketError as error:
            heard.set_result((got, error.code))
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
    ours = masked_frame if masked else frame
    writer.write(ours(b"a") + ours(b"p", PING) + ours(b"b", CONTINUATION))
    async with patience.timeout(10):
        answers = list(Reader(masked=not masked).feed(await reader.read()))
        assert await heard == ([b"a"], 1002)
    assert answers == [(websocket.PONG, b"p"), (CLOSE, (1002).to_bytes(2, "big"))]
    writer.close()
    server.close()
