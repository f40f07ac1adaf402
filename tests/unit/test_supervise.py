"""Supervised components, and work that ends where something else happens."""

import asyncio
from contextlib import suppress

import pytest

from moorings_core.base.supervise import in_own_task, supervise, until


async def test_work_gives_its_result_unless_the_event_comes_first():
    event, ended = asyncio.Event(), []

    async def work(result):
        try:
            await asyncio.sleep(0 if result else 3600)
            return result
        finally:
            ended.append(result)

    assert await until(event, work("done")) == "done"
    asyncio.get_running_loop().call_soon(event.set)
    assert await until(event, work("")) is None
    assert ended == ["done", ""]


async def test_what_tasks_of_the_work_fail_with_is_raised_alone_with_its_cause():
    cause = OSError()

    async def fail():
        raise LookupError("first") from cause

    async def work():
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fail())

    with pytest.raises(LookupError, match="first") as raised:
        await until(asyncio.Event(), work())
    assert raised.value.__cause__ is cause


async def test_timeouts_work_in_a_component_that_was_restarted_after_a_task_group_failed():
    runs, expired = [], asyncio.Event()

    async def fail():
        raise LookupError("first")

    async def run():
        runs.append(None)
        if len(runs) == 1:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(fail())
        with suppress(TimeoutError):
            async with asyncio.timeout(0):
                await asyncio.Event().wait()
        expired.set()
        await asyncio.Event().wait()

    await until(expired, supervise("component", run))
    assert len(runs) == 2


async def test_a_component_whose_clean_up_fails_is_not_restarted_after_its_cancellation():
    runs, started, restarted = [], asyncio.Event(), asyncio.Event()

    async def run():
        runs.append(None)
        if started.is_set():
            restarted.set()
            await asyncio.Event().wait()
        started.set()
        try:
            await asyncio.Event().wait()
        finally:
            raise OSError("the clean-up fails")

    supervisor = asyncio.create_task(supervise("component", run))
    await started.wait()
    supervisor.cancel()
    await until(restarted, asyncio.wait([supervisor]))
    assert len(runs) == 1
    assert supervisor.cancelled()


async def test_a_component_that_awaits_something_cancelled_is_reported_and_restarted():
    reasons, restarted = [], asyncio.Event()

    async def run():
        if any(reasons):
            restarted.set()
            await asyncio.Event().wait()
        answer = asyncio.get_running_loop().create_future()
        answer.cancel()
        await answer

    await until(restarted, supervise("component", run, reasons.append))
    assert reasons == ["", "it was cancelled unexpectedly", ""]


async def test_a_cancellation_ends_an_attempt_whose_task_group_fails_at_the_same_time():
    started = asyncio.Event()

    async def fail_when_cancelled():
        started.set()
        try:
            await asyncio.Event().wait()
        finally:
            raise OSError("the link is down")

    async def attempt():
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fail_when_cancelled())

    caller = asyncio.create_task(in_own_task(attempt()))
    await started.wait()
    caller.cancel()
    await asyncio.wait([caller])
    assert caller.cancelled()
