"""A cloud that refuses calls is reported, and costs only what needs them. Facts are read again when they lack something."""

from __future__ import annotations

from moorings_cloud.engine.errors import AccessDenied, InvalidConfiguration
from moorings_cloud.engine.provider import Instance
from moorings_core.base import problems
from moorings_core.client.resources import NODES, SERVICES
from moorings_core.health.cluster_findings import load_balancers
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_testing import node, until

from .controlled import balanced, controlled, given, reason, reasons
from .memory_cloud import WRONG, MemoryCloud


def deny(*_):
    raise AccessDenied("Request had insufficient authentication scopes")


async def new_node(api):
    await api.client.create(NODES, node("node-1", taints=[{"key": UNINITIALIZED, "value": "true", "effect": "NoSchedule"}]))


async def test_a_refused_list_keeps_no_node_waiting_and_is_a_problem_until_it_works(api):
    cloud = MemoryCloud()
    cloud.machines = [Instance("memory://node-1", frozenset({"node-1"}))]
    cloud.types["route"].list = deny
    await new_node(api)

    async def is_initialized():
        return (await api.client.get(NODES, "node-1"))["spec"].get("providerID")

    async with controlled(api, cloud):
        await until(is_initialized, "the node has its machine")
        await until(lambda: "scopes" in problems.current().get("cloud", ""), "the problem is reported")
        del cloud.types["route"].list
        await until(lambda: "cloud" not in problems.current(), "the problem is gone")


async def test_a_denied_cloud_is_told_on_waiting_nodes(api):
    cloud = MemoryCloud()
    cloud.instances = deny
    await new_node(api)
    async with controlled(api, cloud):
        await reason(api, "CloudUnavailable", "node-1")
        assert "scopes" in problems.current()["cloud"]
    assert "cloud" not in problems.current()


class Reserving(MemoryCloud):
    """Builds only the Services whose names are among its facts."""

    def load_balancer(self, service, view):
        if service["metadata"]["name"] not in view.facts:
            raise InvalidConfiguration("there is no reserved address")
        return super().load_balancer(service, view)


async def test_what_was_reserved_a_moment_ago_is_found(api):
    cloud = Reserving()
    cloud.facts = ("first",)
    async with controlled(api, cloud):
        await api.client.create(SERVICES, balanced("first"))
        await given(api, "first")
        cloud.facts = ("first", "web")
        await api.client.create(SERVICES, balanced())
        await given(api)
        assert "SyncLoadBalancerFailed" not in await reasons(api)


async def test_wrong_services_share_one_read_of_the_facts(api):
    cloud = MemoryCloud()
    for number in range(40):
        service = balanced(f"web-{number}")
        service["metadata"]["annotations"] = {WRONG: ""}
        await api.client.create(SERVICES, service)
    async with controlled(api, cloud):
        for number in range(40):
            await reason(api, "SyncLoadBalancerFailed", f"web-{number}")
    assert cloud.calls.count(("facts", "", "")) == 2


async def test_the_status_names_a_load_balancer_that_the_cloud_refuses(api):
    cloud = MemoryCloud()

    def refuse(*_):
        raise InvalidConfiguration("no such subnet")

    async def findings():
        return list(load_balancers(cloud.name, (await api.client.list(SERVICES)).items))

    async with controlled(api, cloud):
        await api.create(balanced("good"))
        await given(api, "good")
        cloud.load_balancer = refuse
        await api.create(balanced("bad"))
        (finding,) = await until(findings)
    assert finding.text == "the load balancer of default/bad is not up to date: no such subnet"
