"""The store port keeps the API's objects in an ordered, revisioned, durable map from key to bytes.

Keys are "/" separated paths. Revisions are one counter over the whole store: they never repeat and never go back, also over
crashes. "Acknowledged means durable": when `commit` has returned, a power cut loses nothing of it.
Contract suite: moorings_testing.contracts.store.
"""

from abc import ABC, abstractmethod
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from .errors import MooringsError
from .objects import Object


@dataclass(frozen=True, slots=True)
class StoreContext:
    """The context in which a store is created.

    Attributes:
        directory: The store's own directory within the server's data. It may not exist yet.
    """

    directory: Path


class Record(NamedTuple):
    """A stored key and its value.

    Attributes:
        key: A path whose parts are separated by "/".
        value: The stored bytes.
        revision: The revision of the key's last put.
    """

    key: str
    value: bytes
    revision: int


class Page(NamedTuple):
    """One page of records, in key order.

    Attributes:
        records: The records in this page.
        revision: The revision at which they were read.
        more: Whether more keys follow.
        remaining: How many keys follow.
    """

    records: Sequence[Record]
    revision: int
    more: bool = False
    remaining: int = 0


class StoreEvent(NamedTuple):
    """One committed change.

    Attributes:
        key: The changed key, or "" to report that nothing else has happened up to `revision`.
        value: The new value, or None for a deletion.
        revision: The revision of the change.
        content: The decoded value from `PutRecord`, or None if the store has not kept it.
    """

    key: str
    value: bytes | None
    revision: int
    content: Object | None = None


Batches = AsyncGenerator[Sequence[StoreEvent], None]
"""A stream of changes in revision order, in which each batch holds whole commits."""


@dataclass(slots=True)
class PutRecord:
    """An operation that sets a key. Treat it as immutable; it is not frozen because creating it would take three times as long.

    Attributes:
        key: The key to set.
        value: The bytes to store.
        expect: The revision that the key must have, 0 if the key must be absent, or None for no condition.
        content: The decoded value, if the writer has it. A store may pass it to watchers, to save them decoding it again.
    """

    key: str
    value: bytes
    expect: int | None = None
    content: Object | None = field(default=None, repr=False, compare=False)


@dataclass(frozen=True, slots=True)
class DeleteRecord:
    """An operation that removes a key.

    Attributes:
        key: The key to remove.
        expect: A condition, as in `PutRecord`. With None, deleting an absent key does nothing and uses no revision.
    """

    key: str
    expect: int | None = None


Operation = PutRecord | DeleteRecord
"""Any operation that `Store.commit` accepts."""


class StoreError(MooringsError):
    """The base class of the errors that a store raises on purpose."""


class PreconditionFailed(StoreError):
    """An operation's `expect` does not hold, so nothing of the commit was written.

    Args:
        index: The operation's position in the commit.
        key: The key that the operation refers to.
        have: The key's current revision, or 0 if it is absent.
    """

    def __init__(self, index: int, key: str, have: int) -> None:
        super().__init__(f"{key}: revision is {have}, not the expected one")
        self.index, self.key, self.have = index, key, have


class Compacted(StoreError):
    """The requested revision is older than `oldest`, where the store's history begins."""

    def __init__(self, revision: int, oldest: int) -> None:
        super().__init__(f"revision {revision} is compacted, the oldest is {oldest}")
        self.revision, self.oldest = revision, oldest


class UnfinishedCopy(StoreError):
    """The store is incomplete, because a copy from another store was interrupted.

    Attributes:
        discard: A function that removes the partial copy so that another can begin, or None if the store can't do that.
    """

    def __init__(self, message: str = "", discard: Callable[[], Awaitable[None]] | None = None) -> None:
        super().__init__(message)
        self.discard = discard


class StoreUnavailable(StoreError):
    """The write was not done (disk full, I/O error, database closed): reads may go on, the write can be tried again."""


class ValueTooLarge(StoreUnavailable):
    """A value is too large for the store, so retrying won't help."""


class OutcomeUnknown(StoreUnavailable):
    """The connection to the store broke during a write, which may or may not have been stored."""


class RecentDeletions(NamedTuple):
    """The keys that a store has deleted recently.

    Attributes:
        since: The revision after which every deletion is included.
        revisions: The revision of each key's last deletion.
    """

    since: int
    revisions: Mapping[str, int]


class Store(ABC):
    """The database behind the API server. The abstract methods are required, and an attribute may also be a property.

    Attributes:
        shared: Whether other servers write to it, too.
        durable: Whether what was acknowledged outlives this process.
        most: The maximum number of operations in one commit.
        revision: The newest committed revision that this process knows of.
        problem: Why the store refused its latest write, or "" while it accepts writes.
    """

    shared: bool
    durable: bool
    most: int
    revision: int
    problem: str = ""

    @abstractmethod
    async def latest(self) -> int:
        """Return a revision that includes every write that was acknowledged to any server before the call.

        Raises:
            StoreUnavailable: The store can't be read.
        """

    @abstractmethod
    async def get(self, key: str) -> Record | None:
        """Return the newest record of a key, or None."""

    @abstractmethod
    async def list(self, prefix: str, *, at: int = 0, limit: int = 0, after: str = "") -> Page:
        """Return the records whose keys start with a prefix.

        Args:
            prefix: The text that the keys must start with.
            at: Read the state after the commit that this revision belongs to, or the newest state for 0.
            limit: The maximum number of records, or 0 for no limit.
            after: Return only keys that sort after this one.

        Raises:
            Compacted: The history no longer goes back to `at`.
            StoreUnavailable: The store can't be read.
        """

    @abstractmethod
    async def commit(self, operations: Sequence[Operation]) -> Sequence[int]:
        """Apply operations atomically and durably. Each key may occur only once.

        Returns:
            The revision of each operation, in ascending order, with 0 for a deletion that did nothing.

        Raises:
            PreconditionFailed: An operation's `expect` does not hold.
            StoreUnavailable: The write failed.
            OutcomeUnknown: The write may have been stored despite the failure.
        """

    @abstractmethod
    def watch(self, prefix: str, after: int) -> Batches:
        """Yield, in order and in batches, all changes under a key prefix whose revision is greater than `after`.

        Args:
            prefix: The text that the keys must start with.
            after: The last revision that the caller has seen.

        Raises:
            Compacted: The history no longer goes back to `after`.
        """

    @abstractmethod
    async def compact(self, revision: int) -> None:
        """Forget the history before revision; the newest state of every key stays."""

    @abstractmethod
    async def receive(self, changes: Sequence[StoreEvent]) -> None:
        """Write another store's changes durably, in order and with their original revisions.

        This copies data into an empty store, which must not be used for anything else until `continue_from`.

        Raises:
            StoreUnavailable: The write failed.
        """

    @abstractmethod
    async def continue_from(self, revision: int) -> None:
        """Finish a copy. New revisions will be greater than `revision`, and earlier history counts as compacted."""

    @abstractmethod
    async def close(self) -> None:
        """Finish acknowledged writes, end all watches, and release the files."""

    async def recent_deletions(self) -> RecentDeletions | None:
        """Return the store's recent deletions, or None if it can't tell.

        Raises:
            StoreUnavailable: The store can't be read.
        """
        return None


async def open_for_copy(open_store: Callable[[], Awaitable[Store]]) -> Store:
    """Open a store as the target of a copy, and first discard any unfinished earlier copy.

    Raises:
        UnfinishedCopy: The store can't discard that copy.
    """
    try:
        return await open_store()
    except UnfinishedCopy as unfinished:
        if unfinished.discard is None:
            raise
        await unfinished.discard()
        return await open_store()
