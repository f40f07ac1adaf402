"""Watch history and Events take little memory, watchers and lists don't notice, and an ended watch leaves nothing."""

import asyncio
import gc
import weakref
from contextlib import aclosing, nullcontext

import orjson
import pytest

from moorings_core.client.resources import CONFIG_MAPS, EVENTS
from moorings_core.kubernetes.api.cache import collection
from moorings_core.kubernetes.api.encoding.codec import OutputOptions
from moorings_core.kubernetes.api.reading.watches import Watcher, WatchOptions
from moorings_core.kubernetes.api.serving.watch_stream import WatchStream
from moorings_core.ports.errors import Expired
from moorings_core.ports.objects import Key


@pytest.fixture(autouse=True)
def few_unpacked(monkeypatch):
    monkeypatch.setattr(collection, "UNPACKED", 1)


def stream_of(api, **options):
    watcher = Watcher(api.core.cache, CONFIG_MAPS, WatchOptions("default", **options))
    return WatchStream(watcher, api.core.reader, api.core.converter, CONFIG_MAPS, OutputOptions())


async def events_of(stream, count):
    found = []
    async with aclosing(stream.lines(10, nullcontext(lambda event, size: None))) as lines:
        async for line in lines:
            found += [orjson.loads(line)] if line else []
            if len(found) == count:
                break
    return found


async def create(api, name, **data):
    return await api.client.create(CONFIG_MAPS, {"metadata": {"name": name, "namespace": "default"}, "data": data})


@pytest.mark.parametrize(("labels", "types"), [("", ["ADDED", *["MODIFIED"] * 3, "DELETED"]), ("a=1", ["ADDED", "DELETED"] * 2)])
async def test_packed_changes_give_the_events_that_they_gave_at_first(api, labels, types):
    version = str(api.core.cache.revision)
    live = asyncio.create_task(events_of(stream_of(api, version=version, labels=labels), len(types)))
    await create(api, "a")
    for value in "121":
        await api.client.patch(CONFIG_MAPS, "a", "default", {"metadata": {"labels": {"a": value}}})
    await api.client.delete(CONFIG_MAPS, "a", "default")
    first = await live
    await create(api, "b")
    assert [event["type"] for event in first] == types
    assert await events_of(stream_of(api, version=version, labels=labels), len(types)) == first
    for change in api.core.cache.collection("", "configmaps").since(int(version))[1:-1]:
        assert change.old.object is not change.old.object, "it is decoded each time"
        assert (change.encoded, change.last) == (None, None)


async def test_history_is_bounded_by_bytes(api, monkeypatch):
    monkeypatch.setattr(collection, "HISTORY_BYTES", 35_000)
    monkeypatch.setattr(collection, "MIN_HISTORY", 2)
    first = int((await create(api, "a", v=10_000 * "x"))["metadata"]["resourceVersion"])
    for size, kept in ((10_000, 3), (50_000, 2), (10, 6)):
        for letter in "abcdefg":
            await api.client.patch(CONFIG_MAPS, "a", "default", {"data": {"v": size * letter}})
        assert len(api.core.cache.collection("", "configmaps").history) == kept
    with pytest.raises(Expired):
        await anext(api.client.watch(CONFIG_MAPS, since=str(first)))


async def test_packed_events_are_listed_selected_and_patched(api):
    made = []
    for number, reason in enumerate(("Started", 'said "é"', "Killing")):
        about = {"kind": "Pod", "namespace": "default", "name": f"pod-{number}"}
        event = {"metadata": {"name": f"e{number}", "namespace": "default"}, "involvedObject": about, "reason": reason, "message": "pod-0"}
        made.append(await api.client.create(EVENTS, event))
    oldest = api.core.cache.collection("", "events").get(Key("default", "e0"))
    assert oldest.object is not oldest.object, "it is decoded each time"
    selected = {"": made, "involvedObject.name=pod-0": made[:1], 'reason=said "é"': made[1:2], "reason!=Started": made[1:]}
    for fields, expected in selected.items():
        assert list((await api.client.list(EVENTS, fields=fields)).items) == expected
    assert (await api.client.patch(EVENTS, "e0", "default", {"count": 2}))["reason"] == "Started"


async def test_an_ended_watch_is_freed_without_the_garbage_collector(api):
    await create(api, "a")
    stream = stream_of(api)
    stream.push(lambda line: True)
    watcher = weakref.ref(stream.watcher)
    gc.disable()
    try:
        await events_of(stream, 1)
        del stream
        assert watcher() is None
    finally:
        gc.enable()
