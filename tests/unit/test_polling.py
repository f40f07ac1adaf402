"""Both ways of polling, on a clock that only pauses advance."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest

from moorings_core.base import polling
from moorings_core.base.backoff import Backoff


@pytest.fixture
def pauses(monkeypatch):
    pauses = []

    async def sleep(seconds):
        pauses.append(seconds)

    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=lambda: sum(pauses), sleep=pauses.append))
    monkeypatch.setattr(asyncio, "sleep", sleep)
    return pauses


@pytest.fixture(params=["blocking", "async"])
def poll(request):
    return polling.poll_async if request.param == "async" else partial(asyncio.to_thread, polling.poll)


@pytest.mark.parametrize("result", ["found", None])
async def test_without_time_there_is_one_look_and_no_pause(poll, pauses, result):
    assert await poll([result].pop, 0, 1) == result
    assert pauses == []


async def test_a_look_follows_the_last_pause(poll, pauses):
    assert await poll(lambda: sum(pauses) > 5, 5, 2)
    assert pauses == [2, 2, 2]


async def test_pauses_grow_until_the_time_is_over(poll, pauses):
    assert await poll(lambda: False, 10, Backoff(1, 4)) is None
    assert pauses == [1, 2, 4, 4]


async def test_a_deadline_decides_for_itself(poll, pauses):
    deadline = SimpleNamespace(has_passed=False)
    assert await poll(lambda: setattr(deadline, "has_passed", len(pauses) == 3), deadline, 100) is None
    assert len(pauses) == 3


async def test_an_error_of_the_look_ends_the_wait(poll, pauses):
    with pytest.raises(IndexError):
        await poll([].pop, 10, 1)
