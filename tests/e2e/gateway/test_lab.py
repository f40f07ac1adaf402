"""One line in the cluster file, an Ingress, and curl from the machine; then everything that may fail beside HAProxy does."""

import os
import re
import signal
import sys

import pytest

from moorings_labs import layout
from moorings_labs.cluster import run
from moorings_labs.host import leak_check
from tests.e2e.lab import places
from tests.support.json_lines import written_records

pytestmark = pytest.mark.lab
FILE = """
gateway: {backend: haproxy}
lab:
  profile: default  # with `fast`, an agent that takes six seconds to restart loses its pods
  nodes: [{name: server, roles: [server]}, {name: node-1, labels: {edge: "yes"}}, {name: node-2}]
"""
SHOP = """
apiVersion: v1
kind: Pod
metadata: {name: shop, labels: {app: shop}}
spec:
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sh, -c, "trap exit TERM; echo shop > /index.html; httpd -f -p 80 -h / & wait"]}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
"""


def haproxies(lab):
    return {int(pid) for pid in leak_check.processes_of(layout.find(lab.name).id, "haproxy -D")}


def apply(lab, tmp_path, text):
    (tmp_path / "changed.yaml").write_text(text)
    lab.moorings("apply", "-f", str(tmp_path / "changed.yaml"))


def may_read_fragments(lab, node):
    user = ("--as", f"system:node:{node}", "--as-group", "system:nodes")
    return lab.kubectl("auth", "can-i", "list", "secrets", "-n", "moorings-gateway", *user, check=False).stdout.strip() == "yes"


@pytest.mark.timeout(240)
def test_an_ingress_is_served_as_up_says_until_the_gateway_is_taken_out(make_lab, tmp_path):
    lab = make_lab(FILE)
    said = run([sys.executable, "-m", "moorings_core.cli", "up", "--name", lab.name]).stderr
    command = [*re.search(r"curl .*", said)[0].split(), "--silent", "--max-time", "2", "--noproxy", "*"]

    def answer():
        return run(command, check=False).stdout == "shop\n"

    lab.apply(SHOP)
    lab.kubectl("create", "ingress", "shop", "--rule=shop.example/*=shop:80,tls=shop-tls")
    lab.wait_for("the shop over HTTPS", answer)
    address = lab.wait_for("its status", lambda: lab.get("ingress", "shop")["status"]["loadBalancer"]["ingress"][0]["ip"])
    assert f"::{address}:" in command

    traced = lab.moorings("gateway", "trace", "https://shop.example/x").stdout
    assert "Ingress/default/shop spec.rules[0].http.paths[0]" in traced and f"{lab.pod_ip('shop')}:80" in traced
    missed = lab.moorings("gateway", "trace", "https://other.example/", check=False)
    assert missed.returncode == 1 and "404" in missed.stdout

    logs = (layout.find(lab.name).node_root(node) / "agent/gateway/access.log" for node in ("node-1", "node-2"))
    last = [entry for log in logs for entry in written_records(log) if entry["status"] == 200][-1]
    assert last["client"] == layout.find(lab.name).address(254), "the gateway sees the client's own address"

    before = haproxies(lab)
    for node in ("node-1", "node-2"):
        os.kill(places.agent_pid(lab, node), signal.SIGKILL)
    assert answer(), "HAProxy outlives the agent"
    lab.wait_for("new agents have reloaded", lambda: len(now := haproxies(lab)) == 2 and not now & before)
    for pid in haproxies(lab):
        os.kill(pid, signal.SIGKILL)
    lab.wait_for("HAProxy is started again", answer)

    assert may_read_fragments(lab, "node-2")
    apply(lab, tmp_path, FILE.replace("haproxy}", 'haproxy, parameters: {nodeSelector: {edge: "yes"}}}'))
    lab.wait_for("only the selected node serves", lambda: len(haproxies(lab)) == 1 and answer())
    lab.wait_for("the other node loses its right", lambda: not may_read_fragments(lab, "node-2"))
    assert may_read_fragments(lab, "node-1")

    apply(lab, tmp_path, FILE.replace("gateway: {backend: haproxy}", "cloud: {backend: metal}"))
    lab.wait_for("no HAProxy is left", lambda: not haproxies(lab))
