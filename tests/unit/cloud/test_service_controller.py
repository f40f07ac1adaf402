"""The Service controller, on an API and a cloud in memory."""

from __future__ import annotations

import asyncio
import threading
from dataclasses import replace

import pytest

from moorings_cloud.controller.component import CloudController
from moorings_cloud.controller.service_controller import ServiceController
from moorings_cloud.controller.services import FINALIZER
from moorings_cloud.engine.errors import AccessDenied, InvalidConfiguration, OutcomeUnknown, QuotaExceeded
from moorings_cloud.engine.model import Observed, ResourceKey
from moorings_core.client.resources import NODES, SERVICES
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Key
from moorings_testing import until

from .controlled import FAST, addresses, balanced, controlled, found, given, gone, machine_node, reason, reasons
from .memory_cloud import CLASS, WRONG, MemoryCloud


@pytest.fixture
def cloud():
    return MemoryCloud()


def condition(service):
    [only] = service["status"]["conditions"]
    return only["status"], only["reason"]


async def test_a_service_gets_an_address_and_leaves_nothing(api, cloud):
    def noted(verb, name, when):
        stored = api.core.cache.collection("", "services").get(Key("default", "web")).object
        assert stored["metadata"].get("finalizers") == [FINALIZER], "it is there before the first call"

    cloud.fail = noted
    await api.create(machine_node("n1"))
    async with controlled(api, cloud):
        await api.create(balanced())
        assert await given(api) == ["198.18.0.2"]
        assert condition(await found(api)) == ("True", "Ensured")
        assert cloud.resources["group", "nodes"].spec == {"members": ["memory://n1"]}
        cloud.fail = lambda *_: None
        await api.client.delete(SERVICES, "web", "default")
        await gone(api)
        await until(lambda: not cloud.resources, "nothing is left")
        await reason(api, "DeletedLoadBalancer")
    assert await reasons(api) == ["EnsuringLoadBalancer", "EnsuredLoadBalancer", "DeletingLoadBalancer", "DeletedLoadBalancer"]


async def test_nothing_is_remembered_of_a_service_whose_end_is_seen_after_the_last_write(api, cloud):
    """Services come and go for years."""
    async with CloudController(api.client, lambda cluster: cloud, "test", timing=FAST).opened() as opened:
        services = ServiceController(opened, cloud.read_facts())
        last = await api.create(balanced())
        services._latest.wrote(last)
        services._changed(last, None)
        assert not services._latest._written


async def test_second_sync_makes_no_write(api, cloud):
    await api.create(machine_node("n1"), balanced(), balanced("two", loadBalancerClass=CLASS))
    async with controlled(api, cloud):
        await given(api)
        await given(api, "two")
        await reason(api, "EnsuredLoadBalancer", "two")
    cloud.calls.clear()
    cloud.built.clear()
    before = api.core.store.revision
    async with controlled(api, cloud):
        await until(lambda: len(cloud.built) == 2, "both are looked at")
        await asyncio.sleep(0.1)
    assert cloud.writes == []
    assert api.core.store.revision == before, "objects were written"


async def test_a_service_that_is_no_longer_a_load_balancer_gives_everything_back(api, cloud):
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await given(api)
        await api.client.patch(SERVICES, "web", "default", {"spec": {"type": "ClusterIP"}})
        await until(lambda: not cloud.resources)

        async def is_plain():
            service = await found(api)
            return not service["metadata"].get("finalizers") and service["status"] in ({}, {"loadBalancer": {}})

        await until(is_plain, "status and finalizer are gone")


async def test_services_of_other_classes_are_left_alone_with_their_finalizer(api, cloud):
    foreign = balanced("foreign", loadBalancerClass="example.org/other", metadata={"finalizers": [FINALIZER]})
    await api.create(machine_node("n1"), foreign)
    await api.client.delete(SERVICES, "foreign", "default")
    async with controlled(api, cloud):
        await api.create(balanced())
        await given(api)
        assert (await found(api, "foreign"))["metadata"]["finalizers"] == [FINALIZER]


async def test_service_deleted_while_its_creation_is_in_flight(api, cloud):
    """Case 3: the creation ends first, then all that it made is deleted."""
    begun, go_on = threading.Event(), threading.Event()

    def slow(verb, name, when):
        if verb == "create" and name.startswith("web") and when == "before":
            begun.set()
            assert go_on.wait(20)

    cloud.fail = slow
    await api.create(machine_node("n1"))
    async with controlled(api, cloud):
        await api.create(balanced())
        await until(begun.is_set)
        await api.client.delete(SERVICES, "web", "default")
        await api.create(balanced("other", ports=[90]))
        await given(api, "other")
        assert await found(api), "it waits for its load balancer"
        go_on.set()
        await gone(api)
        assert [key.type for key in cloud.resources] == ["group", "balancer"], "only the other one's"


async def test_quota_reached_and_still_deletable(api, cloud):
    """Case 4: what could not be made keeps nothing from being deleted."""

    def full(verb, name, when):
        if verb == "create" and name.startswith("web"):
            raise QuotaExceeded("20 of 20 balancers")

    cloud.fail = full
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await reason(api, "SyncLoadBalancerFailed")
        await until_condition(api, ("False", "QuotaExceeded"))
        await api.client.delete(SERVICES, "web", "default")
        await gone(api)
        await until(lambda: not cloud.resources)


async def until_condition(api, wanted, name="web"):
    async def says():
        service = await found(api, name)
        return service["status"].get("conditions") and condition(service) == wanted

    await until(says, f"the condition says {wanted}")


async def test_a_service_that_cannot_be_built_is_tried_again_when_it_changes_and_can_be_deleted(api, cloud):
    wrong = balanced("wrong", metadata={"annotations": {WRONG: "x"}})
    await api.create(machine_node("n1"), wrong, balanced())
    async with controlled(api, cloud):
        await given(api)
        await until_condition(api, ("False", "InvalidConfiguration"), "wrong")
        await asyncio.sleep(0.3)
        assert cloud.built.count("default/wrong") == 1, "permanent errors are not tried again"
        await api.client.patch(SERVICES, "wrong", "default", {"metadata": {"annotations": {WRONG: None}}})
        await given(api, "wrong")
        await api.client.patch(SERVICES, "wrong", "default", {"metadata": {"annotations": {WRONG: "x"}}})
        await until_condition(api, ("False", "InvalidConfiguration"), "wrong")
        assert await addresses(api, "wrong"), "what serves goes on"
        await api.client.delete(SERVICES, "wrong", "default")
        await gone(api, "wrong")
        assert cloud.count("balancer") == 1


@pytest.mark.slow
async def test_thousand_services_at_once_have_bounded_calls_and_deletions_are_not_starved(api, cloud):
    """Case 14: a deletion does not wait for the creations before it, all of which wait for the cloud."""
    count, go_on = 1000, threading.Event()
    await api.create(machine_node("n1"), balanced("old"))
    async with controlled(api, cloud):
        await given(api, "old")
        cloud.calls.clear()
        cloud.fail = lambda verb, name, when: verb == "create" and go_on.wait(60)
        for number in range(count):
            await api.create(balanced(f"s{number}"))
        await api.client.delete(SERVICES, "old", "default")
        await gone(api, "old")
        assert cloud.count("balancer") == 0
        go_on.set()
        await until(lambda: cloud.count("balancer") == count, timeout=100)
    assert len(cloud.calls) <= count + 1 + 4, "one call for each, one deletion, the machines"


@pytest.mark.slow
async def test_node_set_changes_by_500_batched(api, cloud):
    """Case 15: each stack is planned once, the shared group is written once; a node that is not Ready stays."""
    await api.create(machine_node("n0"), balanced(), balanced("local", externalTrafficPolicy="Local"))
    async with controlled(api, cloud, replace(FAST, pause=0.5)):
        await given(api)
        await given(api, "local")
        cloud.calls.clear()
        cloud.built.clear()
        await api.client.commit([Create(NODES, machine_node(f"n{number}")) for number in range(1, 501)])
        await until(lambda: len(cloud.resources["group", "nodes"].spec["members"]) == 501)
        await until(lambda: len(cloud.writes) == 2, "the shared group, and the one of the Service that has its own")
        assert sorted(cloud.built) == ["default/local", "default/web"]
        await reason(api, "UpdatedLoadBalancer", "local")
        status = {"conditions": [{"type": "Ready", "status": "False"}]}
        await api.client.patch(NODES, "n7", "", {"status": status}, type="strategic", subresource="status")
        await api.client.patch(NODES, "n8", "", {"spec": {"unschedulable": True}})
        await asyncio.sleep(0.7)
        assert len(cloud.built) == 2, "neither changes a load balancer"


async def test_what_was_changed_by_hand_is_mended(api, cloud):
    """Case 11, and in an hour in which nothing changes nothing is written."""
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud, replace(FAST, refresh=0.1)):
        await given(api)
        key = next(key for key in cloud.resources if key.type == "balancer")
        own = cloud.resources[key]
        cloud.resources[key] = replace(own, spec={**own.spec, "ports": [81], "colour": "blue"})
        await until(lambda: cloud.resources[key].spec["ports"] == [80])
        assert cloud.resources[key].spec["colour"] == "blue", "fields that are not managed stay"
        await api.client.patch(SERVICES, "web", "default", {"status": {"loadBalancer": {"ingress": None}}}, subresource="status")
        await given(api)
        cloud.calls.clear()
        await until(lambda: sum(call[0] == "facts" for call in cloud.calls) > 3)
        assert cloud.writes == []


async def test_resources_without_a_service_are_left_for_the_sweep(api, cloud):
    orphan = Observed("balancer", "old", "default/old", {"ports": [1]}, {"id": "balancer:0"})
    cloud.resources[orphan.key] = orphan
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud, replace(FAST, refresh=0.1)):
        await given(api)
        await until(lambda: sum(call[0] == "facts" for call in cloud.calls) > 3)
    assert ResourceKey("balancer", "old") in cloud.resources


async def test_an_answer_that_never_came_leaves_nothing_when_the_service_is_deleted(api, cloud, monkeypatch):
    """A creation whose answer was lost, and which no list shows yet, is waited for before the Service may go."""
    hidden = {}

    def lose(verb, name, when):
        if verb == "create" and name.startswith("web"):
            if hidden:
                raise QuotaExceeded("no more")
            if when == "after":
                hidden.update({key: cloud.resources.pop(key) for key in list(cloud.resources) if key.name == name})
                raise OutcomeUnknown("the connection was reset")

    cloud.fail = lose
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await until(lambda: hidden)
        await api.client.delete(SERVICES, "web", "default")
        await reason(api, "DeleteLoadBalancerFailed")
        assert await found(api)
        cloud.resources.update(hidden)
        await gone(api)
        await until(lambda: not cloud.resources)


async def test_an_sdk_that_is_missing_is_reported_on_services_that_wait(api):
    def make(cluster):
        raise InvalidConfiguration("the cloud backend needs its SDK: pip install its-sdk")

    await api.create(balanced())
    with pytest.raises(InvalidConfiguration):
        await CloudController(api.client, make, "test").run()
    assert await reasons(api) == ["SyncLoadBalancerFailed"]


async def test_a_cloud_that_refuses_the_credentials_is_reported_on_services_that_wait(api, cloud, monkeypatch):
    refused = [True]

    def read_facts():
        if refused:
            raise AccessDenied("no credentials were found")
        return "one zone"

    monkeypatch.setattr(cloud, "read_facts", read_facts)
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await reason(api, "SyncLoadBalancerFailed")
        refused.clear()
        await given(api)
