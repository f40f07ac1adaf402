"""A passphrase stays while volumes or snapshots need it."""

import pytest

from moorings_core.base.component_helpers.storage_class import MADE_WITH
from moorings_core.client.resources import NAMESPACES, PERSISTENT_VOLUMES, SECRETS, VOLUME_SNAPSHOT_CONTENTS
from moorings_core.kubernetes.api.apiextensions import snapshot_crds
from moorings_core.ports.errors import Forbidden
from moorings_core.volumes.api.volume_passphrases import UNPROTECTED


@pytest.fixture
async def client(api):
    client = api.client
    await client.create(NAMESPACES, {"metadata": {"name": "shop"}})
    await client.create(SECRETS, {"metadata": {"name": "key", "namespace": "shop"}, "stringData": {"encryptionPassphrase": "one"}})
    source = {"driver": "d.example.com", "volumeHandle": "h", "nodeStageSecretRef": {"name": "key", "namespace": "shop"}}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "csi": source}
    await client.create(PERSISTENT_VOLUMES, {"metadata": {"name": "data"}, "spec": spec})
    return client


@pytest.mark.parametrize("patch", [{"stringData": {"encryptionPassphrase": "two"}}, {"data": None}])
async def test_only_the_passphrase_is_protected_until_that_is_waived(client, patch):
    await client.patch(SECRETS, "key", "shop", {"stringData": {"userKey": "rotated"}})
    with pytest.raises(Forbidden, match="PersistentVolume data"):
        await client.patch(SECRETS, "key", "shop", patch)
    await client.patch(SECRETS, "key", "shop", {"metadata": {"annotations": {UNPROTECTED: "true"}}})
    await client.patch(SECRETS, "key", "shop", patch)


async def test_it_outlasts_its_namespace_and_its_volume_while_a_snapshot_needs_it(api, client):
    await api.create(*(definition for _, definition in snapshot_crds.objects()))
    spec = {"driver": "d.example.com", "deletionPolicy": "Retain", "source": {"volumeHandle": "h"}}
    spec["volumeSnapshotRef"] = {"name": "then", "namespace": "shop"}
    await api.create(
        {"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent", "metadata": {"name": "then"}, "spec": spec}
    )
    await client.delete(NAMESPACES, "shop")
    await client.patch(PERSISTENT_VOLUMES, "data", "", {"metadata": {"finalizers": None}})
    await client.delete(PERSISTENT_VOLUMES, "data")
    with pytest.raises(Forbidden, match="VolumeSnapshotContent then can't"):
        await client.delete(SECRETS, "key", "shop")
    await client.delete(VOLUME_SNAPSHOT_CONTENTS, "then")
    await client.delete(SECRETS, "key", "shop")


async def test_an_unencrypted_volume_does_not_hold_it(client):
    await client.patch(PERSISTENT_VOLUMES, "data", "", {"metadata": {"annotations": {MADE_WITH: '{"pool": "volumes"}'}}})
    await client.delete(SECRETS, "key", "shop")
