"""What the installer and the kubelet leave on a host opens, and so does a bundle."""

import subprocess

from tests.stored_data.copies import opens

from moorings_core.clusters.bundles.bundle import Bundle
from moorings_core.clusters.lifecycle.ceph import disk_functions, host_files, host_state
from moorings_core.clusters.lifecycle.membership import CEPH_RECORD, Membership
from moorings_core.kubernetes.kubelet.dra import checkpoint

CLUSTER = "5f0c6f0e-8a4b-4c53-9d57-3b1f6a2e7c90"


@opens("device-claims")
def test_a_prepared_device_claim(stored):
    [claim] = checkpoint.read(stored.path)
    [device] = claim.devices
    assert (claim.namespace, claim.name, claim.pods) == ("shop", "gpu", ("uid-of-pod",))
    assert (device.driver, device.name, device.cdi_ids) == ("gpu.example.com", "gpu-0", ("example.com/gpu=0",))


@opens("membership")
def test_the_membership_of_a_host(stored):
    membership = Membership.loads(stored.text("membership.json"))
    assert (membership.cluster, membership.uid) == ("shop", CLUSTER)
    assert (membership.name, membership.addresses) == ("node-1", ["192.0.2.11"])
    assert membership.roster.servers == {"server": "192.0.2.10"}


@opens("hosts-ceph")
def test_the_owner_of_a_hosts_ceph(stored):
    owner = Membership.loads(stored.text("moorings.json"), CEPH_RECORD)
    assert (owner.cluster, owner.uid, owner.name) == ("shop", CLUSTER, "node-1")


@opens("osd-directories")
def test_a_formatted_and_an_unfinished_osd(stored):
    script = host_state.SCRIPT.replace(host_files.DATA, str(stored.path))
    script = script.replace(disk_functions.FUNCTIONS, "find_disk() { :; }; blockdev() { :; }; systemctl() { false; }")
    output = subprocess.run(["sh"], input=f"paths=\n{script}", capture_output=True, text=True, check=True).stdout
    osds = host_state.parse(output).osds
    assert [(osd.id, osd.path, osd.is_unfinished) for osd in osds] == [
        ("0", "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4", False),
        ("1", "/dev/sdc", True),
    ]
    assert [osd.uuid for osd in osds] == [stored.text(f"osd/ceph-{number}/fsid").strip() for number in (0, 1)]


@opens("bundle")
def test_a_bundle(stored, tmp_path):
    bundle = Bundle.load(stored.path / "bundle.tar", tmp_path)
    assert {wheel.name: wheel.version for wheel in bundle.wheels} == {"moorings": stored.release, "boto3": "1.0"}
    assert (bundle.server_only, bundle.extras) == ({"boto3"}, {"aws"})
