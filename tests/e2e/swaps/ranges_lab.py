"""A lab with a Service of two replicas behind a policy, whose ranges `moorings apply` changes."""

import json
import subprocess
from contextlib import ExitStack, contextmanager
from copy import deepcopy
from ipaddress import ip_address, ip_network

from moorings_core.ports.ranges import routed_ranges
from tests.e2e.lab.load_parts import pages

RATE = 15
WEB_GRACE = 8
"""httpd drops a SYN when its listen queue is full. The client repeats it to the same pod after 1, 3 and 7 s"""
OLD = "10.64.0.0/16"
NEW = "10.70.0.0/16"
SERVICES = "10.96.0.0/16"
SERVE = """
mkdir -p /tmp/www/cgi-bin; cd /tmp/www; hostname > index.html
printf '#!/bin/sh\\necho; echo $REMOTE_ADDR\\n' > cgi-bin/peer; chmod +x cgi-bin/peer
exec httpd -f -p 8080
"""


def deployment(name, replicas=1, node="", grace=3):
    container = {"name": "main", "image": "moorings.dev/busybox:1", "command": ["sh", "-c", SERVE]}
    container["readinessProbe"] = {"tcpSocket": {"port": 8080}, "periodSeconds": 1, "timeoutSeconds": 10}
    pod = {"terminationGracePeriodSeconds": grace, "containers": [container]}
    pod["tolerations"] = [{"operator": "Exists", "effect": "NoExecute"}]
    pod["nodeSelector"] = {"kubernetes.io/hostname": node} if node else {}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec})


SHOP = f"""
{deployment("web", 2, grace=WEB_GRACE)}
---
apiVersion: v1
kind: Service
metadata: {{name: web}}
spec: {{selector: {{app: web}}, ipFamilyPolicy: PreferDualStack, ports: [{{port: 80, targetPort: 8080}}]}}
"""


class RangesLab:
    def __init__(self, lab, config, directory):
        self.lab = lab
        self.config = config
        self.file = directory / "cluster.yaml"

    def deploy(self, *manifests):
        self.lab.apply("\n---\n".join(manifests))
        self.lab.kubectl("wait", "deployments", "--all", "--for=condition=Available", "--timeout=80s")

    def words(self, pods, services=(SERVICES,)):
        """Write the file with other ranges, and return the command that applies it."""
        config = deepcopy(self.config)
        config.setdefault("network", {})["podCIDRs"] = list(pods)
        config.setdefault("services", {})["CIDRs"] = list(services)
        self.file.write_text(json.dumps(config))
        return "apply", "-f", str(self.file)

    def apply(self, pods, services=(SERVICES,), *flags, check=True):
        done = self.lab.moorings(*self.words(pods, services), *flags, check=check, timeout=150)
        return done.stdout + done.stderr

    def refusal(self, pods, services=(SERVICES,)):
        done = self.lab.moorings(*self.words(pods, services), check=False)
        assert done.returncode != 0 and "nothing was changed" in done.stderr, done.stdout + done.stderr
        return done.stdout + done.stderr

    @contextmanager
    def applying(self, pods, services=(SERVICES,)):
        """Start a swap, and yield its name once it evicts pods. The command is ended then, and the swap goes on."""
        command = ["moorings", *self.words(pods, services), "--name", self.lab.name]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                name = self.lab.wait_for("evictions", lambda: self._evicting(), timeout=90)
            finally:
                process.terminate()
        yield name

    def _evicting(self):
        swaps = self.lab.get("backendswaps")["items"]
        return next((swap["metadata"]["name"] for swap in swaps if "eviction" in swap["status"].get("waitingFor", "")), "")

    def pods(self, app=""):
        pods = self.lab.get("pods", *(["-l", f"app={app}"] if app else []))["items"]
        return [pod for pod in pods if "deletionTimestamp" not in pod["metadata"]]

    def addresses(self, app=""):
        return [entry["ip"] for pod in self.pods(app) for entry in pod["status"].get("podIPs", ())]

    def uses_only(self, *cidrs):
        """Check that every pod has an address of each range, and that every node has just a part of each."""
        for pod in self.pods():
            addresses = [ip_address(entry["ip"]) for entry in pod["status"]["podIPs"]]
            assert all(address in ip_network(cidr) for address, cidr in zip(addresses, cidrs, strict=True)), addresses
        for node in self.lab.get("nodes")["items"]:
            ranges = list(map(ip_network, routed_ranges(node)))
            assert all(part.subnet_of(ip_network(cidr)) for part, cidr in zip(ranges, cidrs, strict=True)), ranges

    def fetch(self, app, url):
        """Return what a pod gets from a URL, or "" if it gets no answer."""
        return self.lab.exec(self.pods(app)[0]["metadata"]["name"], "timeout", "3", "wget", "-qO-", url, check=False).stdout.strip()

    def source_seen_by(self, client, address):
        host = f"[{address}]" if ":" in address else address
        return self.fetch(client, f"http://{host}:8080/cgi-bin/peer").strip("[]").removeprefix("::ffff:")

    @contextmanager
    def lossless(self, *more):
        """Load the Service from two nodes, and more as (URL, source); fail if a request is lost."""
        url = f"http://{self.lab.get('service', 'web')['spec']['clusterIP']}/"
        with ExitStack() as stack:
            targets = [(url, "node-1"), (url, "node-2"), *more]
            loads = [stack.enter_context(self.lab.mixed_load([pages(target, RATE)], source)) for target, source in targets]
            yield
            loads[-1].wait_answers(RATE)
        for load in loads:
            print(load, *load.failures, sep="\n")
            assert load.failures == [], load
