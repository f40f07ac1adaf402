"""Bulk copy of another store's objects into etcd: bounded transactions, and a marker that it is incomplete until the end.

The note has a name of its own in each copy: every transaction expects it, so a copy ends when its place is given to another one.
"""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Any

import orjson
from aetcd import rpc

from moorings_core.ports.store import StoreEvent, StoreUnavailable, ValueTooLarge

from .group_commit import MAX_TRANSACTION_BYTES
from .revisions import RevisionMapping, with_header
from .watch import key_range, progress_key

COPYING = "copying"
Ask = Callable[[str, Any], Awaitable[Any]]


class BulkCopy:
    """One copy into the objects under prefix; note is the key that describes them, known the value it has before."""

    def __init__(self, ask: Ask, prefix: str, note: str, known: bytes) -> None:
        self._ask, self._prefix, self._note, self._known = ask, prefix, note.encode(), known
        self._unfinished = orjson.dumps({COPYING: uuid.uuid4().hex})

    async def take(self, changes: Sequence[StoreEvent], most: int) -> None:
        """Store changes with their revisions; most: operations of a transaction. Raises StoreUnavailable, ValueTooLarge."""
        for part in split_transactions(changes, most - 1):
            await self._store(part)

    async def _store(self, part: Sequence[StoreEvent]) -> None:
        """Store changes in one transaction, or in halves where this etcd takes less than others do."""
        request = self._noting(self._unfinished)
        for change in part:
            step, key = request.success.add(), (self._prefix + change.key).encode()
            if change.value is None:
                step.request_delete_range.key = key
            else:
                step.request_put.key, step.request_put.value = key, with_header(change.value, 0, change.revision)
        try:
            await self._commit(request, self._unfinished)
        except ValueTooLarge as error:
            if len(part) == 1:
                raise ValueTooLarge(f"{part[0].key} has {_size(part[0])} bytes: {error}") from error
            half = len(part) // 2
            await self._store(part[:half])
            await self._store(part[half:])

    async def end(self, revision: int) -> RevisionMapping:
        """Mark the copy as complete; return how the store's revisions continue after one of the other store."""
        answer = await self._ask("Range", rpc.RangeRequest(key=self._note))
        numbers = RevisionMapping.after(revision, answer.header.revision + 1)
        value = revision_mapping_note(numbers)
        await self._commit(self._noting(value), value)
        return numbers

    async def discard(self) -> None:
        """Remove what was copied, and the note."""
        request = self._noting(None)
        request.success.add().request_delete_range.key = key_range(self._prefix)[0]
        request.success[-1].request_delete_range.range_end = progress_key(self._prefix) + b"\0"
        await self._commit(request, b"")

    def _noting(self, value: bytes | None) -> Any:
        request = rpc.TxnRequest()
        compare = request.compare.add(key=self._note, target=rpc.Compare.VALUE, result=rpc.Compare.EQUAL)
        compare.value = self._known
        step = request.success.add()
        if value is None:
            step.request_delete_range.key = self._note
        else:
            step.request_put.key, step.request_put.value = self._note, value
        return request

    async def _commit(self, request: Any, known: bytes) -> None:
        if not (await self._ask("Txn", request)).succeeded:
            raise StoreUnavailable("the copy was aborted: another copy, or a server, has started to use the same prefix")
        self._known = known


def split_transactions(changes: Sequence[StoreEvent], most: int) -> Iterator[Sequence[StoreEvent]]:
    """Split changes into transactions: each key once, with its newest change, and no more bytes than etcd accepts.

    A change that is too large by itself comes alone. Pure.
    """
    part: dict[str, StoreEvent] = {}
    size = 0
    for change in changes:
        if part and (len(part) == most or size + _size(change) > MAX_TRANSACTION_BYTES):
            yield list(part.values())
            part, size = {}, 0
        part[change.key] = change
        size += _size(change)
    if part:
        yield list(part.values())


def revision_mapping_note(numbers: RevisionMapping) -> bytes:
    """Return the note of a complete store."""
    return orjson.dumps({"base": numbers.base, "first": numbers.first})


def _size(change: StoreEvent) -> int:
    return len(change.key) + len(change.value or b"")
