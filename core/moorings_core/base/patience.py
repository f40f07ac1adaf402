"""Time limits for labs and tests, which must tell a component that is stuck from a machine that is overloaded.

Their clock slows down while processes are ready to run but wait for a CPU or a disk. The kernel counts that time in the line `some` of
/proc/pressure (Documentation/accounting/psi.rst). Where it does not, the limits follow the ordinary clock.
"""

from __future__ import annotations

import asyncio
import subprocess
import time
from collections.abc import AsyncIterator, Awaitable, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")
PRESSURE = Path("/proc/pressure")
RESOURCES = ("cpu", "io")
MAX_STRETCH = 5
"""A limit ends after this many times its length at the latest, because the stuck component may be the one that uses the CPU."""
SHORTEST_WAIT = 0.01
PAUSE_PER_LOOK = 3
PAUSE_PER_WAIT = 0.1
LONGEST_PAUSE = 2.0


class Deadline:
    """The end of a wait of `seconds`, not counting most of the time in which the machine is overloaded."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self._start = time.monotonic()
        self._stalls = _stalls()

    @property
    def remaining(self) -> float:
        """The seconds until it passes if nothing stalls from now on; 0 once it has passed."""
        elapsed = time.monotonic() - self._start
        stalled = max(now - before for now, before in zip(_stalls(), self._stalls, strict=True))
        counted = elapsed - min(stalled, elapsed) * (1 - 1 / MAX_STRETCH)
        return max(self.seconds - counted, 0)

    @property
    def has_passed(self) -> bool:
        """Whether to give up."""
        return time.monotonic() - self._start >= self.seconds and self.remaining == 0


class Polling:
    """The pauses between looks at a condition. Costly looks become rarer in a long wait, so they leave the CPU to what is awaited.

    That prolongs the wait by a tenth at most, and cheap looks keep their rate.
    """

    def __init__(self, shortest: float) -> None:
        self._shortest = shortest
        self._start = time.monotonic()
        self._look_start = self._start

    def next_pause(self) -> float:
        """Return the seconds to sleep after a look."""
        now = time.monotonic()
        look = now - self._look_start
        waited = now - self._start
        pause = max(self._shortest, min(look * PAUSE_PER_LOOK, waited * PAUSE_PER_WAIT, LONGEST_PAUSE))
        self._look_start = now + pause
        return pause


def _stalls() -> list[float]:
    return [stalled_seconds(resource) for resource in RESOURCES]


def stalled_seconds(resource: str) -> float:
    """Return how long processes have waited for "cpu" or "io" since the boot; 0 if the kernel does not count that."""
    try:
        some = (PRESSURE / resource).read_text().splitlines()[0]
    except OSError:
        return 0
    return int(some.rpartition("total=")[2]) / 1e6


@asynccontextmanager
async def timeout(seconds: float) -> AsyncIterator[asyncio.Timeout]:
    """Limit a block like `asyncio.timeout`, but by a Deadline. Raises TimeoutError."""
    loop = asyncio.get_running_loop()
    deadline = Deadline(seconds)
    timer: asyncio.TimerHandle

    def check() -> None:
        nonlocal timer
        if deadline.has_passed:
            bound.reschedule(loop.time())
        else:
            timer = loop.call_later(max(deadline.remaining, SHORTEST_WAIT), check)

    async with asyncio.timeout(None) as bound:
        timer = loop.call_later(seconds, check)
        try:
            yield bound
        finally:
            timer.cancel()


async def wait_for(work: Awaitable[T], seconds: float) -> T:
    """Await something like `asyncio.wait_for`, but until a Deadline. Raises TimeoutError."""
    async with timeout(seconds):
        return await work


def communicate(process: subprocess.Popen[Any], seconds: float, stdin: str | bytes | None = None) -> tuple[Any, Any]:
    """Wait until a process ends, and return its output like `Popen.communicate`. Raises TimeoutExpired, and leaves it running."""
    deadline = Deadline(seconds)
    with suppress(subprocess.TimeoutExpired):
        return process.communicate(stdin, seconds)
    while True:
        try:
            return process.communicate(timeout=max(deadline.remaining, SHORTEST_WAIT))
        except subprocess.TimeoutExpired as error:
            if deadline.has_passed:
                raise subprocess.TimeoutExpired(process.args, seconds, error.output, error.stderr) from None


def run(command: Sequence[str | Path], seconds: float, stdin: str = "", **options: Any) -> subprocess.CompletedProcess[str]:
    """Run a command and return it with its output as text. options: those of Popen. Kills it and raises TimeoutExpired at the Deadline."""
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True, **options) as process:
        try:
            output, errors = communicate(process, seconds, stdin)
        except BaseException:
            process.kill()
            raise
    return subprocess.CompletedProcess(command, process.returncode, output, errors)
