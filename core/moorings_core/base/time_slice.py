"""Time slices on the event loop: a loop over many objects yields to other tasks every few milliseconds."""

import asyncio
import time

STRETCH_SECONDS = 0.003


class TimeSlice:
    """One piece of work; call `maybe_yield` after each step."""

    def __init__(self, seconds: float = STRETCH_SECONDS) -> None:
        self._seconds, self._end = seconds, time.monotonic() + seconds

    def is_over(self) -> bool:
        """Whether this task has held the event loop for a whole slice."""
        return time.monotonic() > self._end

    async def maybe_yield(self) -> bool:
        """Let other tasks run if the slice is over, and begin the next one; return whether it was."""
        if time.monotonic() <= self._end:
            return False
        await asyncio.sleep(0)
        self._end = time.monotonic() + self._seconds
        return True
