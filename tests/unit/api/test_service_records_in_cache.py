"""A Service is committed with the records of its address and node ports. A client that reacts to it at once must find them, too."""

import asyncio

import pytest

from moorings_core.api import watch_cache
from moorings_core.client.resources import SERVICES
from moorings_core.ports.errors import Conflict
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


async def test_a_conditional_write_conflicts_only_if_the_service_has_changed(busy_server, api, monkeypatch):
    monkeypatch.setattr(watch_cache, "SERVICE_RECORDS", ())  # the cache lacks a record, as when another server wrote it

    async def label_twice(created):
        patch = {"metadata": {"resourceVersion": created["metadata"]["resourceVersion"], "labels": {"a": "b"}}}
        assert (await api.client.patch(SERVICES, "web", "default", patch))["metadata"]["labels"] == {"a": "b"}
        with pytest.raises(Conflict):
            await api.client.patch(SERVICES, "web", "default", patch)

    await react_to_new_service(api, label_twice)
