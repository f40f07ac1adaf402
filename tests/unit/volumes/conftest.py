"""The cluster that tests of snapshots share."""

from __future__ import annotations

import asyncio

import pytest

from moorings_core.client.informer import Informer
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.api.apiextensions import group_snapshot_crds, snapshot_crds
from moorings_core.kubernetes.csi_sidecars.external_snapshotter import Snapshotter
from moorings_core.kubernetes.csi_sidecars.group_snapshotter import GroupSnapshotter

from .csi_cluster import DRIVER, GROUP, Cluster, CsiDriver, Events, Reach


@pytest.fixture
async def cluster(api):
    client, driver, events = api.client, CsiDriver(), Events()
    claims, volumes = Informer(client, PERSISTENT_VOLUME_CLAIMS), Informer(client, PERSISTENT_VOLUMES)
    reach = Reach(driver)
    single = Snapshotter(client, reach, claims, volumes, events)
    grouper = GroupSnapshotter(client, reach, claims, volumes, single, events)
    await api.create(*(definition for _, definition in (*snapshot_crds.objects(), *group_snapshot_crds.objects())))
    default = {"groupsnapshot.storage.kubernetes.io/is-default-class": "true"}
    body = {"metadata": {"name": "c", "annotations": default}, "driver": DRIVER, "deletionPolicy": "Delete"}
    await api.create({"apiVersion": GROUP["apiVersion"], "kind": "VolumeGroupSnapshotClass", **body})
    tasks = [asyncio.create_task(each.run()) for each in (claims, volumes, single, grouper)]
    yield Cluster(client, driver, events)
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
