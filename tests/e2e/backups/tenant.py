"""A namespace with a user who has the documented rights: `edit` and `moorings:volume-backups`."""

import json
import sys

import yaml

from moorings_labs.cluster import run
from tests.e2e.lab.test_storage import claim, pod

FILL = """
set -e; cd /data
mkdir -p private/empty; echo secret > private/file; ln private/file linked; ln -s /etc/shadow link; mkfifo pipe
head -c 3000000 /dev/urandom > random; truncate -s 20M sparse; echo end >> sparse
chown -R 999:998 private; chmod 700 private; chmod 640 random; touch -d '2001-02-03 04:05:06' random; chown 5:6 .; chmod 2775 .; sync
"""
DESCRIBE = """
cd /data; stat -c '%a %u %g' .
find . -mindepth 1 ! -name lost+found ! -type d | sort | xargs stat -c '%N %F %a %u %g %h %Y %s'
find . -mindepth 1 ! -name lost+found -type d | sort | xargs stat -c '%N %a %u %g %Y'; find . -type f | sort | xargs md5sum
"""


class Tenant:
    def __init__(self, lab, namespace, directory):
        self.lab, self.namespace, self.directory = lab, namespace, directory
        lab.create_namespace(namespace)
        bindings = [
            {
                "apiVersion": "rbac.authorization.k8s.io/v1",
                "kind": "RoleBinding",
                "metadata": {"name": role},
                "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role},
                "subjects": [{"kind": "ServiceAccount", "name": "user", "namespace": namespace}],
            }
            for role in ("edit", "moorings:volume-backups")
        ]
        self.apply(yaml.safe_dump_all([{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "user"}}, *bindings]))
        config = yaml.safe_load(lab.kubeconfig.read_text())
        config["users"][0]["user"] = {"token": lab.kubectl("create", "token", "user", "-n", namespace).stdout.strip()}
        self.kubeconfig = directory / f"{namespace}.kubeconfig"
        self.kubeconfig.write_text(yaml.safe_dump(config))

    def volume(self, *words, check=True):
        """Run `moorings volume` as the user."""
        command = [sys.executable, "-m", "moorings_core.cli", "volume", words[0], "-n", self.namespace, *words[1:]]
        return run([*command, "--kubeconfig", str(self.kubeconfig)], check=check, timeout=180)

    def admin(self, *words, check=True):
        """Run `moorings volume` as the administrator."""
        return self.lab.moorings("volume", words[0], "-n", self.namespace, *words[1:], check=check, timeout=180)

    def kubectl(self, *words, check=True):
        """Run kubectl as the user."""
        return self.lab.kubectl("--kubeconfig", str(self.kubeconfig), "-n", self.namespace, *words, check=check)

    def apply(self, text):
        self.lab.apply(text, self.namespace)

    def get(self, *words):
        return self.lab.get(*words, "-n", self.namespace)

    def names(self, kinds):
        return sorted(each["metadata"]["name"] for each in self.get(kinds)["items"])

    def backups(self, *words):
        return json.loads(self.volume("backups", "-o", "json", *words).stdout)["backups"]

    def start(self, name="data", storage_class="local", size="64Mi"):
        """Create a claim, and a pod of the same name that has it at /data."""
        self.apply(claim(name, size, f"storageClassName: {storage_class}"))
        self.mount(name)

    def mount(self, name, *, wait=True):
        self.apply(pod(name, name, volumeMounts=[{"name": name, "mountPath": "/data"}]))
        if wait:
            self.lab.wait_ready(name, namespace=self.namespace, timeout=90)

    def shell(self, name, script):
        return self.lab.exec(name, "sh", "-c", script, namespace=self.namespace).stdout

    def is_tidy(self):
        """Whether no temporary pod, claim or snapshot is left."""
        return not [name for kind in ("pods", "pvc", "volumesnapshots") for name in self.names(kind) if name.startswith("backup-")]

    def claims_of_volumes(self):
        """The claims of this namespace that PersistentVolumes name. Those of earlier tests may still be going."""
        references = (volume["spec"].get("claimRef") or {} for volume in self.lab.get("pv")["items"])
        return [claim["name"] for claim in references if claim.get("namespace") == self.namespace]

    def events(self, reason):
        return [each["message"] for each in self.get("events")["items"] if each["reason"] == reason]
