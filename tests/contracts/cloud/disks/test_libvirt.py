"""Volumes of storage pools keep the contract of disks, on an own libvirt daemon. No machine boots: disks come, grow and are copied without
a guest, and it never lets go of one."""

from __future__ import annotations

import subprocess

import pytest
from tests.support.own_libvirtd import Libvirtd, domain_xml, needed

from moorings_cloud.libvirt.connection import Hypervisors
from moorings_cloud.libvirt.disk_names import parse_name
from moorings_cloud.libvirt.disks import LibvirtDisks
from moorings_cloud.libvirt.provider import LibvirtProvider
from moorings_core.ports.disks import DiskInUse, DiskRequest
from moorings_testing.contracts.disks import DisksContract

HOST = "host-1"
pytestmark = pytest.mark.libvirt


@pytest.fixture(scope="module")
def daemon(tmp_path_factory):
    needed()
    with Libvirtd(tmp_path_factory.mktemp("libvirt")) as libvirtd:
        yield libvirtd


@pytest.fixture
def libvirtd(daemon):
    daemon.clear()
    return daemon


class TestLibvirt(DisksContract):
    backend = "libvirt"
    of_class = {"pool": "default"}  # noqa: RUF012
    wrong = {"pol": "default", "pool": "none such"}  # noqa: RUF012

    @pytest.fixture
    def disks(self, libvirtd):
        found = Hypervisors({HOST: libvirtd.uri})
        yield LibvirtDisks(found, "cluster-1", patience=5)
        found.close()

    @pytest.fixture
    def machines(self, libvirtd):
        return [f"libvirt://{HOST}/{libvirtd.connection.defineXML(domain_xml(name)).UUIDString()}" for name in ("node-1", "node-2")]

    @pytest.fixture
    def end_machine(self, libvirtd):
        return lambda provider_id: libvirtd.connection.lookupByUUIDString(provider_id.rpartition("/")[2]).undefine()

    def test_disks_of_other_clusters_and_files_of_others_are_never_seen(self, disks, libvirtd, machines):
        libvirtd.connection.storagePoolLookupByName("default").createXML("<volume><name>data</name><capacity>1048576</capacity></volume>")
        other = LibvirtDisks(Hypervisors({HOST: libvirtd.uri}), "cluster-2")
        theirs = other.create(self.request("data", disks, machines))
        ours = disks.create(self.request("data", disks, machines))
        assert [each.id for each in disks.list("", 0).items] == [ours.id]
        disks.delete(ours.id)
        assert [each.id for each in other.list("", 0).items] == [theirs.id]

    def test_a_copy_that_was_begun_and_not_ended_is_made_again(self, disks, disk, libvirtd):
        taken = disks.snapshot(disk.id, "taken", {})
        pool = libvirtd.connection.storagePoolLookupByName("default")
        (mark,) = [each for each in pool.listAllVolumes() if each.name().endswith(".done")]
        mark.delete()
        assert disks.snapshots("", 0).items == []
        assert disks.snapshot(disk.id, "taken", {}).id == taken.id
        assert len(disks.snapshots("", 0).items) == 1

    def test_calls_go_on_after_the_daemon_has_died(self, disks, disk, libvirtd):
        libvirtd.end_daemon()
        assert disks.get(disk.id) == disk
        assert disks.create(DiskRequest("other", 1 << 20)).size == 1 << 20

    def test_disks_of_a_running_machine_are_copied_and_grow_and_stay_until_its_power_is_off(self, disks, libvirtd, machines):
        domain = libvirtd.connection.lookupByUUIDString(machines[0].rpartition("/")[2])
        domain.create()
        machine = disks.machine(machines[0])
        made = disks.create(self.request("data", disks, machines))
        (path,) = [each.path() for each in libvirtd.connection.storagePoolLookupByName("default").listAllVolumes()]
        content(path, "write -P 97 0 64k")
        serial = disks.attach(made.id, machine.id, read_only=False)
        assert f"<serial>{serial}</serial>" in domain.XMLDesc()
        assert disks.machine(machines[0]).limit == machine.limit
        taken = disks.snapshot(made.id, "taken", {})
        assert disks.resize(made.id, 2 * self.size) == 2 * self.size
        assert domain.blockInfo("vda")[0] == 2 * self.size
        copy = disks.create(self.request("copy", disks, machines, size=2 * self.size, source=f"volume:{made.id}"))
        restored = disks.create(self.request("restored", disks, machines, source=f"snapshot:{taken.id}"))
        for each in (copy, restored):
            (file,) = [
                v.path() for v in libvirtd.connection.storagePoolLookupByName("default").listAllVolumes() if is_of(v.name(), each.name)
            ]
            content(file, "read -P 97 0 64k")

        with pytest.raises(DiskInUse, match="out-of-service"):
            disks.detach(made.id, machine.id)
        with pytest.raises(DiskInUse):
            disks.attach(made.id, disks.machine(machines[1]).id, read_only=False)
        hypervisors = Hypervisors({HOST: libvirtd.uri})
        assert LibvirtProvider(hypervisors).power_off(machines[0])
        hypervisors.close()
        disks.detach(made.id, machine.id)
        disks.attach(made.id, disks.machine(machines[1]).id, read_only=False)


def is_of(file, name):
    found = parse_name(file)
    return found is not None and (found.kind, found.name) == ("disk", name)


def content(path, command):
    """Write to an image, or compare what is there; with -P qemu-io fails where it is something else."""
    done = subprocess.run(["qemu-io", "-f", "qcow2", "-c", command, path], capture_output=True, text=True, check=True)
    assert "failed" not in done.stdout, done.stdout
