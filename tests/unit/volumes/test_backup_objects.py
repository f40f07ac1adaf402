"""Addresses of repositories, the rights for backups, and what `cluster status` says of them."""

import asyncio
from datetime import UTC, datetime

import pytest

from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_SCHEDULES, SECRETS, VOLUME_BACKUPS, VOLUME_RESTORES
from moorings_core.health.backup_findings import volume_backups
from moorings_core.health.snapshot import Snapshot
from moorings_core.kubernetes.api.access.attributes import Decision
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.ports.errors import Forbidden
from moorings_core.volumes.api import volume_backup_crds
from moorings_core.volumes.api.volume_backup_guard import VolumeBackupGuard, secrets_of_movers
from moorings_core.volumes.commands.repositories import new_object
from moorings_core.volumes.controllers.backups import methods
from moorings_core.volumes.controllers.backups.controller import BackupTaskController
from moorings_core.volumes.controllers.mover_objects import mover_pod, own_metadata
from moorings_core.volumes.volume_backups import address_problem
from moorings_testing import node, until

from .move_world import csi_node, storage_class

S3 = {"url": "s3://bucket/db", "passwordSecretName": "password", "credentialsSecretName": "keys"}
BACKUP = {"claimName": "data", "repositoryName": "store"}
RESTORE = BACKUP | {"backupID": "0" * 64, "size": "1Gi"}


class NamespaceOwner:
    """An authorizer that allows everything in one namespace, except on some resources."""

    def __init__(self, namespace, *denied):
        self.namespace, self.denied = namespace, denied

    def decide(self, asked):
        return Decision(asked.namespace == self.namespace and asked.plural not in self.denied)


@pytest.fixture
async def store(api):
    await api.create(*(made for _, made in volume_backup_crds.objects()))
    return await api.client.create(BACKUP_REPOSITORIES, new_object(BACKUP_REPOSITORIES, "default", "store", spec=S3))


@pytest.mark.parametrize(
    "url",
    ["rclone:a:b", "sftp:host:/a", "rest:http://a/", "s3:http://a/b", "s3://a.b:80/c", "s3://bucket/../b", "/a/../b", "/", "a/b", "/a\n"],
)
def test_other_addresses_are_refused(url):
    assert "not a repository address" in address_problem(url, "")


@pytest.mark.parametrize("endpoint", ["minio:9000", "https://a/path", "https://user@a", "https://a\n", "file:///a"])
def test_other_endpoints_are_refused(endpoint):
    assert "not an endpoint" in address_problem("s3://bucket", endpoint)


async def test_writing_an_object_takes_the_rights_to_do_its_work_by_hand(api, store):
    def check(resource, spec, namespace="default", denied=()):
        guard = VolumeBackupGuard(NamespaceOwner(namespace, *denied), api.core.cache, User("user"))
        try:
            guard("CREATE", resource, "", new_object(resource, namespace, "a", spec=spec), None)
        except Forbidden as error:
            return str(error)
        return "allowed"

    assert {check(BACKUP_REPOSITORIES, S3), check(VOLUME_BACKUPS, BACKUP), check(VOLUME_RESTORES, RESTORE)} == {"allowed"}
    assert "use-node-access" in check(BACKUP_REPOSITORIES, S3 | {"url": "/etc"})
    assert "use-node-access" in check(BACKUP_REPOSITORIES, S3 | {"endpoint": "http://127.0.0.1:1"})
    assert "use-node-access" in check(VOLUME_RESTORES, RESTORE | {"privileged": True})
    assert "secrets/password" in check(BACKUP_REPOSITORIES, S3, denied=["secrets"])
    assert "secrets/password" in check(VOLUME_RESTORES, RESTORE, denied=["secrets"])
    assert "create on pods" in check(BACKUP_SCHEDULES, BACKUP, denied=["pods"])
    assert "in namespace default" in check(VOLUME_RESTORES, RESTORE | {"repositoryNamespace": "default"}, "other")
    for resource in (VOLUME_BACKUPS, BACKUP_SCHEDULES):
        assert "in namespace default" in check(resource, BACKUP | {"repositoryNamespace": "default"}, "other")
    assert all("is required" in check(BACKUP_REPOSITORIES, spec) for spec in (None, [], {}, {"url": 1}, S3 | {"passwordSecretName": []}))


async def test_admission_keeps_addresses_passwords_and_the_nodes_credentials_safe(api, store):
    client = api.client
    with pytest.raises(Forbidden, match="immutable"):
        await client.patch(BACKUP_REPOSITORIES, "store", "default", {"spec": {"url": "/etc"}})
    with pytest.raises(Forbidden, match="credentials of nodes"):
        await api.create(new_object(BACKUP_REPOSITORIES, "default", "b", spec={"url": "s3://bucket", "passwordSecretName": "a"}))
    for wrong in ({"schedule": "daily"}, {"schedule": "0 3 30 2 *"}, {"schedule": "@daily", "timeZone": "../Mars"}):
        with pytest.raises(Forbidden, match="not valid"):
            await client.create(BACKUP_SCHEDULES, new_object(BACKUP_SCHEDULES, "default", "a", spec=BACKUP | wrong))
    await client.create(SECRETS, new_object(SECRETS, "default", "password", data={"password": "YQ=="}))
    await client.patch(BACKUP_REPOSITORIES, "store", "default", {"status": {"id": "1"}}, subresource="status")
    with pytest.raises(Forbidden, match="keep a copy"):
        await client.patch(SECRETS, "password", "default", {"data": {"password": "Yg=="}})
    with pytest.raises(Forbidden, match="keep a copy"):
        await client.delete(SECRETS, "password", "default")
    await client.delete(BACKUP_REPOSITORIES, "store", "default")
    await client.delete(SECRETS, "password", "default")


async def test_a_node_reads_the_secrets_only_while_it_has_the_task(api, store):
    backup = await api.client.create(VOLUME_BACKUPS, new_object(VOLUME_BACKUPS, "default", "a", spec=BACKUP))
    pod = mover_pod(own_metadata(backup, "mover"), "n1", [])

    async def readable(**status):
        await api.client.patch(VOLUME_BACKUPS, "a", "default", {"status": status}, subresource="status")
        return [key.name for key in secrets_of_movers(api.core.cache, "n1", [pod])]

    assert await readable(phase="Running", node="n1") == ["password", "keys"]
    assert await readable(phase="Running", node="n2") == await readable(phase="Completed", node="n1") == []
    pod["metadata"]["ownerReferences"][0]["apiVersion"] = "federation.pingcap.com/v1alpha1"
    assert not is_mover(pod)


async def test_the_status_shows_an_overdue_schedule_and_the_last_failure_only(api, store):
    async def finish(name, phase):
        await api.client.create(VOLUME_BACKUPS, new_object(VOLUME_BACKUPS, "default", name, spec=BACKUP))
        status = {"phase": phase, "reason": "RepositoryFull", "message": "full", "completionTime": "2030-01-01T00:00:00Z"}
        await api.client.patch(VOLUME_BACKUPS, name, "default", {"status": status}, subresource="status")

    async def problems(hour):
        return [
            each.text for each in volume_backups(await Snapshot.read(api.client), datetime(2030, 1, 2, hour, 30, tzinfo=UTC)) if each.advice
        ]

    await api.client.create(BACKUP_SCHEDULES, new_object(BACKUP_SCHEDULES, "default", "a", spec=BACKUP | {"schedule": "0 3 * * *"}))
    await api.client.patch(BACKUP_SCHEDULES, "a", "default", {"status": {"lastSuccessTime": "2030-01-01T03:05:00Z"}}, subresource="status")
    await finish("b", "Failed")
    assert await problems(3) == ["the backup of default/data failed at 2030-01-01T00:00:00Z: RepositoryFull: full"]
    await finish("a", "Completed")
    assert await problems(3) == []
    assert await problems(4) == ["BackupSchedule default/a is overdue: it has not backed up claim data since 2030-01-01T03:05:00Z"]


async def test_the_advice_for_an_overdue_schedule_runs_it_with_its_settings(api, store):
    spec = BACKUP | {"schedule": "0 3 * * *", "live": True}
    await api.client.create(BACKUP_SCHEDULES, new_object(BACKUP_SCHEDULES, "default", "a", spec=spec))
    (finding,) = volume_backups(await Snapshot.read(api.client), datetime(2100, 1, 1, tzinfo=UTC))
    assert finding.advice.endswith("moorings volume backup data -n default --to store --schedule '0 3 * * *' --live")


async def test_restores_keep_the_claims_of_a_node_together_and_spread_the_others(api, store):
    await api.create(storage_class("fast"), *(make(name) for name in ("n1", "n2") for make in (node, csi_node)))
    manager = Manager(LocalClient(api.core, User("system:kube-controller-manager")), api.core.config, resources=[])
    manager.controllers = [BackupTaskController()]

    async def restored_on(name, origin):
        async def chosen():
            return (await api.client.get(VOLUME_RESTORES, name, "default")).get("status", {}).get("node")

        spec = RESTORE | {"claimName": name, "originNode": origin, "storageClassName": "fast"}
        await api.client.create(VOLUME_RESTORES, new_object(VOLUME_RESTORES, "default", name, spec=spec))
        await until(chosen, "a node is chosen")
        return await chosen()

    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(manager.run())
        nodes = [await restored_on(*each) for each in (("data-0", "old-a"), ("data-1", "old-b"), ("wal-0", "old-a"))]
        running.cancel()
    assert nodes == ["n1", "n2", "n1"]


def test_the_default_snapshot_class_is_used_even_if_it_retains():
    default = {"name": "default", "annotations": {methods.DEFAULT_MARKS[0]: "true"}}
    classes = [
        {"metadata": {"name": "other"}, "driver": "a", "deletionPolicy": "Delete"},
        {"metadata": default, "driver": "a", "deletionPolicy": "Retain"},
    ]
    assert methods.best_class(classes, {"metadata": {}, "spec": {"csi": {"driver": "a"}}}) == "default"
