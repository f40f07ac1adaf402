"""`moorings cluster create` and `delete` with a guest that boots, on a private libvirt daemon in a closed network namespace.

The commands run in that namespace too, as they do for a user on the hypervisor. The image is a stand-in: see scripts/cloud-image.sh.
The guest boots three times: its power is cut while dpkg installs containerd, and again when the cluster runs.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from moorings_cloud.libvirt.machine_definition import default_template
from moorings_cni import routes
from moorings_core.base.component_helpers import probe_pods
from moorings_core.clusters.bundles.wheels import cache_directory
from moorings_core.ports.provisioning import DEFAULT_USER
from tests.support.own_libvirtd import Libvirtd, needed

SECONDS = 1500
pytestmark = [pytest.mark.libvirt, pytest.mark.timeout(3 * SECONDS)]
IMAGE = Path(__file__).parents[3] / "build" / "cloud-image"
PROGRAMS = Path(sys.executable).parent
MACHINE = "shop-main-1"
ADDRESS = "192.168.77.2"
DISTURB_APT = "/usr/local/sbin/disturb-apt"
NOTES = "/var/lib/disturb-apt"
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

    def run(self, program, *words, fails=False):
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
        assert bool(process.returncode) == fails, f"{output.read_text()}\nThe guest's console:\n{self.console()[-3000:]}"
        return output.read_text(), progress

    def in_guest(self, script: str) -> str:
        """Run a script as root, with the keys that moorings has saved, and return its output."""
        (key,) = (self.folder / "config").rglob("id_ed25519")
        options = ["-F", os.devnull, "-i", key, f"-oUserKnownHostsFile={key.parent}/known_hosts/{MACHINE}", f"-oHostKeyAlias={MACHINE}"]
        command = ["ip", "netns", "exec", self.namespace, "ssh", "-oBatchMode=yes", *options, f"{DEFAULT_USER}@{ADDRESS}", "sudo sh -e"]
        return subprocess.check_output(command, input=script, text=True, timeout=SECONDS)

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
    script = {"path": DISTURB_APT, "permissions": "0755", "content": Path(__file__).with_name("disturb_apt.sh").read_text()}
    first_boot = {"package_update": True, "write_files": [script], "runcmd": [[DISTURB_APT, "start"]]}
    machines = {"image": str(IMAGE / "image.qcow2"), "template": "template", "cloudConfig": first_boot}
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


def assert_apt_was_disturbed(hypervisor: Hypervisor) -> None:
    errors = hypervisor.in_guest(f"cat {NOTES}/errors")
    refusals = re.findall(r"Could not get lock (\S+)\. It is held by process \d+ \((.+)\)", errors)
    assert ("/var/lib/apt/lists/lock", "apt") in refusals
    assert ("/var/lib/dpkg/lock-frontend", "unattended-upgr") in refusals
    assert hypervisor.in_guest(f"cat {NOTES}/power-cut") == "unpacked"
    assert " upgrade openssh-server:" in hypervisor.in_guest("cat /var/log/dpkg.log")
    assert hypervisor.in_guest("dpkg --audit") == ""


def assert_containers_are_confined_and_can_be_stopped(hypervisor: Hypervisor, kubeconfig: str) -> None:
    """AppArmor also decides who may signal a container. This one ignores SIGTERM, so its end takes both signals."""

    def kubectl(*words: str) -> str:
        return hypervisor.run("kubectl", "--kubeconfig", kubeconfig, *words)[0]

    script = "trap 'echo got SIGTERM' TERM; while true; do sleep 1000 & wait; done"
    kubectl("run", "confined", f"--image={probe_pods.IMAGE}", "--restart=Never", "--command", "--", "sh", "-c", script)
    kubectl("wait", "pod/confined", "--for=condition=Ready", "--timeout=5m")
    assert kubectl("exec", "confined", "--", "cat", "/proc/1/attr/current") == "cri-containerd.apparmor.d (enforce)\n"
    kubectl("patch", "pod/confined", "--patch", json.dumps({"spec": {"activeDeadlineSeconds": 1}}))
    kubectl("wait", "pod/confined", "--for=jsonpath={.status.containerStatuses[0].state.terminated.exitCode}=137", "--timeout=5m")
    assert "got SIGTERM" in kubectl("logs", "confined")
    kubectl("delete", "pod/confined", "--timeout=5m")


def assert_rules_survive_a_restart_of_networkd(hypervisor: Hypervisor) -> None:
    """The agent may restore its own rule, so the test adds one that nothing restores."""
    rules = hypervisor.in_guest("ip rule add from 192.0.2.1 lookup 99; ip rule")
    assert f"{routes.PRIORITY}:" in rules
    assert hypervisor.in_guest("systemctl restart systemd-networkd; /lib/systemd/systemd-networkd-wait-online; ip rule") == rules


def test_a_cluster_is_created_on_a_new_machine_started_again_and_deleted(hypervisor):
    before = hypervisor.inventory()
    # Built outside the namespace, because pip downloads wheels if the tests' Python is not the guest's.
    platform = ["--python", "3.11", "--architecture", "x86_64", "--glibc", "2.36"]
    subprocess.run([PROGRAMS / "moorings", "cluster", "bundle", "bundle", "-f", "vms.yaml", *platform], cwd=hypervisor.folder, check=True)
    create = ["cluster", "create", "-f", "vms.yaml", "--bundle", "bundle", "--timeout", str(SECONDS)]

    _, progress = hypervisor.run("moorings", *create, fails=True)
    assert "the SSH connection was lost" in progress
    assert not hypervisor.libvirtd.connection.lookupByName(MACHINE).isActive()

    output, progress = hypervisor.run("moorings", *create)
    assert [name for name in CHECKS if f"  {name}: ok" not in progress] == []
    kubeconfig = output.strip()
    listing, _ = hypervisor.run("kubectl", "--kubeconfig", kubeconfig, "get", "nodes", "-o", "json")
    (node,) = json.loads(listing)["items"]
    assert node["metadata"]["name"] == MACHINE
    assert node["metadata"]["labels"]["moorings.dev/pool"] == "main"
    assert {"type": "InternalIP", "address": ADDRESS} in node["status"]["addresses"]
    assert {condition["type"]: condition["status"] for condition in node["status"]["conditions"]}["Ready"] == "True"
    created = hypervisor.inventory()
    assert (created["domains"], created["networks"]) == ([MACHINE, "template"], ["moorings-shop"])
    assert_apt_was_disturbed(hypervisor)
    assert_containers_are_confined_and_can_be_stopped(hypervisor, kubeconfig)
    assert_rules_survive_a_restart_of_networkd(hypervisor)

    hypervisor.libvirtd.connection.lookupByName(MACHINE).destroy()  # a power cut
    output, progress = hypervisor.run("moorings", *create)
    assert f"machine {MACHINE}  start " in progress
    assert [name for name in CHECKS if f"  {name}: ok" not in progress] == []
    assert output.strip() == kubeconfig
    assert hypervisor.inventory() == created

    hypervisor.run("moorings", "cluster", "delete", "-f", "vms.yaml", "--yes")
    assert hypervisor.inventory() == before
    assert not Path(kubeconfig).exists()
