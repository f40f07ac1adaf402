"""A node's arrival or loss needs no list of all machines, unless the lookup leaves a doubt."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from moorings_cloud.controller import node_controller
from moorings_cloud.controller.machine_lookup import MOST_NODES, MachineLookup
from moorings_cloud.engine.errors import CloudError
from moorings_core.client.resources import NODES
from moorings_testing import node, until

from .controlled import FAST, controlled, machine_node, reason
from .memory_cloud import IncrementalCloud
from .test_node_controller import TAINT, machine

USELESS = pytest.mark.parametrize("answer", [{"side_effect": CloudError("invalid filter")}, {"return_value": []}])
UNREADY = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}
LIST, LOOKUP = ("instances", "", ""), ("lookup", "", "")


@pytest.fixture
def cloud(monkeypatch):
    monkeypatch.setattr(node_controller, "SOON", 0.01)
    made = IncrementalCloud()
    made.machines = [machine("well")]
    return made


async def test_a_node_waits_for_its_machine_and_ends_with_it_without_a_list(api, cloud):
    await api.create(node("well", taints=[TAINT]))
    async with controlled(api, cloud):
        await reason(api, "Synced", "well")
        cloud.calls.clear()
        await api.create(node("new", taints=[TAINT]))
        await until(lambda: cloud.calls.count(LOOKUP) > 1)
        cloud.machines.append(machine("new"))
        await reason(api, "Synced", "new")
        cloud.machines.pop()
        await api.client.patch(NODES, "new", "", UNREADY, subresource="status")
        await reason(api, "DeletingNode", "new")
    assert LIST not in cloud.calls


async def test_lookups_do_not_put_off_the_list(api, cloud):
    await api.create(node("unknown", ip="192.0.2.77", taints=[TAINT]))
    async with controlled(api, cloud, replace(FAST, instances=0.2)):
        await until(lambda: cloud.calls.count(LIST) > 2 and LOOKUP in cloud.calls)


@pytest.fixture
def nodes():
    return {"well": machine_node("well"), "down": machine_node("down", ready=False)}


@pytest.fixture
def lookup(cloud, nodes):
    informer = SimpleNamespace(get=nodes.get, on_change=lambda handler: [handler(None, each) for each in nodes.values()])
    return MachineLookup(SimpleNamespace(provider=cloud, nodes=informer, stacks=SimpleNamespace(call=asyncio.to_thread)))


async def test_a_machine_is_missing_only_in_an_answer_that_has_a_ready_nodes_machine(lookup, cloud):
    assert len((await lookup.find(["down"])).nodes) == 1
    cloud.machines.clear()
    assert (await lookup.find(["down"]))[1:] == ([], {"down"})


async def test_an_answer_does_not_count_for_a_node_that_was_replaced_during_the_call(lookup, cloud, nodes):
    cloud.instances_of = lambda *_: nodes.update(down=node("down", providerID="memory://other", ready=False)) or cloud.machines
    assert (await lookup.find(["down"]))[1:] == ([], {"down"})


async def test_many_nodes_are_left_to_the_list(lookup):
    assert await lookup.find([f"n{number}" for number in range(MOST_NODES + 1)]) is None


@USELESS
async def test_useless_lookups_cost_neither_a_list_each_nor_a_node(api, cloud, monkeypatch, answer):
    monkeypatch.setattr(node_controller, "EARLY_LIST", 10_000)
    cloud.instances_of = Mock(**answer)
    await api.create(node("well", taints=[TAINT]), machine_node("down"))
    async with controlled(api, cloud):
        await reason(api, "Synced", "well")
        await api.client.patch(NODES, "down", "", UNREADY, subresource="status")
        await until(lambda: cloud.instances_of.call_count > 3)
    assert cloud.calls.count(LIST) == 1 and await api.client.get(NODES, "down")


@USELESS
async def test_early_lists_stand_in_for_useless_lookups(api, cloud, answer):
    cloud.instances_of = Mock(**answer)
    await api.create(machine_node("well"), machine_node("down", ready=False))
    async with controlled(api, cloud):
        await reason(api, "DeletingNode", "down")
    assert cloud.calls.count(LIST) >= 2
