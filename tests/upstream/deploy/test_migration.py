"""A cluster on flannel's VXLAN, with the real flanneld, moves to the chart's network node by node."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from moorings_labs.image.image_archive import Image, write_archive
from tests.conformance.images import _program, _with_libraries

from .images import UPSTREAM, require
from .upstream_cluster import HOSTS, PODS, REFERENCE_PLUGINS, SERVER
from .workloads import check, reach_each_other, start_web, web_pods

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3600)]
FLANNEL = UPSTREAM / "flannel"
VALUES = {
    "apiServer": {"host": SERVER},
    "network": {"backend": "external", "podCIDRs": [PODS]},
    "proxy": {"enabled": True},
    "controller": {"migration": True, "swapTimeoutSeconds": 300},
}
PINNED = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: pinned}
spec:
  selector: {matchLabels: {app: pinned}}
  template:
    metadata: {labels: {app: pinned}}
    spec:
      nodeSelector: {kubernetes.io/hostname: host-2}
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "busybox:1.37", command: [sleep, "100000"]}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: pinned}
spec: {minAvailable: 1, selector: {matchLabels: {app: pinned}}}
"""


def test_a_cluster_on_flannel_migrates_node_by_node(cluster):
    install_flannel(cluster)
    install_beside_flannel(cluster)
    migrate(cluster)
    remove_flannel(cluster)
    assert cluster.forbidden_requests() == set()


def install_flannel(cluster):
    """By its own manifest. Its image is made here and lacks iptables' extensions, and there is no kube-proxy.

    The hosts have Debian's reference plugins.
    """
    require("flannel")
    manifest = (FLANNEL / "kube-flannel.yml").read_text().replace('"EnableNFTables": false', '"EnableNFTables": true')
    api = f'- {{name: KUBERNETES_SERVICE_HOST, value: {SERVER}}}\n        - {{name: KUBERNETES_SERVICE_PORT, value: "6443"}}\n        '
    manifest = manifest.replace("- name: POD_NAME\n", f"{api}- name: POD_NAME\n")
    tools = {f"usr/sbin/{name}": _program(name) for name in ("nft", "iptables", "ip6tables")}
    files = _with_libraries({"opt/bin/flanneld": FLANNEL / "flanneld", **tools}) | {"flannel": FLANNEL / "flannel"}
    write_archive(cluster.directory / "flannel.tar", Image(tuple(set(re.findall(r"image: (\S+)", manifest))), files=files))
    cluster.load_image(cluster.directory / "flannel.tar")
    for host in HOSTS:
        cluster.shell(host, REFERENCE_PLUGINS)
    cluster.apply(manifest, "kube-flannel")
    cluster.apply(PINNED)
    start_web(cluster)
    cluster.kubectl("rollout", "status", "deployment/pinned", "--timeout=300s", timeout=320)
    cluster.wait_for("traffic over flannel", lambda: reach_each_other(cluster), timeout=120)
    assert [uses_moorings(cluster, host) for host in HOSTS] == [False, False]


def install_beside_flannel(cluster):
    pods = cluster.get("pods")["items"]
    cluster.release(VALUES)
    assert cluster.get("pods")["items"] == pods, "no pod has restarted"
    assert "dev flannel.1" in cluster.shell("host-1", f"ip route get {web_pods(cluster)['host-2'][1]}")


def migrate(cluster):
    """The budget holds the second node back, so that the half-migrated cluster can be examined."""
    old = web_pods(cluster)
    values = VALUES | {"network": {"backend": "vxlan", "podCIDRs": [PODS], "parameters": {"port": 8473}}}
    with ThreadPoolExecutor() as pool:
        upgrade = pool.submit(cluster.release, values)
        try:
            cordon = ["wait", "node/host-2", "--for=jsonpath={.spec.unschedulable}=true", "--timeout=5s"]
            cluster.wait_for(
                "the second drain", lambda: upgrade.done() or not cluster.kubectl(*cordon, check=False).returncode, timeout=600
            )
            assert not upgrade.done(), upgrade.result()
            cluster.wait_for("old and new pods reach each other", lambda: reach_each_other(cluster), timeout=120)
            assert [uses_moorings(cluster, host) for host in HOSTS] == [True, False]
            assert web_pods(cluster)["host-2"] == old["host-2"]
        finally:
            cluster.kubectl("delete", "pdb/pinned")
        upgrade.result()
    cluster.wait_for("traffic", lambda: reach_each_other(cluster), timeout=120)
    for host in HOSTS:
        assert uses_moorings(cluster, host)
        assert cluster.shell(host, "find /var/lib/cni/networks -name '10.*'") == "", "flannel's plugins have released their addresses"


def remove_flannel(cluster):
    """As docs/guides/chart.md says."""
    cluster.kubectl("delete", "daemonset", "-n", "kube-flannel", "kube-flannel-ds", "--cascade=foreground", timeout=200)
    for host in HOSTS:
        cluster.shell(host, "ip link delete flannel.1; ip link delete cni0; rm /etc/cni/net.d/10-flannel.conflist")
    assert check(cluster, "pods", "mtu", "service", "policy") >= {"pods", "mtu", "service", "policy"}


def uses_moorings(cluster, host):
    return "dev cni0" not in cluster.shell(host, f"ip route get {web_pods(cluster)[host][1]}")
