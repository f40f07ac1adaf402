"""Ending the tasks of a node's backends."""

import asyncio
from contextlib import suppress

from moorings_core.swaps.node_loop import cancel_tasks
from moorings_testing import until


async def test_a_task_ends_although_its_own_timeout_has_just_expired():
    limits, survivals = [], []

    async def serve():
        with suppress(TimeoutError):
            async with asyncio.timeout(None) as limit:
                limits.append(limit)
                await asyncio.Event().wait()
        survivals.append(True)

    task = asyncio.create_task(serve())
    await until(lambda: limits, "the task waits")
    limits[0].reschedule(0)
    await asyncio.sleep(0)  # the limit expires in this turn of the loop, and the task hears of it in the next
    assert limits[0].expired()
    assert not task.done()
    await cancel_tasks([task])
    assert task.cancelled()
    assert survivals == []


async def test_a_second_call_does_not_disturb_the_clean_up():
    steps, may_end = [], asyncio.Event()

    async def serve():
        try:
            steps.append("serving")
            await asyncio.Event().wait()
        finally:
            steps.append("cleaning")
            await may_end.wait()
            steps.append("clean")

    task = asyncio.create_task(serve())
    await until(lambda: steps, "the task serves")
    first = asyncio.create_task(cancel_tasks([task]))
    await until(lambda: "cleaning" in steps, "the clean-up begins")
    asyncio.get_running_loop().call_soon(may_end.set)
    await cancel_tasks([task])
    await first
    assert steps == ["serving", "cleaning", "clean"]
