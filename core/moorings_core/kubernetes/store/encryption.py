"""Encryption at rest over any store: the values of some resources are encrypted before the store sees them.

A sealed value is MARK, the id of its key, ":", a nonce and AES-256-GCM's output; the object's place is authenticated with it, so that
no value can be moved to another object. What is not sealed is read as it is, so encryption can be switched on and off.
Source: NIST SP 800-38D.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Iterable, Sequence
from contextlib import aclosing
from dataclasses import replace

from cryptography.exceptions import InvalidTag

from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.ports.store import (
    Batches,
    Operation,
    Page,
    PreconditionFailed,
    PutRecord,
    RecentDeletions,
    Record,
    Store,
    StoreError,
    StoreEvent,
)

MARK = b"\0aes-256-gcm:1:"
NONCE_BYTES = 12
PAGE = 256


class KeyMissing(StoreError):
    """A value is encrypted with a key that is not in the keyring."""


class CorruptValue(StoreError):
    """Authentication of an encrypted value failed: it is damaged, changed, or was moved from another key."""


class EncryptedStore(Store):
    """A store whose `inner` one never sees the values of some resources. prefixes: where those are stored."""

    def __init__(self, inner: Store, keyring: Keyring, prefixes: Iterable[str]) -> None:
        self.inner, self._keyring, self._prefixes = inner, keyring, tuple(prefixes)
        self._in_flight: set[asyncio.Task[Sequence[int]]] = set()
        self._to_decrypt: set[str] = set()
        """Objects that were read encrypted, although their resource is not configured for it"""

    @property
    def shared(self) -> bool:  # type: ignore[override]
        """Whether other servers write to it, too."""
        return self.inner.shared

    @property
    def durable(self) -> bool:  # type: ignore[override]
        """Whether what was acknowledged outlives this process."""
        return self.inner.durable

    @property
    def most(self) -> int:  # type: ignore[override]
        """Operations in one commit at most."""
        return self.inner.most

    @property
    def revision(self) -> int:  # type: ignore[override]
        """The newest committed revision."""
        return self.inner.revision

    @property
    def problem(self) -> str:  # type: ignore[override]
        """Why the newest write was refused, "" when it was taken."""
        return self.inner.problem

    async def recent_deletions(self) -> RecentDeletions | None:
        """Return what was deleted lately, None if that is not known. Raises StoreUnavailable."""
        return await self.inner.recent_deletions()

    async def latest(self) -> int:
        """Return a revision that contains every write acknowledged before. Raises StoreUnavailable."""
        return await self.inner.latest()

    async def get(self, key: str) -> Record | None:
        """Return the newest record of a key, or None. Raises KeyMissing, CorruptValue."""
        record = await self.inner.get(key)
        return None if record is None else self._opened(record)

    async def list(self, prefix: str, *, at: int = 0, limit: int = 0, after: str = "") -> Page:
        """Return a page of records. Raises Compacted, KeyMissing, CorruptValue."""
        page = await self.inner.list(prefix, at=at, limit=limit, after=after)
        if not any(record.value.startswith(MARK) for record in page.records):
            return page
        return page._replace(records=[self._opened(record) for record in page.records])

    async def commit(self, operations: Sequence[Operation]) -> Sequence[int]:
        """Write all or nothing, durably, encrypted where configured. Raises PreconditionFailed, StoreUnavailable."""
        prefixes = self._prefixes
        if not prefixes or not any(operation.key.startswith(prefixes) for operation in operations):
            return await self.inner.commit(operations)
        # A store finishes a write whose caller is cancelled, so `rewrite` has to wait for that one, too.
        writing = asyncio.create_task(self.inner.commit([self._sealed(operation) for operation in operations]))
        self._in_flight.add(writing)
        writing.add_done_callback(self._finished)
        return await asyncio.shield(writing)

    def _finished(self, writing: asyncio.Task[Sequence[int]]) -> None:
        self._in_flight.discard(writing)
        if not writing.cancelled():
            writing.exception()  # or asyncio logs the conflict of a cancelled caller as never retrieved

    async def watch(self, prefix: str, after: int) -> Batches:
        """Yield changes. Raises Compacted, KeyMissing, CorruptValue."""
        async with aclosing(self.inner.watch(prefix, after)) as batches:
            async for batch in batches:
                if any(_is_sealed(event.value) for event in batch):
                    yield [self._opened_event(event) for event in batch]
                else:
                    yield batch

    async def compact(self, revision: int) -> None:
        """Forget the history before revision."""
        await self.inner.compact(revision)

    async def receive(self, changes: Sequence[StoreEvent]) -> None:
        """Take in changes of another store, encrypted where configured. Raises StoreUnavailable."""
        await self.inner.receive([self._sealed_event(change) for change in changes])

    async def continue_from(self, revision: int) -> None:
        """End a copy."""
        await self.inner.continue_from(revision)

    async def close(self) -> None:
        """Close the store below."""
        await self.inner.close()

    async def rewrite(self) -> int:
        """Rewrite values encrypted with an older key, not encrypted, or encrypted although they need not be.

        Return how many were written. Another writer of such an object has the same effect. Outside the prefixes it finds
        the objects that were read before: a server reads all as it starts.
        """
        if self._in_flight:  # they may have the older key, and no list shows them yet
            await asyncio.wait(self._in_flight)
        written = await self._decrypt_unconfigured()
        for prefix in self._prefixes:
            after, more = "", True
            while more:
                page = await self.inner.list(prefix, limit=PAGE, after=after)
                written += sum([await self._write_again(record) for record in page.records if self._is_stale(record)])
                more, after = page.more, page.records[-1].key if page.records else ""
        return written

    async def _decrypt_unconfigured(self) -> int:
        written = 0
        for key in tuple(self._to_decrypt):
            record = await self.inner.get(key)
            if record is not None and _is_sealed(record.value):
                written += await self._write_again(record)
            self._to_decrypt.discard(key)
        return written

    async def _write_again(self, record: Record) -> bool:
        try:
            await self.commit([PutRecord(record.key, self._opened(record).value, record.revision)])
        except PreconditionFailed:
            return False
        return True

    def _is_stale(self, record: Record) -> bool:
        return not record.value.startswith(MARK + self._keyring.current.encode() + b":")

    def _sealed(self, operation: Operation) -> Operation:
        if not isinstance(operation, PutRecord):
            return operation
        return replace(operation, value=self._seal(operation.key, operation.value))

    def _sealed_event(self, event: StoreEvent) -> StoreEvent:
        return event._replace(value=self._seal(event.key, event.value)) if event.value is not None else event

    def _seal(self, key: str, value: bytes) -> bytes:
        if not key.startswith(self._prefixes):
            return value
        identity, nonce = self._keyring.current, os.urandom(NONCE_BYTES)
        return MARK + identity.encode() + b":" + nonce + self._keyring.keys[identity].encrypt(nonce, value, key.encode())

    def _opened(self, record: Record) -> Record:
        return record._replace(value=self._open(record.key, record.value)) if record.value.startswith(MARK) else record

    def _opened_event(self, event: StoreEvent) -> StoreEvent:
        return event._replace(value=self._open(event.key, event.value)) if event.value and _is_sealed(event.value) else event

    def _open(self, key: str, value: bytes) -> bytes:
        if not key.startswith(self._prefixes):
            self._to_decrypt.add(key)
        name, _, rest = value[len(MARK) :].partition(b":")
        identity = name.decode("ascii", "replace")
        cipher = self._keyring.keys.get(identity)
        if cipher is None:
            raise KeyMissing(f"{key} is encrypted with the key {identity!r}, which {self._keyring.path} does not hold")
        try:
            return cipher.decrypt(rest[:NONCE_BYTES], rest[NONCE_BYTES:], key.encode())
        except (InvalidTag, ValueError) as error:
            raise CorruptValue(f"{key} is not what was encrypted with the key {identity!r}: it is damaged or was moved") from error


def _is_sealed(value: bytes | None) -> bool:
    return value is not None and value.startswith(MARK)
