"""A store swapped for another one in use: every acknowledged write is there, watches see each change once and in order."""

import asyncio
import itertools
import signal
import threading

import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.store import swap
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.kubernetes.store.swap import StoreSwapRefused, SwappableStore
from moorings_core.ports.store import DeleteRecord, PreconditionFailed, PutRecord, StoreUnavailable
from moorings_testing import until

numbers = itertools.count()
PAIRS = [("sqlite", "etcd"), ("etcd", "sqlite"), ("sqlite", "sqlite"), ("memory", "etcd"), ("etcd", "etcd")]


@pytest.fixture
def fresh(shared_etcd, tmp_path):
    """A function that opens an empty store."""

    async def opened(name):
        place = tmp_path / f"{name}-{next(numbers)}"
        match name:
            case "etcd":
                return await EtcdStore.open(place, {"endpoints": shared_etcd.endpoint, "prefix": place.name})
            case "sqlite":
                return await SqliteStore.open(place, {})
        return MemoryStore()

    return opened


class Load:
    """Writers of one store, each on keys of its own, and a follower of it all."""

    def __init__(self, store):
        self.store, self.acknowledged, self.seen = store, {}, []
        self.stop = asyncio.Event()

    async def writer(self, number):
        for n in itertools.count():
            if self.stop.is_set():
                return
            key = f"{number}/{n % 7}"
            expect = self.acknowledged.get(key, (0, b""))[0]
            if expect and n % 5 == 0:
                operation, value = DeleteRecord(key, expect), None
            else:
                value = str(n).encode()
                operation = PutRecord(key, value, expect)
            (revision,) = await self.store.commit([operation])
            await asyncio.sleep(0)  # the store in memory never waits
            self.acknowledged[key] = (revision if value is not None else 0, value)
            self.newest = revision

    async def follower(self):
        async for batch in self.store.watch("", 0):
            self.seen += [event for event in batch if event.key]

    async def until(self, revision):
        async with patience.timeout(20):
            while not self.seen or self.seen[-1].revision < revision:
                await asyncio.sleep(0.01)


@pytest.mark.parametrize(("one", "other"), PAIRS)
async def test_the_store_is_swapped_under_load_and_back(one, other, fresh):
    store = SwappableStore(await fresh(one))
    await store.commit([PutRecord("before", b"1")])
    load = Load(store)
    following = asyncio.create_task(load.follower())
    writers = [asyncio.create_task(load.writer(n)) for n in range(8)]
    chosen = []

    async def choose():
        chosen.append(store.revision)

    for name in (other, one):
        count = len(load.seen)
        await store.swap(await fresh(name), choose)
        async with patience.timeout(20):
            while len(load.seen) < count + 50:
                await asyncio.sleep(0.01)
    load.stop.set()
    await asyncio.gather(*writers)
    (last,) = await store.commit([PutRecord("last", b"!")])
    await load.until(last)
    revisions = [event.revision for event in load.seen]
    assert revisions == sorted({*revisions})
    state = {}
    for event in load.seen:
        state[event.key] = (event.revision if event.value is not None else 0, event.value)
    assert {key: state[key] for key in load.acknowledged} == load.acknowledged
    present = {record.key: (record.revision, record.value) for record in (await store.list("")).records}
    assert present == {key: found for key, found in state.items() if found[1] is not None} | {
        key: present[key] for key in ("before", "last")
    }
    assert len(chosen) == 2
    await store.close()
    await patience.wait_for(following, 10)


@pytest.mark.parametrize(("one", "other"), PAIRS)
async def test_an_idle_store_is_swapped_at_once(one, other, fresh):
    store = SwappableStore(await fresh(one))
    (last,) = await store.commit([PutRecord("only", b"1")])
    load = Load(store)
    following = asyncio.create_task(load.follower())
    await load.until(last)
    async with asyncio.timeout(swap.HANDOVER_SECONDS / 3):
        await store.swap(await fresh(other), _nothing)
        (last,) = await store.commit([PutRecord("after", b"2")])
        await load.until(last)
    assert [event.key for event in load.seen] == ["only", "after"]
    await store.close()
    await patience.wait_for(following, 10)


async def test_a_swap_keeps_the_revisions_of_objects(fresh):
    store = SwappableStore(await fresh("sqlite"))
    (revision,) = await store.commit([PutRecord("a", b"1")])
    await store.swap(await fresh("etcd"), _nothing)
    assert (await store.get("a")).revision == revision
    with pytest.raises(PreconditionFailed):
        await store.commit([PutRecord("a", b"2", expect=revision + 1)])
    (later,) = await store.commit([PutRecord("a", b"2", expect=revision)])
    assert later > revision
    await store.close()


async def test_a_swap_to_a_store_that_is_not_empty_is_rejected(fresh):
    store, target = SwappableStore(await fresh("sqlite")), await fresh("etcd")
    await target.commit([PutRecord("somebody's", b"1")])
    with pytest.raises(StoreSwapRefused, match="another prefix"):
        await store.swap(target, _nothing)
    await store.commit([PutRecord("a", b"1")])
    assert [record.key for record in (await store.list("")).records] == ["a"]
    await store.close()


async def test_a_swap_that_cannot_be_recorded_keeps_the_old_store(fresh):
    store = SwappableStore(await fresh("sqlite"))
    await store.commit([PutRecord("a", b"1")])

    async def fail():
        raise OSError("no space left")

    with pytest.raises(OSError, match="no space"):
        await store.swap(await fresh("memory"), fail)
    await store.commit([PutRecord("b", b"1")])
    assert [record.key for record in (await store.list("")).records] == ["a", "b"]
    await store.close()


async def test_an_etcd_failure_during_the_swap_keeps_the_old_store(fresh, shared_etcd):
    store, target = SwappableStore(await fresh("sqlite")), await fresh("etcd")
    await store.commit([PutRecord(f"a/{n}", b"1") for n in range(30)])
    await asyncio.to_thread(shared_etcd.stop, kill=True)
    try:
        with pytest.raises(StoreUnavailable, match="etcd"):
            await store.swap(target, _nothing)
        await store.commit([PutRecord("b", b"1")])
        assert not store.shared
    finally:
        await asyncio.to_thread(shared_etcd.start)
    await store.close()


async def _nothing():
    pass


class Slow(MemoryStore):
    """A store that answers nobody before it is closed, and then that it is."""

    def __init__(self):
        super().__init__()
        self.closed = asyncio.Event()

    async def latest(self):
        await self.closed.wait()
        raise StoreUnavailable("the store is closed")

    async def close(self):
        self.closed.set()
        await super().close()


async def test_reads_during_a_swap_are_answered_by_the_new_store(fresh):
    store, target = SwappableStore(Slow()), await fresh("sqlite")
    await store.commit([PutRecord("a", b"1")])
    asking = asyncio.create_task(store.latest())
    await asyncio.sleep(0)

    async def chosen():
        assert not asking.done()

    await store.swap(target, chosen)
    async with patience.timeout(10):
        assert await asking == store.revision
    await store.close()


async def test_a_swap_waits_until_its_record_is_written(fresh, monkeypatch):
    monkeypatch.setattr(swap, "HANDOVER_SECONDS", 1)
    store, target = SwappableStore(await fresh("memory")), await fresh("memory")  # a sync of a busy disk would exceed the limit
    noting = threading.Event()

    async def chosen():
        await asyncio.to_thread(noting.wait, 20)  # a slow disk: the choice stands once this returns, whoever waits for it

    exchanging = asyncio.create_task(store.swap(target, chosen))
    await asyncio.wait((exchanging,), timeout=1.5)  # longer than a handover may take
    writing = asyncio.create_task(store.commit([PutRecord("late", b"1")]))
    noting.set()
    await exchanging
    await writing
    assert (await target.get("late")).value == b"1"
    await store.close()


async def test_closing_the_store_fails_pending_etcd_requests(shared_etcd, fresh):
    store = await fresh("etcd")
    shared_etcd.process.send_signal(signal.SIGSTOP)
    try:
        asking = asyncio.create_task(store.latest())
        await asyncio.sleep(0)
        await store.close()
        with pytest.raises(StoreUnavailable):
            async with patience.timeout(10):
                await asking
    finally:
        shared_etcd.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("other", ["etcd", "sqlite"])
async def test_no_reader_gets_ahead_of_the_new_store_while_others_write_to_the_old_etcd(other, fresh):
    store, neighbour = SwappableStore(await fresh("etcd")), await fresh("etcd")
    await store.commit([PutRecord("before", b"1")])
    shown, watched, keys = [], [0], []

    async def follow():
        async for batch in store.watch("", 0):
            watched.append(batch[-1].revision)
            keys.extend(event.key for event in batch if event.key)

    async def chosen():
        await neighbour.commit([PutRecord("foreign", b"1")])
        latest = await store.latest()
        shown.extend((latest, (await store.list("")).revision))
        await until(lambda: watched[-1] >= latest, "the watch has come as far")

    following = asyncio.create_task(follow())
    await store.swap(await fresh(other), chosen)
    before = max(*shown, *watched)
    (revision,) = await store.commit([PutRecord("after", b"2")])
    assert revision > before
    await until(lambda: keys == ["before", "after"], "the watch has both changes")
    following.cancel()
    await store.close()
    await neighbour.close()
