"""Work queue by key: one coroutine at a time for each key; failures are retried with back-off, changes meanwhile are handled again.

For components that call slow things (CSI drivers, clouds); controllers that only compute have their own framework.
"""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Hashable
from functools import partial
from typing import Generic, TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger

K = TypeVar("K", bound=Hashable)
log = get_logger(__name__)
INITIAL_BACKOFF = 0.2
MAX_BACKOFF = 30.0


class KeyedWorker(Generic[K]):
    """Calls handle(key) for every key added; it returns the seconds until the next call, or None, and backs off by raising."""

    def __init__(
        self,
        name: str,
        handle: Callable[[K], Awaitable[float | None]],
        *,
        at_once: int = 8,
        patient: bool = False,
        most: Callable[[Exception], float] = lambda error: MAX_BACKOFF,
    ) -> None:
        """most: the longest back-off after an error, in seconds.

        patient: `add` does not end a back-off, for handlers whose failures change what they watch. Such a worker also remembers failures
        for as long as the longest back-off, whatever was done without one in between.
        """
        self._name, self._handle, self._patient, self._most = name, handle, patient, most
        self._queue: deque[K] = deque()
        self._queued: set[K] = set()
        self._running: set[K] = set()
        self._again: dict[K, bool] = {}
        """Keys that were added while they were handled, and whether one of the calls was to end a back-off"""
        self._failures: dict[K, tuple[int, float]] = {}
        """How often keys have failed in a row, and until when that is remembered; the oldest first"""
        self._backing_off: set[K] = set()
        self._timers: dict[K, asyncio.TimerHandle] = {}
        self._at_once, self._workers = at_once, 0
        self._short_of_workers = asyncio.Event()

    def add(self, key: K, *, mended: bool = False) -> None:
        """Queue a key to be handled soon; a key that is queued already is not queued twice.

        mended: what made it fail may be gone, so that even a patient worker does not wait for the end of its back-off.
        """
        if key in self._running:
            self._again[key] = mended or self._again.get(key, False)
            return
        if self._patient and not mended and key in self._backing_off:
            return
        self._backing_off.discard(key)
        timer = self._timers.pop(key, None)
        if timer is not None:
            timer.cancel()
        if key not in self._queued:
            self._queued.add(key)
            self._queue.append(key)
            self._short_of_workers.set()

    async def run(self) -> None:
        """Handle keys until cancelled. Workers exist only while there is work: an agent's idle ones would take half a megabyte."""
        self._workers = 0
        try:
            async with asyncio.TaskGroup() as tasks:
                while True:
                    for _ in range(min(len(self._queue), self._at_once - self._workers)):
                        self._workers += 1
                        tasks.create_task(self._work())
                    self._short_of_workers.clear()
                    await self._short_of_workers.wait()
        finally:
            for timer in self._timers.values():
                timer.cancel()

    async def _work(self) -> None:
        while self._queue:
            await self._process(self._queue.popleft())
        self._workers -= 1

    async def _process(self, key: K) -> None:
        self._queued.discard(key)
        self._running.add(key)
        delay, failed = await self._attempt(key)
        self._running.discard(key)
        again = self._again.pop(key, None)
        if again is not None and (again or not (failed and self._patient)):
            self.add(key, mended=True)
        elif delay is not None:
            if failed:
                self._backing_off.add(key)
            self._timers[key] = asyncio.get_running_loop().call_later(delay, partial(self.add, key, mended=True))

    async def _attempt(self, key: K) -> tuple[float | None, bool]:
        try:
            delay = await self._handle(key)
        except Exception as error:
            retry = self._back_off(key, self._most(error))
            log.warning("work item failed, retrying", worker=self._name, key=key, error=f"{type(error).__name__}: {error}", retry=retry)
            return retry, True
        if not self._patient:
            self._failures.pop(key, None)
        return delay, False

    def _back_off(self, key: K, most: float) -> float:
        """Return the back-off of a key that has failed."""
        now = asyncio.get_running_loop().time()
        while self._failures and (oldest := next(iter(self._failures))) != key and self._failures[oldest][1] < now:
            del self._failures[oldest]
        failures, remembered = self._failures.pop(key, (0, now))
        failures = failures + 1 if remembered >= now else 1
        delay = Backoff(INITIAL_BACKOFF, most).delay(failures)
        self._failures[key] = (failures, now + delay + most)
        return delay
