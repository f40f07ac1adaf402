"""Calls that take long, in order: one at a time for a disk, each to its end, whoever still waits for it.

A caller that has given up tries again, and joins the call that is under way, or keeps its place in the queue. If its second call were one
of its own, the first could take effect after what was asked for later: a disk would be attached again after it was detached.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, TypeVar
from weakref import WeakValueDictionary

from moorings_core.base.log import get_logger
from moorings_core.base.threads import in_thread
from moorings_core.ports import disks
from moorings_core.ports.disks import DiskError
from moorings_csi.errors import (
    FailedPrecondition,
    InvalidRequest,
    NameTaken,
    NoSuchVolume,
    OperationPending,
    PoolFull,
    StaleToken,
    StorageError,
    Unavailable,
)

log = get_logger(__name__)
T = TypeVar("T")
AT_ONCE = 256
"""Threads that wait for a cloud at the same time: the disks of several machines"""
KINDS: Mapping[type[disks.DiskError], type[StorageError]] = {
    disks.DiskNotFound: NoSuchVolume,
    disks.DiskExists: NameTaken,
    disks.DiskInUse: FailedPrecondition,
    disks.DiskRefused: InvalidRequest,
    disks.DiskQuota: PoolFull,
    disks.ListingExpired: StaleToken,
}


@dataclass(eq=False, slots=True)
class _Operation:
    wanted: object
    is_replaced: bool = False
    task: asyncio.Task[Any] = field(init=False)


class Operations:
    """The calls of one driver."""

    def __init__(self) -> None:
        self._latest: dict[str, _Operation] = {}
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._threads = asyncio.Semaphore(AT_ONCE)

    async def run(self, topic: str, wanted: object, work: Callable[[], T], turn: str = "") -> T:
        """Return what `work` returns, from a thread. Raises StorageError.

        topic: what the call decides on, as where a disk is attached. A call that wants the same as the latest one joins it. One that wants
        something else comes after it, and in its place where it has not begun: then that one raises OperationPending.
        turn: calls with the same one take turns; "": those on one topic.
        """
        known = self._latest.get(topic)
        if known is None or known.wanted != wanted:
            if known is not None:
                known.is_replaced = True
            known = self._latest[topic] = _Operation(wanted)
            known.task = asyncio.create_task(self._in_turn(known, topic, work, turn or topic))
            known.task.add_done_callback(lambda task, operation=known: self._ended(topic, operation))  # type: ignore[misc]
        found: T = await asyncio.shield(known.task)
        return found

    async def _in_turn(self, operation: _Operation, topic: str, work: Callable[[], T], turn: str) -> T:
        lock = self._locks.setdefault(turn, asyncio.Lock())
        async with lock, self._threads:
            if operation.is_replaced:
                raise OperationPending(f"{topic}: superseded by a later call")
            return await storage_call(work)

    def _ended(self, topic: str, operation: _Operation) -> None:
        if self._latest.get(topic) is operation:
            del self._latest[topic]
        if not operation.task.cancelled() and (error := operation.task.exception()) is not None:
            log.info("operation failed", topic=topic, error=str(error))  # its caller may have gone


async def storage_call(work: Callable[[], T]) -> T:
    """Return what a blocking function returns, from a thread of its own. Raises StorageError, also in place of a DiskError."""
    try:
        return await in_thread(work)
    except DiskError as error:
        raise translated(error) from error


def translated(error: disks.DiskError) -> StorageError:
    """Return a cloud's error as the CSI specification has it; one of no known kind may have had an effect, and is tried again."""
    kind = next((KINDS[each] for each in type(error).__mro__ if each in KINDS), Unavailable)
    return kind(str(error))
