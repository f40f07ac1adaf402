"""Time slices on the event loop: a loop over many objects yields to other tasks every few milliseconds."""

from __future__ import annotations

import asyncio
import time

STRETCH_SECONDS = 0.003


class TimeSlice:
    """One piece of work; call `maybe_yield` after each step."""

    def __init__(self) -> None:
        self._end = time.monotonic() + STRETCH_SECONDS

    async def maybe_yield(self) -> bool:
        """Let other tasks run if this one has held the event loop for a whole slice; return whether it did."""
        if time.monotonic() <= self._end:
            return False
        await asyncio.sleep(0)
        self._end = time.monotonic() + STRETCH_SECONDS
        return True
