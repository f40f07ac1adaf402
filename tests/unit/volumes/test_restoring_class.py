"""The class of the temporary volume through which a move or a backup reads a snapshot."""

import json
from datetime import UTC, datetime

import pytest

from moorings_core.base.component_helpers.storage_class import MADE_WITH
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_MOVES, VOLUME_SNAPSHOTS
from moorings_core.kubernetes.api.apiextensions import snapshot_crds
from moorings_core.volumes.controllers.backups import methods
from moorings_core.volumes.controllers.moves.state import own_name
from moorings_core.volumes.planning.cluster_view import read_view

from .move_scenes import Scene
from .move_world import DRIVER, storage_class


def encrypted(secret):
    prefix = "csi.storage.k8s.io/node-stage-secret-"
    return {"encrypted": "true", f"{prefix}name": secret, f"{prefix}namespace": "kube-system"}


async def scene_with(api, made_with, **classes):
    """Return a scene whose claim `data` has a volume of the class `slow`, which has been replaced since."""
    scene = await Scene(api).create()
    await api.create(*(definition for _, definition in snapshot_crds.objects()))
    snapshot_class = {"metadata": {"name": "any"}, "driver": DRIVER, "deletionPolicy": "Delete"}
    await api.create({"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotClass", **snapshot_class})
    for name in ("slow", "fast"):
        await scene.client.delete(STORAGE_CLASSES, name)
    await api.create(*(storage_class(name, parameters=parameters) for name, parameters in classes.items()))
    await scene.bound("data")
    await scene.user("data")
    if made_with is not None:
        await scene.annotate("default-data", {MADE_WITH: json.dumps(made_with)})
    return scene


async def class_in_move(scene):
    """Return the class into which a move restores its snapshot, or None if it reads the live volume."""
    await scene.copying(await scene.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"))
    status = {"phase": "Provisioning", "startTime": datetime.now(UTC).strftime("%FT%TZ"), "target": {"size": "1Gi"}}
    move = await scene.client.patch(VOLUME_MOVES, "move", "default", {"status": status}, subresource="status")
    selected = {"metadata": {"annotations": {"volume.kubernetes.io/selected-node": "n1"}}}
    await scene.client.patch(PERSISTENT_VOLUME_CLAIMS, own_name(move, "new"), "default", selected)
    if "unused" in (await scene.reconcile()).get("snapshot", {}):
        return None
    name = own_name(move, "snapshot")
    await scene.client.patch(VOLUME_SNAPSHOTS, name, "default", {"status": {"readyToUse": True}}, subresource="status")
    await scene.reconcile()
    return (await scene.client.get(PERSISTENT_VOLUME_CLAIMS, name, "default"))["spec"]["storageClassName"]


@pytest.mark.parametrize(
    ("made_with", "classes", "expected"),
    [
        (encrypted("old"), {"slow": encrypted("new"), "fast": {}}, None),
        (encrypted("old"), {"slow": encrypted("new"), "fast": {}, "kept": encrypted("old")}, "kept"),
        ({}, {"slow": encrypted("new")}, None),
        ({"group": "b"}, {"slow": encrypted("new"), "a": {"group": "a"}, "b": {"group": "b"}}, "b"),
        (encrypted("old"), {"slow": encrypted("old") | {"thin": "true"}, "kept": encrypted("old")}, "slow"),
        (None, {"slow": encrypted("new"), "fast": {}}, "slow"),
    ],
)
async def test_a_move_restores_its_snapshot_only_into_a_class_with_the_volumes_secret(api, made_with, classes, expected):
    assert await class_in_move(await scene_with(api, made_with, **classes)) == expected


async def test_a_backup_takes_no_snapshot_if_no_class_has_its_secret(api):
    scene = await scene_with(api, encrypted("old"), slow=encrypted("new"))
    volume = await scene.client.get(PERSISTENT_VOLUMES, "default-data")
    assert "Secret" in methods.snapshot_obstacle(volume, await read_view(scene.client))
