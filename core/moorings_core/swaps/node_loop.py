"""The loop of a node's port whose backends are tasks of the agent: do each assignment, report it, and do it again after a failure."""

import asyncio
import time
from collections.abc import Collection, Mapping
from typing import NoReturn, Protocol
from weakref import WeakSet

from moorings_core.base import problems
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import STABLE_SECONDS
from moorings_core.config.backend_calls import STOP_SECONDS, await_end
from moorings_core.ports.errors import first_cause, reason_of

from .follower import Assignment, SwapFollower

log = get_logger(__name__)
RETRY_FIRST = 0.2
RETRY_MOST = 10.0
_cancelled: WeakSet[asyncio.Task[object]] = WeakSet()


class NodeBackends(Protocol):
    """The backends of one port on a node."""

    async def apply(self, assignment: Assignment) -> Mapping[str, object]:
        """Run an assignment's backends, do its stage, and return the detail of the report. May be cancelled at any point."""

    def tasks(self) -> Collection[asyncio.Task[None]]:
        """Return the backends that have to keep running."""


async def follow_assignments(follower: SwapFollower, port: NodeBackends, component: str) -> NoReturn:
    """Follow until cancelled. component: the name in logs and in the Node's problems."""
    async with follower:
        assignment = await follower.assignment()
        while True:
            working = asyncio.create_task(_keep(follower, port, component, assignment))
            try:
                assignment = await _next_assignment(follower, assignment)
            finally:
                await cancel_tasks([working])
                problems.clear(component, "backend")


async def cancel_tasks(tasks: Collection[asyncio.Task[object]]) -> None:
    """Cancel tasks and wait a limited time for their end. If the caller is cancelled meanwhile, their clean-up goes on undisturbed."""
    for task in tasks:
        if not is_ending(task):
            _cancelled.add(task)
            task.cancel()
    await await_end(tasks, STOP_SECONDS)


def is_ending(task: asyncio.Task[object]) -> bool:
    """Whether a task has ended, or `cancel_tasks` has told it to.

    `Task.cancelling` does not tell: it also counts a task's own `asyncio.timeout` that has just expired, after which the task goes on.
    Source: CPython, Lib/asyncio/timeouts.py.
    """
    return task.done() or task in _cancelled


async def _next_assignment(follower: SwapFollower, present: Assignment) -> Assignment:
    """Wait for a change of this port; the swaps of other ports write the same ConfigMap."""
    while True:
        await follower.changed.wait()
        assignment = await follower.assignment()
        if (assignment.active, assignment.directive) != (present.active, present.directive):
            return assignment


async def _keep(follower: SwapFollower, port: NodeBackends, component: str, assignment: Assignment) -> None:
    """Only `apply` can fail a swap: the backend that has ended may be the one that the swap replaces."""
    delay = RETRY_FIRST
    while True:
        started = time.monotonic()
        try:
            detail = await port.apply(assignment)
        except Exception as error:  # a backend of any package: whatever it raises must not end the one that serves
            reason = reason_of(first_cause(error))
            await follower.report(assignment, reason)
        else:
            await follower.report(assignment, detail=detail)
            problems.clear(component, "backend")
            if not port.tasks():
                return
            reason = await _first_failure(port.tasks())
        delay = RETRY_FIRST if time.monotonic() - started > STABLE_SECONDS else Backoff(RETRY_FIRST, RETRY_MOST).after(delay)
        log.warning("backend failed, retrying", component=component, error=reason, retry=delay)
        problems.report(component, reason, "backend")
        await asyncio.sleep(delay)


async def _first_failure(tasks: Collection[asyncio.Task[None]]) -> str:
    ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    task = ended.pop()
    error = None if task.cancelled() else task.exception()
    return reason_of(first_cause(error)) if error else "it exited unexpectedly"
