"""The store port on etcd. Source: etcd.io/docs/v3.4/learning/api, api_guarantees."""

from __future__ import annotations

import asyncio
import builtins
from collections.abc import Mapping, Sequence
from contextlib import aclosing
from pathlib import Path
from typing import Any

import grpc
import orjson
from aetcd import rpc

from moorings_core.base import release
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.ports.store import (
    Batches,
    Compacted,
    Operation,
    Page,
    Record,
    Store,
    StoreContext,
    StoreEvent,
    StoreUnavailable,
    UnfinishedCopy,
    ValueTooLarge,
)

from .bulk_copy import COPYING, BulkCopy, revision_mapping_note
from .client import EtcdClient
from .connection import ConnectionSettings, parse_settings
from .group_commit import GroupCommitter, failure_of
from .member_health import is_cancelling
from .revisions import RevisionMapping
from .transactions import commit_of
from .watch import EtcdWatch, key_range, progress_key

# Records asked for at a time: as many as make a message of some MB, which holds up the event loop for milliseconds only
PAGE_FIRST = 1000
PAGE_MOST = 5000
PAGE_BYTES = 8 << 20

# Seconds that the watch may lag behind a revision before progress is requested, and the longest pause between requests
PROGRESS_AFTER = 0.02
PROGRESS_AGAIN = 1.0

log = get_logger(__name__)


async def create(context: StoreContext, parameters: Mapping[str, Any]) -> EtcdStore:
    """Connect to the etcd that parameters name. Raises InvalidEtcdParameters, StoreUnavailable."""
    return await EtcdStore.open(context.directory, parameters)


def check(parameters: Mapping[str, Any]) -> None:
    """Raise InvalidEtcdParameters when they don't fit; whether etcd is there only the server can find out."""
    parse_settings(parameters)


class EtcdStore(Store):
    """A store on an etcd that others may use, too: under other prefixes, or as further API servers of this cluster."""

    shared = durable = True

    def __init__(self, place: ConnectionSettings) -> None:
        self._place, self._members = place, EtcdClient(place)
        self._prefix, self._meta = f"{place.prefix}objects/", f"{place.prefix}numbering"
        self._copy = BulkCopy(self._ask, self._prefix, self._meta, revision_mapping_note(RevisionMapping()))
        self._sender = GroupCommitter(self._members, self._prefix, place.transaction)
        self._followers: set[EtcdWatch] = set()
        self._sought = 0
        self._seeking: asyncio.Task[None] | None = None
        self._copied: dict[str, tuple[int, int]] = {}
        self._newest = 0
        self._problem = ""
        self._closed = False
        self.most = place.transaction

    @classmethod
    async def open(cls, directory: Path, parameters: Mapping[str, Any]) -> EtcdStore:
        """Connect to the etcd that parameters name; directory is not used. Raises InvalidEtcdParameters, StoreUnavailable."""
        store = cls(await asyncio.to_thread(parse_settings, parameters))
        try:
            await store._begin()
        except BaseException:
            await store.close()
            raise
        return store

    async def _begin(self) -> None:
        create = rpc.TxnRequest()
        compare = create.compare.add(key=self._meta.encode(), target=rpc.Compare.VERSION, result=rpc.Compare.EQUAL)
        compare.version = 0
        create.success.add().request_put.key = self._meta.encode()
        create.success[0].request_put.value = revision_mapping_note(RevisionMapping())
        create.failure.add().request_range.key = self._meta.encode()
        key = f"{self._place.prefix}format"
        create.success.add(request_put=rpc.PutRequest(key=key.encode(), value=b"%d" % release.FORMATS["etcd"]))
        create.failure.add().request_range.key = key.encode()
        await self._members.start()
        answer = await self._ask("Txn", create)
        if not answer.succeeded:
            for stored in answer.responses[1].response_range.kvs:
                release.require_format("etcd", stored.value.decode(errors="replace"), f"etcd's key {key}")
            known = answer.responses[0].response_range.kvs[0].value
            self._copy = BulkCopy(self._ask, self._prefix, self._meta, known)
            found = orjson.loads(known)
            if found.pop(COPYING, False):
                where = self._meta.rpartition("/")[0]
                raise UnfinishedCopy(f"etcd holds an unfinished copy under {where}: swap or restore again", self._discard_copy)
            self._sender.numbers = RevisionMapping(**found)
        self._newest = self.numbers.last(answer.header.revision)

    async def _discard_copy(self) -> None:
        """Empty the prefix for another copy; called when this store was not opened."""
        self._members = EtcdClient(self._place)
        try:
            await self._copy.discard()
        finally:
            await self._members.close()

    @property
    def numbers(self) -> RevisionMapping:
        """How revisions map to etcd's."""
        return self._sender.numbers

    @property
    def revision(self) -> int:  # type: ignore[override]
        """The newest revision that the watch has delivered."""
        return self._newest

    @property
    def problem(self) -> str:  # type: ignore[override]
        """Why etcd refused the newest request of its kind, "" when it answered."""
        return self._members.health.problem or self._sender.problem or self._problem

    async def latest(self) -> int:
        """Return etcd's newest revision, by a linearizable read. Raises StoreUnavailable."""
        answer = await self._ask("Range", rpc.RangeRequest(key=self._meta.encode(), keys_only=True))
        newest = self.numbers.to_port_revision(answer.header.revision)
        if newest > self._newest:
            self._sought = max(self._sought, newest)
            if self._seeking is None or self._seeking.done():
                self._seeking = asyncio.create_task(self._seek())
        return newest

    async def _seek(self) -> None:
        """Bring the watches to a requested revision, which may hold nothing of ours: then no event would show that they are there."""
        pause = PROGRESS_AFTER
        while self._followers and not self._closed:
            before = self._newest
            await asyncio.sleep(pause)
            if self._newest >= self._sought:
                return
            if not all([await follower.ask_progress() for follower in list(self._followers)]):
                await self._write_mark()
            pause = PROGRESS_AFTER if self._newest > before else Backoff(PROGRESS_AFTER, PROGRESS_AGAIN).after(pause)

    async def _write_mark(self) -> None:
        """Write a key that every watch sees: its event comes after all others, on every version of etcd."""
        try:
            await self._ask("Put", rpc.PutRequest(key=progress_key(self._prefix)))
        except StoreUnavailable as error:
            log.warning("bringing the watch to the newest revision failed", error=str(error))

    async def get(self, key: str) -> Record | None:
        """Return a record, or None. Raises StoreUnavailable."""
        answer = await self._ask("Range", rpc.RangeRequest(key=(self._prefix + key).encode()))
        return self._record(answer.kvs[0]) if answer.kvs else None

    async def list(self, prefix: str, *, at: int = 0, limit: int = 0, after: str = "") -> Page:
        """Return records in key order. Raises Compacted, StoreUnavailable."""
        start, end = key_range(self._prefix + prefix)
        if after:
            start = max(start, (self._prefix + after).encode() + b"\0")
        revision = self.numbers.to_etcd_revision(at) if at else 0
        if at and revision < self.numbers.first:
            raise Compacted(at, self.numbers.to_port_revision(self.numbers.first))
        found: builtins.list[Record] = []
        page = PAGE_FIRST
        while True:
            size = min(page, limit - len(found)) if limit else page
            answer = await self._range(at, rpc.RangeRequest(key=start, range_end=end, revision=revision, limit=size))
            revision = revision or answer.header.revision
            found += map(self._record, answer.kvs)
            if not answer.more or len(found) == limit:
                remaining = answer.count - len(answer.kvs)
                return Page(found, at or self.numbers.last(revision), remaining > 0, remaining)
            start = answer.kvs[-1].key + b"\0"
            page = min(PAGE_MOST, max(1, PAGE_BYTES * size // sum(len(kv.value) for kv in answer.kvs)))

    async def _range(self, at: int, request: Any) -> Any:
        try:
            return await self._ask("Range", request)
        except StoreUnavailable as error:
            cause = error.__cause__
            if isinstance(cause, grpc.aio.AioRpcError) and cause.code() == grpc.StatusCode.OUT_OF_RANGE:
                raise Compacted(at, self.numbers.to_port_revision(self.numbers.first)) from error
            raise

    def _record(self, found: Any) -> Record:
        value, revision = self.numbers.stored(found.value, found.mod_revision)
        key = found.key.decode()[len(self._prefix) :]
        if self.numbers.to_etcd_revision(revision) < self.numbers.first:
            self._copied[key] = (revision, found.mod_revision)
        return Record(key, value, revision)

    async def commit(self, operations: Sequence[Operation]) -> Sequence[int]:
        """Write all or nothing, durably. Raises PreconditionFailed, StoreUnavailable."""
        if self._closed:
            raise StoreUnavailable("the store is closed")
        if not operations:
            return []
        revisions = await self._sender.commit(commit_of(operations, self.numbers, self._copied))
        self._newest = max(self._newest, *revisions)
        return revisions

    async def watch(self, prefix: str, after: int) -> Batches:
        """Yield changes after a revision. Raises Compacted."""
        if self._closed:
            return
        if self.numbers.first > 1 and after < self.numbers.to_port_revision(self.numbers.first) - 1:
            raise Compacted(after, self.numbers.to_port_revision(self.numbers.first))
        follower = EtcdWatch(self._members, self._prefix, self.numbers)
        self._followers.add(follower)
        try:
            async with aclosing(follower.events(prefix, after)) as events:
                async for batch in events:
                    self._newest = max(self._newest, batch[-1].revision)
                    yield batch
        finally:
            self._followers.discard(follower)

    async def compact(self, revision: int) -> None:
        """Forget the history before revision; another server may have done so already. Raises StoreUnavailable."""
        try:
            await self._ask("Compact", rpc.CompactionRequest(revision=self.numbers.to_etcd_revision(revision)))
        except StoreUnavailable as error:
            cause = error.__cause__
            if not isinstance(cause, grpc.aio.AioRpcError) or cause.code() != grpc.StatusCode.OUT_OF_RANGE:
                raise

    async def receive(self, changes: Sequence[StoreEvent]) -> None:
        """Take in changes of another store with their revisions. Raises StoreUnavailable."""
        await self._copy.take(changes, self.most)

    async def continue_from(self, revision: int) -> None:
        """End a copy: etcd's next revision is the first that is this store's own."""
        self._sender.numbers = await self._copy.end(revision)
        self._newest = revision
        await self.list("")  # what was copied has to be known by its old revision

    async def close(self) -> None:
        """Finish what is under way, end watches, close the connection."""
        self._closed = True
        for follower in list(self._followers):
            follower.close()
        if self._seeking is not None:
            self._seeking.cancel()
        await self._sender.close()
        await self._members.close()

    async def _ask(self, call: str, request: Any) -> Any:
        """Send a request to etcd. Raises StoreUnavailable."""
        try:
            answer = await self._members.request(call, request)
        except grpc.aio.AioRpcError as error:
            failure = failure_of(error)
            if error.code() != grpc.StatusCode.OUT_OF_RANGE and not isinstance(failure, ValueTooLarge):
                self._problem = str(failure)
            raise failure from error
        except asyncio.CancelledError as error:  # a channel that is closed cancels its calls: that must not cancel the caller
            if not self._closed or is_cancelling():
                raise
            raise StoreUnavailable("the store is closed") from error
        self._problem = ""
        return answer
