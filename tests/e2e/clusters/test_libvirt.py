"""`moorings cluster create` and `delete` with a guest that boots, on a private libvirt daemon in a closed network namespace.

The commands run in that namespace too, as they do for a user on the hypervisor. The image is a stand-in: see scripts/cloud-image.sh.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from moorings_cloud.libvirt.machine_definition import default_template
from moorings_core.operations.bundles.wheels import cache_directory
from tests.own_libvirtd import Libvirtd, needed

SECONDS = 1500
pytestmark = [pytest.mark.libvirt, pytest.mark.timeout(3 * SECONDS)]
IMAGE = Path(__file__).parents[3] / "build" / "cloud-image"
PROGRAMS = Path(sys.executable).parent
MACHINE = "shop-main-1"
CHECKS = ("nodes", "service", "dns", "loadbalancer")
KERNEL_OPTIONS = "root=LABEL=root rw console=ttyS0 mitigations=off random.trust_cpu=on norandmaps"
CHEAP_CPU = "<cpu mode='custom' check='none'><model>Westmere</model><feature policy='require' name='rdrand'/></cpu>"
"""Emulating AVX costs more than it gains"""


class Hypervisor:
    """A host with the image in a storage pool, and the user's cluster file."""

    def __init__(self, folder, namespace, libvirtd):
        self.folder = folder
        self.namespace = namespace
        self.libvirtd = libvirtd
        libvirtd.add_pool("images", IMAGE)
        libvirtd.connection.defineXML(template(folder / "console"))
        (folder / "vms.yaml").write_text(yaml.safe_dump(cluster_file(libvirtd.uri)))

    def run(self, program, *words):
        """Return a command's output and its progress, which `pytest -s` shows as it comes."""
        variables = {"XDG_CONFIG_HOME": str(self.folder / "config"), "XDG_CACHE_HOME": str(cache_directory().parents[1])}
        command = ["ip", "netns", "exec", self.namespace, PROGRAMS / program, *words]
        output = self.folder / "output"
        progress = ""
        with output.open("w") as file:
            process = subprocess.Popen(command, cwd=self.folder, env=os.environ | variables, stdout=file, stderr=subprocess.PIPE, text=True)
        with process:
            try:
                for line in process.stderr:
                    print(line, end="", flush=True)
                    progress += line
            except BaseException:
                process.kill()
                raise
        assert process.returncode == 0, f"{output.read_text()}\nThe guest's console:\n{self.console()[-3000:]}"
        return output.read_text(), progress

    def console(self):
        path = self.folder / "console"
        return path.read_text(errors="replace") if path.exists() else ""

    def inventory(self):
        connection = self.libvirtd.connection
        return {
            "domains": sorted(domain.name() for domain in connection.listAllDomains()),
            "networks": connection.listNetworks() + connection.listDefinedNetworks(),
            "volumes": sorted(os.listdir(self.libvirtd.folder / "pool-default")),
            "links": len(json.loads(subprocess.check_output(["ip", "-n", self.namespace, "-j", "link"]))),  # each start renames a tap
        }


def template(console):
    """Return the machine that moorings makes without a template, with the image's kernel, a simpler CPU and a console log."""
    kernel = f"<kernel>{IMAGE}/vmlinuz</kernel><initrd>{IMAGE}/initrd</initrd><cmdline>{KERNEL_OPTIONS}</cmdline>"
    definition = default_template(kvm=False).replace("</os>", f"{kernel}</os><name>template</name>")
    definition = definition.replace("<cpu mode='maximum'/>", CHEAP_CPU)
    return definition.replace("<console type='pty'/>", f"<serial type='file'><source path='{console}'/></serial>")


def cluster_file(uri):
    images = {"runcmd": ["ctr --timeout 10m --connect-timeout 10m -n k8s.io images import /var/lib/images.tar"]}
    machines = {"image": str(IMAGE / "image.qcow2"), "template": "template", "cloudConfig": images}
    parameters = {"hypervisors": {"host-1": uri}, "machines": machines, "pools": ["192.168.77.200-192.168.77.220"]}
    return {
        "metadata": {"name": "shop"},
        "cloud": {"backend": "libvirt", "parameters": parameters},
        "machines": {
            "ssh": {"configFile": "/dev/null"},
            "parameters": {"networkRange": "192.168.77.0/24"},
            "pools": [{"name": "main", "roles": ["server", "node"], "type": "1cpu-2Gi", "diskSize": "6Gi"}],
        },
    }


@pytest.fixture
def hypervisor(tmp_path):
    needed()
    if not (IMAGE / "image.qcow2").exists():
        pytest.skip("no cloud image: scripts/cloud-image.sh makes it")
    namespace = f"moor-libvirt-{os.getpid()}"
    (tmp_path / "libvirt").mkdir()
    subprocess.run(["ip", "netns", "add", namespace], check=True)
    try:
        subprocess.run(["ip", "-n", namespace, "link", "set", "lo", "up"], check=True)
        with Libvirtd(tmp_path / "libvirt", namespace) as libvirtd:
            yield Hypervisor(tmp_path, namespace, libvirtd)
    finally:
        subprocess.run(["ip", "netns", "delete", namespace], check=True)


def test_a_cluster_is_created_on_a_new_machine_started_again_and_deleted(hypervisor):
    before = hypervisor.inventory()
    # Built outside the namespace, because pip downloads wheels if the tests' Python is not the guest's.
    platform = ["--python", "3.11", "--architecture", "x86_64", "--glibc", "2.36"]
    subprocess.run([PROGRAMS / "moorings", "cluster", "bundle", "bundle", "-f", "vms.yaml", *platform], cwd=hypervisor.folder, check=True)
    create = ["cluster", "create", "-f", "vms.yaml", "--bundle", "bundle", "--timeout", str(SECONDS)]

    output, progress = hypervisor.run("moorings", *create)
    assert [name for name in CHECKS if f"  {name}: ok" not in progress] == []
    kubeconfig = output.strip()
    listing, _ = hypervisor.run("kubectl", "--kubeconfig", kubeconfig, "get", "nodes", "-o", "json")
    (node,) = json.loads(listing)["items"]
    assert node["metadata"]["name"] == MACHINE
    assert node["metadata"]["labels"]["moorings.dev/pool"] == "main"
    assert {"type": "InternalIP", "address": "192.168.77.2"} in node["status"]["addresses"]
    assert {condition["type"]: condition["status"] for condition in node["status"]["conditions"]}["Ready"] == "True"
    created = hypervisor.inventory()
    assert (created["domains"], created["networks"]) == ([MACHINE, "template"], ["moorings-shop"])

    hypervisor.libvirtd.connection.lookupByName(MACHINE).destroy()  # a power cut
    output, progress = hypervisor.run("moorings", *create)
    assert f"machine {MACHINE}  start " in progress
    assert [name for name in CHECKS if f"  {name}: ok" not in progress] == []
    assert output.strip() == kubeconfig
    assert hypervisor.inventory() == created

    hypervisor.run("moorings", "cluster", "delete", "-f", "vms.yaml", "--yes")
    assert hypervisor.inventory() == before
    assert not Path(kubeconfig).exists()
