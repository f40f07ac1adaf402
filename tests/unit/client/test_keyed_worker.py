"""When a key is handled again: at a change, after a back-off, or when what was in its way may be gone."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager

import pytest

from moorings_core.base import patience
from moorings_core.client.keyed_worker import KeyedWorker


@asynccontextmanager
async def failing(**options):
    """Yield a worker whose handler always fails after it has added its own key, as by a status that it writes, and its calls."""
    calls, worker = [], None

    async def handle(key):
        calls.append(key)
        worker.add(key)
        await asyncio.sleep(0)
        raise OSError("as always")

    worker = KeyedWorker("test", handle, **options)
    running = asyncio.create_task(worker.run())
    yield worker, calls
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def settle():
    for _ in range(50):
        await asyncio.sleep(0)


async def test_a_patient_worker_keeps_its_back_off_until_the_cause_is_mended(monkeypatch):
    monkeypatch.setattr("moorings_core.client.keyed_worker.INITIAL_BACKOFF", 30.0)
    async with failing(patient=True) as (worker, calls):
        worker.add("a")
        await settle()
        worker.add("a")
        await settle()
        assert calls == ["a"]
        worker.add("a", mended=True)
        await settle()
        assert calls == ["a", "a"]


async def test_an_impatient_worker_handles_every_change_at_once():
    async with failing() as (worker, calls):
        worker.add("a")
        await settle()
        assert len(calls) > 10


@pytest.mark.parametrize("patient", [False, True])
async def test_back_off_doubles_and_success_resets_it_only_for_impatient_workers(monkeypatch, patient):
    monkeypatch.setattr("moorings_core.client.keyed_worker.INITIAL_BACKOFF", 0.001)
    ends = iter([OSError(), OSError(), None, OSError()])
    delays, done = [], asyncio.Event()

    async def handle(key):
        end = next(ends, None)
        if end is not None:
            raise end
        done.set()

    worker = KeyedWorker("test", handle, patient=patient)
    back_off = worker._back_off
    monkeypatch.setattr(worker, "_back_off", lambda key, most: delays.append(back_off(key, most)) or delays[-1])
    running = asyncio.create_task(worker.run())
    worker.add("a")
    for _ in range(2):
        done.clear()
        await patience.wait_for(done.wait(), 5)
        worker.add("a")
    running.cancel()
    assert delays == [0.001, 0.002, 0.004 if patient else 0.001]
