"""Supervisor of a process' components: each runs until cancelled; one that fails is reported and restarted with back-off.

And work that ends where something else happens.
"""

import asyncio
import signal
import time
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Mapping
from functools import partial
from typing import Any, Self, TypeVar

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import cancel_all
from moorings_core.ports.errors import first_cause

log = get_logger(__name__)
RESTART_FIRST = 0.2
RESTART_MOST = 10.0
STABLE_SECONDS = 30.0
RECOVERED_SECONDS = 15.0
"""How long a restarted component has to run before its failure is no longer shown"""

T = TypeVar("T")
Run = Callable[[], Awaitable[None]]


class StrayCancellation(RuntimeError):
    """Work has ended with a CancelledError, although the task that awaits it was not cancelled."""


async def in_own_task(work: Coroutine[Any, Any, T], name: str | None = None) -> T:
    """Await one attempt of a loop that goes on after failures. Raises CancelledError if, and only if, the caller was cancelled.

    A TaskGroup whose child fails drops a cancellation that arrives at the same time. Before Python 3.13 it can also leave its task marked
    as cancelled, and in 3.11.2 the next `asyncio.timeout` in such a task raises CancelledError. So no attempt shares the loop's task.
    Source: CPython, Lib/asyncio/taskgroups.py and timeouts.py.
    """
    caller = asyncio.current_task()
    assert caller is not None
    cancellations = caller.cancelling()
    try:
        return await asyncio.create_task(work, name=name)
    except asyncio.CancelledError as error:
        raise StrayCancellation("it was cancelled unexpectedly") from error
    finally:
        if caller.cancelling() > cancellations:  # whatever the work has made of it
            raise asyncio.CancelledError


async def until(event: asyncio.Event, work: Coroutine[Any, Any, T]) -> T | None:
    """Return what work returns, or None as soon as an event is set: that ends the work. Raises what it failed with, no group of that."""
    working, waiting = asyncio.create_task(work), asyncio.create_task(event.wait())
    try:
        await asyncio.wait((working, waiting), return_when=asyncio.FIRST_COMPLETED)
        return await working if working.done() else None
    except BaseExceptionGroup as errors:
        first = first_cause(errors)
        raise first from first.__cause__  # which decides a command's advice
    finally:
        await cancel_all((working, waiting))


def set_on_stop_signal(event: asyncio.Event) -> None:
    """From now on, have SIGTERM and SIGINT set an event instead of ending the process."""
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, event.set)


async def until_stopped(work: Coroutine[Any, Any, None]) -> None:
    """Do the work of a process until SIGTERM or SIGINT. Raises as `until`."""
    stopped = asyncio.Event()
    set_on_stop_signal(stopped)
    await until(stopped, work)


async def supervise(name: str, run: Run, failed: Callable[[str], None] | None = None) -> None:
    """Run a component until cancelled; `failed` gets the reason whenever it ends, and "" whenever it starts."""
    report = partial(problems.report, name, topic=object())  # several components may have one name
    try:
        await _restart_forever(name, run, failed, report)
    finally:
        report("")


async def _restart_forever(name: str, run: Run, failed: Callable[[str], None] | None, report: Callable[[str], None]) -> None:
    delay = RESTART_FIRST
    while True:
        started = time.monotonic()
        if failed is not None:
            failed("")
        recovery = asyncio.get_running_loop().call_later(RECOVERED_SECONDS, report, "")
        try:
            reason = await in_own_task(_run_once(name, run), name)
        except StrayCancellation as error:
            reason = str(error)
            log.exception("component failed", component=name, error=reason)
        finally:
            recovery.cancel()
        report(reason)
        if failed is not None:
            failed(reason)
        delay = RESTART_FIRST if time.monotonic() - started > STABLE_SECONDS else Backoff(RESTART_FIRST, RESTART_MOST).after(delay)
        await asyncio.sleep(delay)


async def _run_once(name: str, run: Run) -> str:
    try:
        await run()
    except asyncio.CancelledError:
        raise
    except BaseException as error:
        cause = first_cause(error)
        reason = f"{type(cause).__name__}: {cause}"
        log.exception("component failed", component=name, error=reason)
        return reason
    return "it exited unexpectedly"


async def run_all(components: dict[str, Run], failed: Callable[[str, str], None] | None = None) -> None:
    """Supervise components until cancelled; `failed` gets a component's name and why it ends, and "" whenever it starts."""
    async with asyncio.TaskGroup() as tasks:
        for name, run in components.items():
            tasks.create_task(supervise(name, run, None if failed is None else partial(failed, name)), name=name)


class ChangingComponents:
    """Components of which some come and others go while the process runs."""

    def __init__(self, name: str) -> None:
        """name: what they are, for logs."""
        self._name = name
        self._tasks: dict[Hashable, asyncio.Task[None]] = {}

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.keep({})

    async def keep(self, wanted: Mapping[Hashable, Run]) -> None:
        """Supervise those that are wanted; end the others, and return when they have ended."""
        gone = [self._tasks.pop(key) for key in list(self._tasks) if key not in wanted]
        await cancel_all(gone)
        for key, run in wanted.items():
            if key not in self._tasks:
                self._tasks[key] = asyncio.create_task(supervise(self._name, run), name=self._name)
