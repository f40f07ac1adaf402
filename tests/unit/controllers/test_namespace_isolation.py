"""Owner references and annotations that a user writes in one namespace have no effect on another."""

import pytest

from moorings_core.client.resources import CONFIG_MAPS, PODS, REPLICA_SETS
from moorings_core.kubernetes.controllers.garbagecollector import GarbageCollector
from moorings_core.kubernetes.controllers.replicaset import ReplicaSetController
from moorings_core.kubernetes.scheduler.volumes.volume_binding import SOURCE_TOPOLOGY, source_topology
from moorings_testing.builders import claim, config_map, deployment, owner_reference, pod

from .simulator import Api, World


@pytest.mark.parametrize("uid", ["", "home", "orphans/home"])
async def test_a_pod_of_another_namespace_is_no_replica(uid):
    api = Api()
    world = World(api, [ReplicaSetController(REPLICA_SETS)])
    owner = api.create(REPLICA_SETS, deployment("web", "home") | {"kind": "ReplicaSet"})
    reference = owner_reference(owner) | ({"uid": uid} if uid else {})
    api.create(PODS, pod("guest", "other", labels={"app": "web"}, metadata={"ownerReferences": [reference]}))
    await world.settle()
    assert len(api.all(PODS, "home")) == 1
    assert api.read(PODS, "guest", "other")["metadata"]["ownerReferences"] == [reference]


async def test_an_object_of_another_namespace_does_not_block_a_deletion():
    api = Api()
    world = World(api, [GarbageCollector([CONFIG_MAPS])])
    reference = owner_reference(api.create(CONFIG_MAPS, config_map("owner", "home"))) | {"blockOwnerDeletion": True}
    api.create(CONFIG_MAPS, config_map("guest", "other", metadata={"ownerReferences": [reference], "finalizers": ["example.org/keep"]}))
    api.delete(CONFIG_MAPS, "owner", "home", how="Foreground")
    await world.settle()
    assert api.all(CONFIG_MAPS, "home") == []


@pytest.mark.parametrize("text", ["{", "[1]", "7", '{"zone": []}', pytest.param("[" * 100_000, id="deep")])
def test_an_invalid_source_topology_matches_no_node_and_does_not_raise_in_the_scheduler(text):
    assert source_topology(claim(metadata={"annotations": {SOURCE_TOPOLOGY: text}})) == {SOURCE_TOPOLOGY: "not a label value"}
