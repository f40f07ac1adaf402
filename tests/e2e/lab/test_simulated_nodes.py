"""A lab with real and simulated nodes: the example job runs on the simulated ones, and the real ones do not notice."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

pytestmark = pytest.mark.lab
HELLO = Path(__file__).parents[3] / "labs" / "examples" / "hello-10000.yaml"
FILE = "storage: []\nlab: {{nodes: [{{count: 2}}, {{count: {}, runtime: simulated, cpu: 32, memory: 256Gi}}]}}"
NODES, REPLICAS = 400, 100
"""More nodes than the real pod range has room for, and their leases are renewed as seldom as real nodes are given up"""
EVERYWHERE = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: hello-world, real: "true"}}
  template:
    metadata: {labels: {app: hello-world, real: "true"}}
    spec:
      tolerations: [{operator: Exists}]
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sh, -c, "mkdir /tmp/w; echo real >/tmp/w/index.html; exec httpd -f -h /tmp/w"]
"""


@pytest.mark.timeout(240)
def test_real_and_simulated_nodes_in_one_lab(make_lab, tmp_path):
    lab, hello = make_lab(FILE.format(NODES)), yaml.safe_load(HELLO.read_text())
    hello["spec"]["replicas"] = REPLICAS
    lab.apply(json.dumps(hello))
    lab.apply(EVERYWHERE)
    lab.kubectl("create", "service", "clusterip", "hello-world", "--tcp=80")
    for workload in ("deployment/hello-world", "daemonset/web"):
        lab.kubectl("rollout", "status", workload, "--timeout=90s", timeout=100)
    real, simulated = (lab.get("pods", "-l", selector)["items"] for selector in ("real", "!real"))
    assert sorted(pod["spec"]["nodeName"] for pod in real) == ["node-1", "node-2"]
    assert len({pod["status"]["podIP"] for pod in simulated if pod["spec"]["nodeName"].startswith("sim-")}) == REPLICAS

    def endpoints():
        slices = lab.get("endpointslices", "-l", "kubernetes.io/service-name=hello-world")["items"]
        return sorted(each["nodeName"] for found in slices for each in found["endpoints"] or ())

    lab.wait_for("only real endpoints", lambda: endpoints() == ["node-1", "node-2"])
    lab.moorings("swap", "network", "routed")
    asked = ("sh", "-c", "for i in 1 2 3 4 5 6; do timeout 5 wget -qO- hello-world; done")
    assert lab.exec(real[0]["metadata"]["name"], *asked).stdout.split() == ["real"] * 6
    routes = lab.node("node-1", "ip", "route", "show", "table", "all").splitlines()
    assert routes and not [route for route in routes if route.startswith("240.")]

    name = simulated[0]["metadata"]["name"]
    for words in (("logs", name), ("exec", name, "--", "true")):
        assert "is simulated" in lab.kubectl(*words, check=False).stderr
    assert "is simulated" in lab.moorings("node", "poweroff", "sim-1", check=False).stderr
    row = json.loads(lab.moorings("status", "-o", "json").stdout)["nodes"][-1]
    assert (row["name"], row["ready"], row["pods"]) == (f"sim-1..sim-{NODES}", f"{NODES}/{NODES}", REPLICAS)
    assert not lab.get("events", "--field-selector=reason=NodeNotReady,involvedObject.name=sim-1")["items"]

    (file := tmp_path / "more.yaml").write_text(FILE.format(NODES + 1))
    lab.moorings("up", "-f", str(file), "--no-merge")
    assert lab.get("node", f"sim-{NODES + 1}") and lab.get("pod", name) == simulated[0]
    lab.kubectl("delete", "deployment", "hello-world", "--cascade=foreground")
    assert not lab.get("pods", "-l", "!real")["items"]
    file.write_text("storage: []\nlab: {nodes: [{name: server, roles: [server]}, {count: 2}]}")
    lab.moorings("up", "-f", str(file), "--no-merge")
    assert lab.kubectl("get", "nodes", "-o", "name").stdout.split() == ["node/node-1", "node/node-2"]
