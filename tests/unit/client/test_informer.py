"""An informer at the end of any history has what the API has, however it keeps it; its indexes and handlers agree."""

import asyncio
from itertools import count
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import patience, time_slice
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES
from moorings_core.ports.client import ObjectList, WatchEvent
from moorings_core.ports.errors import Expired, Forbidden, ServerTimeout, ServiceUnavailable
from moorings_core.ports.objects import Key
from moorings_testing import until


class Told:
    """An API that lists objects, then tells events, then is silent."""

    def __init__(self, objects: list[dict], events: list[WatchEvent]) -> None:
        self.objects, self.events, self.done = objects, events, asyncio.Event()

    async def list(self, resource, namespace="", **more) -> ObjectList:
        return ObjectList(self.objects, "0")

    async def watch(self, resource, namespace="", **more):
        for event in self.events:
            yield event
        self.done.set()
        await asyncio.Event().wait()


def node(name: str, version: int, zones: frozenset[str]) -> dict:
    return {"metadata": {"name": name, "resourceVersion": str(version)}, "zones": sorted(zones)}


zones = st.frozensets(st.sampled_from("xyz"), max_size=2)
states = st.dictionaries(st.sampled_from("abcd"), zones, max_size=4)


@pytest.mark.parametrize("packed", [False, True])
@given(listed=states, steps=st.lists(st.tuples(st.sampled_from("abcd"), st.none() | zones), max_size=12))
def test_informer_items_indexes_and_handlers_match_any_history(packed, listed, steps) -> None:
    asyncio.run(history(packed, listed, steps))


async def history(packed, listed, steps) -> None:
    truth, events = dict(listed), []
    for version, (name, now) in enumerate(steps, 1):
        if now is None and name not in truth:
            continue
        kind = "DELETED" if now is None else "MODIFIED" if name in truth else "ADDED"
        events.append(WatchEvent(kind, node(name, version, now if now is not None else truth[name])))
        if now is None:
            del truth[name]
        else:
            truth[name] = now
    api = Told([node(name, 0, value) for name, value in listed.items()], events)
    informer = Informer(api, NODES, packed=packed)
    informer.add_index("zone", lambda obj: obj["zones"])
    heard: dict[str, list[str]] = {}

    def handler(old, new) -> None:
        name = (old or new)["metadata"]["name"]
        assert (old["zones"] if old else None) == heard.get(name)
        if new:
            heard[name] = new["zones"]
        else:
            del heard[name]

    informer.on_change(handler)
    running = asyncio.create_task(informer.run())
    await asyncio.wait([running, asyncio.create_task(api.done.wait())], return_when=asyncio.FIRST_COMPLETED)
    assert not running.done(), running.exception()
    running.cancel()
    expected = {name: sorted(value) for name, value in truth.items()}
    assert heard == {key.name: obj["zones"] for key, obj in informer.items.items()} == expected
    for zone in "xyz":
        assert {obj["metadata"]["name"] for obj in informer.by_index("zone", zone)} == {n for n, z in truth.items() if zone in z}
    assert (informer.get("a") is None) == ("a" not in truth) and Key("", "e") not in informer.items
    later: list[str] = []
    informer.on_change(lambda old, new: later.append(new["metadata"]["name"]), known=False)
    assert not later
    informer.on_change(lambda old, new: later.append(new["metadata"]["name"]))
    assert sorted(later) == sorted(truth)


async def test_an_informer_that_runs_again_is_synced_by_a_new_list():
    api = Told([node("a", 1, frozenset())], [])
    informer = Informer(api, NODES)
    for names in ("a", "bc"):
        api.objects = [node(name, 2, frozenset()) for name in names]
        assert not informer.has_synced
        running = asyncio.create_task(informer.run())
        await informer.synced(5)
        assert {key.name for key in informer.items} == set(names)
        running.cancel()
        await asyncio.wait([running])


async def test_a_failing_index_handler_or_transform_affects_only_its_object():
    listed = [{"metadata": {"name": name, "resourceVersion": "0"}, "spec": spec} for name, spec in (("odd", {}), ("b", {"zone": "x"}))]
    later = {"metadata": {"name": "c", "resourceVersion": "1"}, "spec": {"zone": "x"}}
    api, heard = Told(listed, [WatchEvent("ADDED", later)]), []
    informer = Informer(api, NODES)
    informer.add_index("zone", lambda obj: [obj["spec"]["zone"]])
    informer.on_change(lambda old, new: new["spec"]["zone"])
    informer.on_change(lambda old, new: heard.append(new["metadata"]["name"]))
    picky = Informer(api, NODES, transform=lambda obj: {**obj, "zone": obj["spec"]["zone"]})
    tasks = [asyncio.create_task(each.run()) for each in (informer, picky)]
    async with patience.timeout(5):
        while len(heard) < 3 or len(picky.items) < 2:
            await asyncio.sleep(0)
    for task in tasks:
        task.cancel()
    assert heard == ["odd", "b", "c"]
    assert [obj["metadata"]["name"] for obj in informer.by_index("zone", "x")] == ["b", "c"]
    assert [key.name for key in picky.items] == ["b", "c"]


class Breaking:
    """An API whose first watch gives one event and then an error; it notes its calls."""

    def __init__(self, error: Exception) -> None:
        self.error, self.calls = error, []

    async def list(self, resource, namespace="", *, limit=0, **more) -> ObjectList:
        self.calls.append("probe" if limit else "list")
        return ObjectList([], "1")

    async def watch(self, resource, namespace="", *, since, **more):
        self.calls.append(since)
        if len(self.calls) == 2:
            yield WatchEvent("ADDED", node("a", 7, frozenset()))
            raise self.error
        await asyncio.Event().wait()


@pytest.mark.parametrize(
    ("error", "probe", "calls", "problem"),
    [
        (ServiceUnavailable("away"), False, ["7"], "away"),
        (ServiceUnavailable("away"), True, ["probe", "7"], ""),
        *((kind("no"), False, ["list", "1"], "") for kind in (Expired, ServerTimeout, Forbidden)),
    ],
)
async def test_a_watch_resumes_only_after_the_server_was_unavailable(error, probe, calls, problem):
    api = Breaking(error)
    informer = Informer(api, NODES, probe=probe)
    running = asyncio.create_task(informer.run())
    await until(lambda: len(api.calls) == 2 + len(calls))
    running.cancel()
    await asyncio.wait([running])
    assert (api.calls, informer.problem) == (["list", "1", *calls], problem)
    assert (informer.get("a") is None) == ("list" in calls)


async def test_other_tasks_run_while_a_long_list_is_taken_in(monkeypatch):
    monkeypatch.setattr(time_slice, "time", SimpleNamespace(monotonic=count(step=time_slice.STRETCH_SECONDS / 90).__next__))
    informer, seen = Informer(Told([node(f"n{number}", 1, frozenset()) for number in range(6000)], []), NODES), []
    running = asyncio.create_task(informer.run())
    while not informer.has_synced:
        seen.append(len(informer.items))
        await asyncio.sleep(0)
    running.cancel()
    assert len(informer.items) == 6000
    assert max(after - before for before, after in zip(seen, [*seen[1:], 6000], strict=True)) <= 100
