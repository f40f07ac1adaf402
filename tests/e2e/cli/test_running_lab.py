"""Changes of a running lab: `node add` and `remove`, published ports, `export logs`."""

import socket
import urllib.request
from contextlib import closing, suppress

import pytest
import yaml

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - {name: web, image: "moorings.dev/busybox:1", command: [sh, -c, "echo here > /index.html; exec httpd -f -p 8080 -h /"]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}
"""


def free() -> int:
    with closing(socket.create_server(("127.0.0.1", 0))) as sock:
        return int(sock.getsockname()[1])


def page(port: int) -> str:
    """Return the page behind a port, "" while it leads nowhere."""
    with suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10) as answer:
        return answer.read().decode()
    return ""


def test_nodes_come_and_go_under_a_published_port_and_a_budget(make_lab, tmp_path):
    port = free()
    nodes = [{"name": "server", "roles": ["server"]}, {"name": "node-1", "ports": [f"{port}:30080"]}]
    lab = make_lab({"lab": {"profile": "fast", "nodes": nodes}})
    lab.apply(WEB)
    lab.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
    lab.wait_for("the port leads to the pods", lambda: page(port) == "here\n")
    lab.moorings("node", "add", "--cpu", "1", "--label", "tier=extra")
    added = lab.get("node", "node-2")
    assert (added["metadata"]["labels"]["tier"], added["status"]["capacity"]["cpu"]) == ("extra", "1")

    refused = lab.moorings("node", "remove", "node-1", "--wait", "2", check=False)
    assert refused.returncode == 1
    assert "The disruption budget web needs 2 healthy pods and has 2 currently" in refused.stderr
    assert "unschedulable" not in lab.get("node", "node-1")["spec"], "it takes pods again"

    lab.delete("pdb", "web")
    assert f"{port}:30080" in lab.moorings("node", "remove", "node-1").stdout
    assert lab.kubectl("get", "nodes", "-o", "name").stdout == "node/node-2\n"
    lab.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
    last = lab.moorings("node", "remove", "node-2", check=False)
    assert "the last node" in last.stderr

    target = tmp_path / "logs"
    assert lab.moorings("export", "logs", str(target)).stdout == f"{target}\n"
    assert "pod network is ready" in (target / "nodes" / "node-2" / "agent.log").read_text()
    pods = yaml.safe_load_all((target / "objects" / "pods.yaml").read_text())
    assert {pod["spec"]["nodeName"] for pod in pods} == {"node-2"}
