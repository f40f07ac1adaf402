"""The work queue of keys: deduplicated, one worker per key, rate-limited retries, fair between namespaces."""

import asyncio
import heapq
from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence

from moorings_core.base.backoff import Backoff
from moorings_core.base.monitoring.metrics import HistogramFamily, Metric

from .intents import WorkKey

BACKOFF_FIRST = 0.005
BACKOFF_MOST = 60.0
# A key that is charged has so many turns at once, then one in so many seconds
PACE = 0.1
BURST = 20

WAIT_SECONDS = (0.001, 0.01, 0.1, 1, 10)


class WorkQueue:
    """Single-threaded; `clock` is in seconds and monotonic. `take` hands keys out, `done` takes them back."""

    def __init__(self, clock: Callable[[], float], name: str = "") -> None:
        self._clock = clock
        self._name = name
        self._adds = 0
        self._retries = 0
        self._waits = HistogramFamily("workqueue_queue_duration_seconds", "How long keys wait for a controller", WAIT_SECONDS, ("name",))
        self._ready: OrderedDict[str, OrderedDict[WorkKey, float]] = OrderedDict()
        """By namespace, with the time at which each key was added"""
        self._working: set[WorkKey] = set()
        self._again: set[WorkKey] = set()
        self._failures: dict[WorkKey, int] = {}
        self._due: dict[WorkKey, float] = {}
        self._heap: list[tuple[float, WorkKey]] = []
        self._paid: OrderedDict[WorkKey, float] = OrderedDict()
        """When all turns of a key will be paid off; the key that was charged last is last"""
        self._wake = asyncio.Event()

    def __len__(self) -> int:
        return sum(len(keys) for keys in self._ready.values())

    def add(self, key: WorkKey) -> None:
        """Ask for a key to be worked on now; one being worked on gets another turn afterwards."""
        if key in self._paid and key not in self._working and (wait := self._paid[key] - PACE * BURST - self._clock()) > 0:
            self.add_after(key, wait)
            return
        self._due.pop(key, None)
        if key in self._working:
            self._again.add(key)
            return
        keys = self._ready.setdefault(key[0], OrderedDict())
        if key not in keys:
            keys[key] = self._clock()
            self._adds += 1
        self._wake.set()

    def add_after(self, key: WorkKey, seconds: float) -> None:
        """Ask for a key to be worked on later; the earliest of several times counts."""
        if seconds <= 0:
            self.add(key)
            return
        due = self._clock() + seconds
        if key in self._ready.get(key[0], ()) or self._due.get(key, due + 1) <= due:
            return
        self._due[key] = due
        heapq.heappush(self._heap, (due, key))
        self._wake.set()

    def retry(self, key: WorkKey) -> float:
        """Ask again after a failure, doubling the delay each time; return the delay in seconds."""
        self._retries += 1
        failures = self._failures[key] = self._failures.get(key, 0) + 1
        delay = Backoff(BACKOFF_FIRST, BACKOFF_MOST).delay(failures)
        self.add_after(key, delay)
        return delay

    def forget(self, key: WorkKey) -> None:
        """A key was worked on with success: its next failure is its first."""
        self._failures.pop(key, None)

    def charge(self, key: WorkKey) -> None:
        """Count a turn against a key's rate limit."""
        now = self._clock()
        self._paid[key] = max(self._paid.pop(key, now), now) + PACE
        while next(iter(self._paid.values())) <= now:
            self._paid.popitem(last=False)

    def take(self, most: int) -> Sequence[WorkKey]:
        """Return up to `most` keys, one of each namespace in turn; they are ours until `done`."""
        self._ripen()
        taken: list[WorkKey] = []
        while self._ready and len(taken) < most:
            group, keys = self._ready.popitem(last=False)
            key, added = keys.popitem(last=False)
            self._waits.observe(self._clock() - added, self._name)
            if keys:
                self._ready[group] = keys
            taken.append(key)
        self._working.update(taken)
        return taken

    def done(self, key: WorkKey) -> None:
        """Give a key back."""
        self._working.discard(key)
        if key in self._again:
            self._again.discard(key)
            self.add(key)

    async def wait(self) -> None:
        """Return when there is something to take."""
        while True:
            self._ripen()
            if self._ready:
                return
            self._wake.clear()
            timeout = self._heap[0][0] - self._clock() if self._heap else None
            try:
                async with asyncio.timeout(None if timeout is None else max(timeout, 0.001)):
                    await self._wake.wait()
            except TimeoutError:
                continue

    def next_due(self) -> float | None:
        """The time of the clock at which the next delayed key is due."""
        while self._heap and self._due.get(self._heap[0][1]) != self._heap[0][0]:
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else None

    def samples(self) -> Iterator[Metric]:
        """Yield its metrics. Source of the names: k8s.io/component-base, metrics/prometheus/workqueue."""
        labels = (("name", self._name),)
        yield Metric("workqueue_depth", "Keys that wait for a controller", labels, len(self), "gauge")
        yield Metric("workqueue_adds", "Keys that were queued for a controller", labels, self._adds)
        yield Metric("workqueue_retries", "Reconciles that failed and are repeated", labels, self._retries)
        yield from self._waits.samples()

    def _ripen(self) -> None:
        now = self._clock()
        while (due := self.next_due()) is not None and due <= now:
            _, key = heapq.heappop(self._heap)
            del self._due[key]
            self.add(key)
