"""The server's steps of a storage swap on a real API, without volumes that move: classes, drivers, refusals, crashes."""

import json
from itertools import count

import pytest
from tests.unit.volumes.move_scenes import Scene
from tests.unit.volumes.move_world import storage_class

from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER, CAPACITY_MANAGER
from moorings_core.base.component_helpers.storage_class import MADE_WITH, is_default
from moorings_core.client.resources import (
    CONFIG_MAPS,
    CSI_DRIVERS,
    CSI_STORAGE_CAPACITIES,
    NAMESPACES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    VOLUME_MOVES,
)
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.kubernetes.api.bootstrap import create_missing, with_stored_storage
from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import name_of
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.storage import trial
from moorings_core.swaps.storage.class_moves import ClassMoves
from moorings_core.swaps.storage.class_objects import as_manifest
from moorings_core.swaps.storage.drift import differences, made_with
from moorings_core.swaps.storage.new_drivers import has_capacities
from moorings_core.swaps.storage.steps import StorageSteps
from moorings_core.swaps.stored_file import edit_file
from moorings_core.volumes.planning.cluster_view import read_view
from moorings_core.volumes.volume_moves import RETURNED
from moorings_testing import node, volume

from .world import swap_world

IMAGE = "image.csi.moorings.dev"
FILE = """
storage:
- {name: local, backend: image, default: true, parameters: {reclaimPolicy: Retain, capacity: 1Gi}}
- {name: second, backend: image, parameters: {capacity: 1Gi}}
- {name: vendor, backend: external, parameters: {driver: a.example.com, command: [driver]}}
"""
SETTINGS = {"reclaimPolicy": "Retain", "volumeBindingMode": "Immediate", "mountOptions": ["noatime"]}
METADATA = {"name": "own", "labels": {"team": "db"}, "annotations": {"note": "keep"}}


@pytest.fixture
async def world():
    async with swap_world(FILE, nodes=()) as world:
        world.steps["storage"] = StorageSteps()
        world.scene = await Scene(world.api).create()
        await world.api.create(storage_class("own", metadata=METADATA, **SETTINGS))
        await bootstrap(world.client)
        yield world


async def bootstrap(client):
    await create_missing(client, await with_stored_storage(client, []))


async def swap(world, name, **spec):
    return await run_swap(world.client, {"port": "storage", "name": name, **spec})


async def kept(world):
    return kept_drivers(await world.client.get(CONFIG_MAPS, "moorings", "kube-system"))


async def everything(world):
    objects = [as_manifest(obj) for kind in (STORAGE_CLASSES, CSI_DRIVERS) for obj in (await world.client.list(kind)).items]
    for obj in objects:
        obj["metadata"] = {field: value for field, value in obj["metadata"].items() if value}
    return objects, (await world.config()).storage, await kept(world)


async def test_a_class_made_with_kubectl_keeps_its_settings_and_stays_out_of_the_cluster_file(world):
    for _ in range(2):
        await swap(world, "own", backend="hostpath")
        live = await world.client.get(STORAGE_CLASSES, "own")
        assert live == live | SETTINGS | {"provisioner": "hostpath.csi.moorings.dev", "metadata": live["metadata"] | METADATA}
        assert "own" not in {entry.name for entry in (await world.config()).storage}
        assert await kept(world) == {"hostpath": {}}


async def test_another_backend_keeps_the_policies_of_the_entry(world):
    await swap(world, "local", backend="hostpath")
    live = await world.client.get(STORAGE_CLASSES, "local")
    assert (live["reclaimPolicy"], is_default(live)) == ("Retain", True)


async def test_a_class_is_added_as_the_default_and_removed(world):
    entry = StorageConfig("new", "hostpath", True)
    assert await differences(world.client, entry) == ["StorageClass new is missing"]
    await swap(world, "new", backend="hostpath", settings={"default": True})
    assert await differences(world.client, entry) == []
    assert not is_default(await world.client.get(STORAGE_CLASSES, "local"))
    await swap(world, "new", options={"remove": True})
    assert (await differences(world.client, entry), await kept(world)) == (["StorageClass new is missing"], {})


async def test_a_removed_entry_does_not_delete_another_drivers_class_of_its_name(world):
    await edit_file(world.client, lambda _: "storage: [{name: slow, backend: hostpath}]")
    await swap(world, "slow", options={"remove": True})
    assert await world.client.get(STORAGE_CLASSES, "slow")


async def test_entries_that_repeat_a_shared_parameter_follow_the_first(world):
    await swap(world, "local", parameters={"capacity": "2Gi"})
    assert [entry.parameters.get("capacity") for entry in (await world.config()).storage] == ["2Gi", "2Gi", None]
    assert await kept(world) == {}


async def test_a_renamed_driver_also_runs_under_its_old_name_while_that_has_volumes(world):
    await world.api.create(volume("retained", driver="a.example.com"))
    await swap(world, "vendor", parameters={"driver": "b.example.com"})
    assert await kept(world) == {"external/a.example.com": {"driver": "a.example.com", "command": ["driver"]}}


@pytest.mark.parametrize(
    ("name", "spec", "message"),
    [
        ("local", {"parameters": {"root": "elsewhere"}}, "root can't change"),
        ("local", {"parameters": {"driver": "absent.example.com"}}, "no node runs absent.example.com"),
        ("second", {"parameters": {"capacity": "2Gi"}}, "all classes of image share it"),
        ("slow", {"backend": "hostpath"}, "needs the name slow-next"),
        ("own", {"options": {"remove": True}}, "kubectl delete storageclass own"),
        ("typo", {}, "name a backend"),
    ],
)
async def test_a_refusal_changes_nothing(world, name, spec, message):
    await world.scene.bound("data", driver=IMAGE)
    await world.api.create(storage_class("slow-next"))
    before = await everything(world)
    with pytest.raises(SwapRefused, match=f"{message}.*nothing was changed"):
        await swap(world, name, **spec)
    assert await everything(world) == before


@pytest.mark.parametrize(
    ("fs_type", "note", "expected"),
    [("xfs", None, {"fsType": "xfs", "thin": "true"}), ("ext4", None, {"fsType": "ext4", "thin": "true"}), ("xfs", {}, {})],
)
def test_a_volume_is_judged_by_its_note_or_else_by_its_class_and_file_system(fs_type, note, expected):
    annotations = {} if note is None else {MADE_WITH: json.dumps(note)}
    judged = {"metadata": {"annotations": annotations}, "spec": {"csi": {"fsType": fs_type}}}
    assert made_with(judged, {"parameters": {"fsType": "xfs", "thin": "true"}}) == expected


@pytest.mark.parametrize("publisher", [IMAGE, "hostpath.csi.moorings.dev"])
def test_only_a_capacity_from_the_new_driver_ends_the_wait(publisher):
    ready = node("n1")
    ready["status"]["nodeInfo"] = {"kubeletVersion": "v1.37.2+moorings.0.5.0"}
    capacity = {"metadata": {"labels": {CAPACITY_DRIVER: publisher}}, "storageClassName": "local-next", "nodeTopology": {}}
    assert has_capacities(storage_class("local-next", provisioner=IMAGE), [capacity], [ready]) is (publisher == IMAGE)


async def test_a_capacity_that_a_killed_agent_left_of_a_trial_is_deleted(world):
    for name in ("local", "local-next"):
        metadata = {"name": name, "namespace": "kube-system", "labels": dict(CAPACITY_MANAGER)}
        await world.client.create(CSI_STORAGE_CAPACITIES, {"metadata": metadata, "storageClassName": name})
    await swap(world, "local")
    assert [capacity["storageClassName"] for capacity in (await world.client.list(CSI_STORAGE_CAPACITIES)).items] == ["local"]


async def test_a_claim_that_is_deleted_before_its_move_is_planned_is_left_out(world, monkeypatch):
    await world.scene.bound("data", driver=IMAGE)

    async def view_without_the_claim(run, trial_class):
        await world.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
        return await read_view(world.client)

    monkeypatch.setattr(trial, "_view_with_capacities", view_without_the_claim)
    assert (await swap(world, "slow", backend="hostpath"))["phase"] == "Completed"
    assert "deletionTimestamp" in (await world.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"))["metadata"]


async def test_a_claim_whose_namespace_is_deleted_after_the_trial_is_left_out(world, monkeypatch):
    await world.scene.bound("data", "other", driver=IMAGE)
    monkeypatch.setattr(trial, "try_class", lambda run, plan: world.client.delete(NAMESPACES, "other"))
    assert (await swap(world, "slow", backend="hostpath"))["phase"] == "Completed"
    assert (await world.client.list(VOLUME_MOVES)).items == []


async def test_a_swap_is_not_completed_if_a_claim_has_returned_to_its_old_volume(world, monkeypatch):
    await world.scene.bound("data", driver=IMAGE)

    async def move_and_return(moves, left_behind, options):
        for bound in await left_behind():
            await world.client.patch(PERSISTENT_VOLUMES, name_of(bound.volume), "", {"metadata": {"annotations": {RETURNED: "true"}}})
        return []

    monkeypatch.setattr(trial, "try_class", lambda run, plan: run.remember(moves=1))
    monkeypatch.setattr(ClassMoves, "complete", move_and_return)
    with pytest.raises(SwapRefused, match="on their old volumes again: default/data"):
        await swap(world, "slow", backend="hostpath")


class Killed(BaseException):
    pass


class DyingClient:
    """Makes no call after some writes, so no handler can clean up."""

    def __init__(self, client, writes):
        self._client = client
        self._writes = writes

    def __getattr__(self, verb):
        if verb not in ("create", "patch", "delete"):
            return getattr(self._client, verb)

        async def write(*arguments, **options):
            if not self._writes:
                raise Killed
            self._writes -= 1
            return await getattr(self._client, verb)(*arguments, **options)

        return write


class CrashingSteps(StorageSteps):
    """Each step dies once after some writes, and runs again after the server's bootstrap. The verification fails."""

    def __init__(self, world, writes):
        self._world = world
        self._writes = writes
        self.has_crashed = False

    async def _twice(self, step, run):
        run.client = DyingClient(self._world.client, self._writes)
        try:
            await step(run)
        except Killed:
            self.has_crashed = True
        run.client = self._world.client
        await bootstrap(run.client)
        await step(run)

    async def prepare(self, run):
        await self._twice(super().prepare, run)

    async def switch(self, run):
        await self._twice(super().switch, run)

    async def verify(self, run):
        self.switched = await everything(self._world)
        raise SwapFailed("as planned")

    async def roll_back(self, run):
        await self._twice(super().roll_back, run)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "spec"),
    [
        ("own", {"backend": "hostpath"}),
        ("local", {"backend": "hostpath"}),
        ("local", {"parameters": {"attach": True, "fsType": "xfs", "capacity": "2Gi"}}),
        ("new", {"backend": "hostpath", "settings": {"default": True}}),
        ("local", {"options": {"remove": True}}),
    ],
)
async def test_a_crash_after_any_write_changes_neither_the_switch_nor_the_rollback(world, name, spec):
    await world.client.patch(STORAGE_CLASSES, "local", "", {"metadata": {"labels": {"team": "db"}}})
    before = await everything(world)
    results = []
    for writes in count(1):
        steps = world.steps["storage"] = CrashingSteps(world, writes)
        with pytest.raises(SwapRefused, match="as planned; the swap was rolled back"):
            await swap(world, name, **spec)
        assert await everything(world) == before
        results.append(steps.switched)
        if not steps.has_crashed:
            break
    assert writes > 3
    assert all(result == results[-1] != before for result in results)


def test_every_kind_and_namespace_gets_a_trial_of_its_smallest_volume():
    plain = trial.TrialVolume("Filesystem", ["ReadWriteOnce"], "", "default", "n1", "1Gi")
    larger = plain._replace(size="2Gi")
    changes = {"volume_mode": "Block", "access_modes": ["ReadWriteMany"], "attributes_class": "fast", "namespace": "other"}
    others = [larger._replace(**{field: value}) for field, value in changes.items()]
    assert sorted(trial.distinct([larger, plain, *others])) == sorted([plain, *others])
