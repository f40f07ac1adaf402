"""Flannel, installed by the manifest that it publishes. The images are made here and lack iptables' extensions, so it uses nftables."""

import re

import pytest

from moorings_labs.image.image_archive import Image, write_archive
from tests.conformance.images import _program, _with_libraries
from tests.differential.peers import UPSTREAM
from tests.e2e.swaps.reference_cni import PLUGINS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
FLANNEL = UPSTREAM / "flannel"
CLUSTER = """
network: {backend: external, podCIDRs: [10.244.0.0/16]}
lab: {profile: default, nodes: [{count: 2}]}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {name: NODE, labels: {app: NODE}}
spec:
  nodeName: NODE
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [httpd, -f, -h, /etc]
"""


def test_flannel_wires_the_pods_also_after_a_reboot(make_lab, tmp_path):
    assert FLANNEL.exists(), "`scripts/upstream.sh flannel` builds it"
    manifest = (FLANNEL / "kube-flannel.yml").read_text().replace('"EnableNFTables": false', '"EnableNFTables": true')
    tools = {f"usr/sbin/{name}": _program(name) for name in ("nft", "iptables", "ip6tables")}
    files = _with_libraries({"opt/bin/flanneld": FLANNEL / "flanneld", **tools}) | {"flannel": FLANNEL / "flannel"}
    write_archive(tmp_path / "image.tar", Image(tuple(set(re.findall(r"image: (\S+)", manifest))), files=files))
    lab = make_lab(CLUSTER)
    lab.moorings("image", "load", str(tmp_path / "image.tar"))
    for node in ("node-1", "node-2"):  # flannel expects the reference plugins on its nodes
        lab.node(node, "cp", *(str(PLUGINS / name) for name in ("bridge", "host-local", "loopback", "portmap")), "/opt/cni/bin")
    lab.apply(manifest, "kube-flannel")
    lab.kubectl("rollout", "status", "-n", "kube-flannel", "daemonset/kube-flannel-ds")
    for node in ("node-1", "node-2"):
        lab.apply(POD.replace("NODE", node))
    lab.kubectl("expose", "pod", "node-2", "--name=web", "--port=80")
    lab.wait_ready("node-1", "node-2")

    def answers():
        return lab.exec("node-1", "timeout", "5", "wget", "-qO-", "http://web/hostname").stdout == "node-2\n"

    lab.wait_for("the Service answers from the other node", answers, timeout=90)
    assert "dev flannel.1" in lab.node("node-1", "ip", "route", "get", lab.pod_ip("node-2"))
    assert int(lab.node("node-2", "cat", "/sys/class/net/flannel.1/statistics/rx_packets")) > 0
    lab.moorings("node", "poweroff", "node-2")
    lab.moorings("node", "start", "node-2")
    lab.wait_for("the Service answers after the reboot", answers, timeout=150)
