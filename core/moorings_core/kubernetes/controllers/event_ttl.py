"""Deletes Events an hour after their last write, and the oldest earlier where there are too many: a server has all of them in memory.

Upstream has etcd do the first, by leases. Source: kube-apiserver --event-ttl.
"""

import asyncio
import itertools
import time
from collections import OrderedDict
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime

from moorings_core.base.limits import MAX_EVENTS
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.informer import Informer
from moorings_core.client.resources import EVENTS
from moorings_core.ports.client import Client, Delete
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import Key, Object, key_of, resource_version_of

log = get_logger(__name__)
TTL_SECONDS = 3600.0
PERIOD = 1.0
BATCH = 100


class EventTtl:
    """Runs beside the controllers."""

    def __init__(self, client: Client, clock: Callable[[], float] = time.time) -> None:
        self._client, self._clock, self._failed = client, clock, RepeatFilter(log.warning)
        self._written: OrderedDict[Key, tuple[float, str]] = OrderedDict()
        """When each was written, and its version; the oldest first"""

    async def run(self) -> None:
        """Delete until cancelled."""
        events = Informer(self._client, EVENTS, transform=_trimmed, packed=True)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(events.run())
            await events.synced(timeout=TTL_SECONDS)
            now = self._clock()
            found = ((key, (min(event["written"], now), resource_version_of(event))) for key, event in events.items.items())
            self._written = OrderedDict(sorted(found, key=lambda item: item[1]))
            events.on_change(self._changed, known=False)
            while True:
                await asyncio.sleep(0 if await self._delete_some() == BATCH else PERIOD)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        self._written.pop(key_of(new or old or {}), None)
        if new is not None:
            self._written[key_of(new)] = self._clock(), resource_version_of(new)

    async def _delete_some(self) -> int:
        """Delete one batch, and return how many left the queue."""
        due = self._due()
        if not due:
            return 0
        answers = await self._client.commit([Delete(EVENTS, key.namespace, key.name, version=version) for key, version in due])
        failures = 0
        for (key, version), answer in zip(due, answers, strict=True):
            self._dequeue(key, version)
            if isinstance(answer, ApiError) and not isinstance(answer, Conflict | NotFound):
                self._retry_later(key, version, answer)
                failures += 1
        return len(due) - failures

    def _due(self) -> list[tuple[Key, str]]:
        """Return key and version of the oldest that have expired or are too many, one batch at most."""
        surplus, before = len(self._written) - MAX_EVENTS, self._clock() - TTL_SECONDS
        oldest = enumerate(itertools.islice(self._written.items(), BATCH))
        return [(key, version) for place, (key, (written, version)) in oldest if place < surplus or written < before]

    def _dequeue(self, key: Key, version: str) -> None:
        """One that was written again meanwhile keeps its new place."""
        if key in self._written and self._written[key][1] == version:
            del self._written[key]

    def _retry_later(self, key: Key, version: str, error: ApiError) -> None:
        """At the end of the queue, so that one that a webhook protects does not block the others."""
        self._failed("deleting an expired Event failed", error=str(error))
        self._written.setdefault(key, (self._clock(), version))


def _trimmed(event: Object) -> Object:
    """Return the little that is read here: with whole Events, those that the API server has packed would stay decoded."""
    metadata = {name: event["metadata"][name] for name in ("namespace", "name", "resourceVersion")}
    return {"metadata": metadata, "written": _last_written(event)}


def _last_written(event: Object) -> float:
    """Return what an Event itself says of that: the server was not there to see it."""
    found = [0.0]
    for text in (
        event["metadata"].get("creationTimestamp"),
        event.get("lastTimestamp"),
        (event.get("series") or {}).get("lastObservedTime"),
    ):
        with suppress(ValueError):
            found.append(datetime.fromisoformat(str(text)).timestamp())
    return max(found)
