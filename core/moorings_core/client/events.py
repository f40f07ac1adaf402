"""Event recorder: writes Events about objects without ever making its caller wait.

Small form of client-go's correlator (tools/record/events_cache.go): the same event again counts up the one already written;
more than ten different messages for one reason in ten minutes are combined; events of one object are rate-limited.
Objects and messages are remembered by their hashes of 64 bits, in less than half the memory.
"""

import asyncio
import math
import time
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Literal

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.log import get_logger
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client, Create
from moorings_core.ports.errors import ApiError, Forbidden, NotFound
from moorings_core.ports.objects import Object, name_of

from .resources import EVENTS

log = get_logger(__name__)
EventType = Literal["Normal", "Warning"]
MAX_QUEUE = 20_000
# When more events than the first wait, the second number of them is written at once
BACKLOG = 100
BATCH = 20

MAX_RATE = 400
"""Events a second of a backlog: they yield to the work that they are about"""
MAX_NAME = 236
"""What is left of 253 characters for the name of the object in that of its event"""
REMEMBERED = 4096
MAX_SIMILAR = 10
SIMILAR_SECONDS = 600.0
BURST = 25
REFILL_SECONDS = 300.0


@dataclass(slots=True)
class _Series:
    """An event that has been written: its object's name and how often it was seen."""

    name: str
    count: int


@dataclass(slots=True)
class _Similar:
    """The different messages of one reason, until `end`."""

    end: float
    messages: tuple[int, ...] = ()


@dataclass(slots=True)
class _Bucket:
    """Token bucket of an object: how many events it may still have."""

    tokens: float
    at: float


@dataclass(frozen=True, slots=True)
class _Entry:
    about: Object
    type: str
    reason: str
    message: str
    when: datetime


class EventRecorder:
    """Writes Events as `component` on `host`. `run()` must be going for anything to be written."""

    def __init__(self, client: Client, component: str, host: str = "", *, clock: Callable[[], float] = time.monotonic) -> None:
        self._client, self._component, self._host, self._clock = client, component, host, clock
        self._queue: deque[_Entry] = deque()
        self._work, self._idle = asyncio.Event(), asyncio.Event()
        self._idle.set()
        self._known = BoundedCache[int, _Series](REMEMBERED)
        self._similar = BoundedCache[int, _Similar](REMEMBERED)
        self._buckets = BoundedCache[int, _Bucket](REMEMBERED)
        self._noted = BoundedCache[int, float](REMEMBERED)
        self.dropped = 0

    def event(self, obj: Object, type: EventType, reason: str, message: str, *, field_path: str = "", every: float = 0) -> None:
        """Queue an event about obj. Never blocks; when too many wait, the oldest are dropped and counted in `dropped`.

        field_path: the part of the object that it is about, as `spec.containers{main}`. every: the same event is left out for so many
        seconds: an object may have only so many, and what is tried again each second would use them up.
        """
        if every and not self._is_due(hash((str(obj["metadata"].get("uid")), field_path, reason, message)), every):
            return
        about = _reference(obj) | ({"fieldPath": field_path} if field_path else {})
        if not self._allowed(hash(_identity(about))):
            self.dropped += 1
            return
        if len(self._queue) >= MAX_QUEUE:
            self._queue.popleft()
            self.dropped += 1
        self._queue.append(_Entry(about, type, reason, message[:1024], datetime.now(UTC)))
        self._idle.clear()
        self._work.set()

    def _is_due(self, key: int, every: float) -> bool:
        now = self._clock()
        if now - self._noted.get(key, -math.inf) < every:
            return False
        self._noted[key] = now
        return True

    async def run(self) -> None:
        """Write events until cancelled."""
        while True:
            await self._work.wait()
            while self._queue:
                if len(self._queue) > BACKLOG:
                    await self._write_batch([self._queue.popleft() for _ in range(BATCH)])
                    await asyncio.sleep(BATCH / MAX_RATE)
                else:
                    await self._write(self._queue.popleft())
            self._work.clear()
            self._idle.set()

    async def flush(self, timeout: float = 2) -> None:
        """Wait until everything queued so far has been written or given up. Raises TimeoutError."""
        async with asyncio.timeout(timeout):
            await self._idle.wait()

    async def _write_batch(self, entries: Sequence[_Entry]) -> None:
        """Create the events that begin a series in one commit; the others, and those that fail, are written one by one."""
        fresh: dict[int, Create] = {}
        named = [(entry, *self._series_of(entry)) for entry in entries]
        for entry, key, message in named:
            if key not in self._known and key not in fresh:
                fresh[key] = Create(EVENTS, self._event(entry, message))
        try:
            results = dict(zip(fresh, await self._client.commit(list(fresh.values())), strict=True))
        except Exception:  # `_write` reports it
            results = {}
        for entry, key, _ in named:
            if isinstance(created := results.pop(key, None), dict):
                self._known[key] = _Series(name_of(created), 1)
            else:
                await self._write(entry)

    def _series_of(self, entry: _Entry) -> tuple[int, str]:
        """Return the key of an event's series, and its message there."""
        who = (*_identity(entry.about), entry.about.get("fieldPath", ""))
        message = self._told(who, entry)
        return hash((*who, entry.type, entry.reason, message)), message

    async def _write(self, entry: _Entry) -> None:
        key, message = self._series_of(entry)
        try:
            series = self._known.get(key)
            if series is None or not await self._count(entry, series):
                series = await self._create(entry, message)
            self._known[key] = series
        except (Forbidden, NotFound) as error:  # the namespace is going or gone
            log.debug("event rejected", object=entry.about.get("name"), reason=entry.reason, error=str(error))
        except (ApiError, OSError, TimeoutError) as error:
            log.warning("writing an event failed", object=entry.about.get("name"), reason=entry.reason, error=str(error))
        except Exception:  # text that can't be encoded, for one: the events after it are written
            log.exception("writing an event failed", object=entry.about.get("name"), reason=entry.reason)

    def _allowed(self, who: int) -> bool:
        now = self._clock()
        bucket = self._buckets.get(who) or _Bucket(BURST, now)
        bucket.tokens, bucket.at = min(BURST, bucket.tokens + (now - bucket.at) / REFILL_SECONDS), now
        self._buckets[who] = bucket
        if bucket.tokens < 1:
            return False
        bucket.tokens -= 1
        return True

    def _told(self, who: tuple[str, ...], entry: _Entry) -> str:
        key, now = hash((*who, entry.type, entry.reason)), self._clock()
        similar = self._similar.get(key)
        if similar is None or now > similar.end:
            similar = self._similar[key] = _Similar(now + SIMILAR_SECONDS)
        message = hash(entry.message)
        if message not in similar.messages and len(similar.messages) < MAX_SIMILAR:
            similar.messages += (message,)
        return entry.message if message in similar.messages else "(combined from similar events)"

    async def _count(self, entry: _Entry, series: _Series) -> bool:
        series.count += 1
        change: Object = {"count": series.count, "lastTimestamp": timestamps.stamp(entry.when), "message": entry.message}
        try:
            await self._client.patch(EVENTS, series.name, _namespace(entry.about), change)
        except NotFound:
            return False  # events are forgotten after an hour
        return True

    async def _create(self, entry: _Entry, message: str) -> _Series:
        event = self._event(entry, message)
        await self._client.create(EVENTS, event)
        return _Series(name_of(event), 1)

    def _event(self, entry: _Entry, message: str) -> Object:
        name, when = f"{entry.about['name'][:MAX_NAME].rstrip('.-')}.{time.time_ns():x}", timestamps.stamp(entry.when)
        combined = "" if message == entry.message else f"{message}: "
        return {
            "apiVersion": "v1",
            "kind": "Event",
            "metadata": {"name": name, "namespace": _namespace(entry.about)},
            "involvedObject": entry.about,
            "type": entry.type,
            "reason": entry.reason,
            "message": combined + entry.message,
            "source": {"component": self._component} | ({"host": self._host} if self._host else {}),
            "firstTimestamp": when,
            "lastTimestamp": when,
            "count": 1,
            "reportingComponent": self._component,
            "reportingInstance": self._host,
        }


def _reference(obj: Object) -> Object:
    metadata = obj.get("metadata", {})
    reference = {"kind": obj.get("kind", ""), "apiVersion": obj.get("apiVersion", ""), "name": metadata.get("name", "")}
    for source, target in (("namespace", "namespace"), ("uid", "uid"), ("resourceVersion", "resourceVersion")):
        if metadata.get(source):
            reference[target] = metadata[source]
    return reference


def _identity(about: Object) -> tuple[str, ...]:
    return about["kind"], about.get("namespace", ""), about["name"], about.get("uid", "")


def _namespace(about: Object) -> str:
    return str(about.get("namespace") or "default")
