"""The API server's cache follows a real store through failures: nothing ends it but the store's end."""

import asyncio

from moorings_core.base import patience
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, store_key
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.ports.objects import Key
from moorings_core.ports.store import DeleteRecord, PutRecord


def put(name):
    return PutRecord(store_key("", "configmaps", Key("default", name)), b'{"metadata":{"name":"%b","namespace":"default"}}' % name.encode())


async def test_the_cache_recovers_from_a_compacted_watch_and_a_failed_list(etcd, tmp_path):
    store, other = [await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint}) for _ in range(2)]
    await other.commit([put("old"), put("kept")])
    cache = WatchCache(store)
    await cache.load()
    await other.commit([DeleteRecord(put("old").key), put("new")])
    (revision,) = await other.commit([put("newer")])
    await other.compact(revision)
    listing = store.list

    async def list_while_etcd_is_away(*arguments, **more):
        store.list = listing
        await asyncio.to_thread(etcd.stop, kill=True)
        try:
            return await listing(*arguments, **more)
        finally:
            await asyncio.to_thread(etcd.start)

    store.list = list_while_etcd_is_away
    following = asyncio.create_task(cache.follow())
    await cache.wait_for(revision, timeout=20)
    assert [key.name for key in cache.collection("", "configmaps").items] == ["kept", "new", "newer"]
    assert cache.problem == ""
    await store.close()
    await patience.wait_for(following, 10)
    await other.close()


async def test_a_failing_listener_does_not_affect_others(etcd, tmp_path):
    store = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
    cache, seen = WatchCache(store), []
    await cache.load()

    def broken(change):
        raise KeyError(change.key)

    listeners = cache.collection("", "configmaps").listeners
    listeners[broken] = listeners[lambda change: seen.append(change.key.name)] = None
    following = asyncio.create_task(cache.follow())
    await store.commit([put("a")])
    (revision,) = await store.commit([put("b")])
    await cache.wait_for(revision)
    assert seen == ["a", "b"]
    await store.close()
    await patience.wait_for(following, 10)
