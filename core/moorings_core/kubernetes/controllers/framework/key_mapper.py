"""Turns the changes of one watched collection into work keys: on the event loop, or in the worker thread where that reads too much."""

import asyncio
from collections import deque
from collections.abc import Mapping, Sequence

from moorings_core.base.log import get_logger
from moorings_core.client.large_objects import run_in_worker_thread
from moorings_core.ports.objects import Object, Resource

from .cache import Cache, View
from .intents import Watch, WorkKey
from .offload import Locks, ReadsLargeObject
from .workqueue import WorkQueue

log = get_logger(__name__)
CHANGES_A_TURN = 1000
Change = tuple[Object | None, Object | None]


class KeyMapper:
    """A change on which the mapping fails is logged, and costs only its own keys."""

    def __init__(self, watch: Watch, caches: Mapping[Resource, Cache], queue: WorkQueue, controller: str) -> None:
        self._keys, self._caches, self._queue, self._controller = watch.keys, caches, queue, controller
        self._cache, self._locks = caches[watch.resource], Locks()
        self._view = View(caches, on_loop=True, locks=self._locks)
        self._waiting: deque[Change] = deque()
        self._task: asyncio.Task[None] | None = None

    def changed(self, old: Object | None, new: Object | None) -> None:
        """The cache's handler."""
        try:
            if self._cache.large and self._cache.is_large(new if new is not None else old):
                raise ReadsLargeObject
            for key in self._keys(self._view, old, new):
                self._queue.add(key)
        except ReadsLargeObject:
            self._waiting.append((old, new))
            if self._task is None or self._task.done():
                self._task = asyncio.get_running_loop().create_task(self._map_waiting())
        except Exception:
            log.exception("event handler failed", controller=self._controller)
        finally:
            if self._locks.held:
                self._locks.release()

    async def _map_waiting(self) -> None:
        while self._waiting:
            changes = [self._waiting.popleft() for _ in range(min(len(self._waiting), CHANGES_A_TURN))]
            for key in await run_in_worker_thread(self._map, changes):
                self._queue.add(key)

    def _map(self, changes: Sequence[Change]) -> dict[WorkKey, None]:
        keys: dict[WorkKey, None] = {}
        for old, new in changes:
            try:
                with Locks() as locks:
                    keys |= dict.fromkeys(self._keys(View(self._caches, locks=locks), old, new))
            except Exception:
                log.exception("event handler failed", controller=self._controller)
        return keys
