"""A restic repository with backups of volumes, of a set and of a cluster opens, and so do their objects in the API."""

import io
import subprocess

import pytest
from tests.stored_data.copies import opens

from moorings_core.clusters.recovery.repository import ClusterRepository
from moorings_core.kubernetes.store import backup, verification
from moorings_core.volumes import volume_backups
from moorings_core.volumes.api import volume_backup_crds
from moorings_core.volumes.copier.backups import restic, sandbox
from moorings_core.volumes.copier.backups.inventory import Inventory
from moorings_core.volumes.copier.backups.job import Repository

from .schemas import assert_fits
from .stores import objects_of

PASSWORD = "sample"


def entries_of(stored):
    return Inventory(stored.json("snapshots.json")).entries()


@opens("backups")
def test_the_backup_of_one_claim(stored):
    entry = entries_of(stored)[0]
    assert (entry["namespace"], entry["claim"], entry["state"], entry["set"]) == ("default", "orders", "ok", "")
    assert (entry["size"], entry["volumeMode"], entry["accessModes"]) == (str(16 << 20), "Filesystem", ["ReadWriteOnce"])
    assert entry["dataBytes"] == len("orders\n")


@opens("backups", since="0.4.0")
def test_a_set_is_complete(stored):
    members = [entry for entry in entries_of(stored) if entry["set"]]
    assert sorted(entry["claim"] for entry in members) == ["orders", "pictures"]
    assert {(entry["state"], entry["setSize"], entry["wholeNamespace"]) for entry in members} == {("ok", 2, True)}


@opens("backups")
def test_the_objects_of_backups(stored):
    objects = stored.json("objects.json")
    for obj in objects:
        assert_fits(obj, volume_backup_crds)
    [schedule] = (obj for obj in objects if obj["kind"] == "BackupSchedule")
    assert volume_backups.schedule_problem(schedule["spec"]) == ""
    assert all(volume_backups.is_finished(obj) for obj in objects if obj["kind"] == "VolumeBackup")


@pytest.mark.slow
@pytest.mark.full_setup
@opens("backups")
def test_the_data_of_a_claim(stored):
    command = [restic.find(), "--repo", stored.path / "repository", "--no-cache", "--no-lock", "dump", entries_of(stored)[0]["id"]]
    word = subprocess.check_output([*command, f"{sandbox.DATA}/word"], env={"RESTIC_PASSWORD": PASSWORD})
    assert word == b"orders\n"


@pytest.mark.slow
@pytest.mark.full_setup
@opens("backups", since="0.4.0")
async def test_the_backup_of_a_cluster(stored, tmp_path):
    repository = ClusterRepository(Repository("", str(stored.path / "repository"), PASSWORD), restic.find(), tmp_path)
    [found] = repository.backups()
    assert (found.cluster, found.server, found.is_whole) == ("shop", "https://192.0.2.10:6443", True)
    assert sorted(entry["claim"] for entry in found.volumes) == ["orders", "pictures"]
    store = await verification.restored_in_memory(*backup.read(io.BytesIO(repository.read(found.id))))
    objects = await objects_of(store)
    assert objects["Namespace", "kube-system"]["metadata"]["uid"] == found.uid
    assert objects["PersistentVolumeClaim", "orders"]["status"]["phase"] == "Bound"
