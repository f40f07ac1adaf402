"""Resumable etcd watch of all objects: it survives etcd's restarts, lost connections and leader changes."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing, suppress
from typing import Any

import grpc
from aetcd import rpc

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.ports.store import Batches, Compacted, StoreEvent

from .client import HAS_LEADER, EtcdClient
from .member_health import is_cancelling
from .revisions import RevisionMapping
from .versions import answers_reliably

log = get_logger(__name__)
PAUSE = 0.05
LONGEST_PAUSE = 2.0
OPEN_SECONDS = 10.0


class EtcdWatch:
    """One watch of etcd's events under a prefix."""

    def __init__(self, members: EtcdClient, prefix: str, numbers: RevisionMapping) -> None:
        self._members, self._prefix, self._numbers = members, prefix, numbers
        self._call: Any = None
        self._reliable = False
        """Whether the member that serves the watch answers progress requests only after all events"""
        self._closed = asyncio.Event()

    def close(self) -> None:
        """End the iteration."""
        self._closed.set()
        if self._call is not None:
            self._call.cancel()

    async def ask_progress(self) -> bool:
        """Request a progress notification, for revisions without an event of ours; return False where it would not be reliable."""
        if not self._reliable:
            return False
        try:
            await self._call.write(rpc.WatchRequest(progress_request=rpc.WatchProgressRequest()))
        except (grpc.aio.AioRpcError, asyncio.InvalidStateError):
            log.debug("progress request failed: the watch is reconnecting")
        return True

    async def events(self, within: str, after: int) -> Batches:
        """Yield changes under `within` past a revision, whole transactions at a time. Raises Compacted.

        An event with an empty key says only that there is nothing else up to its revision.
        """
        pause = PAUSE
        while not self._closed.is_set():
            try:
                async with aclosing(self._stream(after)) as answers:
                    async for answer in answers:
                        pause = PAUSE
                        if batch := self._batch(answer, after):
                            after = batch[-1].revision
                            if wanted := [event for event in batch if not event.key or event.key.startswith(within)]:
                                yield wanted
            except grpc.aio.AioRpcError as error:
                if self._closed.is_set():
                    return
                log.warning("etcd watch failed, retrying", error=error.details(), retry=pause)
            except asyncio.CancelledError:
                if self._closed.is_set():  # grpc ends a call that was cancelled here with the same error
                    return
                if is_cancelling():
                    raise
                log.warning("etcd member of the watch does not answer, retrying", retry=pause)
            await asyncio.sleep(pause)
            pause = Backoff(PAUSE, LONGEST_PAUSE).after(pause)

    async def _stream(self, after: int) -> AsyncGenerator[Any]:
        """Yield etcd's watch responses for all objects: in a part of a transaction the places of its deletes are unknown."""
        create = rpc.WatchCreateRequest(start_revision=max(self._numbers.to_etcd_revision(after), self._numbers.first))
        create.key = key_range(self._prefix)[0]
        create.range_end = progress_key(self._prefix) + b"\0"
        endpoint, channel = self._members.open_watch_channel()
        self._call = rpc.WatchStub(channel).Watch(metadata=HAS_LEADER)
        try:
            with self._members.health.cancelling(endpoint, self._call):
                if not await self._written(rpc.WatchRequest(create_request=create)):
                    return
                while (answer := await self._call.read()) is not grpc.aio.EOF:
                    if answer.compact_revision:
                        raise Compacted(after, self._numbers.to_port_revision(answer.compact_revision))
                    if answer.canceled:
                        log.warning("etcd cancelled a watch", reason=answer.cancel_reason)
                        return
                    if answer.created:  # a member that is upgraded ends the watch: the next one is asked again
                        self._reliable = await answers_reliably(channel)
                    yield answer
        finally:
            self._reliable = False
            self._call.cancel()
            await channel.close()

    async def _written(self, request: Any) -> bool:
        """Send the first request of a call; return whether that was done before the follower was closed, and in time.

        A write to a call that is cancelled before its headers were sent would wait without end (grpc.aio, _call.py, `_metadata_sent`).
        """
        writing, closed = asyncio.ensure_future(self._call.write(request)), asyncio.ensure_future(self._closed.wait())
        try:
            await asyncio.wait([writing, closed], timeout=OPEN_SECONDS, return_when=asyncio.FIRST_COMPLETED)
            if writing.done():
                with suppress(asyncio.InvalidStateError):  # the call has ended: to read from it says why
                    writing.result()
            return bool(writing.done())
        finally:
            writing.cancel()
            closed.cancel()

    def _batch(self, answer: Any, after: int) -> Sequence[StoreEvent]:
        if not answer.events:
            newest = self._numbers.last(answer.header.revision)
            return [StoreEvent("", None, newest)] if self._reliable and not answer.created and newest > after else ()
        return [event for event in self._events(answer.events) if event.revision > after]

    def _events(self, events: Sequence[Any]) -> Sequence[StoreEvent]:
        found: list[StoreEvent] = []
        revision, place, skip, marked = 0, -1, len(self._prefix), progress_key(self._prefix)
        for event in events:
            if event.kv.key == marked:
                found.append(StoreEvent("", None, self._numbers.last(event.kv.mod_revision)))
                continue
            key, changed = event.kv.key.decode()[skip:], event.kv.mod_revision
            if changed != revision:
                revision, place = changed, -1
            if event.type == rpc.Event.DELETE:
                place += 1
                found.append(StoreEvent(key, None, self._numbers.to_port_revision(revision, place)))
            else:
                value, number = self._numbers.stored(event.kv.value, revision)
                place = number - self._numbers.to_port_revision(revision)
                found.append(StoreEvent(key, value, number))
        return found


def key_range(prefix: str) -> tuple[bytes, bytes]:
    """Return the first key under a prefix, and the first that is past them all."""
    key = prefix.encode()
    return key, key[:-1] + bytes([key[-1] + 1])


def progress_key(prefix: str) -> bytes:
    """Return the key right after those under a prefix: a write to it shows a watch its progress, and is in no list."""
    return key_range(prefix)[1]
