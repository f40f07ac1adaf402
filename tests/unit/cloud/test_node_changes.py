"""A change of a node plans its own routes, and only the load balancers that it concerns."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from moorings_cloud.controller.route_index import RouteIndex
from moorings_cloud.engine.errors import InvalidConfiguration, QuotaExceeded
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
    assert "n1" not in cloud.built


async def test_a_route_stays_while_another_node_has_its_range(api, cloud):
    await api.create(ranged("n1", A), ranged("n2", A))
    async with controlled(api, cloud, routes=True):
        await cloud.has({A: "n2"})
        await api.client.delete(NODES, "n2")
        await cloud.has({A: "n1"})
    assert ("delete", A) not in cloud.writes


@pytest.mark.parametrize("second", [ranged("n2", A), ranged("n2", B, machine="n1")])
def test_a_node_is_planned_with_those_that_have_its_range_or_machine(cloud, second):
    first = ranged("n1", A)
    index = RouteIndex(cloud, ClusterView("uid", "test", [first, ranged("n3", C)]))
    assert [index.part(index.change({"n2": each})).nodes for each in (second, None)] == [[first, second], [first]]
    assert index.part(index.change({"n1": None})) == ([], {("route", A)})


def test_the_plans_of_parts_add_up_to_the_plan_of_all(cloud):
    draw, index, nodes, routes = random.Random(1), RouteIndex(cloud, ClusterView("uid", "test", ())), {}, {}
    for _ in range(500):
        name = f"n{draw.randrange(12)}"
        nodes[name] = ranged(name, f"10.0.{draw.randrange(12)}.0/24", f"m{draw.randrange(12)}") if draw.random() < 0.7 else None
        part = index.part(index.change({name: nodes[name]}))
        routes = {key: routes[key] for key in routes.keys() - part.keys} | {each.key: each for each in cloud.routes(part.nodes, None)}
        assert routes == {each.key: each for each in cloud.routes([nodes[each] for each in sorted(nodes) if nodes[each]], None)}


@pytest.mark.parametrize("remedy", ["a node goes", "the quota is raised"])
async def test_a_route_that_failed_is_made_without_a_plan_of_all(api, cloud, remedy):
    def full(verb, name, when):
        if (verb, when) == ("create", "before") and cloud.count("route") >= cloud.most:
            raise QuotaExceeded("routes")

    cloud.fail, cloud.most = full, 2
    await api.create(ranged("n1", A))
    async with controlled(api, cloud, replace(FAST, retry=60) if remedy == "a node goes" else FAST, routes=True):
        await cloud.has({A: "n1"})
        await api.create(ranged("n2", B))
        await cloud.has({A: "n1", B: "n2"})
        cloud.built.clear()
        await api.create(ranged("n3", C))
        await reason(api, "FailedToCreateRoute", "n3")
        if remedy == "a node goes":
            await api.client.delete(NODES, "n2")
        else:
            cloud.most = 3
        await until(lambda: ("route", C) in cloud.resources)
    assert "n1" not in cloud.built


async def test_a_start_and_the_timed_pass_delete_routes_of_no_node(api, cloud):
    stray = Resource("route", B, "routes", {"node": "gone"})
    cloud.types["route"].create(stray, "")
    await api.create(ranged("n1", A))
    async with controlled(api, cloud, replace(FAST, refresh=0.1), routes=True):
        await cloud.has({A: "n1"})
        cloud.types["route"].create(replace(stray, name=C), "")
        await cloud.has({A: "n1"})


async def test_load_balancers_are_planned_only_for_a_new_kind_of_node_or_if_they_failed(api, cloud):
    def refuse(verb, name, when):
        if name.startswith("refused"):
            raise InvalidConfiguration("the group is too small")

    cloud.fail, cloud.node_kind = refuse, lambda node, view: node["metadata"]["name"] == "n3"
    await api.create(machine_node("n1"), balanced())
    async with controlled(api, cloud):
        await reason(api, "EnsuredLoadBalancer")
        await api.create(balanced("refused"))
        await reason(api, "SyncLoadBalancerFailed", "refused")
        cloud.fail, cloud.built = lambda *_: None, []
        await api.create(machine_node("n2"))
        await given(api, "refused")
        assert "default/web" not in cloud.built
        await api.create(machine_node("n3"))
        await until(lambda: "default/web" in cloud.built)
