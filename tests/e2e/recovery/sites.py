"""Empty platforms that share one directory for backups. Each has its own workstation, with only the documented rights."""

import json
import time

import yaml

from moorings_core.volumes.copier.backups import restic
from moorings_labs.bundled.cluster_files import by_name
from tests.e2e.clusters.metal import KUBELET

REPOSITORY = "/mnt/backups/shop"
PATIENCE = 300


def shipped_file(like, **sections):
    return yaml.safe_load(by_name()[like].read_text()) | {"kubelet": KUBELET} | sections


class Site:
    def __init__(self, make_lab, directory, like, tree):
        self.shared = directory / "shared"
        self.shared.mkdir(exist_ok=True)
        (self.shared / "password").write_text("correct horse\n")
        self.password = ("--password-file", "/mnt/backups/password")
        self.tree = tree | {"lab": {"mounts": [{"hostPath": str(self.shared), "nodePath": "/mnt/backups"}]}}
        self.file = f"/mnt/backups/{like}.yaml"
        self._path = self.shared / f"{like}.yaml"
        self.describe(restic=restic.find())
        self.lab = make_lab(self._path, like=like)
        self.kubeconfig = ""
        self.seconds = 0

    def describe(self, **machines):
        self.tree["machines"] |= machines
        self._path.write_text(yaml.safe_dump(self.tree))

    def moorings(self, *words, code=0):
        started = time.monotonic()
        done = self.lab.client("moorings", *words, "-f", self.file, check=False, timeout=1200)
        self.seconds = time.monotonic() - started
        print(f"$ moorings {' '.join(words)}\n{done.stderr}{done.stdout}({self.seconds:.1f} s)")
        assert code is None or done.returncode == code
        return done

    def create(self, *words):
        self.kubeconfig = self.moorings("cluster", "create", *words).stdout.strip()

    def back_up(self, *words):
        return self.moorings("cluster", "backup", "--to", REPOSITORY, *self.password, *words).stdout.strip()

    def restore(self, *words, code=0, source=REPOSITORY):
        done = self.moorings("cluster", "restore", source, *self.password, *words, code=code)
        if code == 0 and "--dry-run" not in words:
            self.kubeconfig = done.stdout.strip()
        return done.stderr + done.stdout

    def volume(self, *words):
        self.lab.client("moorings", "volume", *words, "--kubeconfig", self.kubeconfig, timeout=PATIENCE)

    def forget(self):
        """Make the workstation one that has never seen the cluster."""
        self.lab.client("rm", "-r", self.kubeconfig.partition("/clusters/")[0])

    def kubectl(self, *words):
        return self.lab.client("kubectl", "--kubeconfig", self.kubeconfig, *words).stdout

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "-o", "json"))

    def apply(self, manifests, *awaited):
        (self.shared / "manifests.yaml").write_text(manifests)
        self.kubectl("apply", "-f", "/mnt/backups/manifests.yaml")
        for workload in awaited:
            self.kubectl("rollout", "status", workload, f"--timeout={PATIENCE}s")

    def shell(self, pod, script):
        return self.kubectl("exec", pod, "--", "sh", "-ec", script).strip()
