"""Tasks that end with a block. Unlike in a TaskGroup, a task that fails does not interrupt the block."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Collection, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import Any, TypeVar

T = TypeVar("T")


async def cancel_all(tasks: Collection[asyncio.Future[Any]]) -> None:
    """Cancel tasks and wait for their end. Their results and errors are dropped."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


@asynccontextmanager
async def all_in_background(work: Iterable[Awaitable[T]]) -> AsyncIterator[Sequence[asyncio.Future[T]]]:
    """Yield a task for each piece of work. Those that still run after the block are cancelled and awaited."""
    tasks = [asyncio.ensure_future(each) for each in work]
    try:
        yield tasks
    finally:
        await cancel_all(tasks)


@asynccontextmanager
async def in_background(work: Awaitable[T]) -> AsyncIterator[asyncio.Future[T]]:
    """Yield a task for the work. If it still runs after the block, it is cancelled and awaited."""
    async with all_in_background([work]) as [task]:
        yield task
