"""What a claim asks for as the request for a disk, and the objects that come of `storage:` in the cluster file."""

from __future__ import annotations

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.config.cluster_file import load_text
from moorings_core.kubernetes.api.bootstrap import storage_objects
from moorings_core.ports.disks import Disk
from moorings_csi.disks import volume_request
from moorings_csi.disks.volume_request import ZONE
from moorings_csi.errors import PoolFull, SizeOutOfRange

GIB = 1 << 30
VENDOR = "topology.gke.io/zone"
Mode = csi.VolumeCapability.AccessMode


def size(required=0, limit=0):
    return csi.CapacityRange(required_bytes=required, limit_bytes=limit)


@pytest.mark.parametrize(
    ("wanted", "source", "bytes_"),
    [(size(), 0, 10 * GIB), (size(limit=GIB), 0, GIB), (size(3 * GIB, 4 * GIB), 2 * GIB, 3 * GIB), (size(), 2 * GIB, 2 * GIB)],
)
def test_sizes(wanted, source, bytes_):
    assert volume_request.size_of(wanted, source) == bytes_


@pytest.mark.parametrize(("wanted", "source"), [(size(2, 1), 0), (size(-1), 0), (size(GIB), 2 * GIB), (size(limit=GIB), 2 * GIB)])
def test_sizes_that_no_disk_can_have(wanted, source):
    with pytest.raises(SizeOutOfRange):
        volume_request.size_of(wanted, source)


def place(**segments):
    return csi.Topology(segments={{"zone": ZONE, "vendor": VENDOR, "host": "kubernetes.io/hostname"}[k]: v for k, v in segments.items()})


def test_zones_are_those_that_are_preferred_first_by_either_label():
    both = [place(vendor="c"), place(zone="b", vendor="b"), place(zone="a")]
    wanted = csi.TopologyRequirement(requisite=both, preferred=[place(zone="b", vendor="b")])
    assert volume_request.zones_of(wanted, (VENDOR, ZONE)) == ("b", "c", "a")
    assert volume_request.zones_of(csi.TopologyRequirement(), (VENDOR, ZONE)) == ()
    with pytest.raises(PoolFull):
        volume_request.zones_of(csi.TopologyRequirement(requisite=[place(host="n")]), (VENDOR, ZONE))


@pytest.mark.parametrize(
    ("block", "mode", "right"),
    [
        (False, Mode.SINGLE_NODE_WRITER, True),
        (False, Mode.MULTI_NODE_READER_ONLY, True),
        (False, Mode.MULTI_NODE_MULTI_WRITER, False),
        (True, Mode.MULTI_NODE_MULTI_WRITER, True),
    ],
)
def test_a_file_system_has_one_writing_node(block, mode, right):
    kind = {"block": csi.VolumeCapability.BlockVolume()} if block else {"mount": csi.VolumeCapability.MountVolume()}
    wanted = [csi.VolumeCapability(access_mode=Mode(mode=mode), **kind)]
    assert (volume_request.unsupported(wanted, volume_request.features(shared=True)) == "") == right


def test_a_disk_as_a_volume_says_its_zones_and_its_source():
    made = volume_request.volume(Disk("id", "name", GIB, ["a", "b"], source="snapshot:s"))
    assert [dict(each.segments) for each in made.accessible_topology] == [{ZONE: "a"}, {ZONE: "b"}]
    assert made.content_source.snapshot.snapshot_id == "s"


FILE = """
storage:
- name: fast
  backend: gce
  default: true
  parameters: {type: pd-balanced, labels: {team: shop, stage: test}, fsType: xfs, project: p}
- {name: safe, backend: aws, parameters: {type: io2, iops: 4000, encrypted: true, region: r}}
- {name: taken-over, backend: aws, parameters: {driver: ebs.csi.aws.com}}
- {name: local, backend: image, parameters: {fsType: xfs, thin: true}}
"""


def test_classes_have_the_parameters_that_users_of_the_vendors_drivers_know():
    made = [[obj for _, obj in storage_objects(storage)] for storage in load_text(FILE, "test").storage]
    (fast, gce), (safe, aws), (taken_over, vendors), (local, image) = made
    assert (fast["provisioner"], fast["volumeBindingMode"]) == ("gce.csi.moorings.dev", "WaitForFirstConsumer")
    assert fast["parameters"] == {"type": "pd-balanced", "labels": "team=shop,stage=test", "fsType": "xfs"}
    assert safe["parameters"] == {"type": "io2", "iops": "4000", "encrypted": "true"}
    assert taken_over["provisioner"] == vendors["metadata"]["name"] == "ebs.csi.aws.com"
    for driver in (gce, aws, vendors):
        spec = driver["spec"]
        assert (spec["attachRequired"], spec["storageCapacity"], spec["volumeLifecycleModes"]) == (True, False, ["Persistent"])
    assert local["parameters"] == {"fsType": "xfs", "thin": "true"}
    assert (image["spec"]["attachRequired"], image["spec"]["storageCapacity"]) == (False, True)
