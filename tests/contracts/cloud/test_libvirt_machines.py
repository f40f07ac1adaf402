"""Machines for nodes on an own libvirt daemon: made from an image or taken by name, and removed. Nothing boots: their disks are empty."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from tests.support.own_libvirtd import Libvirtd, domain_xml, needed

from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration, ResourceInUse, ResourceNotFound
from moorings_cloud.libvirt.connection import Hypervisors
from moorings_cloud.libvirt.domains import Owner, parse_domain
from moorings_cloud.libvirt.machines import LibvirtMachines
from moorings_core.ports.cloud import MachineRequest

pytestmark = pytest.mark.libvirt
REQUEST = MachineRequest("node-1", {"kubeconfig": b"secret"}, "192.0.2.10", memory=256 << 20)
MIB = 1 << 20


@pytest.fixture(scope="module")
def daemon(tmp_path_factory):
    needed()
    with Libvirtd(tmp_path_factory.mktemp("libvirt")) as libvirtd:
        yield libvirtd


@pytest.fixture
def libvirtd(daemon):
    daemon.clear()
    text = f"<volume><name>image.qcow2</name><capacity>{64 * MIB}</capacity><target><format type='qcow2'/></target></volume>"
    daemon.connection.storagePoolLookupByName("default").createXML(text)
    daemon.connection.defineXML(domain_xml("template", more="<watchdog model='i6300esb'/>"))
    return daemon


@pytest.fixture
def made(libvirtd):
    """Return a function that makes the machines of a cluster."""
    every = []

    def make(cluster="cluster-1", **settings):
        every.append(Hypervisors({"host-1": libvirtd.uri}))
        given = {"image": "image.qcow2", "template": "template", "disk": "1Gi", **settings}
        return LibvirtMachines(every[-1], cluster, "default", given, patience=1)

    yield make
    for each in every:
        each.close()


def volumes(libvirtd):
    return sorted(each.name() for each in libvirtd.connection.storagePoolLookupByName("default").listAllVolumes())


def test_a_machine_is_made_from_an_image_once_and_removed_with_all_that_was_made(libvirtd, made):
    machines = made()
    machine = machines.add(REQUEST)
    assert machines.add(REQUEST) == machines.find("node-1") == machine
    domain = libvirtd.connection.lookupByName("node-1")
    assert machine == f"libvirt://host-1/{domain.UUIDString()}"
    found = parse_domain(domain.XMLDesc())
    assert domain.isActive()
    assert (found.owner, found.memory) == (Owner("cluster-1", made=True), 256 * MIB)
    assert "i6300esb" in domain.XMLDesc(), "it is like its template"
    disk, seed = found.disks
    told = subprocess.run(["qemu-img", "info", "-U", "--backing-chain", disk.source], capture_output=True, text=True, check=True).stdout
    assert "image.qcow2" in told
    assert "virtual size: 1 GiB" in told
    assert "LABEL=cidata" in subprocess.run(["blkid", "-p", "-o", "export", seed.source], capture_output=True, text=True, check=True).stdout
    for _ in range(2):
        machines.remove("node-1")
    assert volumes(libvirtd) == ["image.qcow2"]
    assert [each.name() for each in libvirtd.connection.listAllDomains()] == ["template"]
    assert machines.find("node-1") == ""


def test_a_machine_without_a_template_runs(libvirtd, made):
    if "default" not in libvirtd.connection.listDefinedNetworks():
        libvirtd.connection.networkDefineXML("<network><name>default</name><forward mode='bridge'/><bridge name='lo'/></network>")
    machines = made(template="")
    with pytest.raises(Exception, match="default"):  # its network does not run here
        machines.add(REQUEST)
    domain = libvirtd.connection.lookupByName("node-1")
    assert parse_domain(domain.XMLDesc()).free_slots >= 24
    machines.remove("node-1")
    assert volumes(libvirtd) == ["image.qcow2"]


def test_a_machine_that_is_there_is_taken_and_given_back(libvirtd, made):
    domain = libvirtd.connection.defineXML(domain_xml("node-1"))
    before = domain.XMLDesc()
    machines = made(image="")
    domain.create()
    with pytest.raises(ResourceInUse, match="shut it down first"):
        machines.add(REQUEST)
    with pytest.raises(ForeignResource):
        machines.remove("node-1")
    domain.destroy()
    assert machines.add(REQUEST) == f"libvirt://host-1/{domain.UUIDString()}"
    assert domain.isActive()
    assert parse_domain(domain.XMLDesc()).owner == Owner("cluster-1", made=False)
    with pytest.raises(ForeignResource, match="another cluster"):
        made("cluster-2").add(REQUEST)
    machines.remove("node-1")
    assert not domain.isActive()
    assert volumes(libvirtd) == ["image.qcow2"]
    assert without_metadata(domain.XMLDesc()) == without_metadata(before)
    assert parse_domain(domain.XMLDesc()).owner is None


def without_metadata(text):
    root = ElementTree.fromstring(text)
    for each in root.findall("metadata"):
        root.remove(each)
    return "".join(ElementTree.tostring(root, encoding="unicode").split())


def test_what_can_t_be_made_is_told_and_leaves_nothing_for_the_next_try(libvirtd, made):
    with pytest.raises(InvalidConfiguration, match=r"machines\.image"):
        made(image="").add(REQUEST)
    with pytest.raises(ResourceNotFound, match="other"):
        made(image="other").add(REQUEST)
    with pytest.raises(InvalidConfiguration, match="host-2"):
        made().add(replace(REQUEST, zone="host-2"))
    with pytest.raises(ResourceNotFound, match="none"):
        made(template="none").add(REQUEST)
    machines = made()
    machines.add(REQUEST)
    machines.remove("node-1")
    assert volumes(libvirtd) == ["image.qcow2"]
