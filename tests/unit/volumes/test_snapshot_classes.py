"""The snapshot classes that follow the cluster file."""

import asyncio

import pytest

from moorings_core.base.component_helpers.snapshot_classes import support_annotation
from moorings_core.client.resources import CONFIG_MAPS, VOLUME_SNAPSHOT_CLASSES
from moorings_core.config import cluster_map
from moorings_core.kubernetes.api.apiextensions import group_snapshot_crds, snapshot_crds
from moorings_core.ports.cluster import StorageConfig
from moorings_core.swaps.storage.snapshot_classes import KINDS, SnapshotClasses, wanted_classes
from moorings_testing.waiting import until


@pytest.mark.parametrize(
    ("backend", "reports", "counts"),
    [
        ("image", [], [0, 0]),
        ("image", ["groups", "groups"], [1, 1]),
        ("image", ["groups", "none"], [0, 0]),
        ("lvm", [], [1, 0]),
        ("ceph", ["none"], [1, 1]),
        ("nfs", ["none"], [0, 0]),
    ],
)
def test_a_class_gets_what_its_backend_declares_or_all_nodes_report(backend, reports, counts):
    nodes = [{"metadata": {"annotations": {support_annotation(f"{backend}.csi.moorings.dev"): report}}} for report in reports]
    assert [len(list(wanted_classes(kind, [StorageConfig("a", backend)], nodes))) for kind in KINDS] == counts


async def test_they_follow_a_swap_and_leave_a_users_namesake_alone(api):
    async def drivers_are(**expected):
        async def match():
            classes = (await api.client.list(VOLUME_SNAPSHOT_CLASSES)).items
            return {each["metadata"]["name"].removeprefix("moorings-"): each["driver"].partition(".")[0] for each in classes} == expected

        await until(match)

    await api.create(*(definition for _, definition in (*snapshot_crds.objects(), *group_snapshot_crds.objects())))
    own = {"metadata": {"name": "moorings-b"}, "driver": "own.example.com", "deletionPolicy": "Retain"}
    await api.create({"apiVersion": VOLUME_SNAPSHOT_CLASSES.api_version, "kind": VOLUME_SNAPSHOT_CLASSES.kind, **own})
    file = {cluster_map.FILE: "storage: [{name: a, backend: btrfs}, {name: b, backend: btrfs}, {name: c, backend: btrfs}]"}
    await api.client.create(CONFIG_MAPS, {"metadata": {"name": cluster_map.NAME, "namespace": cluster_map.NAMESPACE}, "data": file})
    task = asyncio.create_task(SnapshotClasses(api.client).run())
    try:
        await drivers_are(a="btrfs", b="own", c="btrfs")
        file = {cluster_map.FILE: "storage: [{name: a, backend: hostpath}]"}
        await api.client.patch(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE, {"data": file})
        await drivers_are(a="hostpath", b="own")
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
