"""What a cancellation does to work in a thread."""

import asyncio
import threading

from moorings_core.base.threads import in_thread, run_to_completion


async def test_more_calls_than_asyncio_has_threads_run_at_once():
    barrier = threading.Barrier(40, timeout=60)
    assert sorted(await asyncio.gather(*(in_thread(barrier.wait) for _ in range(40)))) == list(range(40))


async def test_only_run_to_completion_outlasts_cancellations():
    release = threading.Event()
    abandoned = asyncio.create_task(in_thread(release.wait))
    completed = asyncio.create_task(run_to_completion(release.wait, 60))
    for _ in range(10):
        await asyncio.sleep(0)
        abandoned.cancel()
        completed.cancel()
    states = (abandoned.done(), completed.done())
    release.set()
    await asyncio.wait([completed])
    assert states == (True, False)
    assert completed.cancelled()
