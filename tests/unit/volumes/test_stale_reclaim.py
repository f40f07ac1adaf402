"""A volume is not deleted on account of a cache that has missed a change."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from moorings_core.client.resources import PERSISTENT_VOLUMES
from moorings_core.csi_sidecars.reclaimer import PROVISIONED_BY, Reclaimer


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
