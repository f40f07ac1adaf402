"""A client of exec and attach over SPDY/3.1, played by the frames that the agent itself sends to runtimes."""

import asyncio
import socket

import pytest

from moorings_core.base.limits import MAX_STREAM_HEADER_BYTES
from moorings_core.kubernetes.kubelet.streams import spdy
from moorings_core.kubernetes.kubelet.streams.client_streams import CLOSE, ERROR, OTHER, STDERR, STDIN, STDOUT, SpdyClient


class Peer:
    """The other end of a connection: opens streams and keeps what comes on each."""

    def __init__(self, reader, writer):
        self.reader, self.writer, self.session = reader, writer, spdy.Session()
        self.got, self.ended = {}, set()

    def open(self, kind, **more):
        number, frame = self.session.open({"streamtype": kind} | more)
        self.writer.write(frame)
        return number

    async def until(self, *streams):
        while not self.ended.issuperset(streams):
            for event in self.session.feed(await self.reader.read(1000)):
                if isinstance(event, spdy.Data):
                    self.got[event.stream] = self.got.get(event.stream, b"") + event.data
                    self.ended |= {event.stream} if event.fin else set()


@pytest.fixture
async def pair():
    ours, theirs = socket.socketpair()
    reader, writer = await asyncio.open_connection(sock=ours)
    peer = Peer(*await asyncio.open_connection(sock=theirs))
    yield lambda **options: SpdyClient(reader, writer, **options), peer
    writer.close()
    peer.writer.close()


async def test_input_comes_by_channel_and_output_waits_for_its_stream(pair):
    made, peer = pair
    client = made()
    client.send(STDOUT, b"ear")
    client.send(STDOUT, b"ly")
    errors, given, out = peer.open("error"), peer.open("stdin"), peer.open("stdout")
    peer.writer.write(peer.session.data(given, b"in") + peer.session.data(given, b"", fin=True))
    found = []
    async for message in client.messages():
        found.append(message)
        if message[0] == CLOSE:
            break
    assert found == [bytes([STDIN]) + b"in", bytes([CLOSE, STDIN])]
    await client.drain()
    await client.end(b'{"status":"Success"}')
    await peer.until(errors, out)
    assert peer.got == {errors: b'{"status":"Success"}', out: b"early"}


@pytest.mark.parametrize(("status", "told"), [(b'{"status":"Success"}', b""), (b'{"status":"Failure","message":"code 7"}', b"code 7")])
async def test_older_protocols_receive_only_the_error_text(pair, status, told):
    made, peer = pair
    client, errors = made(plain=True), peer.open("error")
    reading = asyncio.create_task(anext(client.messages()))
    await client.end(status)
    await peer.until(errors)
    reading.cancel()
    assert peer.got[errors] == told


async def test_headers_without_a_bound_open_no_channel(pair):
    made, peer = pair
    client = made()
    peer.open("stdin", padding="x" * MAX_STREAM_HEADER_BYTES)
    last = peer.open("stderr")
    peer.writer.write(peer.session.data(last, b"x"))
    peer.writer.write_eof()
    assert {message[0] for message in [message async for message in client.messages()]} == {OTHER}
    assert client._streams(STDERR) == client._streams(ERROR) == []
