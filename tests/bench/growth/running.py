"""Components that run as tasks on a FakeApi. Their row is all that the event loop does after a change, the FakeApi's small part too."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager

from .changes import Change
from .fake_api import FakeApi
from .meter import Meter

MOST_CPU_SECONDS = 30
TURNS = 12
"""Turns of the event loop in which a change passes an informer and what its handlers wake"""


async def rest(is_done: Callable[[], object] = lambda: True) -> None:
    """Let the tasks work until something holds. Raises TimeoutError."""
    end = time.process_time() + MOST_CPU_SECONDS
    for _ in range(TURNS):
        await asyncio.sleep(0)
    while not is_done():
        if time.process_time() > end:
            raise TimeoutError(f"not done after {MOST_CPU_SECONDS} s of CPU")
        await asyncio.sleep(0)


@asynccontextmanager
async def running(*work: Coroutine) -> AsyncIterator[None]:
    """Run coroutines until the end of the block."""
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each) for each in work]
        yield
        for task in tasks:
            task.cancel()


async def see_through(meter: Meter, row: str, api: FakeApi, change: Change, number: int) -> None:
    """Make a change, and charge what follows to a row."""
    for _ in change(api, number):
        with meter.section(row):
            await rest()
