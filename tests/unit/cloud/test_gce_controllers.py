"""The controllers with the provider for Compute Engine: what a user of kubectl sees. The cloud is the double of its API."""

from __future__ import annotations

from dataclasses import replace

import pytest

from moorings_cloud.engine.provider import ClusterView
from moorings_cloud.gce import create_provider
from moorings_core.client.resources import NODES, SERVICES
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import node, until

from .controlled import FAST, balanced, controlled, given, gone
from .gce_objects import PROJECT, REGION, ZONE

pytestmark = pytest.mark.slow


@pytest.fixture
def double():
    with GceDouble() as running:
        for name in ("n1", "n2"):
            running.add_instance(name)
        yield running


async def test_nodes_learn_their_machines_and_services_get_load_balancers(api, double):
    taint = {"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")
    async with controlled(api, provider):
        await api.create(node("n1", taints=[taint]), node("n2", taints=[taint]), balanced())

        async def is_initialized():
            found = [await api.client.get(NODES, name) for name in ("n1", "n2")]
            left = [taint for each in found for taint in each["spec"].get("taints") or () if taint["key"] == UNINITIALIZED]
            return not left and found

        first, _ = await until(is_initialized, "both nodes know their machines")
        assert first["spec"]["providerID"] == f"gce://{PROJECT}/{ZONE}/n1"
        assert first["metadata"]["labels"]["topology.kubernetes.io/zone"] == ZONE
        assert first["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "n2-standard-2"
        (address,) = await given(api)
        assert [rule["IPAddress"] for rule in double.list("forwardingRules")] == [address]
        await until(lambda: [group["size"] for group in double.list("instanceGroups")] == [2], "both machines are behind it")
        await api.client.delete(SERVICES, "web", "default")
        await gone(api)
        kinds = ("forwardingRules", "backendServices", "healthChecks", "firewalls", "instanceGroups")
        await until(lambda: not any(double.list(kind) for kind in kinds), "nothing is left")


async def test_an_address_that_was_reserved_a_moment_ago_is_found(api, double):
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")
    async with controlled(api, provider):
        await api.create(node("n1"), balanced("first"))
        await given(api, "first")
        address = double.add(f"regions/{REGION}/addresses", name="web")["address"]
        service = balanced()
        service["metadata"]["annotations"] = {"networking.gke.io/load-balancer-ip-addresses": "web"}
        await api.create(service)
        assert await given(api) == [address]


def test_a_preempted_machine_is_started_with_the_servers_role(double):
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")
    provider_id = f"gce://{PROJECT}/{ZONE}/n1"
    double.preempt("n1")
    assert [machine.state for machine in provider.instances_of([provider_id], [])] == ["stopped"]
    for _ in range(2):
        provider.start_machine(provider_id)
        assert [machine.state for machine in provider.instances_of([provider_id], [])] == ["running"]


def test_a_machine_is_found_alone_by_its_id_and_by_each_of_its_names(double):
    double.add_instance("n", hostname="db.example.com")
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")
    (one,) = [each for each in provider.instances() if "n" in each.names]
    assert provider.instances_of([one.provider_id, f"gce://{PROJECT}/{ZONE}/gone", "other://("], ["unknown"]) == [one]
    assert [provider.instances_of([], [name]) for name in one.names] == [[one]] * 4
    assert provider.instances_of(["other://("], []) == []


def test_the_groups_of_load_balancers_change_with_a_new_zone_but_not_with_a_new_node(double):
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")
    nodes = [node(f"n{number}", providerID=f"gce://{PROJECT}/{REGION}-{zone}/n{number}") for number, zone in enumerate("aab")]
    one, two, three = (provider.node_kind(each, ClusterView("uid-1", "test", ())) for each in nodes)
    assert one == two != three


async def test_during_the_outage_of_a_zone_its_nodes_stay_and_the_others_are_served(api, double):
    other = f"{REGION}-b"
    double.add_instance("b1", other)
    double.add_instance("b2", other)
    provider = create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url}, cluster="uid-1")

    async def nodes():
        return {each["metadata"]["name"]: each["spec"].get("providerID") for each in (await api.client.list(NODES)).items}

    async def is_settled():
        found = await nodes()
        return "gone" not in found and found["b2"]

    async with controlled(api, provider, replace(FAST, refresh=0.2, instances=0.2)):
        await api.create(
            node("n1", providerID=f"gce://{PROJECT}/{ZONE}/n1"), node("b1", providerID=f"gce://{PROJECT}/{other}/b1"), balanced()
        )
        await given(api)
        double.faults.unreachable = {ZONE}
        lost = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
        await api.create(
            node("gone", providerID=f"gce://{PROJECT}/{other}/gone"), node("b2", taints=[{"key": UNINITIALIZED, "effect": "NoSchedule"}])
        )
        for name in ("n1", "gone"):
            await api.client.patch(NODES, name, "", lost, subresource="status")
        await until(is_settled, "the new node has its machine, and the one without a machine is deleted")
        await api.create(balanced("second"))
        await given(api, "second")
        assert "n1" in await nodes()
