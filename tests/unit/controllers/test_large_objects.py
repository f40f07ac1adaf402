"""Reconciles that read large objects leave the event loop to others, and share its summaries."""

from __future__ import annotations

import asyncio
import random
import sys
import threading
import weakref

import pytest

from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.large_objects import free_gradually, run_in_worker_thread
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.controllers.framework import Cache, ControllerLoop, Result, View, Watch
from moorings_core.kubernetes.controllers.framework.offload import MAX_OBJECTS_ON_LOOP, Locks, ReadsLargeObject
from moorings_core.kubernetes.controllers.framework.summaries import MIN_BACKLOG
from moorings_core.ports.objects import key_of
from moorings_testing import until


class Reader:
    """Notes in which thread it has read what."""

    name = "reader"

    def __init__(self):
        self.read = {}

    def watches(self):
        return (Watch(CONFIG_MAPS, lambda view, old, new: [key_of(new)]),)

    def reconcile(self, key, view, now):
        view.within(CONFIG_MAPS, key[0])
        self.read[key[1]] = threading.current_thread() is threading.main_thread()
        return Result()


async def test_reconciles_of_large_objects_run_in_a_worker_thread():
    cache, reader = Cache(CONFIG_MAPS, lambda: 0.0), Reader()
    loop = ControllerLoop(reader, {CONFIG_MAPS: cache}, None, None)
    loop.subscribe()
    for namespace, name, size in (("a", "small", 1), ("b", "large", LARGE_CACHED_BYTES), ("b", "beside", 1)):
        metadata = {"namespace": namespace, "name": name, "uid": name, "resourceVersion": "1"}
        cache.observe(None, {"metadata": metadata, "data": {"a": "x" * size}})
    while len(reader.read) < 3:
        await loop.queue.wait()
        await loop.apply(loop.plan())
    assert reader.read == {"small": True, "large": False, "beside": False}


async def test_a_start_lets_other_tasks_run_and_misses_none_of_their_changes(monkeypatch):
    monkeypatch.setattr("moorings_core.kubernetes.controllers.framework.controller_loop.TimeSlice", lambda: TimeSlice(-1))
    cache, reader, mapped = Cache(CONFIG_MAPS, lambda: 0.0), Reader(), []
    reader.watches = lambda: [Watch(CONFIG_MAPS, lambda view, old, new: mapped.append((old, new)) or ())]
    a, b, c, later, d = ({"metadata": {"name": name, "uid": name, "resourceVersion": str(n)}} for n, name in enumerate("abccd"))
    for each in (a, b, c):
        cache.observe(None, each)
    task = asyncio.create_task(ControllerLoop(reader, {CONFIG_MAPS: cache}, None, None).run())
    changes = [(b, None), (c, later), (None, d)]
    for change in changes:
        asyncio.get_running_loop().call_soon(cache.observe, *change)
    await until(lambda: len(mapped) >= 5)
    task.cancel()
    assert mapped == [(None, a), *changes, (None, later)]


class Versions:
    """A summary that fails on a removal of what it has not, and notes what it has done on the event loop."""

    def __init__(self, *parameters):
        self.versions, self.on_loop = set(), []

    def add(self, obj):
        self._note(obj)
        self.versions.add(obj["metadata"]["resourceVersion"])

    def remove(self, obj):
        self._note(obj)
        self.versions.remove(obj["metadata"]["resourceVersion"])

    def _note(self, obj):
        if threading.current_thread() is threading.main_thread():
            self.on_loop.append(obj["metadata"]["name"])


class OtherVersions(Versions):
    pass


class Maps:
    """ConfigMaps of one namespace in a cache."""

    def __init__(self, count):
        self.cache, self.version = Cache(CONFIG_MAPS, lambda: 0.0), 0
        for number in range(count):
            self.put(str(number))

    def put(self, name, size=1):
        self.version += 1
        metadata = {"namespace": "d", "name": name, "uid": name, "resourceVersion": str(self.version)}
        self.cache.observe(self.cache.get(name, "d"), {"metadata": metadata, "data": {"a": "x" * size}} if size else None)

    def view(self, locks, on_loop=False):
        return View({CONFIG_MAPS: self.cache}, on_loop=on_loop, locks=locks)

    def read(self, on_loop=False):
        with Locks() as locks:
            return self.view(locks, on_loop).summary(CONFIG_MAPS, "namespace", "d", Versions)

    def full_count(self):
        return {obj["metadata"]["resourceVersion"] for obj in self.cache}


async def test_a_summary_outlives_large_objects_and_sees_none_on_the_event_loop():
    maps = Maps(3)
    first = maps.read(on_loop=True)
    for name, size in (("large", LARGE_CACHED_BYTES), ("1", 1), ("large", LARGE_CACHED_BYTES), ("large", 0)):
        maps.put(name, size)
        with pytest.raises(ReadsLargeObject):
            maps.read(on_loop=True)
        assert await run_in_worker_thread(maps.read) is first and first.versions == maps.full_count()
    assert maps.read(on_loop=True) is first and "large" not in first.on_loop


async def test_a_summary_of_many_objects_is_built_in_the_worker_thread_and_then_read_on_the_event_loop():
    maps = Maps(MAX_OBJECTS_ON_LOOP + 1)
    with pytest.raises(ReadsLargeObject):
        maps.read(on_loop=True)
    built = await run_in_worker_thread(maps.read)
    maps.put("new")
    assert maps.read(on_loop=True) is built and built.on_loop == ["new"]


def test_a_reader_sees_one_state_in_all_summaries_and_keeps_the_event_loop_out():
    maps = Maps(3)
    before = maps.full_count()
    with Locks() as locks:
        first = maps.view(locks).summary(CONFIG_MAPS, "namespace", "d", Versions)
        for name, size in (("0", 1), ("0", 1), ("1", 0), ("new", 1)):
            maps.put(name, size)
        other = maps.view(locks).summary(CONFIG_MAPS, "namespace", "d", OtherVersions)
        assert first.versions == other.versions == before
        with pytest.raises(ReadsLargeObject):
            maps.read(on_loop=True)
    assert maps.read(on_loop=True) is first and first.versions == other.versions == maps.full_count()


def test_a_backlog_without_readers_is_bounded():
    maps = Maps(3)
    first = maps.read()
    maps.put("large", LARGE_CACHED_BYTES)
    for _ in range(MIN_BACKLOG + 4):
        maps.put("0")
    assert maps.read() is not first and maps.read().versions == maps.full_count()


@pytest.mark.slow
async def test_a_summary_equals_a_full_count_after_both_threads_have_raced_for_it(monkeypatch):
    monkeypatch.setattr("moorings_core.kubernetes.controllers.framework.summaries.MIN_BACKLOG", 10**9)
    maps, rng, interval = Maps(50), random.Random(0), sys.getswitchinterval()
    first = maps.read()

    def read_often():
        for turn in range(300):
            with Locks() as locks:
                kept = maps.view(locks).summary(CONFIG_MAPS, "namespace", "d", Versions)
                assert kept.versions == maps.view(locks).summary(CONFIG_MAPS, "namespace", "d", OtherVersions, turn).versions

    sys.setswitchinterval(1e-6)
    try:
        reading = asyncio.ensure_future(run_in_worker_thread(read_often))
        while not reading.done():
            maps.put(str(rng.randrange(1, 50)), rng.randrange(3))
            await asyncio.sleep(0)
    finally:
        sys.setswitchinterval(interval)
    await reading
    assert maps.read() is first and first.versions == maps.full_count()


def test_the_worker_thread_iterates_over_objects_that_change_meanwhile():
    maps, names = Maps(150), []
    for obj in maps.view(None).values(CONFIG_MAPS, "namespace", "d"):
        names.append(obj["metadata"]["name"])
        maps.put(names[-1], len(names) % 2)
    assert names == [str(number) for number in range(150)]


async def test_garbage_is_freed_and_what_it_shares_is_left_whole():
    shared, own = {"a": [1, 2]}, Versions()
    garbage, is_alive = [{"shared": shared, "own": [own]}], weakref.ref(own)
    del own
    free_gradually(garbage)
    await run_in_worker_thread(len, "")
    assert is_alive() is None and shared == {"a": [1, 2]}
