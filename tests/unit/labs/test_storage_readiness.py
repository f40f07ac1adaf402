"""`up` waits until the scheduler would give a claim to each node."""

import asyncio

import pytest
from tests.bench.memory_client import MemoryClient

from moorings_core.base import patience
from moorings_core.client.resources import CSI_DRIVERS, CSI_NODES, CSI_STORAGE_CAPACITIES, NODES, STORAGE_CLASSES
from moorings_core.config.storage_choice import ERROR
from moorings_labs.lifecycle import storage_readiness
from moorings_labs.lifecycle.storage_readiness import StorageState, unready, wait_for_storage

CLASS = {"metadata": {"name": "local"}, "provisioner": "d"}


def node(name, **annotations):
    return {"metadata": {"name": name, "labels": {"at": name}, "annotations": annotations}}


def csi_node(name):
    return {"metadata": {"name": name}, "spec": {"drivers": [{"name": "d"}]}}


def driver(*, tracked):
    return {"metadata": {"name": "d"}, "spec": {"storageCapacity": tracked}}


def capacity(name):
    return {"metadata": {"name": name, "namespace": "n"}, "storageClassName": "local", "nodeTopology": {"matchLabels": {"at": name}}}


def test_a_node_needs_the_driver_and_a_capacity_of_its_own():
    state = StorageState([node(n) for n in "abc"], [csi_node("a"), csi_node("b")], [CLASS], [driver(tracked=True)], [capacity("a")])
    assert unready(state, "abc", ["local"]) == {
        "b": "the driver d has published no capacity for the class local",
        "c": "the driver d has not registered",
    }
    assert unready(state, "abc", ["other"]) == {}, "classes of users are not waited for"


def test_a_driver_without_capacity_tracking_only_has_to_register():
    assert unready(StorageState([node("a")], [csi_node("a")], [CLASS], [driver(tracked=False)], []), "a", ["local"]) == {}


@pytest.fixture
async def client():
    made = MemoryClient()
    for resource, obj in ((STORAGE_CLASSES, CLASS), (CSI_DRIVERS, driver(tracked=True)), (CSI_NODES, csi_node("a")), (NODES, node("a"))):
        await made.create(resource, obj)
    return made


async def test_the_wait_ends_with_the_capacity(client, capsys):
    waiting = asyncio.create_task(wait_for_storage(client, ["a"], ["local"]))
    assert not (await asyncio.wait([waiting], timeout=0.2))[0]
    await client.create(CSI_STORAGE_CAPACITIES, capacity("a"))
    await patience.wait_for(waiting, 10)
    assert capsys.readouterr().err == ""


async def test_a_driver_that_fails_is_reported_at_once(client, capsys):
    await client.create(CSI_STORAGE_CAPACITIES, capacity("a"))
    await client.create(NODES, node("b", **{ERROR: "btrfs: no mkfs.btrfs"}))
    await patience.wait_for(wait_for_storage(client, ["a", "b"], ["local"], "tour"), 10)
    assert capsys.readouterr().err == "warning: the storage of b is not ready: btrfs: no mkfs.btrfs. Next: moorings logs tour/b\n"


async def test_a_driver_that_stays_silent_is_reported_after_the_limit(client, capsys, monkeypatch):
    monkeypatch.setattr(storage_readiness, "STORAGE_SECONDS", 0.2)
    await wait_for_storage(client, ["a"], ["local"])
    assert "the storage of a is not ready: the driver d has published no capacity" in capsys.readouterr().err
