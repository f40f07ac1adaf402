"""Worker threads for large objects."""

from __future__ import annotations

import asyncio
import threading

import pytest

from moorings_core.base import patience
from moorings_core.base.limits import LARGE_BYTES, MAX_LARGE_REQUESTS
from moorings_core.kubernetes.api.offload import Offload, await_on_loop, is_worker, on_loop

LARGE = LARGE_BYTES + 1


async def test_only_large_work_runs_in_threads():
    offload, main = Offload(), threading.get_ident()
    assert await offload.call("a", LARGE_BYTES, threading.get_ident) == main
    assert await offload.call("a", LARGE, threading.get_ident) != main


async def test_a_coroutine_runs_in_a_worker_and_waits_on_the_event_loop():
    offload, main = Offload(), threading.get_ident()
    asked = asyncio.Event()

    async def others():
        asked.set()
        await asyncio.sleep(0)
        return threading.get_ident()

    async def refusing():
        raise ValueError("refused")

    async def work():
        places = [threading.get_ident(), await await_on_loop(others), threading.get_ident(), on_loop(threading.get_ident)]
        with pytest.raises(ValueError, match="refused"):
            await await_on_loop(refusing)
        with pytest.raises(ZeroDivisionError):
            on_loop(lambda: 1 // 0)
        return places

    begun, waited, gone_on, state = await offload.run("a", LARGE, work())
    assert asked.is_set()
    assert (waited, state) == (main, main)
    assert main not in (begun, gone_on)
    assert await offload.run("a", 0, work()) == [main] * 4
    assert not is_worker()


async def test_each_user_has_one_thread_at_most():
    offload, release, running = Offload(), threading.Event(), []

    def hold(name):
        running.append(name)
        assert release.wait(10)

    greedy = [asyncio.create_task(offload.call("greedy", LARGE, hold, "greedy")) for _ in range(5)]
    while not running:
        await asyncio.sleep(0.001)
    greedy[0].cancel()  # the client disconnects; its thread is still busy
    assert await patience.wait_for(offload.call("modest", LARGE, lambda: "done"), 10) == "done"
    assert running == ["greedy"]
    release.set()
    assert len(await asyncio.gather(*greedy, return_exceptions=True)) == 5
    assert MAX_LARGE_REQUESTS > 1
