"""A handle means exactly one disk or snapshot, and those of other clusters are never deleted."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from moorings_cloud.aws.client import Api
from moorings_cloud.aws.disks import EbsDisks
from moorings_core.ports.disks import DiskError, DiskRefused, DiskRequest

GIB = 1 << 30
DISK = "zones/europe-west4-a/disks/data"
SNAPSHOT = "global/snapshots/nightly"


@pytest.fixture
def other(gce):
    """A second project. Both have a disk and a snapshot of the same names, without owner labels."""
    with gce.other_project("other") as second:
        for project, size in ((gce, 10), (second, 20)):
            project.add_disk("data", size=size)
            project.add("global/snapshots", name="nightly", sourceDisk=DISK)
        yield second


def test_every_call_goes_to_the_project_of_its_handle(gce, other, persistent_disks):
    disks = persistent_disks()
    before = gce.state()
    other.operation_seconds = 0.05
    handle = f"projects/other/{DISK}"
    assert (disks.get(handle).id, disks.get(handle).size) == (handle, 20 * GIB)
    (nightly,) = disks.snapshots("", 0, snapshot=f"projects/other/{SNAPSHOT}").items
    assert (nightly.id, nightly.disk) == (f"projects/other/{SNAPSHOT}", handle)
    assert disks.resize(handle, 30 * GIB) == 30 * GIB
    weekly = disks.snapshot(handle, "weekly", {})
    assert [snapshot.id for snapshot in disks.snapshots("", 0, disk=handle).items] == [weekly.id]
    disks.delete_snapshot(nightly.id)
    disks.delete(handle)
    assert (other.get(DISK), other.get(SNAPSHOT), gce.state()) == (None, None, before)


def test_a_denied_project_is_an_error_for_its_own_handles_only(gce, other, persistent_disks):
    other.faults.denied.add("*")
    disks = persistent_disks(interval=0.1)
    with pytest.raises(DiskError, match="permission"):
        disks.delete(f"projects/other/{DISK}")
    with ThreadPoolExecutor(6) as threads:
        reads = [threads.submit(disks.get, f"projects/{project}/{DISK}") for project in ("other", gce.project) * 3]
    assert [read.result().size for read in reads[1::2]] == [10 * GIB] * 3
    assert gce.writes() == []


def test_an_unknown_project_does_not_make_other_disks_seem_deleted(gce, persistent_disks):
    disks = persistent_disks(interval=0.1)
    names = [gce.add_disk(f"data{number}")["name"] for number in range(3)]
    handles = [f"projects/{project}/zones/europe-west4-a/disks/{name}" for name in names for project in ("unknown", gce.project)]
    with ThreadPoolExecutor(6) as threads:
        list(threads.map(disks.delete, handles))
    assert gce.list("disks") == []


def test_gce_keeps_what_another_cluster_owns(gce, persistent_disks):
    labels = {"moorings_cluster": "cluster-2"}
    gce.add_disk("data", labels=labels)
    gce.add("global/snapshots", name="nightly", sourceDisk=DISK, labels=labels)
    disks = persistent_disks()
    for delete, path in ((disks.delete, DISK), (disks.delete_snapshot, SNAPSHOT)):
        with pytest.raises(DiskRefused, match="belongs to the cluster cluster-2"):
            delete(f"projects/{gce.project}/{path}")
    assert gce.writes() == []


def test_aws_keeps_what_another_cluster_owns(aws, ebs):
    owner = EbsDisks(Api(aws.region, aws.url), "cluster-2", interval=0.01)
    disk = owner.create(DiskRequest("data", GIB))
    snapshot = owner.snapshot(disk.id, "nightly", {})
    disks = ebs()
    for delete, handle in ((disks.delete, disk.id), (disks.delete_snapshot, snapshot.id)):
        with pytest.raises(DiskRefused, match="belongs to the cluster cluster-2"):
            delete(handle)
    assert len(owner.list("", 0).items) == len(owner.snapshots("", 0).items) == 1


@pytest.mark.parametrize("zone", ["europe-west4-a", "UNSPECIFIED"])
def test_incomplete_handles_of_googles_driver_work(gce, gce_nodes, persistent_disks, zone):
    gce.add_disk("data")
    disks = persistent_disks()
    handle = f"projects/UNSPECIFIED/zones/{zone}/disks/data"
    machine = disks.machine(gce_nodes[0]).id
    assert disks.attach(handle, machine, read_only=False) == "data"
    disks.detach(handle, machine)
    for _ in range(2):
        assert disks.create(DiskRequest("clone", 10 * GIB, source=f"volume:{handle}")).source == f"volume:{handle}"
    disks.delete(handle)
    assert gce.get(DISK) is None


def test_a_handle_that_fits_two_disks_deletes_neither(gce, persistent_disks):
    for zone in "ab":
        gce.add_disk("data", f"europe-west4-{zone}")
    with pytest.raises(DiskRefused, match="write the zone"):
        persistent_disks().delete("projects/UNSPECIFIED/zones/UNSPECIFIED/disks/data")
    assert gce.writes() == []


@pytest.mark.parametrize(("place", "name"), [("zones/europe-west4-a", "data"), ("regions/UNSPECIFIED", "data_regional")])
def test_disks_that_googles_driver_attached_have_its_device_names(persistent_disks, place, name):
    assert persistent_disks().device_paths(f"projects/p/{place}/disks/data", "")[0] == f"/dev/disk/by-id/google-{name}"
