"""Polls something outside this process, and reports to `problems` while it fails."""

import asyncio
import time
from collections.abc import Awaitable, Callable

from moorings_core.base import problems
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.ports.errors import reason_of

log = get_logger(__name__)
GRACE_SECONDS = 15.0
"""A shorter failure is taken for a start or a restart"""
RECHECK_SECONDS = 2.0
Probe = Callable[[], Awaitable[str]]
"""Returns the problem, which is empty if there is none. It limits its own duration"""


async def watch(component: str, probe: Probe, seconds: float, recheck_seconds: float | None = None) -> None:
    """Probe at an interval until cancelled, and more often while there is a problem."""
    topic = object()  # several watches may have one component
    warn = RepeatFilter(log.warning)
    try:
        while True:
            await asyncio.sleep(seconds)
            end_of_grace = time.monotonic() + GRACE_SECONDS
            while problem := await _problem(probe):
                if time.monotonic() >= end_of_grace:
                    warn("probe failed", component=component, error=problem)
                    problems.report(component, problem, topic)
                await asyncio.sleep(recheck_seconds or RECHECK_SECONDS)
            problems.clear(component, topic)
    finally:
        problems.clear(component, topic)


async def _problem(probe: Probe) -> str:
    try:
        return await probe()
    except Exception as error:  # a broken probe must neither pass nor end the work that it watches
        return f"its state can't be read: {reason_of(error)}"
