"""What is read from libvirt's XML and written for it: domains, names of volumes, seeds, definitions of machines."""

from __future__ import annotations

import base64
import json
import subprocess
from xml.etree import ElementTree

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from moorings_cloud.libvirt import check
from moorings_cloud.libvirt.connection import hypervisors
from moorings_cloud.libvirt.disk_names import DONE, VolumeId, VolumeName, decode, encode, parse_id, parse_name
from moorings_cloud.libvirt.domains import OWNER, Owner, free_target, parse_domain
from moorings_cloud.libvirt.iso9660 import SECTOR, image
from moorings_cloud.libvirt.machine_definition import SPARE_PORTS, Definition, default_template, define
from moorings_cloud.libvirt.provider import own_addresses
from moorings_cloud.libvirt.seed import seed, start_script
from moorings_cloud.metal.pools import parse_pools
from moorings_core.config.validation import validate
from moorings_core.ports.cloud import MachineRequest
from moorings_core.ports.disks import DiskNotFound
from moorings_core.ports.errors import MooringsError

UUID = "5e1c1d1e-0000-4000-8000-000000000001"
MAC = "52:54:00:00:00:01"
DOMAIN = f"""<domain type='kvm' id='1'><name>node-1</name><uuid>{UUID}</uuid>
<metadata><m:machine xmlns:m='{OWNER}' cluster='u' made='yes'/><other xmlns='urn:x'/></metadata>
<memory unit='KiB'>4194304</memory><currentMemory unit='KiB'>4194304</currentMemory><vcpu>2</vcpu><os><type>hvm</type><nvram>/n</nvram></os>
<devices><disk type='file' device='disk'><driver name='qemu' type='qcow2'/><source file='/p/a'/><target dev='vda' bus='virtio'/>
<serial>abc</serial><address type='pci' domain='0x0000' bus='0x02' slot='0x00' function='0x0'/></disk>
<disk type='file' device='cdrom'><target dev='sda' bus='sata'/><readonly/></disk>
<controller type='pci' index='0' model='pcie-root'/>
<controller type='pci' index='1' model='pcie-root-port'><address type='pci' bus='0x00' slot='0x02' function='0x0'/></controller>
<controller type='pci' index='2' model='pcie-root-port'><address type='pci' bus='0x00' slot='0x02' function='0x1'/></controller>
<controller type='pci' index='3' model='pcie-root-port'><address type='pci' bus='0x00' slot='0x02' function='0x2'/></controller>
<interface type='bridge'><mac address='{MAC.upper()}'/><target dev='vnet1'/><source bridge='br0'/></interface>
<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0' state='connected'/></channel></devices></domain>"""


def test_a_domain_is_read():
    found = parse_domain(DOMAIN)
    assert (found.uuid, found.name, found.type, found.owner) == (UUID, "node-1", "2cpu-4Gi", Owner("u", made=True))
    assert (found.free_slots, found.macs, found.has_agent) == (2, {MAC}, True)
    disk = found.disk("abc")
    assert (disk.target, disk.source, disk.format, disk.read_only) == ("vda", "/p/a", "qcow2", False)
    conventional = DOMAIN.replace("model='pcie-root'", "model='pci-root'").replace("pcie-root-port", "pci-bridge")
    assert parse_domain(conventional).free_slots == 30
    assert parse_domain(DOMAIN.replace("4194304", "1572864")).type == "2cpu-1536Mi"


def test_a_new_disk_has_the_next_free_name():
    assert free_target([]) == "vda"
    assert free_target([f"vd{letter}" for letter in "abcdefghijklmnopqrstuvwxyz"]) == "vdaa"


def test_a_machine_s_addresses_are_those_of_its_own_interfaces():
    def interface(mac, *addresses):
        return {"hwaddr": mac, "addrs": [{"addr": each, "prefix": 24, "type": 0} for each in addresses]}

    agent = {
        "lo": interface("00:00:00:00:00:00", "127.0.0.1"),
        "eth0": interface(MAC.upper(), "fe80::1", "2001:db8::1", "192.0.2.1", "192.0.2.200"),
        "veth1": interface("0a:58:0a:00:00:01", "10.0.0.1"),
        "down": {"hwaddr": MAC, "addrs": None},
    }
    assert own_addresses(agent, frozenset([MAC]), parse_pools({"pools": ["192.0.2.200-192.0.2.210"]})) == ["192.0.2.1", "2001:db8::1"]


@given(st.text(min_size=1, max_size=60), st.text(min_size=1, max_size=20), st.sampled_from(["disk", "snapshot"]))
@example(".done", "pool", "disk")
def test_names_of_volumes_say_what_they_are(name, pool, kind):
    own = encode(name)
    for each in (VolumeName("abc", kind, own), VolumeName("abc", kind, own, ("disk", pool, own))):
        assert parse_name(str(each)) == each
        assert parse_name(f"{each}{DONE}") is None
        assert "/" not in str(each)
    assert decode(own) == name or len(own) == 64
    found = VolumeId("host/1", pool, own)
    assert parse_id(str(found)) == found
    assert len(found.serial) == 20


def test_foreign_names_are_nobody_s():
    for name in ("debian-12.qcow2", "moorings_a_b", "moorings_a_other_name", "moorings-machine_a_b.disk"):
        assert parse_name(name) is None
    for text in ("", "a/b", "a//b", "a/b/c/d"):
        with pytest.raises(DiskNotFound):
            parse_id(text)


def test_hypervisors_are_called_as_their_hosts_or_as_the_user_says():
    assert hypervisors(["qemu+ssh://root@host-1/system", "qemu+tls://host-2/system"]) == {
        "host-1": "qemu+ssh://root@host-1/system",
        "host-2": "qemu+tls://host-2/system",
    }
    assert hypervisors({"a": "qemu:///system"}) == {"a": "qemu:///system"}
    assert list(hypervisors(None).values()) == ["qemu:///system"]


@pytest.mark.parametrize(
    ("parameters", "wrong"),
    [
        ("hypervisors: host-1", "expected a list of URIs"),
        ("machines: {imag: a}", "did you mean 'image'"),
        ("machines: {memory: 4}", "memory: expected at least 256Mi"),
        ("pools: [nonsense]", "pools"),
        ("pool: {}", "expected a text"),
    ],
)
def test_wrong_parameters_are_told(parameters, wrong):
    with pytest.raises(MooringsError, match=wrong):
        validate(f"cloud: {{backend: libvirt, parameters: {{{parameters}}}}}", "cluster.yaml")


@pytest.mark.libvirt
def test_right_parameters_are_taken():
    text = "{hypervisors: {a: 'qemu:///system'}, pools: [192.0.2.1-192.0.2.9], machines: {image: debian.qcow2, cpus: 4, memory: 8Gi}}"
    found = validate(f"cloud: {{backend: libvirt, parameters: {text}}}", "cluster.yaml")
    pytest.importorskip("libvirt", reason="the binding is missing: scripts/setup.sh libvirt")
    check(found.config.cloud.parameters)


def test_an_image_of_files_is_read_by_others(tmp_path):
    files = {"meta-data": b"{}", "user-data": b"#cloud-config\n" + b"x" * 3 * SECTOR}
    target = tmp_path / "seed"
    target.write_bytes(image("cidata", files))
    told = subprocess.run(["blkid", "-p", "-o", "export", target], capture_output=True, text=True, check=True).stdout
    assert "LABEL=cidata" in told
    assert "TYPE=iso9660" in told
    for name, content in files.items():
        assert (f"{name.upper()}.;1").encode() in target.read_bytes()
        assert target.read_bytes().count(content) == 1


REQUEST = MachineRequest("node-1", {"kubeconfig": b"secret"}, "192.0.2.10", labels={"rack": "7 a"})


def test_a_seed_has_the_agent_s_credentials_and_unit_and_the_user_s_commands_first():
    content = seed(REQUEST, "i-1", "/opt/m", {"packages": ["containerd"], "runcmd": ["first"]})
    text = content[content.index(b"#cloud-config") :].split(b"\0")[0].decode()
    config = json.loads(text.partition("\n")[2])
    assert (config["packages"], config["hostname"], config["runcmd"][0]) == (["containerd"], "node-1", "first")
    assert config["runcmd"][-1][-1] == "moorings-agent.service"
    files = {each["path"]: each for each in config["write_files"]}
    assert base64.b64decode(files["/etc/moorings/kubeconfig"]["content"]) == b"secret"
    assert files["/etc/moorings/kubeconfig"]["permissions"] == "0600"
    assert '"instance-id": "i-1"' in content.decode("latin1")


def test_the_agent_gets_the_address_from_which_the_server_is_reached(tmp_path):
    (tmp_path / "ip").write_text('#!/bin/sh\necho "$4 via 198.51.100.1 dev eth0 src 198.51.100.7 uid 0 \\\\    cache"\n')
    (tmp_path / "agent").write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    (tmp_path / "start").write_text(start_script(REQUEST, str(tmp_path / "agent")))
    for each in tmp_path.iterdir():
        each.chmod(0o755)
    words = subprocess.run(
        ["sh", tmp_path / "start"], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, text=True, check=True
    )
    expected = ["agent", "--credentials", "/etc/moorings", "--node-name", "node-1", "--label", "rack=7 a", "--node-ip", "198.51.100.7"]
    assert words.stdout.splitlines() == expected


def test_a_machine_is_like_its_template_but_for_what_is_its_own():
    wanted = Definition("node-2", "cluster", "/p/disk", "/p/seed", cpus=4, network="bridge:br1")
    root = ElementTree.fromstring(define(wanted, DOMAIN))
    found = parse_domain(ElementTree.tostring(root, encoding="unicode"))
    assert (found.name, found.uuid, found.type, found.owner) == ("node-2", "", "4cpu-4Gi", Owner("cluster", made=True))
    assert [(each.source, each.target, each.format, each.read_only) for each in found.disks] == [
        ("/p/disk", "vda", "qcow2", False),
        ("/p/seed", "vdb", "raw", True),
    ]
    assert [each.get("bridge") for each in root.iterfind("devices/interface/source")] == ["br1"]
    assert root.find("os/nvram") is None
    assert root.find("metadata/{urn:x}other") is not None
    assert not found.macs


def test_a_machine_without_a_template_has_room_for_volumes():
    found = parse_domain(define(Definition("n", "c", "/d", "/s", memory=3 << 30), default_template(kvm=True)))
    assert found.type == "2cpu-3Gi"
    assert found.free_slots >= SPARE_PORTS


def test_a_machine_without_a_template_has_the_devices_that_boot_loaders_of_cloud_images_write_to():
    devices = ElementTree.fromstring(define(Definition("n", "c", "/d", "/s"), default_template(kvm=True))).find("devices")
    assert devices.find("console") is not None
    assert devices.find("video/model[@type='vga']") is not None
    assert devices.find("graphics") is None
