"""No volume or snapshot is deleted on account of a cache that has missed a change, or of a finalizer that users can write."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.kubernetes.api.apiextensions import snapshot_crds
from moorings_core.kubernetes.csi_sidecars.external_provisioner import INTENT, Provisioner
from moorings_core.kubernetes.csi_sidecars.external_snapshotter import WORDS
from moorings_core.kubernetes.csi_sidecars.reclaimer import PROVISIONED_BY, Reclaimer
from moorings_core.kubernetes.csi_sidecars.snapshot_controller import SnapshotController
from moorings_testing import claim


@pytest.mark.parametrize("retained", [False, True])
async def test_a_change_to_retain_counts_before_the_watch_brings_it(api, retained):
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "persistentVolumeReclaimPolicy": "Delete"}
    spec["csi"] = {"driver": "example.com", "volumeHandle": "data"}
    metadata = {"name": "data", "annotations": {PROVISIONED_BY: "example.com"}}
    await api.create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec})
    cache = {"data": await api.client.patch(PERSISTENT_VOLUMES, "data", "", {"status": {"phase": "Released"}}, subresource="status")}
    if retained:
        await api.client.patch(PERSISTENT_VOLUMES, "data", "", {"spec": {"persistentVolumeReclaimPolicy": "Retain"}})
    driver = AsyncMock()
    await Reclaimer(api.client, SimpleNamespace(answers_for=lambda volume: driver), cache, None)._volume("data")
    assert driver.client.call.called is not retained


@pytest.mark.parametrize("retained", [False, True])
async def test_a_snapshots_change_to_retain_counts_before_the_watch_brings_it(api, retained):
    await api.create(*(definition for _, definition in snapshot_crds.objects()))
    spec = {"deletionPolicy": "Delete", "driver": "example.com", "source": {"snapshotHandle": "data"}}
    spec["volumeSnapshotRef"] = {"namespace": "default", "name": "gone"}
    metadata = {"name": "data", "finalizers": [WORDS.content_finalizer]}
    await api.client.create(VOLUME_SNAPSHOT_CONTENTS, {"metadata": metadata, "spec": spec})
    await api.client.delete(VOLUME_SNAPSHOT_CONTENTS, "data")
    cached = await api.client.get(VOLUME_SNAPSHOT_CONTENTS, "data")
    if retained:
        await api.client.patch(VOLUME_SNAPSHOT_CONTENTS, "data", "", {"spec": {"deletionPolicy": "Retain"}})
    operations = AsyncMock()
    await SnapshotController(api.client, None, None, WORDS, operations)._end(cached, None)
    assert operations.destroy.called is not retained


@pytest.mark.parametrize("volume", ["", "pvc-{uid}", "pvc-of-a-move"])
async def test_only_a_claim_that_was_never_bound_takes_a_volume_without_an_object_with_it(api, volume):
    made = await api.create(claim("data", metadata={"finalizers": [INTENT, "example.com/keep"]}))
    await api.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"spec": {"volumeName": volume.format(**made["metadata"])}})
    provisioner = Provisioner(api.client, None, None, "n", None)
    provisioner._unmake = AsyncMock()
    await api.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    await provisioner._settle(await api.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"), {}, None)
    assert provisioner._unmake.called == (not volume)
    assert INTENT not in (await api.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"))["metadata"]["finalizers"]
