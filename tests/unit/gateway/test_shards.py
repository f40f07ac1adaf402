"""EndpointSlices and RoleBindings have a bounded number of nodes, and no node is missing while it moves between them."""

import random

import pytest

from moorings_core.client.resources import ENDPOINT_SLICES, NODES, ROLE_BINDINGS
from moorings_core.ports.gateway import NAMESPACE
from moorings_gateway.controller import shards, writer
from moorings_gateway.resources import SERVED_PORTS
from moorings_testing import node, until

from .test_controller import running

pytestmark = pytest.mark.slow
ALL = {"nodePorts": "28000-28001"}
SELECTED = ALL | {"nodeSelector": {"edge": "yes"}}
NAMES = {f"n{number}" for number in range(9)}


def serving(name):
    return node(name, ip=f"192.0.2.1{name[1:]}", metadata={"labels": {"edge": "yes"}, "annotations": {SERVED_PORTS: "28000"}})


async def listed(api):
    """Return the nodes of each slice, and of each binding."""
    slices, bindings = [(await api.client.list(each, NAMESPACE)).items for each in (ENDPOINT_SLICES, ROLE_BINDINGS)]
    subjects = [{one["name"].removeprefix("system:node:") for one in each["subjects"]} for each in bindings]
    return [{one["nodeName"] for one in each["endpoints"]} for each in slices], [
        NAMES if "system:nodes" in each else each for each in subjects
    ]


async def has(api, names):
    async def holds():
        kinds = await listed(api)
        once = all(sorted(name for each in kind for name in each) == sorted(names) for kind in kinds)
        return once and all(len(each) <= shards.MAX_NODES for kind in kinds for each in kind)

    await until(holds)


def after_writes(api, monkeypatch):
    """Return a list that gets the state after each write of a slice or a binding."""
    states, apply = [], writer.apply

    async def noted(client, write):
        await apply(client, write)
        if write.resource in (ENDPOINT_SLICES, ROLE_BINDINGS):
            states.append(await listed(api))

    monkeypatch.setattr(writer, "apply", noted)
    return states


async def test_each_node_is_listed_once_after_any_changes_and_a_restart_moves_none(api, monkeypatch):
    monkeypatch.setattr(shards, "MAX_NODES", 2)
    draw, names = random.Random(1), set()
    async with running(api, **SELECTED):
        for _ in range(12):
            for name in draw.choices(sorted(NAMES), k=4):
                await (api.client.delete(NODES, name) if name in names else api.create(serving(name)))
                names ^= {name}
            await has(api, names)
        await api.create(serving("n10"))  # once it is listed, all earlier changes were seen
        await has(api, names | {"n10"})
    states = after_writes(api, monkeypatch)
    async with running(api, **SELECTED):
        assert not states


@pytest.mark.parametrize("before", [ALL, SELECTED])
async def test_larger_objects_are_split_without_a_gap(api, monkeypatch, before):
    await api.create(*map(serving, NAMES))
    async with running(api, **before):
        await has(api, NAMES)
    monkeypatch.setattr(shards, "MAX_NODES", 2)
    states = after_writes(api, monkeypatch)
    async with running(api, **SELECTED):
        await has(api, NAMES)
    monkeypatch.setattr(shards, "MAX_NODES", len(NAMES))
    async with running(api, **ALL):
        await has(api, NAMES)
    assert states and all(set().union(*kind) == NAMES for state in states for kind in state)


async def test_what_a_node_says_of_itself_is_not_trusted(api):
    async def state():
        return (await listed(api))[0] == [{"n1"}]

    broken = serving("n0")
    broken["status"]["addresses"] = [{"type": "InternalIP", "address": "127.0.0.1"}]
    async with running(api, **SELECTED):
        await api.create(broken, serving("n1"))
        await until(state)


async def test_a_node_without_heartbeats_stays_as_the_last_resort(api):
    silent = serving("n0")
    silent["status"]["conditions"] = [{"type": "Ready", "status": "Unknown"}]
    async with running(api, **SELECTED):
        await api.create(silent)
        await has(api, {"n0"})
    (piece,) = (await api.client.list(ENDPOINT_SLICES, NAMESPACE)).items
    assert piece["endpoints"][0]["conditions"] == {"ready": False, "serving": True, "terminating": True}
