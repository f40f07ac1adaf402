"""Bare hosts with a real sshd and a user with sudo, and the workstation from which clusters are created on them."""

import json
import os
import sys
import zipfile
from contextlib import contextmanager
from pathlib import Path

import yaml

from moorings_core.clusters.bundles.wheels import cache_directory
from moorings_labs.cluster import Cluster, run
from moorings_labs.image.image_archive import DEMO
from moorings_labs.pytest_plugin import Watchdog

KUBELET = {"evictionHard": {"memory.available": "100Mi"}, "imageGCHighThresholdPercent": 100}
"""How full this machine's disk is must not matter"""
LEFTOVERS = """set +e
ls -d /opt/moorings /usr/local/bin/moorings /etc/moorings /etc/systemd/system/moorings-* /var/lib/moorings-etcd 2>/dev/null
ls -d /var/lib/moorings/server/pki /run/moorings-cluster.lock 2>/dev/null
nft list tables; ip -o link | grep moorings; pgrep -af 'moorings_core.cl[i]|etc[d] --name'; true
"""


class Metal:
    def __init__(self, lab, programs):
        self.lab = lab
        self.programs = programs

    def on(self, host, script, stdin="", check=True, timeout=1500):
        command = [sys.executable, "-m", "moorings_core.cli", "exec", f"{self.lab.name}/{host}", "--", "sh", "-ec", script]
        return run(command, stdin=stdin, check=check, timeout=timeout)

    def write(self, path, text, host="client"):
        self.on(host, f"mkdir -p $(dirname {path}); cat > {path}", stdin=text)

    def describe(self, hosts, ssh=None, name="shop", **sections):
        document = {"metadata": {"name": name}, "kubelet": KUBELET, "machines": {"hosts": hosts, "ssh": ssh or {}}}
        self.write("/root/metal.yaml", yaml.safe_dump(document | sections))

    def moorings(self, words, code=0, variables=""):
        """Run a verb with the file on the workstation, require its exit code, and return all that it prints."""
        variables += f" PATH=/root/bin:$PATH MOORINGS_CHECK_IMAGE={DEMO} XDG_CACHE_HOME={cache_directory().parents[1]}"
        done = self.on("client", f"cd /root; {variables} {self.programs}/moorings {words} -f metal.yaml", check=False)
        print(f"$ moorings {words}\n{done.stderr}{done.stdout}")
        assert code is None or done.returncode == code
        return done if code is None else done.stderr + done.stdout

    def kubectl(self, words, server="host-1"):
        kubectl = Path(sys.executable).with_name("kubectl")
        return self.on(server, f"{kubectl} --kubeconfig /var/lib/moorings/server/pki/admin.kubeconfig {words}").stdout

    def items(self, words, server="host-1"):
        return {item["metadata"]["name"]: item for item in json.loads(self.kubectl(f"get {words} -o json", server))["items"]}

    def main_pid(self, host, role):
        return self.on(host, f"systemctl show -p MainPID --value moorings-{role}").stdout

    def leftovers(self, host):
        return self.on(host, LEFTOVERS).stdout


@contextmanager
def metal(hosts, programs=Path(sys.executable).parent):
    lab = Cluster(f"ssh{os.getpid()}")
    watchdog = Watchdog(lab.name)
    try:
        lab.moorings("up", lab.name, "--like", "metal", "--hosts", str(hosts), timeout=600)
        yield Metal(lab, programs)
    finally:
        watchdog.act()


def wheel_with_startup_code(directory, name, code):
    """Return a wheel whose one line of code runs in every Python process of its environment."""
    path = directory / f"{name}-1-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(f"{name}.pth", f"import os, sys; {code}\n")
        archive.writestr(f"{name}-1.dist-info/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n")
        archive.writestr(f"{name}-1.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        archive.writestr(f"{name}-1.dist-info/RECORD", "")
    return path
