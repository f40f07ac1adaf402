"""The provisioner of libvirt on a private daemon in a network namespace of its own. Guests don't boot: their disks are empty."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from tests.support.own_libvirtd import Libvirtd, domain_xml, needed

from moorings_cloud import cloud_init
from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration
from moorings_cloud.libvirt import provisioning
from moorings_cloud.libvirt.connection import Hypervisors
from moorings_cloud.libvirt.disks import LibvirtDisks
from moorings_cloud.libvirt.domains import parse_domain
from moorings_cloud.libvirt.machine_definition import SPARE_PORTS
from moorings_cloud.libvirt.provisioning.provisioner import LibvirtProvisioner
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile, completed
from moorings_core.config.cluster_file import load_text
from moorings_core.ports.disks import DiskRequest
from moorings_core.ports.provisioning import ProvisioningContext
from moorings_testing.waiting import until

pytestmark = [pytest.mark.libvirt, pytest.mark.timeout(900)]
NAMESPACE = f"moor-libvirt-{os.getpid()}"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExampleOnly me"
POOLS = [{"name": "main", "roles": ["server", "node"], "type": "1cpu-256Mi", "diskSize": "1Gi"}]
OWN = {"networkRange": "192.168.77.0/24"}


@pytest.fixture(scope="module")
def daemon(tmp_path_factory):
    needed()
    subprocess.run(["ip", "netns", "add", NAMESPACE], check=True)
    try:
        subprocess.run(["ip", "-n", NAMESPACE, "link", "set", "lo", "up"], check=True)
        with Libvirtd(tmp_path_factory.mktemp("libvirt"), NAMESPACE) as libvirtd:
            yield libvirtd
    finally:
        subprocess.run(["ip", "netns", "delete", NAMESPACE], check=True)


@pytest.fixture
def libvirtd(daemon):
    daemon.clear()
    for network in daemon.connection.listAllNetworks():
        with contextlib.suppress(Exception):
            network.destroy()
        network.undefine()
    text = f"<volume><name>image.qcow2</name><capacity>{64 << 20}</capacity><target><format type='qcow2'/></target></volume>"
    daemon.connection.storagePoolLookupByName("default").createXML(text)
    daemon.connection.defineXML(domain_xml("template", ports=5))
    return daemon


def file_text(libvirtd, pools=POOLS, parameters=OWN, machines=None, cloud=None, **sections):
    defaults = {"image": "image.qcow2", "template": "template"} | (machines or {})
    given = {"hypervisors": {"host-1": libvirtd.uri}, "machines": defaults} | (cloud or {})
    document = {"metadata": {"name": "shop"}, "cloud": {"backend": "libvirt", "parameters": given}}
    return yaml.safe_dump(document | {"machines": {"pools": pools, "parameters": parameters}} | sections)


def provisioner_of(config):
    return LibvirtProvisioner(ProvisioningContext(config, provisioning.find_cluster(config) or str(uuid.uuid4()), public_key=KEY), 0)


def create(config, count=1):
    provisioner = provisioner_of(config)
    provisioner.ensure_infrastructure()
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda n: provisioner.create_machine(f"shop-main-{n + 1}", config.machines.pools[0], "host-1"), range(count)))
    return provisioner


def delete(config, *, delete_disks=False):
    if not provisioning.find_cluster(config):
        return []
    provisioner = provisioner_of(config)
    with ThreadPoolExecutor() as threads:
        list(threads.map(provisioner.delete_machine, provisioner.machines()))
    provisioner.destroy(delete_disks=delete_disks)
    return [resource.kind for resource in provisioner.resources()]


def state(libvirtd):
    connection = libvirtd.connection
    volumes = sorted(
        name.rpartition("_")[2] if "cluster" not in name else "marker" for name in os.listdir(libvirtd.folder / "pool-default")
    )
    domains = sorted((domain.name(), domain.isActive(), domain.autostart()) for domain in connection.listAllDomains())
    return volumes, domains, [(network.name(), network.isActive(), network.autostart()) for network in connection.listAllNetworks()]


def test_machines_in_a_new_network_are_made_once_and_deleted_without_their_data(libvirtd):
    empty = state(libvirtd)
    config = load_text(file_text(libvirtd))
    assert [str(resource) for resource in provisioner_of(config).plan()] == ["network moorings-shop (192.168.77.0/24, host-1)"]
    assert state(libvirtd) == empty
    provisioner = create(config, 2)
    machines = sorted(provisioner.machines(), key=lambda machine: machine.name)
    assert {(machine.internal_address, machine.roles) for machine in machines} == {(f"192.168.77.{n}", ("server", "node")) for n in (2, 3)}
    domain = parse_domain(libvirtd.connection.lookupByName("shop-main-1").XMLDesc())
    assert domain.type == "1cpu-256Mi"
    (pool,) = config.machines.pools
    assert not provisioner.deviations(pool)
    assert provisioner.deviations(replace(pool, type="2cpu-1Gi"))["shop-main-1"] == ["the type 1cpu-256Mi"]
    assert (
        f"{min(domain.macs)},{machines[0].internal_address}"
        in next(libvirtd.folder.glob("_var_lib_libvirt/dnsmasq/*.hostsfile")).read_text()
    )
    content = Path(domain.disks[1].source).read_bytes()
    assert KEY.encode() in content
    assert b"PRIVATE KEY" not in content

    assert provisioner.host_keys(machines[0]) == []
    with open(domain.disk("moorings-report").source, "r+") as report:
        report.write(f"\n{cloud_init.BEGIN}\nssh-ed25519 AAAAC3Nz root@shop-main-1\n{cloud_init.END}\n")
    assert provisioner.host_keys(machines[0]) == ["ssh-ed25519 AAAAC3Nz"]
    libvirtd.connection.lookupByName("shop-main-1").destroy()
    assert sorted(create(config, 2).machines(), key=lambda machine: machine.name) == machines

    with contextlib.closing(Hypervisors({"host-1": libvirtd.uri})) as hypervisors:
        LibvirtDisks(hypervisors, provisioning.find_cluster(config), "default").create(DiskRequest("data", 1 << 20))
    assert delete(config) == ["disk"]
    assert delete(config, delete_disks=True) == []
    assert state(libvirtd) == empty


@pytest.mark.parametrize(("successor", "address"), [("shop-main-1", "192.168.77.2"), ("shop-main-2", "192.168.77.3")])
def test_an_address_that_is_still_leased_to_a_deleted_machine_goes_to_no_other(libvirtd, successor, address):
    config = load_text(file_text(libvirtd))
    provisioner = create(config)
    (machine,) = provisioner.machines()
    (mac,) = parse_domain(libvirtd.connection.lookupByName(machine.name).XMLDesc()).macs
    bridge = libvirtd.connection.networkLookupByName("moorings-shop").bridgeName()
    lease = {"ip-address": machine.internal_address, "mac-address": mac, "expiry-time": 2**33}
    (libvirtd.folder / f"_var_lib_libvirt/dnsmasq/{bridge}.status").write_text(json.dumps([lease]))
    provisioner.delete_machine(machine)
    assert provisioner.create_machine(successor, config.machines.pools[0], "host-1").internal_address == address
    delete(config)


async def test_an_existing_network_stays_and_a_machine_is_running_once_it_has_an_address(libvirtd, monkeypatch):
    monkeypatch.setattr("moorings_cloud.libvirt.provisioning.provisioner.ADDRESS_SECONDS", 30)
    text = "<network><name>lan</name><bridge name='lan0'/><ip address='192.168.78.1' prefix='24'/></network>"
    libvirtd.connection.networkDefineXML(text).create()
    before = state(libvirtd)
    config = load_text(file_text(libvirtd, parameters={}, machines={"network": "lan"}))
    with ThreadPoolExecutor() as threads:
        created = threads.submit(create, config)

        def is_starting():
            assert not created.done(), created.result()
            return [machine.state for machine in provisioner_of(config).machines()] == ["starting"]

        await until(is_starting, "the machine is started")
        (mac,) = parse_domain(libvirtd.connection.lookupByName("shop-main-1").XMLDesc()).macs
        lease = {"ip-address": "192.168.78.9", "mac-address": mac, "expiry-time": 2**33}  # as libvirt's helper for dnsmasq notes it
        (libvirtd.folder / "_var_lib_libvirt/dnsmasq/lan0.status").write_text(json.dumps([lease]))
        assert [machine.internal_address for machine in created.result().machines()] == ["192.168.78.9"]
    delete(config)
    assert state(libvirtd) == before


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"machines": {"image": "missing.qcow2"}}, "pool main: .*missing.qcow2"),
        ({"machines": {"network": "missing"}}, "pool main: .*missing"),
        ({"pools": [{**POOLS[0], "type": "large"}]}, "such as 4cpu-8Gi"),
        ({"pools": [{**POOLS[0], "zones": ["host-2"]}]}, "no hypervisor 'host-2'"),
        ({"parameters": {"networkRange": "10.96.0.0/24"}}, "overlaps"),
        ({"storage": [{"name": "disks", "backend": "libvirt"}]}, "serversCallHypervisors"),
    ],
)
def test_a_file_that_cannot_work_is_refused_before_anything_is_made(libvirtd, options, message):
    before = state(libvirtd)
    with pytest.raises(InvalidConfiguration, match=message):
        create(load_text(file_text(libvirtd, **options)))
    assert state(libvirtd) == before


@pytest.mark.parametrize("kind", ["network", "machine"])
def test_what_others_have_under_the_same_name_stays(libvirtd, kind):
    if kind == "network":
        libvirtd.connection.networkDefineXML("<network><name>moorings-shop</name></network>")
    else:
        libvirtd.connection.defineXML(domain_xml("shop-main-1"))
    before = state(libvirtd)
    config = load_text(file_text(libvirtd))
    with pytest.raises(ForeignResource):
        create(config)
    delete(config)
    assert state(libvirtd) == before


def test_servers_get_no_way_to_the_hypervisors_unless_the_file_asks(libvirtd, tmp_path):
    def installed(**options):
        file = ClusterFile.load(tmp_path / "cluster.yaml", file_text(libvirtd, **options))
        return load_text(completed(file, (), provisioner_of(file.config).settings())).cloud

    assert installed().backend == "none"
    assert (cloud := installed(cloud={"pools": ["192.168.77.128/25"]})).backend == "metal"
    assert cloud.parameters == {"pools": ["192.168.77.128/25"]}
    assert installed(parameters={"serversCallHypervisors": True}).backend == "libvirt"


class Killed(BaseException):
    """Stands for the end of the process."""


CHANGES = {
    "virConnect": "defineXML networkDefineXML",
    "virStoragePool": "createXML",
    "virStorageVol": "delete",
    "virStream": "finish",
    "virNetwork": "create setAutostart update destroy undefine",
    "virDomain": "create setAutostart destroy undefineFlags",
}


@pytest.mark.parametrize("killed", ["create", "delete"])
def test_a_command_that_is_killed_after_any_change_leaves_no_duplicate_and_no_orphan(libvirtd, monkeypatch, killed):
    import libvirt

    left = [-1]

    def counted(original):
        def call(*arguments, **options):
            result = original(*arguments, **options)
            left[0] -= 1
            if left[0] == 0:
                raise Killed
            return result

        return call

    for name, methods in CHANGES.items():
        for method in methods.split():
            monkeypatch.setattr(getattr(libvirt, name), method, counted(getattr(getattr(libvirt, name), method)))
    config = load_text(file_text(libvirtd))
    empty = state(libvirtd)
    create(config)
    whole = state(libvirtd)
    delete(config)
    for number in range(1, 100):
        if killed == "delete":
            create(config)
        left[0] = number
        with contextlib.suppress(Killed):
            (create if killed == "create" else delete)(config)
        was_killed = left[0] <= 0
        left[0] = -1
        if killed == "create" and number % 2:  # otherwise the half-made cluster is deleted
            create(config)
            assert state(libvirtd) == whole
        delete(config)
        assert state(libvirtd) == empty
        if not was_killed:
            break
    assert number > 8


def test_a_machine_without_a_template_starts_and_has_room_for_volumes(libvirtd):
    config = load_text(file_text(libvirtd, machines={"template": None}).replace("      template: null\n", ""))
    create(config)
    domain = libvirtd.connection.lookupByName("shop-main-1")
    assert domain.isActive()
    assert parse_domain(domain.XMLDesc()).free_slots >= SPARE_PORTS
    assert delete(config) == []
