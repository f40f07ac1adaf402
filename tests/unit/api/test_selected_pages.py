"""Pages of a list: they add up to one state, from the cache as from the store, and none reads the whole rest."""

import random

import pytest

from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, PODS
from moorings_core.kubernetes.api.reading.reads import ListOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_testing import config_map, pod


async def test_pages_with_a_selector_are_full_and_do_not_read_the_whole_rest(api, monkeypatch):
    for number in range(90):
        await api.client.create(
            CONFIG_MAPS, {"metadata": {"namespace": "default", "name": f"c{number:02}", "labels": {"third": str(number % 3)}}}
        )
    read, original = [], MemoryStore.list

    async def counted(*arguments, **options):
        page = await original(*arguments, **options)
        read.extend(page.records)
        return page

    monkeypatch.setattr(MemoryStore, "list", counted)
    api.core.cache.compacted = api.core.cache.revision + 1
    pages = [await api.core.reader.list(CONFIG_MAPS, ListOptions("default", labels="third=0", limit=2))]
    while token := pages[-1].continue_:
        pages.append(await api.core.reader.list(CONFIG_MAPS, ListOptions("default", labels="third=0", limit=2, continue_=token)))
    names = [[s.object["metadata"]["name"] for s in page.items] for page in pages]
    assert names == [[f"c{n:02}", f"c{n + 3:02}"] for n in range(0, 90, 6)]
    assert 0 < len(read) < 2 * 90


@pytest.mark.parametrize(("namespace", "labels"), [("", ""), ("a", ""), ("", "half=0")])
@pytest.mark.parametrize("from_store_after", [1, 3, 99])
async def test_pages_add_up_to_the_first_one_s_state_while_objects_change(api, namespace, labels, from_store_after):
    """The namespace "a-b" sorts after "a" as a name, and before it as part of a key."""
    rng, spaces, present = random.Random(from_store_after), ("a", "a-b", "a0"), set()
    for space in spaces:
        await api.client.create(NAMESPACES, {"metadata": {"name": space}})

    async def change(count):
        for space, name in [(rng.choice(spaces), f"c{rng.randrange(12)}") for _ in range(count)]:
            half = {"metadata": {"labels": {"half": str(rng.randrange(2))}}}
            if (space, name) not in present:
                await api.client.create(CONFIG_MAPS, config_map(name, space))
                present.add((space, name))
            elif rng.random() < 0.3:
                await api.client.delete(CONFIG_MAPS, name, space)
                present.remove((space, name))
                continue
            await api.client.patch(CONFIG_MAPS, name, space, half)

    await change(50)
    whole = (await api.client.list(CONFIG_MAPS, namespace, labels=labels)).items
    found, token, pages = [], "", 0
    while not pages or token:
        page = await api.core.reader.list(CONFIG_MAPS, ListOptions(namespace, labels, limit=3, continue_=token))
        found, token, pages = [*found, *(each.object for each in page.items)], page.continue_, pages + 1
        assert page.remaining == (len(whole) - len(found) if token and not labels else None)
        await change(4)
        if pages == from_store_after:
            api.core.cache.compacted = api.core.cache.revision
    assert found == whole and pages > 1


async def test_the_pods_of_a_node_are_listed_by_an_index_that_follows_them(api):
    for name, node in (("b", "n1"), ("a", "n1"), ("c", "n2"), ("d", "n1")):
        await api.client.create(PODS, pod(name, "default", node=node))
    await api.client.delete(PODS, "d", "default", grace=0)
    pods = api.core.cache.collection("", "pods")
    assert [each.object["metadata"]["name"] for each in pods.few("", None, "n1")] == ["a", "b"]
    assert pods.few("other", None, "n1") == []
    assert pods.few("", "a", None) is None, "the name may be in any namespace"
    assert [each["metadata"]["name"] for each in (await api.client.list(PODS, fields="spec.nodeName=n2")).items] == ["c"]
