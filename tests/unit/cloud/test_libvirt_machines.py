"""Machines of libvirt's own test driver, which is in the binding's library, as nodes."""

from __future__ import annotations

import asyncio
import socket
import time
from contextlib import asynccontextmanager, closing, suppress

import pytest

from moorings_cloud.controller.component import CloudController
from moorings_cloud.engine.errors import CloudError, ResourceInUse, ResourceNotFound
from moorings_cloud.libvirt.backend import LibvirtController
from moorings_cloud.libvirt.connection import Hypervisors, NoHypervisor, Unreachable
from moorings_cloud.libvirt.disk_copies import volume_xml
from moorings_cloud.libvirt.disk_names import owner_of
from moorings_cloud.libvirt.domains import OWNER, parse_domain
from moorings_cloud.libvirt.machine_definition import owner_element
from moorings_cloud.libvirt.machines import LibvirtMachines
from moorings_cloud.libvirt.provider import LibvirtProvider
from moorings_cloud.metal.controller import MetalController
from moorings_cloud.metal.pools import parse_pools
from moorings_core.client.resources import EVENTS, NODES
from moorings_testing import node, until

from .controlled import FAST, balanced, given

libvirt = pytest.importorskip("libvirt", reason="the binding is missing: scripts/setup.sh libvirt")
URI = "test:///default"
SHUTDOWN, OUT_OF_SERVICE = "node.cloudprovider.kubernetes.io/shutdown", "node.kubernetes.io/out-of-service"


@pytest.fixture
def connection():
    """The test driver, with one machine that runs and one that does not. Its state goes with the last connection."""
    found = libvirt.open(URI)
    for each in found.listAllDomains():
        each.destroy()
        each.undefine()
    for name in ("node-1", "node-2"):
        text = f"<domain type='test'><name>{name}</name><memory unit='GiB'>4</memory><vcpu>2</vcpu><os><type>hvm</type></os></domain>"
        found.defineXML(text)
    found.lookupByName("node-1").create()
    yield found
    found.close()


@pytest.fixture
def provider(connection):
    known = Hypervisors({"host-1": URI})
    yield LibvirtProvider(known)
    known.close()


def test_machines_have_type_zone_and_state(connection, provider):
    one, two = sorted(provider.instances(), key=lambda each: min(each.names))
    assert one.provider_id == f"libvirt://host-1/{connection.lookupByName('node-1').UUIDString()}"
    assert (one.type, one.zone, one.state, two.state) == ("2cpu-4Gi", "host-1", "running", "stopped")


def test_the_disk_of_a_renamed_machine_is_not_deleted(connection):
    pool = connection.storagePoolLookupByName("default-pool")
    volume = pool.createXML(volume_xml(f"moorings-machine_{owner_of('uid')}_node-9.disk", 1 << 20))
    devices = f"<devices><disk type='file'><source file='{volume.path()}'/><target dev='vda'/></disk></devices>"
    domain = connection.defineXML(f"<domain type='test'><name>db</name><memory>1024</memory><os><type>hvm</type></os>{devices}</domain>")
    with closing(Hypervisors({"host-1": URI})) as hypervisors:
        machines = LibvirtMachines(hypervisors, "uid", "default-pool", {})
        with pytest.raises(ResourceInUse, match="the machine db uses it"):
            machines.remove("node-9")
        assert volume.name() in pool.listVolumes()
        domain.undefine()
        machines.remove("node-9")
        assert volume.name() not in pool.listVolumes()


def test_only_a_machine_of_the_cluster_is_resized_or_given_a_key(connection):
    domain = connection.lookupByName("node-2")
    domain.setMetadata(libvirt.VIR_DOMAIN_METADATA_ELEMENT, owner_element("uid", made=True), "moorings", OWNER, 0)
    domain.create()
    with closing(Hypervisors({"host-1": URI})) as hypervisors:
        machines = LibvirtMachines(hypervisors, "uid", "default-pool", {})
        with pytest.raises(CloudError, match="virDomainAuthorizedSSHKeysSet"):  # the test driver has no guest agent
            machines.authorize_key("node-2", "moorings", "ssh-ed25519 AAAA")
        for _ in range(2):
            machines.resize("node-2", 4, 8 << 30)
        with pytest.raises(ResourceNotFound):
            machines.resize("node-1", 4, 8 << 30)
        with pytest.raises(ResourceNotFound):
            machines.authorize_key("node-1", "moorings", "ssh-ed25519 AAAA")
    assert not domain.isActive()
    assert parse_domain(domain.XMLDesc()).type == "4cpu-8Gi"


def test_a_lookup_reads_only_its_machines(connection, provider, monkeypatch):
    one, two = sorted(provider.instances(), key=lambda each: min(each.names))
    read, describe = [], libvirt.virDomain.XMLDesc
    monkeypatch.setattr(libvirt.virDomain, "XMLDesc", lambda domain: read.append(domain.name()) or describe(domain))
    assert provider.instances_of([], ["node-1", "unknown"]) == [one]
    connection.lookupByName("node-2").undefine()
    assert provider.instances_of([one.provider_id, two.provider_id, "libvirt://other/x", "gce://a/b/c"], []) == [one]
    assert read == ["node-1"] * 2


def test_a_machine_that_only_a_lookup_has_seen_stays_while_its_hypervisor_is_silent(connection, tmp_path):
    known = Hypervisors({"host-1": URI})
    provider = LibvirtProvider(known)
    provider.instances()
    connection.defineXML("<domain type='test'><name>New</name><memory>1024</memory><os><type>hvm</type></os></domain>")
    (new,) = provider.instances_of([], ["new"])
    known.close()
    known.of("host-1").uri = f"qemu+unix:///system?socket={tmp_path}/none"
    assert provider.instances_of([new.provider_id], []) == [new] and new in provider.instances()


def test_a_machine_is_powered_off_once(provider):
    machine = next(each.provider_id for each in provider.instances() if each.state == "running")
    assert provider.power_off(machine)
    assert not provider.power_off(machine)
    assert {each.state for each in provider.instances()} == {"stopped"}
    assert not provider.power_off(f"{machine[:-4]}0000"), "what is gone is off"
    with pytest.raises(NoHypervisor, match="'other'; "):
        provider.power_off("libvirt://other/x")


def test_machines_of_a_hypervisor_that_does_not_answer_are_not_taken_for_deleted(connection, tmp_path):
    nowhere = f"qemu+unix:///system?socket={tmp_path}/none"
    known = Hypervisors({"host-1": URI, "host-2": nowhere})
    provider = LibvirtProvider(known)
    with pytest.raises(Unreachable):
        provider.instances()
    known.of("host-2").uri = URI
    assert len(provider.instances()) == 4
    known.of("host-2").close()
    known.of("host-2").uri = nowhere
    assert {each.zone for each in provider.instances()} == {"host-1", "host-2"}
    with pytest.raises(NoHypervisor, match="host-1, host-2"):
        known.of("host-3")
    known.close()


def test_a_hypervisor_that_hangs_does_not_hold_up_the_others(connection, tmp_path):
    known = Hypervisors({"host-1": URI, "host-2": URI})
    provider = LibvirtProvider(known, patience=0.3)
    assert len(provider.instances()) == 4
    known.of("host-2").close()
    with socket.socket(socket.AF_UNIX) as silent:
        silent.bind(str(tmp_path / "socket"))
        silent.listen()
        known.of("host-2").uri = f"qemu+unix:///system?socket={tmp_path}/socket"
        connection.lookupByName("node-1").destroy()
        for _ in range(2):
            seen = {(each.zone, each.state) for each in provider.instances()}
            assert seen == {("host-1", "stopped"), ("host-2", "running"), ("host-2", "stopped")}
    known.of("host-2").uri = URI

    def answers():
        return {each.state for each in provider.instances()} == {"stopped"}

    end = time.monotonic() + 10
    while not answers():
        assert time.monotonic() < end


def test_errors_say_what_libvirt_says(provider):
    with pytest.raises(CloudError, match=r"[Dd]omain not found"):
        provider._libvirt.of("host-1").call(lambda connection: connection.lookupByName("other"))


@asynccontextmanager
async def running(api, provider, addresses=None):
    machines = CloudController(api.client, lambda cluster: provider, "test", timing=FAST)
    task = asyncio.create_task(LibvirtController(machines, addresses).run())
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


def taints(found):
    return {each["key"] for each in found["spec"].get("taints") or ()}


async def test_nodes_learn_their_machines_and_services_get_addresses_of_pools(api, connection, provider):
    await api.create(node("node-1"), balanced())
    async with running(api, provider, MetalController(api.client, parse_pools({"pools": ["192.0.2.10"]}))):
        assert await given(api) == ["192.0.2.10"]

        async def known():
            return (await api.client.get(NODES, "node-1"))["spec"].get("providerID")

        assert await until(known) == f"libvirt://host-1/{connection.lookupByName('node-1').UUIDString()}"
    found = await api.client.get(NODES, "node-1")
    assert found["metadata"]["labels"]["topology.kubernetes.io/zone"] == "host-1"
    assert found["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "2cpu-4Gi"


async def test_the_machine_of_a_lost_node_is_powered_off_once_it_is_out_of_service(api, connection, provider):
    machine = connection.lookupByName("node-1")
    provider_id = f"libvirt://host-1/{machine.UUIDString()}"
    lost = [{"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"}]
    connection.lookupByName("node-2").create()
    other = f"libvirt://host-1/{connection.lookupByName('node-2').UUIDString()}"
    await api.create(node("node-1", ready=False, providerID=provider_id), node("node-2", providerID=other, taints=lost))
    async with running(api, provider):
        await api.client.patch(NODES, "node-1", "", {"spec": {"taints": lost}})

        async def is_off():
            return SHUTDOWN in taints(await api.client.get(NODES, "node-1"))

        await until(is_off)
        assert not machine.isActive()

        async def is_told():
            return "PoweredOff" in [each["reason"] for each in (await api.client.list(EVENTS, "default")).items]

        await until(is_told)
        machine.create()
        await api.client.patch(NODES, "node-1", "", {"metadata": {"labels": {"seen": "yes"}}})
        await asyncio.sleep(4 * FAST.pause)
        assert machine.isActive(), "it was started again, and is not Ready yet"
    assert connection.lookupByName("node-2").isActive(), "a node that is Ready is there, whatever its taints say"
