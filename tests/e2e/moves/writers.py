"""Pods that write numbered records to a volume, and acknowledge each on this machine once it is synced."""

from dataclasses import dataclass
from pathlib import Path

import yaml

from moorings_labs.cluster import Cluster

IMAGE = "moorings.dev/busybox:1"
FILE = """
trap 'usleep {ending}; while [ -e /acks/stay ]; do usleep 30000; done; exit 0' TERM
touch /data/log; n=$(wc -l < /data/log)
while n=$((n + 1)); do {append} && echo $n >> /acks/$HOSTNAME || exit 1; usleep 30000; done
"""
APPEND = "echo $n >> /data/log && sync /data/log"
APPEND_TWICE = "echo $n | tee -a /wal/log >> /data/log && sync /data/log /wal/log"
DEVICE = """
trap 'exit 0' TERM
n=$(dd if=/dev/data bs=4096 count=1 2>/dev/null | tr -d '\\0'); n=${{n:-0}}
while n=$((n + 1)); do echo $n | dd of=/dev/data conv=fsync,notrunc 2>/dev/null && echo $n >> /acks/$HOSTNAME || exit 1; usleep 30000; done
"""
"""Each start goes on from what the volume has: a number that is acknowledged twice was lost, or had two writers"""


@dataclass
class Writers:
    """A StatefulSet `db` with a claim `data-db-N` for each pod."""

    lab: Cluster
    namespace: str

    @property
    def acks(self) -> Path:
        """In the lab's directory, which the machine and all nodes share, whatever the cluster file and the release."""
        return self.lab.kubeconfig.parent / "acks" / self.namespace

    @property
    def stay(self) -> Path:
        """While this file exists, a writer of a file that is told to end uses its grace period."""
        return self.acks / "stay"

    def start(self, storage_class="local", *, replicas=1, mode="ReadWriteOnce", block=False, node="", ending=0, size="32Mi", wal=False):
        """wal: each pod also has a claim `wal-db-N`, to which a writer of a file copies its records."""
        self.manifest = self._manifest(storage_class, replicas, mode, block, node, ending, size, wal)
        self.lab.apply(self.manifest, self.namespace)
        for number in range(replicas):
            self.goes_on(f"db-{number}")
            self.lab.wait_ready(f"db-{number}", namespace=self.namespace)  # a move awaits only pods that it has seen Ready
        return self

    def _manifest(self, storage_class, replicas, mode, block, node, ending, size, wal=False):
        append = APPEND_TWICE if wal else APPEND
        main = {"name": "main", "image": IMAGE, "command": ["sh", "-c", (DEVICE if block else FILE).format(ending=ending, append=append)]}
        main["volumeMounts"] = [{"name": "acks", "mountPath": "/acks"}] + [{"name": "data", "mountPath": "/data", "subPath": "db"}] * (
            not block
        )
        main["volumeDevices"] = [{"name": "data", "devicePath": "/dev/data"}] * block
        pod = {"containers": [main], "volumes": [{"name": "acks", "hostPath": {"path": str(self.acks)}}]}
        pod["tolerations"] = [{"operator": "Exists"}]
        if node:
            there = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
            pod["affinity"] = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": there}]}}
        claim = {"accessModes": [mode], "storageClassName": storage_class, "resources": {"requests": {"storage": size}}}
        claim["volumeMode"] = "Block" if block else "Filesystem"
        spec = {
            "replicas": replicas,
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {"app": "db"}},
            "template": {"metadata": {"labels": {"app": "db"}}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        }
        if wal:
            main["volumeMounts"].append({"name": "wal", "mountPath": "/wal"})
            small = claim | {"volumeMode": "Filesystem", "resources": {"requests": {"storage": "32Mi"}}}
            spec["volumeClaimTemplates"].append({"metadata": {"name": "wal"}, "spec": small})
        return yaml.safe_dump({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec})

    def acknowledged(self, pod="db-0"):
        file = self.acks / pod
        return [int(word) for word in file.read_text().split()] if file.exists() else []

    def goes_on(self, pod="db-0"):
        """Wait for further acknowledgements, and check that none so far was lost."""
        before = len(self.acknowledged(pod))
        self.lab.wait_for(f"{pod} writes", lambda: len(self.acknowledged(pod)) > before + 2, timeout=90)
        numbers = self.acknowledged(pod)
        assert numbers == sorted(set(numbers)), "a write was acknowledged twice"

    def has_every_record(self, pod="db-0", file="/data/log"):
        self.goes_on(pod)
        last = self.acknowledged(pod)[-1]
        records = self.lab.wait_for("its log", lambda: self.lab.exec(pod, "cat", file, namespace=self.namespace).stdout.split())
        return records[:last] == [str(number) for number in range(1, last + 1)]

    def get(self, *words):
        return self.lab.get(*words, "-n", self.namespace)

    def volume(self, claim="data-db-0"):
        return self.lab.get("pv", self.get("pvc", claim)["spec"]["volumeName"])

    def backend(self, claim="data-db-0"):
        return self.volume(claim)["spec"]["csi"]["driver"].partition(".")[0]

    def moorings(self, verb, *words, check=True):
        return self.lab.moorings("volume", verb, *words, "-n", self.namespace, check=check)

    def volumes(self):
        """Return the names of the volumes that name a claim of the namespace."""
        found = self.lab.get("pv")["items"]
        return {each["metadata"]["name"] for each in found if each["spec"].get("claimRef", {}).get("namespace") == self.namespace}

    def is_tidy(self):
        """Whether no pod, claim or snapshot of a move is left."""
        return not self.get("pods,pvc,volumesnapshots", "-l", "storage.moorings.dev/move")["items"]
