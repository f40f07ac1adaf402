"""The lab's tools on one lab with upstream's Kubernetes."""

import urllib.request
from pathlib import Path

import pytest

from moorings_labs import layout
from moorings_labs.node import node_processes
from moorings_labs.upstream.kubelet import TUNABLES

pytestmark = [pytest.mark.lab, pytest.mark.oracle, pytest.mark.long, pytest.mark.timeout(600)]
THROUGH_THE_API = "/api/v1/namespaces/default/services/web:80/proxy/hostname"
MACHINES_TUNABLES = {name: Path("/proc/sys", name).read_text() for name in TUNABLES}


def is_served(lab):
    return lab.kubectl("get", "--raw", THROUGH_THE_API, check=False).stdout.startswith("web-")


def test_the_programs_are_upstreams_and_leave_the_machine_alone(lab):
    for node in lab.get("nodes")["items"]:
        assert "moorings" not in node["status"]["nodeInfo"]["kubeletVersion"]
        assert node["status"]["allocatable"]["memory"] == "2Gi"
        assert "node-role.kubernetes.io/worker" in node["metadata"]["labels"]
    assert {name: Path("/proc/sys", name).read_text() for name in TUNABLES} == MACHINES_TUNABLES


def test_the_check_passes_after_swaps_without_a_lost_request(lab):
    with lab.load("http://web/hostname", source="node-1", rate=50) as load:
        for port, backend in (("network", "routed"), ("proxy", "ebpf"), ("network", "vxlan"), ("proxy", "nftables")):
            lab.moorings("swap", port, backend)
    assert load.failed == 0
    lab.moorings("check", timeout=300)


def test_the_api_server_reaches_services_over_the_labs_links(lab):
    assert is_served(lab)
    with lab.fault("partition", "deploy/web", peer="node-1"), lab.fault("partition", "deploy/web", peer="node-2"):
        assert not is_served(lab)
    lab.wait_for("the Service", lambda: is_served(lab))


@pytest.mark.parametrize(
    ("node", "program"),
    [*(("server", name) for name in ("etcd", "apiserver", "controller-manager", "scheduler", "controller")), ("node-1", "kubelet")],
)
def test_a_killed_program_returns(lab, node, program):
    own = layout.find(lab.name)
    before = node_processes.program_of(own, node, program)
    lab.fault("kill", node, program=program)
    lab.wait_for("its next start", lambda: node_processes.program_of(own, node, program) not in (0, before))
    lab.wait_for("the Service", lambda: is_served(lab), 90)
    lab.kubectl("rollout", "status", "deployment/web")


def test_the_instruments_see_its_pods(lab, tmp_path):
    assert lab.moorings("trace", "node-1", "svc/web:80").stdout.splitlines()[-1] == "reached"
    with lab.inside("app=web"), urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://web/hostname") as answer:
        assert answer.read().startswith(b"web-")
    assert "kubelet" in lab.moorings("logs", "kubelet").stdout
    lab.moorings("export", "logs", str(tmp_path / "logs"))
    assert list(tmp_path.glob("logs/nodes/*/pods/default_web-*/*/*.log"))


def test_data_outlasts_a_power_cut_right_after_a_pods_start(lab):
    lab.apply(KEEPER)
    lab.wait_ready("keeper", timeout=90)
    lab.exec("keeper", "sh", "-c", "echo kept > /data/file && sync /data/file /data")
    lab.fault("power-cut", "node-2").heal()
    lab.wait_for("the pod", lambda: lab.exec("keeper", "cat", "/data/file", check=False).stdout == "kept\n", 120)


def test_a_node_is_added_and_removed(lab):
    lab.moorings("node", "add", "node-9")
    lab.moorings("check", "--node=node-9", "--node=node-1", "--only=pods", "--only=dns", timeout=300)
    lab.moorings("node", "remove", "node-9", "--yes")
    assert [node["metadata"]["name"] for node in lab.get("nodes")["items"]] == ["node-1", "node-2"]


@pytest.mark.parametrize("command", ["volume backups", "swap storage local btrfs", "access list", "node shutdown node-1", "cluster status"])
def test_what_needs_the_own_core_is_refused_by_name(lab, command):
    refusal = lab.moorings(*command.split(), check=False)
    assert refusal.returncode == 2
    assert f"`{' '.join(command.split()[:2])}` needs moorings' own core" in refusal.stderr


KEEPER = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: keeper}
spec:
  nodeSelector: {kubernetes.io/hostname: node-2}
  tolerations: [{operator: Exists}]
  containers: [{name: main, image: "moorings.dev/busybox:1", volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""
