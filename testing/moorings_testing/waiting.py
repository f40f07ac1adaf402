"""Wait for a condition, with a bound and a message that says what was missing."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar, overload

from moorings_core.base import patience
from moorings_core.ports.errors import NotFound

T = TypeVar("T")
POLL_SECONDS = 0.01


@overload
async def until(condition: Callable[[], Awaitable[T]], message: str = ..., *, timeout: float = ...) -> T: ...
@overload
async def until(condition: Callable[[], T], message: str = ..., *, timeout: float = ...) -> T: ...
async def until(condition: Callable[[], Any], message: str = "the condition", *, timeout: float = 30) -> Any:
    """Call a function until it returns a true value, and return that value.

    Args:
        condition: A plain or coroutine function. `NotFound` counts as "not yet", since the object may still be created.
        message: A description of the condition, for the error.
        timeout: The time limit in seconds, which stretches up to fivefold on an overloaded machine.

    Raises:
        TimeoutError: The condition did not hold in time. The error has the message and the last result.
    """
    last: object = "no result"
    polling = patience.Polling(POLL_SECONDS)
    try:
        async with patience.timeout(timeout) as bound:
            while True:
                try:
                    result = condition()
                    last = found = await result if inspect.isawaitable(result) else result
                    if found:
                        return found
                except NotFound as error:
                    last = error
                await asyncio.sleep(polling.next_pause())
    except TimeoutError:
        if not bound.expired():
            raise  # the condition's own
        raise TimeoutError(f"{message}: not within {timeout:g} s; last: {last!r}") from None
