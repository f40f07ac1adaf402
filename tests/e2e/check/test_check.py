"""`moorings check` passes on a working cluster, names the hop that is broken, and leaves nothing."""

import json
import re
import signal
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from moorings_core.health.check.workspace import LIFETIME, RUN
from moorings_labs.pytest_plugin import temporary_lab

from .running import check, not_ok, report_of, start_check

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
CLUSTER = """
apiVersion: moorings/v1
kind: Cluster
network: {podCIDRs: [10.201.0.0/16, "fd00:201::/56"]}
services: {CIDRs: [10.202.0.0/20, "fd00:202::/112"], dns: {domain: corp.test}}
storage: [{name: local, backend: image, default: true}]
gateway: {backend: haproxy}
lab: {nodes: [{count: 3}]}
"""
DRIVER = "image.csi.moorings.dev"


@pytest.fixture(scope="module")
def cluster(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture(autouse=True)
def nothing_is_left(cluster):
    yield
    assert not cluster.get("namespaces,leases,pods,services,pvc,ingresses,networkpolicies", "-A", "-l", RUN)["items"]
    assert not cluster.get("pv")["items"]


@contextmanager
def dropping(cluster, node, match, hook="prerouting"):
    chain = f"add chain inet broken c {{ type filter hook {hook} priority -400; }}"
    cluster.node(node, "nft", f"add table inet broken; {chain}; add rule inet broken c {match} drop")
    try:
        yield
    finally:
        cluster.node(node, "nft", "delete table inet broken")


@contextmanager
def dropping_everywhere(cluster, match, hook):
    with dropping(cluster, "node-1", match, hook), dropping(cluster, "node-2", match, hook), dropping(cluster, "node-3", match, hook):
        yield


@contextmanager
def existing(cluster, api_version, kind, name, **fields):
    text = json.dumps({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields})
    cluster.apply(text)
    try:
        yield
    finally:
        cluster.kubectl("delete", kind, name)


def storage_class(cluster, name, provisioner=DRIVER, **fields):
    fields |= {"provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer"}
    return existing(cluster, "storage.k8s.io/v1", "StorageClass", name, **fields)


def only_failure(report, name):
    assert report[name]["result"] == "failed", report
    (failure,) = report[name]["failures"]
    return failure


def test_two_runs_at_once_pass_with_the_documented_rights_under_restricted(cluster, tmp_path):
    page = (Path(__file__).parents[3] / "docs/guides/check.md").read_text()
    cluster.apply(re.search(r"```yaml\n(.*?)```", page, re.DOTALL)[1])
    for command in (
        "create namespace team",
        "label namespace team pod-security.kubernetes.io/enforce=restricted",
        "create serviceaccount checker -n team",
        "create rolebinding checker -n team --clusterrole moorings-check-namespace --serviceaccount team:checker",
        "create clusterrolebinding checker --clusterrole moorings-check-cluster --serviceaccount team:checker",
    ):
        cluster.kubectl(*command.split())
    kubeconfig = yaml.safe_load(cluster.kubeconfig.read_text())
    kubeconfig["users"][0]["user"] = {"token": cluster.kubectl("create", "token", "checker", "-n", "team").stdout.strip()}
    (file := tmp_path / "kubeconfig").write_text(yaml.safe_dump(kubeconfig))
    with storage_class(cluster, "kept", reclaimPolicy="Retain"):
        runs = [start_check(file, "-n", "team", "--from-here") for _ in range(2)]
        reports = [report_of(run) for run in runs]
    for report in reports:
        assert not not_ok(report), json.dumps(report)
        assert " ".join(report) == "nodes pods mtu service nodeport dns policy loadbalancer ingress volume/kept volume/local cleanup"
        assert report["pods"]["detail"] == "12 paths between 3 nodes"


def test_a_closed_tunnel_port_is_blamed_on_its_node_and_not_on_services(cluster):
    with dropping(cluster, "node-3", "udp dport 8472"):
        report = check(cluster, "--settle=4", "--skip=volume", "--skip=nodeport", "--skip=ingress")
    assert not_ok(report) == {"pods": "failed", "service": "failed", "mtu": "skipped", "policy": "skipped", "loadbalancer": "skipped"}
    assert all("node-3" in failure["hop"] and "on node-3" in failure["cause"] for failure in report["pods"]["failures"])
    assert all("the pod network" in failure["cause"] for failure in report["service"]["failures"])


def test_a_path_that_is_one_byte_too_narrow(cluster):
    with dropping(cluster, "node-2", "udp dport 8472 ip length 1500"):
        report = check(cluster, "--settle=4", "--only=pods", "--only=mtu")
    assert not_ok(report) == {"mtu": "failed"}
    hops = [failure["hop"] for failure in report["mtu"]["failures"]]
    assert all(hop.startswith("pod on node-2 ->") for hop in hops)
    assert sum("a packet of 1450 bytes" in hop for hop in hops) == 4


@pytest.mark.parametrize(
    ("name", "match", "hop"),
    [
        ("service", "ip daddr 10.202.0.0/20 tcp dport 80", "pod on node-2 -> Service 10.202."),
        ("nodeport", "fib daddr type local tcp dport 30000-32767", "of node-2 -> pod on node-1"),
        ("nodeport", "iifname { eth0, moorings.vx } tcp dport 30000-32767", "pod on node-1 -> port 3"),
        ("dns", "udp dport 53", "pod on node-2 -> DNS server 10.202."),
    ],
)
def test_a_firewall_on_one_node(cluster, name, match, hop):
    with dropping(cluster, "node-2", match):
        report = check(cluster, "--settle=4", "--only=service", "--only=nodeport", "--only=dns")
    assert not_ok(report) == {name: "failed"}
    assert hop in only_failure(report, name)["hop"]
    assert "node-2" in only_failure(report, name)["cause"]


def test_a_namespace_with_a_limit_range(cluster):
    limits = {"type": "Container", "min": {"cpu": "10m"}, "max": {"cpu": "500m"}, "defaultRequest": {"cpu": "10m"}}
    with existing(cluster, "v1", "LimitRange", "tenant", spec={"limits": [limits]}):
        assert not not_ok(check(cluster, "-n", "default", "--only=pods", "--only=volume"))


def test_a_policy_without_effect(cluster):
    with existing(cluster, "networking.k8s.io/v1", "NetworkPolicy", "open", spec={"podSelector": {}, "ingress": [{}]}):
        report = check(cluster, "--settle=3", "--only=policy", "-n", "default")
    assert only_failure(report, "policy")["hop"].startswith("pod on node-2 -> pod on node-3")


def test_a_balancer_that_only_pods_reach_and_a_gateway_that_reaches_no_pod(cluster):
    with dropping_everywhere(cluster, 'iifname "eth0" tcp dport 80', "prerouting"):
        report = check(cluster, "--timeout=15", "--only=loadbalancer", "--from-here")
    assert only_failure(report, "loadbalancer")["hop"].startswith("this machine -> LoadBalancer")
    with dropping_everywhere(cluster, "tcp dport 8080", "output"):
        report = check(cluster, "--timeout=15", "--only=ingress", "--node=node-1")
    assert "-> Ingress" in only_failure(report, "ingress")["hop"]


def test_a_missing_driver_fails_and_existing_volumes_are_left_alone(cluster):
    spec = {"storageClassName": "stocked", "capacity": {"storage": "5Gi"}, "accessModes": ["ReadWriteOnce"]}
    spec["csi"] = {"driver": DRIVER, "volumeHandle": "precious"}
    with (
        storage_class(cluster, "absent", "absent.example"),
        storage_class(cluster, "stocked"),
        existing(cluster, "v1", "PersistentVolume", "precious", spec=spec),
    ):
        report = check(cluster, "--timeout=3", "--only=volume", "--storage-class=absent", "--storage-class=stocked")
        assert "claimRef" not in cluster.get("pv", "precious")["spec"]
    assert not_ok(report) == {"volume/absent": "failed", "volume/stocked": "skipped"}
    assert only_failure(report, "volume/absent")["hop"] == "claim -> provisioner absent.example"


def test_data_that_changes_between_the_pods(cluster):
    run = start_check(cluster.kubeconfig, "--only=volume", "-n", "default")
    writer = cluster.wait_for("the writer", lambda: cluster.get("pods", "-n", "default")["items"][0])
    run.send_signal(signal.SIGSTOP)
    try:
        cluster.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=60s", f"pod/{writer['metadata']['name']}")
        writer["spec"]["containers"][0]["command"][-1] = 'echo x | dd of="/data/$TOKEN" seek=100 conv=notrunc'
        with existing(cluster, "v1", "Pod", "rot", spec=writer["spec"]):
            cluster.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=60s", "pod/rot")
    finally:
        run.send_signal(signal.SIGCONT)
    failure = only_failure(report_of(run), "volume/local")
    assert "reading the volume" in failure["hop"]
    assert "differ" in failure["observed"]


def test_an_image_that_cannot_be_pulled(cluster):
    report = check(cluster, "--only=dns", "--max-nodes=2", "--image=127.0.0.1:1/busybox:1")
    assert not_ok(report) == {"nodes": "failed", "dns": "skipped"}
    assert ["--image" in failure["cause"] for failure in report["nodes"]["failures"]] == [True, True]


@pytest.mark.parametrize(("number", "awaited"), [(signal.SIGINT, "pv"), (signal.SIGTERM, "pvc")])
def test_an_interrupted_run_cleans_up(cluster, number, awaited):
    with storage_class(cluster, "kept", reclaimPolicy="Retain"):
        run = start_check(cluster.kubeconfig, "--storage-class=kept")
        cluster.wait_for(awaited, lambda: cluster.get(awaited, "-A")["items"])
        run.send_signal(number)
        errors = run.communicate(timeout=120)[1]
    assert run.returncode == 130, errors
    assert "Traceback" not in errors


def test_the_next_run_removes_what_a_killed_one_left_and_nothing_else(cluster):
    with storage_class(cluster, "kept", reclaimPolicy="Retain"), existing(cluster, "v1", "Namespace", "moorings-check-mine"):
        began = time.monotonic()
        run = start_check(cluster.kubeconfig, "--storage-class=kept")
        cluster.wait_for("a volume", lambda: cluster.get("pv")["items"])
        run.kill()
        run.communicate()
        age = time.monotonic() - began
        assert "leftovers" not in check(cluster, "--only=dns", "--max-nodes=1")
        lifetime = int(cluster.get("namespaces", "-l", RUN)["items"][0]["metadata"]["annotations"][LIFETIME])
        cluster.wait_for("the end of its lifetime", lambda: time.monotonic() > began + age + lifetime + 1, 120)
        assert check(cluster, "--only=dns", "--max-nodes=1")["leftovers"]["result"] == "ok"
        assert cluster.get("namespace", "moorings-check-mine")["status"]["phase"] == "Active"
