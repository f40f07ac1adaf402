"""Requests that fail through an Ingress while pods are replaced and the cluster's own programs start again: a lab of three nodes.

A host outside sends 1,000 requests a second, half over new connections and half over kept ones, and repeats none. The pods have no
preStop hook, and their server (HAProxy with a fixed answer, for its small cost) is killed on SIGTERM. The budget is 0.
`python -m tests.bench.bench_gateway_rollouts WORD` runs only the cases with that word.
"""

from __future__ import annotations

import os
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.host import leak_check
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import pages
from tests.support.shared_libraries import place_in_image

from .report import figure

RATE, REPLICAS, AFTER_SECONDS = 1000, 6, 3.0
NODES = ("node-1", "node-2", "node-3")
IMAGE = "moorings.dev/fixed-answer:1"
FILE = """
cloud: {backend: metal}
gateway: {backend: haproxy}
lab:
  profile: default  # with short timers a node whose agent starts slowly counts as lost
  nodes:
  - {name: server, roles: [server]}
  - {count: 3}
"""
SERVER = """
global
  nbthread 1
  maxconn 500
frontend web
  mode http
  timeout client 5m
  bind :8080
  http-request return content-type text/plain string ok
"""
WEB = f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  replicas: {REPLICAS}
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec:
      containers:
      - name: main
        image: {IMAGE}
        command: [sh, -c, "trap 'exit 0' TERM; haproxy -db -f /etc/web.cfg & wait"]
        readinessProbe: {{httpGet: {{port: 8080}}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {{name: web}}
spec:
  selector: {{app: web}}
  ports: [{{port: 80, targetPort: 8080}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{name: web}}
spec:
  rules:
  - http:
      paths: [{{path: /, pathType: Prefix, backend: {{service: {{name: web, port: {{number: 80}}}}}}}}]
"""
GATEWAY = """
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{name: more}}
spec:
  gatewayClassName: {gateway_class}
  listeners: [{{name: web, protocol: HTTP, port: 8081}}]
"""


class Bench:
    """A lab with a Deployment behind an Ingress, and a client outside."""

    def __init__(self, lab: Cluster, client: places.Place, scratch: Path) -> None:
        self.lab, self.client, self.scratch = lab, client, scratch
        lab.moorings("image", "load", str(_image(scratch)))
        lab.apply(WEB)
        self.change_pods(REPLICAS, "get", "deployment/web")
        self.address = lab.wait_for("an address", lambda: lab.get("ingress", "web")["status"]["loadBalancer"]["ingress"][0]["ip"])
        ask = ["nsenter", f"--net={client.netns}", "busybox", "wget", "-qO-", f"http://{self.address}/"]
        lab.wait_for("the Ingress answers", lambda: run(["timeout", "2", *ask]).stdout == "ok")

    def cases(self) -> dict[str, Callable[[], object]]:
        """Return what is done under load, by name."""
        return {
            "rollout restart": lambda: self.change_pods(REPLICAS, "rollout", "restart", "deployment/web"),
            "scale-down": lambda: self.change_pods(3, "scale", "deployment/web", "--replicas=3"),
            "drain of each node": self.drain,
            "reload of HAProxy": self.reload,
            "kill -9 of the server": self.kill_server,
            "kill -9 of each agent": self.kill_agents,
            "restart of the agents in turn": self.restart_agents,
        }

    def during(self, name: str, event: Callable[[], object]) -> int:
        """Do something under load, then print and return how many requests failed."""
        parts = [pages(f"http://{self.address}/", RATE / 2, keep_alive=is_kept) for is_kept in (False, True)]
        with self.lab.mixed_load(parts, self.client.source) as load:
            event()
            time.sleep(AFTER_SECONDS)  # what is lost late is lost, too
        for kind, part in zip(("new", "kept"), load.report.parts, strict=True):
            figure(f"{name}: failed of {part.sent} on {kind} connections", part.failed, "")
            print("".join(f"    {failure}\n" for failure in part.failures[:2] + part.failures[2:][-1:]), end="", flush=True)
        figure(f"{name}: slowest request", 1000 * load.latency(100), "ms")
        return load.failed

    def change_pods(self, replicas: int, *words: str) -> None:
        """Run kubectl, and wait until so many pods are ready and no other is left."""
        self.lab.kubectl(*words)
        self.lab.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
        self.lab.wait_for("the old pods are gone", lambda: len(self.lab.get("pods")["items"]) == replicas)

    def drain(self) -> None:
        """Drain each node in turn, and so the one that announces the address too; a budget keeps a pod ready."""
        self.lab.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--min-available=1")
        replicas = self.lab.get("deployment", "web")["spec"]["replicas"]
        for node in NODES:
            self.change_pods(replicas, "drain", node, "--timeout=60s")
            self.lab.kubectl("uncordon", node)

    def reload(self) -> None:
        """Add a listener, which HAProxy can't do while it runs, and wait until every node has a new process."""
        before = self._haproxies()
        (gateway_class,) = self.lab.get("gatewayclasses")["items"]
        self.lab.apply(GATEWAY.format(gateway_class=gateway_class["metadata"]["name"]))
        self.lab.wait_for("a new HAProxy on each node", lambda: len(self._haproxies() - before) >= len(NODES))

    def kill_server(self) -> None:
        """Kill the server and wait for the next one."""
        (server,) = leak_check.processes_of(layout.find(self.lab.name).id, "moorings_core.cli server")
        os.kill(server, signal.SIGKILL)
        self.lab.wait_for("the server answers", lambda: self.lab.kubectl("get", "--raw", "/readyz", check=False).stdout == "ok")

    def kill_agents(self) -> None:
        """Kill each agent in turn, and so the one that announces the address too."""
        for node in NODES:
            places.kill_agent(self.lab, node)
            self.lab.wait_for(
                "the agent answers", lambda node=node: self.lab.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/healthz")
            )

    def restart_agents(self) -> None:
        """Have the agents stopped and started one after the other, by a setting that they read at their start."""
        (self.scratch / "changed.yaml").write_text(FILE + "kubelet: {containerLogMaxFiles: 6}")
        self.lab.moorings("apply", "-f", str(self.scratch / "changed.yaml"))

    def _haproxies(self) -> set[int]:
        return set(leak_check.processes_of(layout.find(self.lab.name).id, "haproxy"))


def _image(scratch: Path) -> Path:
    """Write an image with this machine's HAProxy and its libraries."""
    program = shutil.which("haproxy")
    if program is None:
        raise SystemExit("haproxy is missing: scripts/setup.sh tests")
    libraries = {place_in_image(path): Path(path) for path in re.findall(r"\s(/\S+) \(", run(["ldd", program]).stdout)}
    (scratch / "web.cfg").write_text(SERVER)
    files = libraries | {"bin/haproxy": Path(program), "etc/web.cfg": scratch / "web.cfg"}
    write_archive(scratch / "web.tar", Image((IMAGE,), files=files))
    return scratch / "web.tar"


def measure(bench: Bench, word: str) -> None:
    """Run the cases that have a word in their names."""
    if bench.during("nothing happens", lambda: None):
        raise SystemExit("this machine loses requests when nothing happens: what follows would say nothing")
    failed = sum(bench.during(name, event) for name, event in bench.cases().items() if word in name)
    figure(f"Ingress at {RATE} requests/s, rollouts and restarts: failed", failed, "", "<= 0")


def main() -> None:
    """Measure and print."""
    with tempfile.TemporaryDirectory() as directory, temporary_lab(FILE) as lab, places.outside(lab) as client:
        measure(Bench(lab, client, Path(directory)), "".join(sys.argv[1:2]))


if __name__ == "__main__":
    main()
