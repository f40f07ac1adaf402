"""A change of a node plans its own routes, and only the load balancers that it concerns."""

from __future__ import annotations

from dataclasses import replace

import pytest

from moorings_cloud.controller.route_index import RouteIndex
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.provider import ClusterView
from moorings_core.client.resources import NODES
from moorings_testing import node, until

from .controlled import FAST, balanced, controlled, given, machine_node, reason
from .memory_cloud import IncrementalCloud

A, B, C = (f"10.0.{number}.0/24" for number in range(3))


class RangeCloud(IncrementalCloud):
    """Names routes by their range, as AWS and GCE do."""

    def routes(self, nodes, view):
        self.built += [each["metadata"]["name"] for each in nodes]
        hops = {each["spec"]["podCIDR"]: each["metadata"]["name"] for each in nodes}
        return [Resource("route", cidr, "routes", {"node": name}) for cidr, name in hops.items()]

    async def has(self, wanted):
        await until(lambda: {each.name: each.spec["node"] for each in list(self.resources.values())} == wanted)


@pytest.fixture
def cloud():
    return RangeCloud()


def ranged(name, cidr, machine=""):
    return node(name, providerID=f"memory://{machine or name}", podCIDRs=[cidr], podCIDR=cidr)


async def test_routes_of_other_nodes_are_neither_planned_nor_touched(api, cloud):
    await api.create(ranged("n1", A))
    async with controlled(api, cloud, routes=True):
        await cloud.has({A: "n1"})
        await api.create(ranged("n2", B))
        await cloud.has({A: "n1", B: "n2"})
        cloud.built.clear()
        await api.client.delete(NODES, "n2")
        await api.create(ranged("n3", C))
        await cloud.has({A: "n1", C: "n3"})
    assert set(cloud.built) == {"n3"}


async def test_a_route_stays_while_another_node_has_its_range(api, cloud):
    await api.create(ranged("n1", A), ranged("n2", A))
    async with controlled(api, cloud, routes=True):
        await cloud.has({A: "n2"})
        await api.client.delete(NODES, "n2")
        await cloud.has({A: "n1"})
    assert ("delete", A) not in cloud.writes


@pytest.mark.parametrize("second", [ranged("n2", A), ranged("n2", B, machine="n1")])
def test_a_node_with_anothers_range_or_machine_is_not_planned_alone(cloud, second):
    index = RouteIndex(cloud, ClusterView("uid", "test", [ranged("n1", A)]))
    assert [index.change({"n2": each}) for each in (second, None)] == [None, None]
    assert index.change({"n1": None}) == ([], {("route", A)})


async def test_a_start_and_the_timed_pass_delete_routes_of_no_node(api, cloud):
    stray = Resource("route", B, "routes", {"node": "gone"})
    cloud.types["route"].create(stray, "")
    await api.create(ranged("n1", A))
    async with controlled(api, cloud, replace(FAST, refresh=0.1), routes=True):
        await cloud.has({A: "n1"})
        cloud.types["route"].create(replace(stray, name=C), "")
        await cloud.has({A: "n1"})


async def test_load_balancers_are_planned_only_if_their_groups_change_or_they_failed(api, cloud):
    def refuse(verb, name, when):
        if name.startswith("refused"):
            raise InvalidConfiguration("the group is too small")

    cloud.fail, cloud.groups_key = refuse, lambda view: len(view.nodes) > 2
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await reason(api, "EnsuredLoadBalancer")
        await api.create(balanced("refused"))
        await reason(api, "SyncLoadBalancerFailed", "refused")
        cloud.fail, cloud.built = lambda *_: None, []
        await api.create(machine_node("n2"))
        await given(api, "refused")
        assert len(cloud.resources["group", "nodes"].spec["members"]) == 2 and "default/web" not in cloud.built
        await api.create(machine_node("n3"))
        await until(lambda: "default/web" in cloud.built)
