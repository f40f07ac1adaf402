"""The controllers of sets, pauses and restores on a real API. The tests stand in for agents and drivers."""

import asyncio
from contextlib import suppress
from datetime import UTC, datetime

import pytest

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA, HOLD
from moorings_core.client import resources as kinds
from moorings_core.kubernetes.api.apiextensions import group_snapshot_crds, snapshot_crds
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.kubernetes.controllers.volumes.pv_controller_base import PersistentVolumeController
from moorings_core.ports import timestamps
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import annotations_of, name_of
from moorings_core.volumes import pod_pauses
from moorings_core.volumes.api import volume_backup_crds
from moorings_core.volumes.commands.backup_sets import back_up_set
from moorings_core.volumes.commands.repositories import BackupError, new_object
from moorings_core.volumes.commands.restores import restore_entry
from moorings_core.volumes.controllers.backups.controller import BackupTaskController
from moorings_core.volumes.controllers.backups.schedules import BackupScheduleController
from moorings_core.volumes.volume_backups import waiting_claim
from moorings_testing import claim, deployment, until, volume

from .move_scenes import Scene
from .move_world import DRIVER, storage_class
from .test_backup_commands import ENTRY
from .test_backup_objects import RESTORE, S3

pytestmark = pytest.mark.slow


class Cluster(Scene):
    async def add(self, resource, name, **parts):
        return await self.client.create(resource, new_object(resource, "default" if resource.namespaced else "", name, **parts))

    async def some(self, resource, condition=lambda each: True):
        """Wait for objects that meet a condition, and return them."""
        found = []

        async def look():
            found[:] = [each for each in (await self.client.list(resource, "default")).items if condition({"status": {}} | each)]
            return found

        await until(look, f"{resource.plural} as expected")
        return found

    async def report(self, resource, name, **status):
        await self.client.patch(resource, name, "default" if resource.namespaced else "", {"status": status}, subresource="status")

    async def answer(self, reason):
        (pod,) = await self.some(kinds.PODS, pod_pauses.request_of)
        condition = {"type": pod_pauses.CONDITION, "status": "True", "reason": reason, "message": pod_pauses.request_of(pod).token}
        await self.report(kinds.PODS, "db", conditions=[condition])

    async def pause_for_backup(self, **spec):
        await self.add(kinds.VOLUME_BACKUPS, "backup", spec={"claimName": "a", "repositoryName": "store", **spec})
        await self.some(kinds.VOLUME_BACKUPS, lambda each: "order" in each["status"])
        await self.report(kinds.VOLUME_BACKUPS, "backup", mover={"readyRound": 1})
        await self.answer(pod_pauses.PAUSED)
        await self.some(kinds.VOLUME_BACKUPS, lambda each: each["status"]["order"]["paused"])

    async def unpaused(self):
        await self.some(kinds.PODS, lambda pod: name_of(pod) == "db" and not pod_pauses.request_of(pod))


@pytest.fixture
async def cluster(api):
    await api.create(*(made for crds in (snapshot_crds, group_snapshot_crds, volume_backup_crds) for _, made in crds.objects()))
    cluster = await Cluster(api).create()
    cluster.repository = await cluster.add(kinds.BACKUP_REPOSITORIES, "store", spec=S3)
    for name in "ab":
        await cluster.bound(name)
    await cluster.user("a", "b")
    manager = Manager(LocalClient(api.core, User("system:kube-controller-manager")), api.core.config, resources=[])
    manager.controllers = [BackupTaskController(), BackupScheduleController(), PersistentVolumeController()]
    running = asyncio.create_task(manager.run())
    yield cluster
    running.cancel()
    with suppress(asyncio.CancelledError):
        await running


async def test_a_scheduled_set_falls_back_from_a_group_to_snapshots_to_reading_during_a_pause(cluster):
    for resource in (kinds.VOLUME_SNAPSHOT_CLASSES, kinds.VOLUME_GROUP_SNAPSHOT_CLASSES):
        await cluster.add(resource, "any", driver=DRIVER, deletionPolicy="Delete")
    await cluster.add(kinds.BACKUP_SCHEDULES, "all", spec={"allClaims": True, "repositoryName": "store", "schedule": "@every 1s"})
    (group,) = await cluster.some(kinds.VOLUME_GROUP_SNAPSHOTS)
    await cluster.report(kinds.VOLUME_GROUP_SNAPSHOTS, name_of(group), error={"message": "no groups"})
    await cluster.answer(pod_pauses.PAUSED)
    (snapshot,) = await cluster.some(kinds.VOLUME_SNAPSHOTS, lambda each: each["spec"]["source"]["persistentVolumeClaimName"] == "b")
    await cluster.report(kinds.VOLUME_SNAPSHOTS, name_of(snapshot), error={"message": "no room"})
    (reader,) = await cluster.some(kinds.VOLUME_BACKUPS, lambda each: "order" in each["status"])
    assert (reader["spec"]["claimName"], reader["status"]["order"]["source"]) == ("b", "paused")
    await cluster.unpaused()
    assert (await cluster.client.list(kinds.VOLUME_GROUP_SNAPSHOTS, "default")).items == []


async def test_a_new_pod_voids_a_pause(cluster):
    await cluster.pause_for_backup()
    await cluster.user("a", name="late")
    await cluster.some(kinds.VOLUME_BACKUPS, lambda each: each["status"]["order"]["round"] == 2)
    await cluster.unpaused()


async def test_a_deleted_backup_ends_its_pause(cluster):
    await cluster.pause_for_backup()
    await cluster.client.delete(kinds.VOLUME_BACKUPS, "backup", "default")
    await cluster.unpaused()


async def test_a_pause_has_a_limit(cluster):
    await cluster.pause_for_backup(maxPauseSeconds=1)
    await cluster.some(kinds.VOLUME_BACKUPS, lambda each: each["status"].get("reason") == "PauseTooLong")
    await cluster.unpaused()


async def test_a_set_fails_with_the_cause_of_its_member(cluster):
    with pytest.raises(BackupError, match=r"^ClaimNotFound: claim missing"):
        await back_up_set(cluster.client, cluster.repository, "default", ["a", "missing"])


async def test_an_old_agent_gets_no_task(cluster):
    await cluster.report(kinds.NODES, "n1", nodeInfo={"kubeletVersion": "v1.37.2+moorings.0.4.0"})
    with pytest.raises(BackupError, match="AgentTooOld"):
        await back_up_set(cluster.client, cluster.repository, "default", ["a", "b"])


async def test_a_backup_names_the_lost_node_that_it_waits_for(cluster):
    await cluster.add(kinds.VOLUME_BACKUPS, "backup", spec={"claimName": "a", "repositoryName": "store", "live": True})
    await cluster.some(kinds.VOLUME_BACKUPS, lambda each: "order" in each["status"])
    lost = {"type": "Ready", "status": "Unknown", "lastTransitionTime": timestamps.stamp(datetime.now(UTC))}
    await cluster.report(kinds.NODES, "n1", conditions=[lost])
    (backup,) = await cluster.some(kinds.VOLUME_BACKUPS, lambda each: each["status"].get("message"))
    assert backup["status"]["message"] == "waiting for node n1, which is not Ready"


async def test_a_restore_drops_encryption_only_on_request(cluster):
    with pytest.raises(BackupError, match="--class slow to store the data unencrypted"):
        await restore_entry(cluster.client, cluster.repository, ENTRY | {"storageClass": "slow", "encrypted": True}, "default")
    await cluster.add(kinds.VOLUME_RESTORES, "plain", spec=RESTORE | {"encrypted": True, "storageClassName": "slow"})
    await cluster.some(kinds.VOLUME_RESTORES, lambda each: "does not encrypt" in each["status"].get("classNote", ""))


async def test_a_waiting_claim_takes_no_free_volume_until_its_annotation_is_removed(cluster):
    claims = kinds.PERSISTENT_VOLUME_CLAIMS
    await cluster.api.create(storage_class("now", volumeBindingMode="Immediate"), volume("free", storage_class="now"))
    await cluster.api.create(waiting_claim(claim("data", storage_class="now")))
    await cluster.add(kinds.VOLUME_RESTORES, "restore", spec=RESTORE)
    (held,) = await cluster.some(claims, lambda each: "volume.kubernetes.io/storage-provisioner" in annotations_of(each))
    assert (HOLD in annotations_of(held), held["spec"].get("volumeName"), held["metadata"].get("ownerReferences")) == (True, None, None)
    await cluster.client.delete(kinds.VOLUME_RESTORES, "restore", "default")
    with pytest.raises(Forbidden, match="incomplete"):
        await cluster.client.patch(claims, "data", "default", {"metadata": {"annotations": {HOLD: None}}})

    await cluster.client.patch(claims, "data", "default", {"metadata": {"annotations": {AWAITS_DATA: None}}})
    await cluster.some(claims, lambda each: each["spec"].get("volumeName") == "free" and HOLD not in annotations_of(each))


async def test_only_the_mover_of_the_clusters_backup_may_exceed_a_quota(cluster):
    await cluster.add(kinds.RESOURCE_QUOTAS, "full", spec={"hard": {"pods": "1"}})
    await cluster.report(kinds.RESOURCE_QUOTAS, "full", hard={"pods": "1"}, used={"pods": "1"})
    await cluster.client.create(kinds.BACKUP_REPOSITORIES, new_object(kinds.BACKUP_REPOSITORIES, "kube-system", "store", spec=S3))
    await cluster.add(kinds.VOLUME_BACKUPS, "own", spec={"claimName": "a", "repositoryName": "store"})
    await cluster.some(kinds.VOLUME_BACKUPS, lambda each: "exceeded quota" in each["status"].get("message", ""))
    await cluster.add(
        kinds.VOLUME_BACKUPS, "whole", spec={"claimName": "b", "repositoryName": "store", "repositoryNamespace": "kube-system"}
    )
    (mover,) = await cluster.some(kinds.PODS, lambda pod: name_of(pod) != "db")
    assert mover["metadata"]["ownerReferences"][0]["name"] == "whole"


APART = {"labelSelector": {"matchLabels": {"app": "db"}}, "topologyKey": "kubernetes.io/hostname"}
ANTI_AFFINITY = {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}}


@pytest.mark.parametrize(
    ("rules", "is_running", "expected"),
    [
        ({"nodeSelector": {"kubernetes.io/hostname": "n2"}}, False, {"data-db-0": "n2", "data-db-1": "n2"}),
        (ANTI_AFFINITY, True, {"data-db-1": "n2", "wal-db-1": "n2"}),
        (ANTI_AFFINITY, False, {"data-db-0": "n1", "data-db-1": "n2", "wal-db-1": "n2", "wal-db-0": "n1"}),
    ],
)
async def test_volumes_are_restored_where_pods_that_do_not_exist_yet_can_run(cluster, rules, is_running, expected):
    spec = deployment("db")["spec"] | {"volumeClaimTemplates": [claim("data"), claim("wal")]}
    spec["template"]["spec"] |= rules
    await cluster.add(kinds.STATEFUL_SETS, "db", spec=spec)
    if is_running:
        await cluster.user(name="db-0", labels={"app": "db"})
    for name, node in expected.items():
        await cluster.add(kinds.VOLUME_RESTORES, name, spec=RESTORE | {"claimName": name, "storageClassName": "fast", "originNode": "n1"})
        (task,) = await cluster.some(kinds.VOLUME_RESTORES, lambda each, name=name: name_of(each) == name and "node" in each["status"])
        assert task["status"]["node"] == node
