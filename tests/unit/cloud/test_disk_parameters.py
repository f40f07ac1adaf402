"""Parameters of classes for disks, and how many disks a machine can have."""

from __future__ import annotations

import pytest

from moorings_cloud.aws import disk_parameters as aws
from moorings_cloud.aws.disk_limits import limit_of as ebs_limit
from moorings_cloud.gce import disk_parameters as gce
from moorings_cloud.gce.disk_limits import limit_of as gce_limit
from moorings_cloud.gce.disk_paths import parse
from moorings_core.ports.disks import DiskNotFound, DiskRefused, DiskRequest

GIB = 1 << 30


def request(parameters, **more):
    return DiskRequest("data", **{"size": 100 * GIB, "parameters": parameters, **more})


@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({}, {"VolumeType": "gp3"}),
        ({"TYPE": "IO2", "IopsPerGB": "10"}, {"VolumeType": "io2", "Iops": 1000}),
        ({"type": "io1", "iopsPerGB": "1000"}, {"VolumeType": "io1", "Iops": 5000}),
        ({"type": "gp3", "iopsPerGB": "1"}, {"VolumeType": "gp3", "Iops": 100}),
        ({"type": "gp3", "iopsPerGB": "1", "allowautoiopspergbincrease": "true"}, {"VolumeType": "gp3", "Iops": 3000}),
        ({"kmskeyid": "arn:aws:kms:K"}, {"VolumeType": "gp3", "KmsKeyId": "arn:aws:kms:K", "Encrypted": True}),
        ({"fsType": "xfs", "csi.storage.k8s.io/fstype": "xfs"}, {"VolumeType": "gp3"}),
    ],
)
def test_ebs_volumes_are_made_as_the_vendor_s_driver_makes_them(parameters, expected):
    assert aws.plan_volume(request(parameters)).arguments == {"Size": 100, **expected}


def test_a_volume_attributes_class_goes_before_the_storage_class():
    plan = aws.plan_volume(request({"type": "gp3", "iops": "3000"}, mutable={"type": "io2", "iops": "5000"}))
    assert plan.arguments == {"Size": 100, "VolumeType": "io2", "Iops": 5000}


@pytest.mark.parametrize(
    ("parameters", "more", "message"),
    [
        ({"iopsPerGb ": "1"}, {}, "did you mean 'iopsPerGB'"),
        ({"type": "gp4"}, {}, "gp4.*known: gp3"),
        ({"iops": "1", "iopsPerGB": "1"}, {}, "not both"),
        ({"encrypted": "yes"}, {}, "true or false"),
        ({"iops": "3000", "IOPS": "4000"}, {}, "given twice"),
        ({"outpostArn": "arn"}, {}, "not supported"),
        ({"tagSpecification_1": "aws:x=y"}, {}, "reserved"),
        ({"tagSpecification_1": "a={{ .PVCName | toUpper }}"}, {}, "only"),
        ({"type": "gp3"}, {"shared": True}, "io2"),
        ({"type": "io2"}, {"size": GIB, "limit": 2 * GIB}, "minimum size is 4 GiB"),
    ],
)
def test_what_ebs_can_not_make_is_refused_with_what_is_wrong(parameters, more, message):
    with pytest.raises(DiskRefused, match=message):
        aws.plan_volume(request(parameters, **more))


def test_persistent_disks_are_made_as_the_vendor_s_driver_makes_them():
    parameters = {
        "Type": "Hyperdisk-Balanced",
        "provisioned-iops-on-create": "3k",
        "Provisioned-Throughput-On-Create": "140Mi",
        "disk-encryption-kms-key": "projects/P/K",
        "labels": "team=data, tier=1",
        "csi.storage.k8s.io/pvc/name": "claim",
    }
    plan = gce.plan_disk(request(parameters, shared=True), "u")
    assert (plan.kind, plan.size, plan.replicated) == ("hyperdisk-balanced", 100, False)
    assert (plan.resource["provisioned_iops"], plan.resource["provisioned_throughput"]) == (3000, 140)
    assert plan.resource["disk_encryption_key"] == {"kms_key_name": "projects/P/K"}
    assert plan.resource["labels"] == {"team": "data", "tier": "1", "moorings_cluster": "u"}
    assert plan.resource["access_mode"] == "READ_WRITE_MANY"
    assert '"kubernetes.io/created-for/pvc/name": "claim"' in plan.resource["description"]


@pytest.mark.parametrize(
    ("parameters", "more", "message"),
    [
        ({"replication_type": "none"}, {}, "did you mean 'replication-type'"),
        ({"replication-type": "two"}, {}, "none or regional-pd"),
        ({"type": "dynamic"}, {}, "dynamic.*pd-balanced"),
        ({"data-cache-size": "1Gi"}, {}, "not supported"),
        ({"labels": "Team=data"}, {}, "expected key=value"),
        ({"enable-confidential-storage": "true"}, {}, "disk-encryption-kms-key"),
        ({"storage-pools": "pool"}, {}, "expected projects/"),
        ({}, {"shared": True}, "only hyperdisks"),
        ({}, {"mutable": {"type": "pd-ssd"}}, "'type' is not supported"),
    ],
)
def test_what_compute_engine_can_not_make_is_refused_with_what_is_wrong(parameters, more, message):
    with pytest.raises(DiskRefused, match=message):
        gce.plan_disk(request(parameters, **more), "u")


@pytest.mark.parametrize(
    ("machine_type", "limit"),
    [("e2-small", 15), ("n2-standard-4", 127), ("n4-standard-8", 15), ("n4-standard-80", 31), ("c4a-highmem-72-lssd", 63),
     ("c3-standard-192-metal", 15), ("a4x-highgpu-4g", 127), ("c4-standard-288", 127)],
)  # fmt: skip
def test_the_type_of_a_machine_limits_its_disks(machine_type, limit):
    assert gce_limit(machine_type) == limit


@pytest.mark.parametrize(
    ("kind", "others", "interfaces", "limit"),
    [
        ({"Hypervisor": "xen"}, 1, 3, 38),
        ({"Hypervisor": "nitro", "EbsInfo": {"MaximumEbsAttachments": 27, "AttachmentLimitType": "shared"}}, 1, 3, 24),
        ({"Hypervisor": "nitro", "EbsInfo": {"MaximumEbsAttachments": 128, "AttachmentLimitType": "dedicated"}}, 2, 15, 126),
        ({}, 30, 1, 1),
    ],
)
def test_the_type_of_an_instance_limits_its_volumes(kind, others, interfaces, limit):
    assert ebs_limit(kind, others, interfaces) == limit


@pytest.mark.parametrize(
    "handle", ['projects/p/zones/z/disks/a" OR name != "', "projects/p/zones/z/disks/a?x=1", "projects/p/zones/z/disks/"]
)
def test_a_volume_handle_is_a_name_and_never_part_of_a_filter_or_a_url(handle):
    with pytest.raises(DiskNotFound):
        parse(handle, "disks")
