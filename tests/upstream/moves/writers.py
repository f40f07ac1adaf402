"""Workloads that append numbers to their volume, and acknowledge each to a file outside it.

After a power cut, a line that was appended and not yet synced may read as zero bytes, and counts as never written.
"""

import json
from itertools import pairwise

SCRIPT = r"""
trap exit TERM
echo "start $(date +%s) $(cat /data/seed 2>/dev/null || echo empty)" >> "/outside/starts"
test -e /data/seed || echo seeded > /data/seed
touch /data/log /outside/acknowledged
sync /data /data/seed /outside /outside/starts
number=$(tr -d '\0' < /data/log | tail -n 1)
while true; do
  number=$((number + 1))
  echo $number >> /data/log && sync /data/log && echo "$number $(cut -d' ' -f1 /proc/uptime)" >> /outside/acknowledged
  sync /outside/acknowledged
  sleep 0.05
done
"""


def template(namespace, name, node="node-2"):
    outside = {"name": "outside", "hostPath": {"path": f"/opt/writers/{namespace}/{name}", "type": "DirectoryOrCreate"}}
    container = {
        "name": "main",
        "image": "moorings.dev/busybox:1",
        "command": ["sh", "-c", SCRIPT.replace("$(", "$$(")],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "outside", "mountPath": "/outside"}],
    }
    spec = {"containers": [container], "volumes": [outside], "nodeSelector": {"kubernetes.io/hostname": node} if node else {}}
    return {"metadata": {"labels": {"app": name}}, "spec": spec}


def claim_spec(size="64Mi", **fields):
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, **fields}


def claim(name, **fields):
    metadata = {"name": name, "labels": {"team": "harbour"}, "annotations": {"note": "kept"}}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": claim_spec(**fields)}


def deployment(namespace, name, node="node-2", **pod_fields):
    pod = template(namespace, name, node)
    pod["spec"]["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": name}})
    pod["spec"] |= pod_fields
    spec = {"selector": {"matchLabels": {"app": name}}, "strategy": {"type": "Recreate"}, "template": pod}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def stateful_set(namespace, name, **fields):
    spec = {
        "selector": {"matchLabels": {"app": name}},
        "template": template(namespace, name),
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim_spec(storageClassName="local-path")}],
    }
    return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec | fields}


class Writer:
    def __init__(self, lab, namespace, name, *objects):
        self.lab, self.namespace, self.name = lab, namespace, name
        lab.apply("\n---\n".join(map(json.dumps, objects)), namespace)
        self.wait_for_writes()

    def outside(self, file):
        """Return the lines that its pods have written on any node."""
        script = rf"cat /opt/writers/{self.namespace}/{self.name}/{file} 2>/dev/null | tr -d '\0'"
        return [line.split() for node in ("node-1", "node-2") for line in self.lab.node(node, "sh", "-c", script).splitlines()]

    def wait_for_writes(self):
        before = len(self.outside("acknowledged"))
        self.lab.wait_for("a new write", lambda: len(self.outside("acknowledged")) > before, 180)

    def run(self, script):
        def running():
            pods = self.lab.get("pods", "-n", self.namespace, "-l", f"app={self.name}", "--field-selector=status.phase=Running")["items"]
            return [pod["metadata"]["name"] for pod in pods if "deletionTimestamp" not in pod["metadata"]]

        return self.lab.exec(self.lab.wait_for("its pod", running, 120)[0], "sh", "-ec", script, namespace=self.namespace).stdout

    def require_all_data(self, after_power_cut=False):
        """A write that is lost would be made and acknowledged a second time."""
        self.wait_for_writes()
        acknowledged = sorted(int(number) for number, _ in self.outside("acknowledged"))
        log = self.run("cat /data/log")
        if after_power_cut:
            log = log.replace("\0", "")
        stored = list(map(int, log.split()))
        assert len(set(acknowledged)) == len(acknowledged), "a number was acknowledged twice"
        assert stored == list(range(1, len(stored) + 1))
        assert acknowledged[-1] <= stored[-1]
        assert [seed for _, _, seed in self.outside("starts")].count("empty") == 1, "a pod started on an empty volume"

    def longest_pause(self, since=0.0):
        times = sorted(float(when) for _, when in self.outside("acknowledged") if float(when) >= since)
        return max(later - earlier for earlier, later in pairwise(times))
