"""A Service is committed with the records of its address and node ports. A client that reacts to it at once must find them, too."""

import asyncio

import pytest

from moorings_core.client.resources import RESOURCE_QUOTAS, SERVICES
from moorings_core.kubernetes.api.allocation import node_ports
from moorings_core.kubernetes.api.cache import watch_cache
from moorings_core.ports.errors import Conflict
from moorings_core.ports.objects import Key
from moorings_testing.builders import service


@pytest.fixture
def busy_server(monkeypatch):
    class OverdueSlice:
        async def maybe_yield(self):
            for _ in range(50):
                await asyncio.sleep(0)

    monkeypatch.setattr(watch_cache, "TimeSlice", OverdueSlice)


async def react_to_new_service(api, reaction):
    version = (await api.client.list(SERVICES)).version
    creation = asyncio.create_task(api.create(service("web", type="LoadBalancer")))
    event = await anext(api.client.watch(SERVICES, since=version))
    await reaction(event.object)
    await creation


async def test_a_service_that_is_deleted_at_once_leaves_no_node_port(busy_server, api):
    await react_to_new_service(api, lambda _: api.client.delete(SERVICES, "web", "default"))
    assert list(api.core.cache.collection("", "nodeports").items) == []


async def test_services_that_share_a_commit_under_a_quota_leave_no_records(busy_server, api):
    limit = {"hard": {"services": "9"}}
    quota = await api.client.create(RESOURCE_QUOTAS, {"metadata": {"name": "q", "namespace": "default"}, "spec": limit})
    quota = await api.client.update(RESOURCE_QUOTAS, quota | {"status": {**limit, "used": {"services": "0"}}}, subresource="status")
    names = ("a", "b", "c")
    creations = asyncio.gather(*(api.create(service(name, type="NodePort")) for name in names))
    changes = api.client.watch(SERVICES, since=quota["metadata"]["resourceVersion"])
    first = (await anext(changes)).object
    await api.client.delete(SERVICES, first["metadata"]["name"], "default")
    await creations
    assert first["spec"]["ports"][0]["nodePort"] not in node_ports.recorded(api.core.cache)
    assert api.core.cache.collection("networking.k8s.io", "ipaddresses").get(Key("", first["spec"]["clusterIP"])) is None


async def test_a_cache_that_lists_the_store_again_shows_no_service_without_its_node_port(busy_server, api):
    late = watch_cache.WatchCache(api.core.cache._store)
    await late.load()
    created = await api.create(service("web", type="NodePort"))
    listing = asyncio.create_task(late._read_anew())
    while late.collection("", "services").get(Key("default", "web")) is None:
        await asyncio.sleep(0)
    recorded = node_ports.recorded(late)
    await listing
    assert recorded == node_ports.ports_of(created)


async def test_a_conditional_write_conflicts_only_if_the_service_has_changed(busy_server, api, monkeypatch):
    monkeypatch.setattr(watch_cache, "SERVICE_RECORDS", ())  # the cache lacks a record, as when another server wrote it

    async def label_twice(created):
        patch = {"metadata": {"resourceVersion": created["metadata"]["resourceVersion"], "labels": {"a": "b"}}}
        assert (await api.client.patch(SERVICES, "web", "default", patch))["metadata"]["labels"] == {"a": "b"}
        with pytest.raises(Conflict):
            await api.client.patch(SERVICES, "web", "default", patch)

    await react_to_new_service(api, label_twice)
