"""Watch cache: objects take no more memory than their size, and unserved collections none."""

import tracemalloc

from moorings_core.kubernetes.api.cache.watch_cache import put_record
from moorings_core.ports.store import DeleteRecord, PutRecord


def test_cached_bytes_have_no_spare_capacity() -> None:
    obj = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "resourceVersion": "7"}, "data": {"v": "x" * 1900}}
    put_record("", obj, 0)
    tracemalloc.start()
    try:
        kept = [put_record("", obj, 0).value for _ in range(50)]
        held, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    text = sum(map(len, kept))
    assert text < held < text * 1.25


async def test_a_collection_that_is_no_longer_served_is_dropped_once_its_history_is_forgotten(api):
    cache, served = api.core.cache, lambda: {("", "configmaps")}
    before = set(cache._collections)
    await api.core.store.commit([PutRecord("example.com/foos/d/a", b'{"metadata":{"name":"a","namespace":"d"}}', 0)])
    await cache.wait_for(api.core.store.revision)
    await cache.forget(cache.revision, served)
    assert len(cache.collection("example.com", "foos").items) == 1
    await api.core.store.commit([DeleteRecord("example.com/foos/d/a", None)])
    await cache.wait_for(api.core.store.revision)
    created = cache.revision - 1
    await cache.forget(created, served)
    assert ("example.com", "foos") in cache._collections, "a watch may still ask for the deletion"
    await cache.forget(cache.revision, served)
    assert set(cache._collections) <= before
    assert cache.collection("example.com", "foos").forgotten > created, "the next one does not have the deletion in its history"
