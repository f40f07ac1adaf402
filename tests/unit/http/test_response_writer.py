"""Chunks of a stream share writes, without a change of their order and without being held back."""

import asyncio
from unittest.mock import Mock

import pytest

from moorings_core.base.http.message import Response
from moorings_core.base.http.response_writer import GATHERED_BYTES, ResponseWriter


def connection():
    writes = []
    return ResponseWriter(Mock(write=lambda data: writes.append(bytes(data)), is_closing=lambda: False)), writes


async def test_chunks_of_one_turn_are_written_together_while_the_stream_waits():
    writer, writes = connection()
    pushers = []
    finish = asyncio.Event()

    async def stream():
        yield b"a"
        await finish.wait()
        yield b"d"

    sending = asyncio.create_task(writer.send(Response(stream=stream(), push=pushers.append), b"", keep=True))
    await asyncio.sleep(0)
    assert pushers[0](b"b") and pushers[0](b"c")
    await asyncio.sleep(0)
    assert writes[1:] == [b"1\r\na\r\n1\r\nb\r\n1\r\nc\r\n"]
    finish.set()
    await sending
    assert writes[2:] == [b"1\r\nd\r\n", b"0\r\n\r\n"]


async def test_a_stream_that_never_waits_is_written_in_bounded_pieces_up_to_its_failure():
    writer, writes = connection()

    async def stream():
        for _ in range(200):
            yield b"x" * 1000
        raise OSError

    with pytest.raises(OSError):
        await writer.send(Response(stream=stream()), b"", keep=True)
    assert b"".join(writes[1:]).count(b"x") == 200_000
    assert max(map(len, writes)) < GATHERED_BYTES + 1010
