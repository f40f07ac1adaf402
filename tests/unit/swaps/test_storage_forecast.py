"""What a storage swap is said to lose or refuse, on a real API with the built-in backends' declarations."""

from unittest.mock import AsyncMock

import pytest
from tests.unit.volumes.move_scenes import Scene

from moorings_core.base.component_helpers.volume_matching import BOUND_BY_CONTROLLER
from moorings_core.client import resources
from moorings_core.kubernetes.api.apiextensions import snapshot_crds
from moorings_core.kubernetes.api.bootstrap import create_missing, with_stored_storage
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.backend_swap import SwapFailed, section_of, target_of
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.storage import checks
from moorings_core.swaps.storage.forecast import forecast
from moorings_core.swaps.storage.leftovers import drop_unused_drivers
from moorings_core.swaps.storage.steps import StorageSteps
from moorings_core.swaps.stored_file import read_file
from moorings_testing import claim, pod, volume

from .world import swap_world

FILE = "storage: [{name: local, backend: btrfs}, {name: safe, backend: image, parameters: {encrypted: true}}]"
AGENT = {"kubeletVersion": "v1.37.2+moorings.0.5.0"}


@pytest.fixture
async def world():
    async with swap_world(FILE, nodes=()) as world:
        world.steps["storage"] = StorageSteps()
        world.scene = await Scene(world.api).create()
        await create_missing(world.client, await with_stored_storage(world.client, list(snapshot_crds.objects())))
        yield world


async def bound(world, name, namespace="default", storage_class="local", backend="btrfs", **spec):
    common = {"storage_class": storage_class, **spec}
    made = await world.api.create(claim(name, namespace, volume=name, metadata={"annotations": {BOUND_BY_CONTROLLER: "yes"}}, **common))
    await world.client.patch(resources.PERSISTENT_VOLUME_CLAIMS, name, namespace, {"status": {"phase": "Bound"}}, subresource="status")
    await world.api.create(volume(name, driver=f"{backend}.csi.moorings.dev", claim=made, persistentVolumeReclaimPolicy="Delete", **common))


async def snapshot_class(world, backend):
    fields = {"driver": f"{backend}.csi.moorings.dev", "deletionPolicy": "Delete"}
    await world.client.create(resources.VOLUME_SNAPSHOT_CLASSES, {"metadata": {"name": backend}, **fields})


async def snapshot(world, name, backend):
    spec = {"driver": f"{backend}.csi.moorings.dev", "deletionPolicy": "Delete", "source": {"volumeHandle": "data"}}
    spec["volumeSnapshotRef"] = {"namespace": "default", "name": name}
    await world.client.create(resources.VOLUME_SNAPSHOT_CONTENTS, {"metadata": {"name": name}, "spec": spec})


async def foreseen(world, name="local", **fields):
    spec = {"port": "storage", "name": name, **fields}
    source = section_of(spec).read(await read_file(world.client))
    return await forecast(world.client, spec, source, target_of(spec, source))


def lost(result):
    return [(loss.kind, [str(name) for name in loss.objects], loss.waiver) for loss in result.losses]


async def test_new_snapshots_are_lost_without_the_capability_or_without_a_class(world):
    await bound(world, "data")
    assert not lost(await foreseen(world, backend="image"))
    await snapshot_class(world, "btrfs")
    await snapshot(world, "monday", "btrfs")
    result = await foreseen(world, backend="image")
    assert lost(result) == [("snapshots", ["default/data"], None)]
    assert {"1 volume moves: default/data", "class local-former will restore the existing snapshots: default/monday"} < set(result.notes)
    assert "create a VolumeSnapshotClass" in (await foreseen(world, backend="hostpath")).losses[0].advice
    await snapshot_class(world, "hostpath")
    assert not lost(await foreseen(world, backend="hostpath"))


async def test_growth_encryption_and_the_reclaim_policy(world):
    await bound(world, "data")
    await bound(world, "secret", storage_class="safe", backend="image")
    assert lost(await foreseen(world, parameters={"allowVolumeExpansion": False})) == [("growth", ["default/data"], None)]
    assert lost(await foreseen(world, "safe", backend="hostpath")) == [("encryption", ["default/secret"], None)]
    retain = {"reclaimPolicy": "Retain"}
    assert "does not reach the volumes of default/data" in (await foreseen(world, parameters=retain)).notes[-1]
    assert "applies to the volumes that move" in (await foreseen(world, backend="image", parameters=retain)).notes[-2]


async def test_a_removed_class_needs_a_waiver_only_for_pods_that_would_get_no_volume(world):
    await bound(world, "data")
    template = {"metadata": {"labels": {"app": "db"}}, "spec": pod()["spec"]}
    spec = {"selector": {"matchLabels": {"app": "db"}}, "template": template, "volumeClaimTemplates": [claim(storage_class="local")]}
    await world.client.create(resources.STATEFUL_SETS, {"metadata": {"name": "db", "namespace": "default"}, "spec": spec})
    await world.api.create(claim("unbound", storage_class="local"))
    harmless = [("class", ["default/data"], None), ("class", ["default/db"], None)]
    assert lost(await foreseen(world, options={"remove": True})) == harmless
    await world.scene.user("unbound", name="waiting")
    assert lost(await foreseen(world, options={"remove": True})) == [*harmless, ("class", ["default/waiting"], Waiver.ALLOW_STRANDING)]


async def test_every_claim_is_checked_against_what_the_target_declares(world):
    await bound(world, "small")
    await bound(world, "raw", volumeMode="Block", size="2Gi")
    await bound(world, "shared", "other", accessModes=["ReadWriteMany"], size="2Gi")
    block, shared = (await foreseen(world, backend="hostpath")).refusals
    assert "no block volumes" in block and "take default/raw:" in block
    assert "no shared volumes" in shared and "take other/shared:" in shared
    await world.set_status("n1", nodeInfo=AGENT)
    assert not (await foreseen(world, backend="external", parameters={"driver": "a.example.com", "command": ["driver"]})).refusals


@pytest.mark.parametrize(
    ("resource", "hard", "used", "needed"),
    [("requests.storage", "3Gi", "2Gi", "4Gi"), ("requests.storage", "4Gi", "2Gi", ""), ("pods", "1", "1", "2")],
)
async def test_a_full_quota_in_any_namespace_is_refused(world, resource, hard, used, needed):
    await bound(world, "small")
    await bound(world, "large", "other", size="2Gi")
    quota = {"metadata": {"name": "limit", "namespace": "other"}, "spec": {"hard": {resource: hard}}}
    await world.client.create(resources.RESOURCE_QUOTAS, quota)
    await world.client.patch(resources.RESOURCE_QUOTAS, "limit", "other", {"status": {"used": {resource: used}}}, subresource="status")
    refusals = (await foreseen(world, backend="image")).refusals
    assert [refusal.partition("raise ")[2] for refusal in refusals] == ([f"{resource} to {needed}"] if needed else [])


async def test_a_missing_secret_in_any_namespace_is_refused(world):
    await bound(world, "first")
    await bound(world, "second", "other")
    await world.client.create(resources.SECRETS, {"metadata": {"name": "key", "namespace": "default"}})
    (refusal,) = (
        await foreseen(world, backend="image", parameters={"encrypted": True, "encryptionSecret": "${pvc.namespace}/key"})
    ).refusals
    assert "missing: other/key; create it: kubectl create secret generic key -n other" in refusal


async def test_missing_credentials_of_a_new_driver_are_a_warning_until_the_real_swap(world, monkeypatch):
    monkeypatch.setattr(checks, "check_controller", AsyncMock())  # it needs Ceph's programs
    await world.scene.bound("data")
    await world.set_status("n1", nodeInfo=AGENT)
    fields = {"name": "slow", "backend": "ceph", "parameters": {"monitors": ["127.0.0.1"], "pool": "rbd"}}
    result = await foreseen(world, **fields)
    assert not result.refusals and "Secret that is missing" in result.notes[-2]
    with pytest.raises(SwapRefused, match=r"Secret that is missing.*nothing was changed"):
        await run_swap(world.client, {"port": "storage", **fields})


class FailingSteps(StorageSteps):
    async def verify(self, run):
        raise SwapFailed("as planned")


async def test_each_driver_keeps_a_class_for_its_snapshots_over_swaps_a_rollback_and_a_removal(world):
    async def swap(**spec):
        await run_swap(world.client, {"port": "storage", "name": "local", **spec})

    async def former_classes():
        classes = (await world.client.list(resources.STORAGE_CLASSES, labels="storage.moorings.dev/former-class")).items
        return {item["metadata"]["name"]: item["provisioner"].partition(".")[0] for item in classes}

    await snapshot(world, "monday", "btrfs")
    await swap(backend="hostpath")
    await snapshot(world, "tuesday", "hostpath")
    world.steps["storage"] = FailingSteps()
    with pytest.raises(SwapRefused, match="rolled back"):
        await swap(backend="image")
    assert await former_classes() == {"local-former": "btrfs"}
    world.steps["storage"] = StorageSteps()
    await swap(options={"remove": True})
    assert await former_classes() == {"local-former": "btrfs", "local-former-2": "hostpath"}
    await world.client.delete(resources.VOLUME_SNAPSHOT_CONTENTS, "monday")
    assert await drop_unused_drivers(world.client) == ["btrfs"]
    assert await former_classes() == {"local-former-2": "hostpath"}


async def cron_job(world, name, **claim_spec):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **claim_spec}
    template = pod(volumes=[{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": spec}}}], restartPolicy="Never")["spec"]
    job = {"schedule": "0 3 * * *", "jobTemplate": {"spec": {"template": {"spec": template}}}}
    await world.client.create(resources.CRON_JOBS, {"metadata": {"name": name, "namespace": "default"}, "spec": job})


async def test_cron_jobs_are_stranded_without_their_class_or_without_a_default(world):
    annotations = {"storageclass.kubernetes.io/is-default-class": "true"}
    await world.client.patch(resources.STORAGE_CLASSES, "local", "", {"metadata": {"annotations": annotations}})
    await cron_job(world, "any")
    await cron_job(world, "named", storageClassName="local")
    unnamed, named = (("class", [f"default/{name} (CronJob)"], Waiver.ALLOW_STRANDING) for name in ("any", "named"))
    assert lost(await foreseen(world, settings={"default": False})) == [unnamed]
    assert lost(await foreseen(world, options={"remove": True})) == [named, unnamed]
    assert not lost(await foreseen(world, settings={"default": True}))
    assert not lost(await foreseen(world, "safe", options={"remove": True}))
