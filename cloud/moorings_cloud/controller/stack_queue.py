"""The queue of stacks that are to be looked at: one task at a time for each, failures are tried again with back-off.

Deletions go first, and neither they nor the rest can take all places: a thousand creations never keep a deletion waiting.
"""

import asyncio
import random
from collections.abc import Awaitable, Callable
from functools import partial

from moorings_cloud.engine.errors import CloudError, OutcomeUnknown, ResourceInUse, Throttled
from moorings_cloud.engine.stacks import StackError
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.ports.errors import ApiError

log = get_logger(__name__)
AT_ONCE = 16
RESERVED = 4
# The longest back-off in seconds, and that after errors which pass by themselves. Source: maxRetryDelay of upstream's controller
MOST = 300.0
SOON = 30.0

Handle = Callable[[str], Awaitable[float | None]]
"""Returns the seconds after which a stack is looked at again, None: not before it is added again. Backs off by raising."""


class StackQueue:
    """Calls `handle` for every stack that is added."""

    def __init__(self, handle: Handle, first: float = 1.0) -> None:
        """first: the back-off after the first failure, in seconds; it doubles with each."""
        self._handle, self._first = handle, first
        self._waiting: dict[bool, dict[str, None]] = {True: {}, False: {}}
        """By whether they delete"""
        self._running: dict[str, bool] = {}
        self._again: dict[str, bool] = {}
        self._timers: dict[str, tuple[asyncio.TimerHandle, bool]] = {}
        self._failures: dict[str, int] = {}
        self.errors: dict[str, Exception] = {}
        """The last error of each stack that has not succeeded since"""
        self._woken, self._idle = asyncio.Event(), asyncio.Event()
        self._idle.set()

    def add(self, stack: str, *, deletes: bool = False) -> None:
        """Have a stack looked at as soon as there is a place, whatever its back-off.

        deletes: nothing is to remain of it. One that waits as such goes on to do so, whoever adds it again.
        """
        timer, deleted = self._timers.pop(stack, (None, False))
        if timer is not None:
            timer.cancel()
        deletes = deletes or deleted or stack in self._waiting[True] or self._again.get(stack, False)
        if stack in self._running:
            self._again[stack] = deletes
            return
        self._waiting[not deletes].pop(stack, None)
        self._waiting[deletes][stack] = None
        self._idle.clear()
        self._woken.set()

    def back_off(self, stack: str, error: Exception, *, deletes: bool = False) -> None:
        """Have a stack that has failed looked at later."""
        self.errors[stack] = error
        failures = self._failures[stack] = self._failures.get(stack, 0) + 1
        delay = Backoff(self._first, _longest(error)).delay(failures) * random.uniform(0.8, 1.2)
        log.warning("cloud stack failed, retrying", stack=stack, error=str(error) or type(error).__name__, retry=round(delay, 1))
        self._later(stack, delay, deletes)

    async def idle(self) -> None:
        """Wait until no stack is looked at or waits for a place; those that wait for a time don't count."""
        await self._idle.wait()

    async def run(self) -> None:
        """Work until cancelled."""
        try:
            async with asyncio.TaskGroup() as tasks:
                while True:
                    while (stack := self._next()) is not None:
                        tasks.create_task(self._work(stack), name=f"cloud stack {stack}")
                    self._woken.clear()
                    await self._woken.wait()
        finally:
            for timer, _ in self._timers.values():
                timer.cancel()

    def _next(self) -> str | None:
        """Take the next stack for which there is a place."""
        deleting = sum(self._running.values())
        busy = {True: deleting, False: len(self._running) - deleting}
        if len(self._running) >= AT_ONCE + RESERVED:
            return None
        for deletes in (True, False):
            if self._waiting[deletes] and busy[deletes] < AT_ONCE:
                stack = next(iter(self._waiting[deletes]))
                del self._waiting[deletes][stack]
                self._running[stack] = deletes
                return stack
        return None

    async def _work(self, stack: str) -> None:
        delay: float | None = None
        failure: Exception | None = None
        try:
            delay = await self._handle(stack)
        except (CloudError, ApiError, OSError, TimeoutError) as error:
            failure = error
        except Exception as error:  # an object that the provider did not expect: it costs this stack, not the others
            log.exception("cloud stack failed", stack=stack)
            failure = error
        deletes, again = self._running.pop(stack), self._again.pop(stack, None)
        if failure is None:
            self._failures.pop(stack, None)
            self.errors.pop(stack, None)
        if again is not None:
            self.add(stack, deletes=again)
        elif failure is not None:
            self.back_off(stack, failure, deletes=deletes)
        elif delay is not None:
            self._later(stack, delay, deletes)
        self._woken.set()
        if not self._running and not any(self._waiting.values()):
            self._idle.set()

    def _later(self, stack: str, delay: float, deletes: bool) -> None:
        if stack in self._timers:
            self._timers[stack][0].cancel()
        self._timers[stack] = asyncio.get_running_loop().call_later(delay, partial(self.add, stack)), deletes


def _longest(error: Exception) -> float:
    errors = error.errors if isinstance(error, StackError) else [error]
    return SOON if all(isinstance(each, (ResourceInUse, OutcomeUnknown, Throttled)) for each in errors) else MOST
