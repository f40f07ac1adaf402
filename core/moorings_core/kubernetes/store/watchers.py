"""Watchers of a store: each has a queue of committed batches; one that does not keep up is disconnected, not waited for."""

import asyncio
from collections.abc import Sequence

from moorings_core.ports.store import Batches, Operation, PutRecord, StoreEvent

MAX_BACKLOG = 100_000


class Watchers:
    """Sends committed events to the watchers of a prefix."""

    def __init__(self) -> None:
        self._queues: dict[asyncio.Queue[Sequence[StoreEvent] | None], str] = {}
        self.closed = False

    def publish(self, events: Sequence[StoreEvent]) -> None:
        """Send a batch, in order of revision."""
        for queue, prefix in list(self._queues.items()):
            wanted = events if not prefix else [e for e in events if e.key.startswith(prefix)]
            if queue.qsize() > MAX_BACKLOG:
                del self._queues[queue]
                queue.put_nowait(None)
            elif wanted:
                queue.put_nowait(wanted)

    async def watch(self, prefix: str, missed: Sequence[StoreEvent]) -> Batches:
        """Yield what was missed, then every batch from now on, until the last one before the store closed."""
        queue: asyncio.Queue[Sequence[StoreEvent] | None] = asyncio.Queue()
        if self.closed:
            queue.put_nowait(None)
        self._queues[queue] = prefix
        try:
            if missed:
                yield missed
            while (batch := await queue.get()) is not None:
                yield batch
        finally:
            self._queues.pop(queue, None)

    def close(self) -> None:
        """End all watches."""
        self.closed = True
        for queue in self._queues:
            queue.put_nowait(None)


def event_of(operation: Operation, revision: int) -> StoreEvent:
    """Return the event that watchers receive for an operation."""
    if isinstance(operation, PutRecord):
        return StoreEvent(operation.key, operation.value, revision, operation.content)
    return StoreEvent(operation.key, None, revision)
