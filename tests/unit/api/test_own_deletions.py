"""What the server deletes by itself is the object that it has read, and its own."""

import asyncio
from contextlib import suppress

import pytest

from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS as DEFINITIONS
from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.kubernetes.api import bootstrap
from moorings_core.kubernetes.api.aggregator.aggregation import GROUP, MANAGED, Aggregator
from moorings_core.kubernetes.api.endpoint_reconciler import _lead_to
from moorings_core.ports.errors import Conflict
from moorings_testing import until

RELEASE = {"metadata": {"finalizers": None}}
DEFINITION = {
    "apiVersion": DEFINITIONS.api_version,
    "kind": DEFINITIONS.kind,
    "metadata": {"name": "boats.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "boats", "kind": "Boat"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}],
    },
}


def boat(name, **metadata):
    return {"apiVersion": "example.com/v1", "kind": "Boat", "metadata": {"name": name, **metadata}}


async def names(api, resource):
    return [item["metadata"]["name"] for item in (await api.client.list(resource)).items]


async def test_a_definition_that_was_created_again_keeps_its_objects(api):
    """The usual way out of a deletion that hangs: remove the definition's finalizer, and install it again."""
    await api.create(DEFINITION, boat("stuck", finalizers=["example.com/hold"]))
    boats = api.core.scheme.lookup("example.com", "v1", "boats").resource
    await api.client.delete(DEFINITIONS, "boats.example.com")

    async def is_terminating():
        return "deletionTimestamp" in (await api.client.get(boats, "stuck"))["metadata"]

    await until(is_terminating)
    cleanup = list(api._definitions._emptying.values())
    await api.client.patch(DEFINITIONS, "boats.example.com", "", RELEASE)
    await api.create(DEFINITION, boat("new"))
    await api.client.patch(boats, "stuck", "", RELEASE)
    await asyncio.wait(cleanup)
    assert await names(api, boats) == ["new"]
    conditions = (await api.client.get(DEFINITIONS, "boats.example.com"))["status"]["conditions"]
    assert "Terminating" not in [condition["type"] for condition in conditions]


@pytest.mark.parametrize("takeover", ["never", "before", "meanwhile"])
async def test_a_managed_api_service_stays_once_it_leads_to_a_users_server(api, monkeypatch, takeover):
    core = api.core
    resource = core.scheme.lookup(GROUP, "v1", "apiservices").resource
    spec = {"group": "example.com", "version": "v1", "groupPriorityMinimum": 1000, "versionPriority": 100}
    await api.client.create(resource, {"metadata": {"name": "v1.example.com", "labels": {MANAGED: "true"}}, "spec": spec})
    delete = core.writer.delete

    async def take_over():
        await api.client.patch(resource, "v1.example.com", "", {"spec": {"service": {"namespace": "default", "name": "mine"}}})

    async def delete_late(*arguments):
        await take_over()
        return await delete(*arguments)

    if takeover == "before":
        await take_over()
    elif takeover == "meanwhile":
        monkeypatch.setattr(core.writer, "delete", delete_late)
    await Aggregator(core.cache, core.scheme, core.writer, core.resolver, None, lambda: None)._register()
    assert ("v1.example.com" in await names(api, resource)) is (takeover != "never")


@pytest.fixture
async def wrong_family(api):
    """Return the EndpointSlice of a server that was started with an IPv6 address in an IPv4 cluster."""
    for resource, obj in bootstrap.objects(api.core.config, "", "2001:db8::1", 6443):
        if obj["kind"] in ("Service", "Endpoints", "EndpointSlice"):
            await api.client.create(resource, obj)
    return await api.client.get(ENDPOINT_SLICES, "kubernetes", "default")


async def test_an_endpoint_slice_that_another_server_has_replaced_stays(api, wrong_family):
    await _lead_to(api.client, wrong_family, ["192.0.2.1"])
    replacement = await api.client.get(ENDPOINT_SLICES, "kubernetes", "default")
    assert replacement["addressType"] == "IPv4"
    with suppress(Conflict):
        await _lead_to(api.client, wrong_family, ["192.0.2.2"])
    assert await api.client.get(ENDPOINT_SLICES, "kubernetes", "default") == replacement


@pytest.mark.parametrize("label", ["kubernetes.io/service-name", "endpointslice.kubernetes.io/managed-by"])
async def test_an_endpoint_slice_of_another_owner_stays(api, wrong_family, label):
    foreign = await api.client.patch(ENDPOINT_SLICES, "kubernetes", "default", {"metadata": {"labels": {label: "other"}}})
    with suppress(Conflict):
        await _lead_to(api.client, foreign, ["192.0.2.1"])
    assert await api.client.get(ENDPOINT_SLICES, "kubernetes", "default") == foreign
