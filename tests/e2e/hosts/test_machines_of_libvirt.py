"""A virtual machine joins by `moorings node add --cloud`, has volumes, hangs, and goes: a real guest on an own libvirt daemon.

Everything is in one network namespace, in which the guest's gateway 10.0.2.2, qemu's own, is an address of the server as well.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

from moorings_cloud.libvirt.connection import Hypervisors
from moorings_cloud.libvirt.disks import LibvirtDisks
from moorings_core.ports.disks import DiskInUse, DiskRequest
from tests.support.own_libvirtd import Libvirtd, needed

pytestmark = [pytest.mark.libvirt, pytest.mark.timeout(1200)]
IMAGE = Path(__file__).parents[3] / "build" / "node-image"
MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
SERVER, NODE = "10.0.2.2", "10.0.2.15"
BOOT_SECONDS = 600
MIB = 1 << 20
CLUSTER = """
cloud:
  backend: libvirt
  parameters:
    hypervisors: {{host-1: "{uri}"}}
    machines: {{image: {image}, template: template, disk: 4Gi}}
"""
TEMPLATE = """
<domain type='qemu'><name>template</name><memory unit='MiB'>1536</memory><vcpu>2</vcpu>
<os><type machine='q35'>hvm</type><kernel>{image}/vmlinuz</kernel><initrd>{image}/initrd</initrd>
<cmdline>root=LABEL=root rw console=ttyS0 mitigations=off random.trust_cpu=on</cmdline></os>
<features><acpi/><apic/></features><cpu mode='maximum'/><on_reboot>destroy</on_reboot>
<devices><controller type='pci' model='pcie-root' index='0'/>{ports}<serial type='file'><source path='{log}'/></serial>
<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>
<rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
<interface type='user'><model type='virtio'/></interface></devices></domain>
"""


class Site:
    """A server and a hypervisor."""

    def __init__(self, folder: Path, network: str, libvirtd: Libvirtd) -> None:
        self.folder, self.libvirtd, self._enter = folder, libvirtd, ["ip", "netns", "exec", network]
        libvirtd.add_pool("images", IMAGE)
        ports = "".join(f"<controller type='pci' model='pcie-root-port' index='{n}'/>" for n in range(1, 17))
        libvirtd.connection.defineXML(TEMPLATE.format(image=IMAGE, ports=ports, log=folder / "console"))
        (folder / "cluster.yaml").write_text(CLUSTER.format(uri=libvirtd.uri, image=IMAGE / "image.qcow2"))

    def start(self, *words: object) -> subprocess.Popen[bytes]:
        """Start `moorings`; what it prints goes to files."""
        command = [*self._enter, *MOORINGS, *map(str, words)]
        with (self.folder / f"{words[0]}.out").open("wb") as output, (self.folder / f"{words[0]}.log").open("ab") as log:
            return subprocess.Popen(command, stdout=output, stderr=log)

    def kubectl(self, *words: str) -> str:
        program = [str(Path(sys.executable).with_name("kubectl")), "--kubeconfig", str(self.folder / "data/pki/admin.kubeconfig")]
        return subprocess.run([*self._enter, *program, *words], capture_output=True, text=True, check=True).stdout

    def node(self) -> dict:
        return json.loads(self.kubectl("get", "node", "vm-1", "-o", "json"))

    def logs(self) -> str:
        return "\n".join(f"{each.name}:\n{each.read_text(errors='replace')[-3000:]}" for each in self.folder.glob("*") if each.is_file())

    def in_guest(self, command: str) -> str:
        """Run a shell command in the guest by its agent."""
        import libvirt_qemu

        domain = self.libvirtd.connection.lookupByName("vm-1")

        def ask(name, **arguments):
            return json.loads(libvirt_qemu.qemuAgentCommand(domain, json.dumps({"execute": name, "arguments": arguments}), 30, 0))["return"]

        begun = ask("guest-exec", path="/bin/sh", arg=["-c", command], **{"capture-output": True})["pid"]
        done = until(lambda: (found := ask("guest-exec-status", pid=begun))["exited"] and found, 60)
        assert done["exitcode"] == 0, done
        return base64.b64decode(done.get("out-data", "")).decode()


def until(look, seconds):
    end = time.monotonic() + seconds
    while not (found := look()):
        assert time.monotonic() < end, f"waited {seconds} s"
        time.sleep(0.1)
    return found


@pytest.fixture
def site(tmp_path):
    needed()
    if not (IMAGE / "image.qcow2").exists():
        pytest.skip("no image for nodes: scripts/node-image.sh makes it")
    network = f"libvirt-{os.getpid()}"
    for words in (f"netns add {network}", f"-n {network} link set lo up", f"-n {network} address add {SERVER}/32 dev lo"):
        subprocess.run(["ip", *words.split()], check=True)
    (tmp_path / "libvirt").mkdir()
    try:
        with Libvirtd(tmp_path / "libvirt", network) as libvirtd:
            found = Site(tmp_path, network, libvirtd)
            server = found.start("server", "--config", tmp_path / "cluster.yaml", "--data", tmp_path / "data", "--advertise", SERVER)
            try:
                until(lambda: is_ready(found), 60)
                yield found
            finally:
                server.terminate()
                server.wait(30)
    finally:
        subprocess.run(["ip", "netns", "delete", network], check=True)


def is_ready(site):
    with contextlib.suppress(subprocess.CalledProcessError):
        return site.kubectl("get", "--raw", "/readyz") == "ok"


def test_a_machine_becomes_a_node_has_volumes_hangs_and_goes(site):
    disks = LibvirtDisks(Hypervisors({"host-1": site.libvirtd.uri}), "cluster", patience=BOOT_SECONDS)
    hasty = LibvirtDisks(Hypervisors({"host-1": site.libvirtd.uri}), "cluster", patience=3)
    data = ("--data", site.folder / "data")
    adding = site.start("node", "add", "--cloud", "vm-1", *data, "--wait", BOOT_SECONDS)
    until(lambda: "vm-1" in [each.name() for each in site.libvirtd.connection.listAllDomains() if each.isActive()], 60)
    domain = site.libvirtd.connection.lookupByName("vm-1")
    machine = disks.machine(f"libvirt://host-1/{domain.UUIDString()}")
    assert machine.limit >= 8

    early = disks.create(DiskRequest("early", 64 * MIB))
    disks.attach(early.id, machine.id, read_only=False)
    disks.detach(early.id, machine.id)  # the guest boots, and loses the first requests
    assert disks.get(early.id).attached == []

    assert adding.wait(BOOT_SECONDS) == 0, site.logs()
    assert (site.folder / "node.out").read_text() == "vm-1\n"
    until(lambda: site.node()["spec"].get("providerID"), 120)
    node = site.node()
    assert node["spec"]["providerID"] == f"libvirt://host-1/{domain.UUIDString()}"
    assert node["metadata"]["labels"]["topology.kubernetes.io/zone"] == "host-1"
    assert node["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "2cpu-1536Mi"
    assert {"type": "InternalIP", "address": NODE} in node["status"]["addresses"]

    disk = disks.create(DiskRequest("data", 64 * MIB))
    (device,) = disks.device_paths(disk.id, disks.attach(disk.id, machine.id, read_only=False))
    site.in_guest(f"while [ ! -e {device} ]; do sleep 0.1; done; echo first | dd of={device} conv=fsync")
    taken = disks.snapshot(disk.id, "taken", {})
    site.in_guest(f"echo other | dd of={device} conv=fsync")
    assert disks.resize(disk.id, 128 * MIB) == 128 * MIB
    assert site.in_guest(f"blockdev --getsize64 {device}") == f"{128 * MIB}\n"
    restored = disks.create(DiskRequest("restored", 64 * MIB, source=f"snapshot:{taken.id}"))
    (copy,) = disks.device_paths(restored.id, disks.attach(restored.id, machine.id, read_only=True))
    assert site.in_guest(f"while [ ! -e {copy} ]; do sleep 0.1; done; head -c 6 {copy}") == "first\n"
    disks.detach(restored.id, machine.id)
    disks.delete(restored.id)

    domain.suspend()  # the guest hangs
    with pytest.raises(DiskInUse, match="out-of-service"):
        hasty.detach(disk.id, machine.id)
    site.kubectl("taint", "node", "vm-1", "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute")
    until(lambda: not domain.isActive(), 120)
    hasty.detach(disk.id, machine.id)
    assert disks.get(disk.id).attached == []
    until(lambda: "node.cloudprovider.kubernetes.io/shutdown" in [each["key"] for each in site.node()["spec"]["taints"]], 60)

    removing = site.start("node", "remove", "--cloud", "vm-1", "--force", *data)
    assert removing.wait(120) == 0, site.logs()
    assert site.kubectl("get", "nodes", "-o", "name") == ""
    assert [each.name() for each in site.libvirtd.connection.listAllDomains()] == ["template"]
    left = [each.name() for each in site.libvirtd.connection.storagePoolLookupByName("default").listAllVolumes()]
    assert not [each for each in left if each.startswith("moorings-machine")]
