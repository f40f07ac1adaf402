"""Four bare hosts with two empty disks each, and the file that describes a cluster on some of them."""

import json
import os
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import yaml

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.kernel import loop_devices
from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import DEMO
from moorings_labs.lab import find_lab
from moorings_labs.node.ceph_machine import disk_file
from moorings_labs.pytest_plugin import Watchdog
from tests.e2e.clusters.metal import Metal

HOSTS = ("host-1", "host-2", "host-3", "host-4")
DISKS = A, B = ("/dev/disk/by-id/nvme-a", "/dev/sdb")
USERSPACE = {"client": "userspace"}
"""The kernel's clients belong to the machine, and would survive a host's power cut"""
STORAGE = [
    {"name": "safe", "backend": "ceph", "default": True, "parameters": USERSPACE},
    {"name": "shared", "backend": "cephfs", "parameters": USERSPACE},
]
BACKUPS = {"to": "/mnt/outside/store"}
PATIENCE = 300
STATUS_SECONDS = 2
SLEEP = "[sh, -c, 'trap exit TERM; sleep 1d & wait']"
IDLE = f"{{name: main, image: '{DEMO}', command: {SLEEP}, volumeMounts: [{{name: data, mountPath: /data}}]}}"


class Site(Metal):
    """outside: a directory that all machines have at /mnt/outside. server: one that runs."""

    def __init__(self, lab, outside):
        super().__init__(lab, Path(sys.executable).parent)
        self.outside = outside
        self.addresses = find_lab(lab.name).addresses
        self.server = "host-1"
        self.servers = ["host-1"]
        self.sections = {"storage": STORAGE, "server": {"backups": BACKUPS}}

    def give(self, disks):
        """Write the file. disks: by host."""
        hosts = [{"address": name, "roles": ["server", "node"] if name in self.servers else ["node"]} for name in disks]
        self.describe([host | {"cephDisks": list(disks[host["address"]])} for host in hosts], **self.sections)

    def says(self, words, code=0):
        """Return a command's output as one line, because plans and errors are wrapped."""
        return " ".join(self.moorings(words, code).split())

    def kubectl(self, words, server=None):
        return super().kubectl(words, server or self.server)

    def own_kubectl(self, words, seconds=60):
        """With the workstation's kubeconfig."""
        kubectl = f"{self.programs}/kubectl --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig"
        return self.on("client", f"timeout {seconds} {kubectl} {words}", check=False)

    def items(self, words, server=None):
        return super().items(words, server or self.server)

    def apply(self, manifests, *awaited):
        (self.outside / "manifests.yaml").write_text(manifests)
        self.kubectl("apply -f /mnt/outside/manifests.yaml")
        for workload in awaited:
            self.kubectl(f"rollout status {workload} --timeout={PATIENCE}s")

    def ceph(self, words):
        return json.loads(self.on(self.server, f"timeout 60 ceph {words} --format json").stdout)

    def osds(self):
        """Return the hosts of the OSDs that are up, and "down" for each other one."""
        nodes = {node["id"]: node for node in self.ceph("osd tree")["nodes"]}
        hosts = [node for node in nodes.values() if node["type"] == "host"]
        return sorted(host["name"] if nodes[osd]["status"] == "up" else "down" for host in hosts for osd in host["children"])

    def signatures(self, host, disk):
        return self.on(host, f"wipefs --no-act --noheadings --output TYPE {disk}").stdout.split()

    def power_off(self, *hosts):
        for host in hosts:
            self.lab.moorings("node", "poweroff", f"{self.lab.name}/{host}")

    def power_on(self, *hosts):
        for host in hosts:
            self.lab.moorings("node", "start", f"{self.lab.name}/{host}")

    def disk_file(self, host, disk):
        return disk_file(find_lab(self.lab.name).layout, host, DISKS.index(disk))

    def break_disk(self, host, disk):
        """Make every read and write fail."""
        file = self.disk_file(host, disk)
        os.truncate(file, 0)
        loop_devices.refresh_capacity(loop_devices.find(loop_devices.identity(file)).path)

    def wait_for_status(self, text):
        self._poll_status(lambda status: text in " ".join(status.stdout.split()))

    def wait_until_well(self):
        self._poll_status(lambda status: status.returncode == 0)

    def _poll_status(self, is_awaited):
        for _ in Attempts(patience.Deadline(PATIENCE), STATUS_SECONDS):
            status = self.on("client", f"cd /root; {self.programs}/moorings cluster status -f metal.yaml", check=False)
            if is_awaited(status):
                break
        print(status.stdout)
        assert is_awaited(status), status.stderr


@contextmanager
def site():
    lab = Cluster(f"ceph{os.getpid()}")
    with tempfile.TemporaryDirectory(prefix="ceph-hosts") as directory:
        outside = Path(directory)
        tree = {
            "machines": {
                "hosts": [
                    {"address": host, "roles": ["server"] * (host == HOSTS[0]) + ["node"], "cephDisks": list(DISKS)} for host in HOSTS
                ]
            },
            "lab": {"mounts": [{"hostPath": directory, "nodePath": "/mnt/outside"}]},
        }
        (outside / "lab.yaml").write_text(yaml.safe_dump(tree))
        watchdog = Watchdog(lab.name)
        try:
            lab.moorings("up", lab.name, "--like", "metal", "-f", str(outside / "lab.yaml"), timeout=600)
            yield Site(lab, outside)
        finally:
            watchdog.act()
