"""A node keeps the labels that a backend needs until its successor serves."""

import json

import pytest
from tests.unit.swaps.world import swap_world

from moorings_core.client.resources import NODES
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.gateway import SERVED_PORTS
from moorings_core.ports.objects import labels_of
from moorings_core.swaps.label_handover import prepare_successors
from moorings_testing import node

CLUSTER = json.dumps({"gateway": {"backend": "haproxy", "parameters": {"nodeSelector": {"edge": "public"}}}})


async def edges(world):
    return [labels_of(each).get("edge") for each in [await world.client.get(NODES, name) for name in "ab"]]


@pytest.mark.parametrize("afterwards", [None, "private"])
async def test_the_successor_is_labelled_first_and_has_to_serve(afterwards):
    move = {"a": {"edge": afterwards}, "b": {"edge": "public"}}
    async with swap_world(CLUSTER) as world:
        await world.api.create(node("a", labels={"edge": "public"}), node("b", labels={"edge": "private"}))
        await world.client.patch(NODES, "a", "", {"metadata": {"annotations": {SERVED_PORTS: "20080"}}})
        for _ in range(2):
            with pytest.raises(MooringsError, match="b did not take over"):
                await prepare_successors(world.client, move, 0)
        assert await edges(world) == ["public", "public"]
        await world.client.patch(NODES, "b", "", {"metadata": {"annotations": {SERVED_PORTS: "20080"}}})
        await prepare_successors(world.client, move, 0)


@pytest.mark.parametrize("patches", [{"a": {"edge": None}}, {"b": {"edge": "public"}}])
async def test_nothing_is_awaited_unless_one_node_takes_over_from_another(patches):
    async with swap_world(CLUSTER) as world:
        await world.api.create(node("a", labels={"edge": "public"}), node("b"))
        await prepare_successors(world.client, patches, 0)
        assert await edges(world) == ["public", None]
