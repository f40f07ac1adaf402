"""After a restart a collection can be watched from its last change on, and from no earlier version."""

import pytest

from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.store import sqlite
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.kubernetes.store.swap import SwappableStore
from moorings_core.ports.store import DeleteRecord, PutRecord

PLURALS = ("written", "deleted", "emptied", "untouched")


async def write(store):
    """Revisions 1 to 7."""
    for place in ("written/d/a", "deleted/d/a", "deleted/d/b", "emptied/d/a"):
        await store.commit([PutRecord(f"core/{place}", b'{"metadata":{"name":"a"}}', 0)])
    for place in ("deleted/d/b", "emptied/d/a"):
        await store.commit([DeleteRecord(f"core/{place}", None)])
    await store.commit([PutRecord("core/others/d/a", b'{"metadata":{"name":"a"}}', 0)])


async def earliest_versions(store):
    cache = WatchCache(store)
    await cache.load()
    return [cache.collection("", plural).forgotten for plural in PLURALS]


@pytest.mark.parametrize(("compacted", "recent", "expected"), [(0, 100, [1, 5, 6, 0]), (5, 100, [5, 5, 6, 5]), (0, 1, [6, 6, 6, 6])])
async def test_on_sqlite_as_far_back_as_deletions_are_known(tmp_path, monkeypatch, compacted, recent, expected):
    monkeypatch.setattr(sqlite, "RECENT_REVISIONS", recent)
    store = await SqliteStore.open(tmp_path, {})
    await write(store)
    await store.compact(compacted)
    await store.close()
    store = await SqliteStore.open(tmp_path, {})
    found = await earliest_versions(SwappableStore(store))
    await store.close()
    assert found == expected


async def test_on_a_store_that_does_not_know_its_deletions_only_from_the_start():
    store = MemoryStore()
    await write(store)
    assert await earliest_versions(store) == [store.revision] * 4
