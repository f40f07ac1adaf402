"""A package with backends of somebody else: a store in a list of changes, and two that do not do all that the port promises."""

import asyncio

from moorings_core.ports.store import (
    Compacted,
    DeleteRecord,
    Page,
    PreconditionFailed,
    Record,
    Store,
    StoreEvent,
    StoreUnavailable,
)


class Shelf(Store):
    shared, durable, most = False, False, 1000

    def __init__(self):
        self.log, self.revision, self.oldest, self.closed, self.changed = [], 0, 0, False, asyncio.Event()

    async def latest(self):
        return self.revision

    def at(self, revision):
        found = {}
        for key, value, changed, _ in self.log:
            if changed <= revision:
                found[key] = Record(key, value, changed)
        return {key: found[key] for key in sorted(found) if found[key].value is not None}

    async def get(self, key):
        return self.at(self.revision).get(key)

    async def list(self, prefix, *, at=0, limit=0, after=""):
        if at and at < self.oldest:
            raise Compacted(at, self.oldest)
        found = [record for record in self.at(at or self.revision).values() if record.key.startswith(prefix) and record.key > after]
        page = found[: limit or None]
        return Page(page, at or self.revision, len(page) < len(found), len(found) - len(page))

    async def commit(self, operations):
        if self.closed:
            raise StoreUnavailable("closed")
        present = self.at(self.revision)
        for index, operation in enumerate(operations):
            have = present[operation.key].revision if operation.key in present else 0
            if operation.expect not in (None, have):
                raise PreconditionFailed(index, operation.key, have)
        return [self.write(operation, present) for operation in operations]

    def write(self, operation, present):
        if isinstance(operation, DeleteRecord) and operation.key not in present:
            return 0
        self.revision += 1
        self.log.append(StoreEvent(operation.key, getattr(operation, "value", None), self.revision))
        self.tell()
        return self.revision

    def tell(self):
        self.changed.set()
        self.changed = asyncio.Event()

    async def watch(self, prefix, after):
        while True:
            if after < self.oldest:
                raise Compacted(after, self.oldest)
            changed, seen = self.changed, after
            after = self.revision
            if found := [event for event in self.log if event.revision > seen and event.key.startswith(prefix)]:
                yield found
            elif self.closed:
                return
            else:
                await changed.wait()

    async def compact(self, revision):
        self.oldest = revision

    async def receive(self, changes):
        self.log += changes

    async def continue_from(self, revision):
        self.revision = self.oldest = revision

    async def close(self):
        self.closed = True
        self.tell()


class Hasty(Shelf):
    """Writes each operation as it comes, whether the next one's expectation holds or not."""

    async def commit(self, operations):
        revisions = []
        for index, operation in enumerate(operations):
            try:
                revisions += await super().commit([operation])
            except PreconditionFailed as refusal:
                raise PreconditionFailed(index, refusal.key, refusal.have) from None
        return revisions


class Forgetful(Shelf):
    """Says that it outlives its process."""

    durable = True


class Backend:
    def __init__(self, make):
        self.make = make

    async def create(self, context, parameters):
        return self.make()


shelf, hasty, forgetful = map(Backend, (Shelf, Hasty, Forgetful))


async def create(context, parameters):
    return Shelf()
