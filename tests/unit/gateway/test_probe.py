"""The deadline of a swap's probe, against a data plane that is slow or shares its port."""

import asyncio
import itertools
from contextlib import closing

import pytest

from moorings_gateway.node import probe

OWN = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\ntoken"
FOREIGN = b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"


async def expect_from(answers, delay):
    async def answer(reader, writer):
        with closing(writer):
            if await reader.read(4096):
                await asyncio.sleep(delay)
                writer.write(next(answers))

    with closing(await asyncio.start_server(answer, "127.0.0.1", 0)) as server:
        await probe._expect(b"token", *server.sockets[0].getsockname(), "host", is_secure=False, is_balancer=False)


@pytest.fixture(autouse=True)
def short_deadline(monkeypatch):
    monkeypatch.setattr(probe, "SECONDS", 1.5)


async def test_slow_answers_may_together_take_longer_than_the_deadline():
    answers = iter([OWN] * probe.IN_A_ROW)
    await expect_from(answers, 1.1 * probe.SECONDS / probe.IN_A_ROW)
    assert list(answers) == []


async def test_some_good_answers_do_not_postpone_the_failure():
    with pytest.raises(probe.ProbeFailed, match="HTTP 404"):
        await expect_from(itertools.cycle([OWN, FOREIGN]), 0)
