"""Takes the objects of one kind through their lifecycle: plans a step at every change, and writes the steps that are due in batches."""

import asyncio
import heapq
import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, Protocol

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.time_slice import TimeSlice
from moorings_core.ports.client import Write
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, MooringsError, NotFound
from moorings_core.ports.objects import Key, Object, uid_of

log = get_logger(__name__)
BATCH = 500
RETRY_FIRST = 0.2
RETRY_MOST = 30.0
SUPERSEDED = (Conflict, NotFound, AlreadyExists)
"""The object has changed since the step was planned: the watch brings that change, and with it the next plan"""


class OtherWrite(NamedTuple):
    """A write of another object than the step's: no watch brings a new plan after its failure. if_exists: follows a create's conflict."""

    write: Write
    if_exists: Write | None = None


Writes = Sequence[Write | OtherWrite]


class Step(NamedTuple):
    """What happens to an object next. writes(object, Unix time) is called after `delay` seconds, with the object as it is then.

    A step that is planned again under the same name keeps its time.
    """

    name: str
    delay: float
    writes: Callable[[Object, float], Writes]


Lifecycle = Callable[[Object, float], Step | None]
"""lifecycle(object, Unix time) -> its next step; None: it stays as it is"""


class Committer(Protocol):
    """What a driver needs of a client."""

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do independent writes; each has its own result or error, in order."""


class Driver:
    """Runs a lifecycle on the objects of a cache. failed(object, reason): reports a step that can't be made."""

    def __init__(
        self, client: Committer, objects: Mapping[Key, Object], lifecycle: Lifecycle, failed: Callable[[Object, str], None]
    ) -> None:
        self._client, self._objects, self._lifecycle, self._failed = client, objects, lifecycle, failed
        self._changed: dict[Key, None] = {}
        self._waiting: dict[Key, tuple[float, str]] = {}
        """When the delayed step of an object is due, by the monotonic clock, and its name with the object's uid"""
        self._timers: list[tuple[float, Key]] = []
        self._pauses: dict[Key, float] = {}
        self._wake = asyncio.Event()

    def touch(self, key: Key) -> None:
        """Have an object's step planned again."""
        self._changed[key] = None
        self._wake.set()

    async def run(self) -> None:
        """Work until cancelled."""
        self._changed |= dict.fromkeys(self._objects)
        while True:
            await self._wait()
            keys, self._changed = list(self._changed), {}
            for start in range(0, len(keys), BATCH):
                await self._commit(await self._plan_all(keys[start : start + BATCH]))

    async def _wait(self) -> None:
        """Return when there are objects that have changed or whose time has come."""
        while True:
            await asyncio.sleep(0)
            now = time.monotonic()
            while self._timers and self._timers[0][0] <= now:
                self._changed[heapq.heappop(self._timers)[1]] = None
            if self._changed:
                return
            self._wake.clear()
            timer = asyncio.get_running_loop().call_later(self._timers[0][0] - now + 0.001, self._wake.set) if self._timers else None
            await self._wake.wait()
            if timer is not None:
                timer.cancel()

    async def _plan_all(self, keys: Sequence[Key]) -> list[tuple[Key, Writes]]:
        planned, time_slice = [], TimeSlice()
        for key in keys:
            self._changed.pop(key, None)
            if writes := self._plan(key):
                planned.append((key, writes))
            await time_slice.maybe_yield()
        return planned

    def _plan(self, key: Key) -> Writes:
        """Return the writes that are due for an object. One that the lifecycle fails on costs only itself."""
        obj, now = self._objects.get(key), time.time()
        try:
            step = None if obj is None else self._lifecycle(obj, now)
            if obj is None or step is None:
                self._waiting.pop(key, None)
                self._pauses.pop(key, None)
                return ()
            return step.writes(obj, now) if self._is_due(key, obj, step) else ()
        except MooringsError as error:
            self._retry(key, error)
        except Exception:
            log.exception("planning a simulated step failed", object=str(key))
        return ()

    def _is_due(self, key: Key, obj: Object, step: Step) -> bool:
        if step.delay > 0:
            now, name = time.monotonic(), f"{uid_of(obj)} {step.name}"
            due, known = self._waiting.get(key, (0, ""))
            if known != name:
                due = now + step.delay
                self._waiting[key] = (due, name)
                self._look_at(due, key)
            if due > now:
                return False
        self._waiting.pop(key, None)
        return True

    def _look_at(self, due: float, key: Key) -> None:
        """Set a timer. Those of objects that are gone are dropped when they are the majority, or long delays would pile up."""
        heapq.heappush(self._timers, (due, key))
        if len(self._timers) > 2 * (len(self._waiting) + len(self._pauses)) + BATCH:
            self._timers = [each for each in self._timers if each[1] in self._pauses or self._waiting.get(each[1], (0,))[0] == each[0]]
            heapq.heapify(self._timers)

    async def _commit(self, planned: Sequence[tuple[Key, Writes]]) -> None:
        """Write in rounds: the writes of one commit are independent, and those of one step are in order."""
        while planned:
            results = await self._client.commit([first.write if isinstance(first, OtherWrite) else first for _, (first, *_) in planned])
            done = zip(planned, results, strict=True)
            planned = [(key, left) for (key, writes), result in done if (left := self._remaining(key, writes, result))]

    def _remaining(self, key: Key, writes: Writes, result: Object | ApiError) -> Writes:
        """Return what is left of a step after the result of its next write."""
        first, *others = writes
        if not isinstance(result, ApiError):
            if not others:
                self._pauses.pop(key, None)
            return others
        if isinstance(first, OtherWrite) and first.if_exists and isinstance(result, AlreadyExists):
            return [OtherWrite(first.if_exists), *others]
        if isinstance(first, OtherWrite) or not isinstance(result, SUPERSEDED):
            self._retry(key, result)
        return ()

    def _retry(self, key: Key, error: MooringsError) -> None:
        if (obj := self._objects.get(key)) is not None:
            self._failed(obj, str(error))
            pause = self._pauses[key] = Backoff(RETRY_FIRST, RETRY_MOST).after(self._pauses.get(key, 0))
            self._look_at(time.monotonic() + pause, key)
