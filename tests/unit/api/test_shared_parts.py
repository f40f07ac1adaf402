"""Pods that are loaded from the store share what they have in common, and stay what they are."""

import copy

import orjson
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.api.cache.shared_parts import share_parts
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.objects import Key
from moorings_core.ports.store import PutRecord
from tests.support.examples import examples

NAMES = st.sampled_from("ab")
VALUES = st.recursive(NAMES | st.none(), lambda inner: st.lists(inner, max_size=2) | st.dictionaries(NAMES, inner), max_leaves=6)


@examples(50)
@given(st.dictionaries(NAMES, VALUES), st.dictionaries(NAMES, VALUES))
def test_sharing_changes_neither_object(new, similar):
    before = copy.deepcopy((new, similar))
    share_parts(new, similar)
    assert (new, similar) == before


async def loaded(plural, specs):
    store = MemoryStore()
    for name, spec in specs.items():
        await store.commit([PutRecord(f"core/{plural}/d/{name}", orjson.dumps({"metadata": {"name": name}, "spec": spec}), 0)])
    await (cache := WatchCache(store)).load()
    return [cache.collection("", plural).get(Key("d", name)).object for name in specs]


async def test_replicas_on_different_nodes_share_their_containers():
    one, other = await loaded("pods", {name: {"nodeName": name, "containers": [{"name": "c"}]} for name in "ab"})
    assert one["spec"]["containers"] is other["spec"]["containers"]
    assert [(pod["spec"]["nodeName"], pod["metadata"]["resourceVersion"]) for pod in (one, other)] == [("a", "1"), ("b", "2")]


async def test_objects_without_a_schema_keep_their_types():
    found = await loaded("things", {"a": {"x": 1}, "b": {"x": True}})
    assert [type(each["spec"]["x"]) for each in found] == [int, bool]
