"""Google's rules for disks: types by machine series, IOPS by size, and the permissions that attaching needs."""

from __future__ import annotations

import pytest

from moorings_cloud.gce.permissions import permissions
from moorings_core.ports.disks import DiskError, DiskRefused, DiskRequest
from moorings_labs.clouds.gce import SERVER, Caller

pytestmark = pytest.mark.slow
GIB = 1 << 30
ZONE = "europe-west4-a"
NODE = f"projects/test-project/zones/{ZONE}/instances/node"
HYPERDISK = {"type": "hyperdisk-balanced"}
INSTANCE_TYPE = "csi.storage.k8s.io/node/instance-type"


def field(gce, name, key):
    return gce.get(f"zones/{ZONE}/disks/{name}")[key].rpartition("/")[2]


@pytest.mark.parametrize(
    ("machine_type", "disk_type"),
    [("e2-medium", "pd-standard"), ("c3-standard-4", "pd-balanced"), ("c4-standard-4", "hyperdisk-balanced")],
)
def test_a_class_without_a_type_gives_a_disk_that_the_node_takes(gce, persistent_disks, machine_type, disk_type):
    gce.add_instance("node", machine_type=machine_type)
    disks = persistent_disks()
    disk = disks.create(DiskRequest("data", 10 * GIB, [ZONE], parameters={INSTANCE_TYPE: machine_type}))
    disks.attach(disk.id, NODE, read_only=False)
    assert field(gce, "data", "type") == disk_type
    assert disks.create(DiskRequest("data", 10 * GIB, [ZONE])).id == disk.id, "the request is repeated after its node has gone"
    disks.create(DiskRequest("clone", 10 * GIB, [ZONE], f"volume:{disk.id}"))
    assert field(gce, "clone", "type") == disk_type


def test_a_mistyped_type_is_refused_for_good(persistent_disks):
    with pytest.raises(DiskRefused, match=f"{ZONE} has no disks of the type pd-sdd"):
        persistent_disks().create(DiskRequest("data", 10 * GIB, [ZONE], parameters={"type": "pd-sdd"}))


def test_a_type_that_the_node_does_not_take_is_refused_with_advice(gce, persistent_disks):
    gce.add_instance("node", machine_type="c4-standard-4")
    disks = persistent_disks()
    disk = disks.create(DiskRequest("data", 10 * GIB, [ZONE], parameters={"type": "pd-balanced"}))
    with pytest.raises(DiskRefused, match=r"c4-standard-4\] features are not compatible.*hyperdisk-balanced"):
        disks.attach(disk.id, NODE, read_only=False)


@pytest.mark.parametrize(("size", "iops"), [(5, "2500"), (100, "3000")])
def test_the_smallest_hyperdisk_grows_and_has_larger_clones(gce, persistent_disks, size, iops):
    disks = persistent_disks()
    disk = disks.create(DiskRequest("data", GIB, [ZONE], parameters=HYPERDISK))
    assert (disk.size, field(gce, "data", "provisionedIops")) == (4 * GIB, "2000")
    disks.create(DiskRequest("clone", size * GIB, [ZONE], f"volume:{disk.id}", HYPERDISK))
    assert disks.resize(disk.id, size * GIB) == size * GIB
    assert [field(gce, name, "provisionedIops") for name in ("data", "clone")] == [iops, iops]


def test_attaching_to_a_machine_with_a_service_account_needs_the_right_to_use_that(gce, persistent_disks):
    email = gce.add_service_account("servers", permissions("server"))
    gce.add_instance("node", serviceAccounts=[{"email": email}])
    disks = persistent_disks()
    disk = disks.create(DiskRequest("data", GIB, [ZONE]))
    with pytest.raises(DiskError, match=r"iam\.serviceAccountUser"):
        disks.attach(disk.id, NODE, read_only=False)
    gce.caller = Caller(f"serviceAccount:{email}")
    assert disks.attach(disk.id, NODE, read_only=False) == "data"


def test_the_default_scopes_of_a_machine_are_refused_with_advice(gce, persistent_disks):
    gce.caller = Caller(SERVER.member, ("https://www.googleapis.com/auth/devstorage.read_only",))
    with pytest.raises(DiskError, match=r"insufficient authentication scopes.*--scopes compute-rw"):
        persistent_disks().create(DiskRequest("data", GIB, [ZONE]))
