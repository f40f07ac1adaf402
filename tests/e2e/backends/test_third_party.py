"""A backend from a package that is not ours is chosen by its name in the cluster file, and exchanged for one of ours."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from moorings_labs.cluster import run
from tests.support.packages import install

pytestmark = [pytest.mark.lab, pytest.mark.timeout(180)]
MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
FILE = """
network: {backend: ferry, swapTo: [ferry, vxlan]}
lab:
  profile: fast
  nodes:
  - {name: server, roles: [server]}
  - {count: 2}
"""
PODS = """
apiVersion: v1
kind: Pod
metadata: {name: west}
spec:
  nodeName: node-1
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "echo ashore > /index.html; exec httpd -f -p 8080 -h /"]
    readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
---
apiVersion: v1
kind: Pod
metadata: {name: east}
spec:
  nodeName: node-2
  terminationGracePeriodSeconds: 0
  containers: [{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"]}]
"""


@pytest.fixture
def installed(tmp_path, monkeypatch):
    """A directory on Python's path with the package."""
    site = tmp_path / "site"
    install(site, "ferry", (Path(__file__).parent / "ferry" / "ferry.py").read_text(), "[moorings.network]\nferry = ferry:backend\n")
    monkeypatch.setenv("PYTHONPATH", str(site))
    return site


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "cluster.yaml"
    path.write_text(FILE)
    return path


def test_without_the_package_the_name_is_unknown(file):
    refused = run([*MOORINGS, "up", "-f", str(file), "--name", f"f{os.getpid()}"], check=False)
    assert refused.returncode == 2
    assert "no network backend 'ferry'; installed: external, none, routed, underlay, vxlan" in refused.stderr


def test_it_passes_the_contract_as_docs_extending_tells_its_author(installed, tmp_path):
    page = (Path(__file__).parents[3] / "docs/guides/extending.md").read_text()
    (example,) = (code for code in re.findall(r"```python\n(.*?)```", page, re.DOTALL) if '"ferry"' in code)
    (tmp_path / "test_ferry.py").write_text(example)
    ran = subprocess.run([sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    assert (ran.returncode, re.findall(r"\d+ passed", ran.stdout)) == (0, ["14 passed"]), ran.stdout + ran.stderr


def test_with_the_package_it_carries_pods_by_its_own_routes_and_can_be_exchanged(installed, make_lab):
    lab = make_lab(FILE)
    lab.apply(PODS)
    lab.wait_ready("west", "east")
    url = f"http://{lab.pod_ip('west')}:8080/"
    assert lab.exec("east", "timeout", "5", "wget", "-qO-", url).stdout == "ashore\n"
    routes = json.loads(lab.node("node-2", "ip", "-j", "route", "show", "proto", "99"))
    assert [route["gateway"] for route in routes] == [lab.get("node", "node-1")["status"]["addresses"][0]["address"]]
    lab.moorings("swap", "network", "vxlan")
    assert lab.exec("east", "timeout", "5", "wget", "-qO-", url).stdout == "ashore\n"
    assert json.loads(lab.node("node-2", "ip", "-j", "route", "show", "proto", "99") or "[]") == []
