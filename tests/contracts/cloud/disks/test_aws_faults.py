"""What goes wrong between EBS and its client."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from tests.cloud_doubles.fault_proxy import Fault, FaultProxy

from moorings_core.ports.disks import DiskError, DiskInUse, DiskRefused, DiskRequest

GIB = 1 << 30
DAY = 86400


def request(name="data", **more):
    return DiskRequest(name, **{"size": 10 * GIB, "zones": ("eu-central-1a",), **more})


def at_once(calls):
    with ThreadPoolExecutor(len(calls)) as threads:
        return [each.result() for each in [threads.submit(call) for call in calls]]


@pytest.fixture
def behind(aws, ebs):
    """Return a function that makes disks whose calls meet faults, and the proxy that makes them."""
    proxies = []

    def make(*faults, **timing):
        proxies.append(FaultProxy(aws.url, faults).__enter__())
        return ebs(proxies[-1].url, **timing), proxies[-1]

    yield make
    for each in proxies:
        each.__exit__()


@pytest.mark.parametrize("kind", ["reset_after", "html", "duplicate"])
def test_lost_answers_leave_no_second_disk_and_no_second_snapshot(aws, behind, ec2_nodes, kind):
    writes = ["CreateVolume", "AttachVolume", "ModifyVolume", "CreateSnapshot", "DetachVolume", "DeleteSnapshot", "DeleteVolume"]
    if kind == "duplicate":
        writes.remove("CreateSnapshot")  # two are made, as AWS has no token for it
    disks, proxy = behind(*(Fault(kind, f"ec2.{each}") for each in writes), Fault(kind, "ec2.DescribeVolumes", first=3), patience=0.5)
    machine = disks.machine(ec2_nodes[0]).id
    made = disks.create(request())
    disks.attach(made.id, machine, read_only=False)
    assert disks.resize(made.id, 20 * GIB) == 20 * GIB
    taken = disks.snapshot(made.id, "taken", {})
    assert [each.id for each in disks.list("", 0).items] == [made.id]
    assert [each.id for each in disks.snapshots("", 0).items] == [taken.id]
    disks.detach(made.id, machine)
    disks.delete_snapshot(taken.id)
    disks.delete(made.id)
    assert not [each for each in aws.ec2.volumes.values() if not each.attachment]
    assert not aws.ec2.snapshots
    assert not proxy.unmarked


def test_an_attachment_that_hangs_is_taken_back_and_gets_another_device_name(aws, ebs, ec2_nodes):
    disks = ebs(patience=0.3)
    machine = disks.machine(ec2_nodes[0]).id
    made = disks.create(request())
    aws.settle = DAY
    with pytest.raises(DiskError, match="waited"):
        disks.attach(made.id, machine, read_only=False)
    (stuck,) = aws.ec2.volumes[made.id].attachments
    assert stuck.status == "detaching"
    aws.settle = 0
    aws.pass_time(DAY)
    assert disks.attach(made.id, machine, read_only=False) != stuck.device


def test_a_disk_that_is_being_detached_goes_to_the_next_machine_afterwards(aws, ebs, ec2_nodes):
    disks = ebs()
    one, other = (disks.machine(each).id for each in ec2_nodes)
    made = disks.create(request())
    disks.attach(made.id, one, read_only=False)
    aws.settle = 0.3
    aws.client("ec2").detach_volume(VolumeId=made.id, InstanceId=one)  # an earlier process did
    disks.attach(made.id, other, read_only=False)
    assert list(disks.get(made.id).attached) == [other]


def test_a_detachment_that_never_ends_keeps_the_disk_in_use(aws, ebs, ec2_nodes):
    disks = ebs(patience=0.2)
    one, other = (disks.machine(each).id for each in ec2_nodes)
    made = disks.create(request())
    disks.attach(made.id, one, read_only=False)
    aws.settle = DAY
    with pytest.raises(DiskError, match="detached"):
        disks.detach(made.id, one)
    with pytest.raises(DiskInUse):
        disks.attach(made.id, other, read_only=False)


def test_a_resize_in_the_cool_down_is_tried_again_later_and_a_disk_never_shrinks(aws, behind):
    disks, proxy = behind()
    made = disks.create(request())
    aws.limits["modifications-per-volume-and-day"] = 1
    assert disks.resize(made.id, 20 * GIB) == 20 * GIB
    with pytest.raises(DiskError, match="maximum modification rate") as error:
        disks.resize(made.id, 30 * GIB)
    assert not isinstance(error.value, DiskRefused), "it would not be tried again"
    calls = proxy.calls["ec2.ModifyVolume"]
    assert disks.resize(made.id, 10 * GIB) == 20 * GIB
    assert proxy.calls["ec2.ModifyVolume"] == calls
    aws.pass_time(DAY)
    assert disks.resize(made.id, 30 * GIB) == 30 * GIB


def test_size_and_type_that_change_together_are_one_modification(behind):
    disks, proxy = behind(merge=2)
    made = disks.create(request())
    at_once([lambda: disks.resize(made.id, 20 * GIB), lambda: disks.modify(made.id, {"type": "io2", "iops": "1000"})])
    assert proxy.calls["ec2.ModifyVolume"] == 1
    assert disks.get(made.id).size == 20 * GIB


def test_many_disks_at_once_share_their_reads_and_throttling_delays_them_only(aws, behind, ec2_nodes, monkeypatch):
    monkeypatch.setattr("moorings_cloud.disks.batch.BURST", 1)  # the usual one would allow each of these disks its own reads
    disks, proxy = behind(Fault("throttled", "ec2.*", first=5, times=3), interval=0.5, patience=30)
    machine, count, begun = disks.machine(ec2_nodes[0]).id, 12, time.monotonic()

    def use(number):
        made = disks.create(request(f"data-{number}"))
        return disks.attach(made.id, machine, read_only=False)

    names = at_once([lambda n=number: use(n) for number in range(count)])
    assert len(set(names)) == count
    reads = sum(number for operation, number in proxy.calls.items() if "Describe" in operation)
    assert reads <= 4 * ((time.monotonic() - begun) / 0.5 + 2), "four kinds, each read twice a second, however many disks there are"
    assert proxy.calls["ec2.CreateVolume"] + proxy.calls["ec2.AttachVolume"] <= 2 * count + 3


def test_a_device_name_is_not_used_again_at_once(ebs, ec2_nodes):
    disks = ebs()
    machine = disks.machine(ec2_nodes[0]).id
    made = disks.create(request())
    names = []
    for _ in range(4):
        names.append(disks.attach(made.id, machine, read_only=False))
        disks.detach(made.id, machine)
    assert len(set(names)) == 4


def test_a_name_that_ec2_says_is_in_use_is_passed_over(ebs, ec2_nodes, monkeypatch):
    disks = ebs()
    machine = disks.machine(ec2_nodes[0]).id
    made = [disks.create(request(name)) for name in ("a", "b")]
    first = disks.attach(made[0].id, machine, read_only=False)
    disks = ebs()
    read = disks._reads.instance
    monkeypatch.setattr(disks._reads, "instance", lambda each: {**read(each), "BlockDeviceMappings": []})  # as with devices of an image
    assert disks.attach(made[1].id, machine, read_only=False) != first


def test_a_volume_that_fails_is_an_error_and_is_not_left(aws, ebs, ec2_nodes):
    aws.settle, others = DAY, len(aws.ec2.volumes)
    with ThreadPoolExecutor(1) as threads:
        made = threads.submit(ebs().create, request(parameters={"kmsKeyId": "arn:aws:kms:lost"}))
        while not made.done():
            for volume in list(aws.ec2.volumes.values())[others:]:
                volume.phase = "error"
            time.sleep(0.01)
    assert "KMS" in str(made.exception())
    assert len(aws.ec2.volumes) == others


def test_a_volume_is_made_as_its_class_says(aws, ebs):
    disks = ebs()
    parameters = {
        "Type": "gp3",
        "iopsPerGB": "50",
        "allowAutoIOPSPerGBIncrease": "true",
        "Throughput": "300",
        "ENCRYPTED": "true",
        "tagSpecification_1": "team={{ .PVCNamespace }}",
        "csi.storage.k8s.io/pvc/namespace": "shop",
    }
    made = disks.create(request(parameters=parameters))
    volume = aws.client("ec2").describe_volumes(VolumeIds=[made.id])["Volumes"][0]
    assert (volume["VolumeType"], volume["Iops"], volume["Throughput"], volume["Encrypted"]) == ("gp3", 3000, 300, True)
    tags = {tag["Key"]: tag["Value"] for tag in volume["Tags"]}
    assert tags["team"] == tags["kubernetes.io/created-for/pvc/namespace"] == "shop"
    assert tags["moorings.dev/cluster"] == "cluster-1"
