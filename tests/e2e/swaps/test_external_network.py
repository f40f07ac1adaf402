"""A foreign CNI plugin as the network: from the start, by swaps in both directions, and chained after ours."""

import json
import os
import signal
from pathlib import Path

import pytest

from moorings_labs.lab import find_lab
from moorings_labs.node.node_processes import program_of
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.check.running import check, not_ok
from tests.e2e.lab.load_parts import TCP_SECONDS

from . import reference_cni
from .freezing import frozen
from .reference_cni import nodes_of

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]
CLUSTER = """
apiVersion: moorings/v1
kind: Cluster
network: {backend: %s, podCIDRs: [10.203.0.0/16]}
lab: {profile: default, nodes: [{count: %d}]}
"""
WORKLOAD = """
apiVersion: apps/v1
kind: KIND
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: "moorings.dev/busybox:1", command: [httpd, -f, -h, /etc]}]
"""
OWN_MTU = "1450"
FOREIGN_MTU = "1400"
NETWORK_ONLY = ("--skip=volume", "--skip=loadbalancer", "--skip=ingress")


@pytest.fixture
def cluster(request):
    def machine_files():
        return [path for parent in ("/etc", "/opt") for pattern in ("cni", "cni/**/*") for path in Path(parent).glob(pattern)]

    before = machine_files()
    with temporary_lab(CLUSTER % request.param, request) as lab:
        yield lab
    assert machine_files() == before


def start_swap(cluster, name, **spec):
    swap = {"apiVersion": "moorings.dev/v1alpha1", "kind": "BackendSwap", "metadata": {"name": name}, "spec": {"port": "network", **spec}}
    cluster.apply(json.dumps(swap))


def until(cluster, name, *, phase="", waiting_for=None):
    def look():
        status = cluster.get("backendswaps", name)["status"]
        return status if "completionTime" in status or (waiting_for and waiting_for in status["waitingFor"]) else None

    status = cluster.wait_for(f"swap {name}", look, 400)
    assert status["phase"] == phase if phase else "completionTime" not in status, json.dumps(status)
    return status


def deploy(cluster, kind, name):
    cluster.apply(WORKLOAD.replace("KIND", kind).replace("NAME", name))
    cluster.kubectl("rollout", "status", kind, name)


def daemons(cluster):
    return sorted(cluster.get("pods", "-l", "app=daemon")["items"], key=lambda pod: pod["spec"]["nodeName"])


def assert_daemons_connected(cluster, *mtus):
    """The MTU tells which plugin has wired a pod."""

    def look():
        pods = daemons(cluster)
        script = "".join(f"timeout 3 wget -qO /dev/null {pod['status']['podIP']}/hosts; " for pod in pods) + "cat /sys/class/net/eth0/mtu"
        return tuple(cluster.exec(pod["metadata"]["name"], "sh", "-ec", script).stdout.strip() for pod in pods)

    assert cluster.wait_for("daemons that reach each other", look, 60) == mtus


def cordoned(cluster):
    return [name for name, node in nodes_of(cluster).items() if node["spec"].get("unschedulable")]


def kill(cluster, node, program):
    pid = program_of(find_lab(cluster.name).layout, node, program)
    assert pid
    os.kill(pid, signal.SIGKILL)


def reboot(cluster, node):
    cluster.moorings("node", "poweroff", node)
    cluster.moorings("node", "start", node)


def assert_nothing_of_ours(cluster):
    script = "ip -N route show table all; ip -N rule; ip link; nft list tables | grep -v proxy; cd /var/lib/kubelet/cni; ls conf.d bin"
    for name in nodes_of(cluster):
        state = cluster.node(name, "sh", "-c", script)
        assert not any(word in state for word in ("moorings", "proto 77", "proto 78")), state


@pytest.mark.parametrize("cluster", [("vxlan", 3)], indirect=True)
def test_to_the_reference_plugins_and_back_with_kills(cluster):
    deploy(cluster, "DaemonSet", "daemon")
    cluster.kubectl("cordon", "node-1", "node-3")
    deploy(cluster, "Deployment", "web")
    cluster.kubectl("uncordon", "node-1")
    cluster.kubectl("create", "pdb", "web", "--selector=app=web", "--min-available=1")
    (guarded,) = cluster.get("pods", "-l", "app=web")["items"]

    start_swap(cluster, "out", backend="external")
    until(cluster, "out", waiting_for="the other CNI plugin")
    reference_cni.add_routes(cluster)
    reference_cni.install(cluster)
    until(cluster, "out", waiting_for="pods to leave node-2")
    kill(cluster, "server", "server")
    kill(cluster, "node-1", "agent")
    assert_daemons_connected(cluster, FOREIGN_MTU, OWN_MTU, OWN_MTU)
    assert "deletionTimestamp" not in cluster.get("pod", guarded["metadata"]["name"])["metadata"]
    with frozen(cluster, "node-3", "agent"):  # holds the swap in the stage that rewires node-2
        cluster.kubectl("scale", "deployment/web", "--replicas=2")
        until(cluster, "out", waiting_for="to prepare")
        kill(cluster, "node-2", "agent")
    assert "no DNS to probe" not in str(until(cluster, "out", phase="Completed")["notes"])
    assert cordoned(cluster) == ["node-3"]
    cluster.kubectl("uncordon", "node-3")
    assert_daemons_connected(cluster, *[FOREIGN_MTU] * 3)
    assert_nothing_of_ours(cluster)
    report = check(cluster)
    assert not_ok(report) == dict.fromkeys(("policy", "loadbalancer", "ingress"), "skipped"), json.dumps(report)

    cluster.moorings("swap", "network", "routed", timeout=400)
    assert not cordoned(cluster)
    reboot(cluster, "node-2")
    assert_daemons_connected(cluster, *[OWN_MTU] * 3)
    assert not not_ok(check(cluster, *NETWORK_ONLY))


@pytest.mark.parametrize("cluster", [("vxlan", 2)], indirect=True)
def test_refusals_and_rollbacks(cluster):
    deploy(cluster, "DaemonSet", "daemon")
    cluster.kubectl("run", "bare", "--image=moorings.dev/busybox:1", "--", "sleep", "1000")
    cluster.wait_ready("bare")
    assert "default/bare" in cluster.moorings("swap", "network", "external", check=False).stderr
    cluster.kubectl("delete", "pod", "bare", "--grace-period=1")

    start_swap(cluster, "no-routes", backend="external")
    until(cluster, "no-routes", waiting_for="the other CNI plugin")
    reference_cni.install(cluster)
    assert "node-2 -> node-1" in until(cluster, "no-routes", phase="RolledBack")["message"]
    assert not cordoned(cluster)
    assert_daemons_connected(cluster, OWN_MTU, OWN_MTU)

    cluster.node("node-1", "rm", "/var/lib/kubelet/cni/bin/host-local")
    start_swap(cluster, "no-ipam", backend="external", timeoutSeconds=20)
    assert "host-local" in until(cluster, "no-ipam", phase="RolledBack")["message"]

    cluster.kubectl("cordon", "node-2")
    deploy(cluster, "Deployment", "web")
    cluster.kubectl("uncordon", "node-2")
    cluster.kubectl("create", "pdb", "web", "--selector=app=web", "--min-available=1")
    assert "node-1 can't be drained: default/web" in cluster.moorings("swap", "network", "external", "--drain=2", check=False).stderr
    assert not cordoned(cluster)
    assert not cluster.get("pods", "-n", "kube-system")["items"]
    assert not not_ok(check(cluster, *NETWORK_ONLY))


@pytest.mark.parametrize("cluster", [("none", 2)], indirect=True)
def test_a_cluster_that_starts_without_a_network_and_a_node_that_misses_the_swap(cluster):
    assert cluster.kubectl("get", "nodes").stdout.count("NotReady") == 2
    reference_cni.install(cluster)
    reference_cni.add_routes(cluster)
    cluster.kubectl("wait", "nodes", "--all", "--for=condition=Ready", "--timeout=60s")
    cluster.wait_for("no taints", lambda: not any(node["spec"].get("taints") for node in nodes_of(cluster).values()))
    assert_nothing_of_ours(cluster)
    assert not not_ok(check(cluster, *NETWORK_ONLY, "--skip=policy"))

    deploy(cluster, "DaemonSet", "daemon")
    cluster.moorings("node", "poweroff", "node-2")
    cluster.wait_for("a node that is not Ready", lambda: "NotReady" in cluster.kubectl("get", "nodes").stdout, 90)
    cluster.moorings("swap", "network", "vxlan", timeout=400)
    cluster.moorings("node", "start", "node-2")
    assert_daemons_connected(cluster, OWN_MTU, OWN_MTU)


@pytest.mark.parametrize("cluster", [("external", 2)], indirect=True)
def test_a_cluster_without_a_plugin_gets_ours_and_then_a_chain(cluster):
    def backlog():
        return cluster.exec(daemons(cluster)[0]["metadata"]["name"], "cat", "/proc/sys/net/core/somaxconn").stdout.strip()

    cluster.moorings("swap", "network", "vxlan", timeout=400)
    swap = ("swap", "network", "vxlan", "-p", "chained=[{type: tuning, sysctl: {net.core.somaxconn: '517'}}]")
    assert "install tuning" in cluster.moorings(*swap, check=False).stderr
    reference_cni.install(cluster, configured=False)
    cluster.moorings(*swap)
    start_swap(cluster, "broken", parameters={"chained": [{"type": "tuning", "sysctl": {"net.absent": "1"}}]}, timeoutSeconds=20)
    assert "net/absent" in until(cluster, "broken", phase="RolledBack")["message"]
    deploy(cluster, "DaemonSet", "daemon")
    assert backlog() == "517"
    reboot(cluster, "node-1")
    assert cluster.wait_for("the pod after the reboot", backlog, 60) == "517"


@pytest.mark.parametrize("cluster", [("vxlan", 2)], indirect=True)
def test_a_service_with_a_budget_loses_no_request_in_either_direction(cluster):
    workload = WORKLOAD.replace("KIND", "Deployment").replace("NAME", "web").replace("Seconds: 1", "Seconds: 5")
    cluster.apply(workload.replace("command:", "readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1, timeoutSeconds: 5}, command:"))
    cluster.kubectl("scale", "deployment/web", "--replicas=2")
    cluster.kubectl("rollout", "status", "deployment/web")
    cluster.kubectl("create", "pdb", "web", "--selector=app=web", "--min-available=1")
    cluster.kubectl("expose", "deployment/web", "--port=80")
    url = f"http://{cluster.get('service', 'web')['spec']['clusterIP']}:80/hosts"
    with (
        cluster.load(url, "node-1", rate=25, timeout=TCP_SECONDS) as first,
        cluster.load(url, "node-2", rate=25, timeout=TCP_SECONDS) as second,
    ):
        start_swap(cluster, "out", backend="external")
        until(cluster, "out", waiting_for="the other CNI plugin")
        reference_cni.add_routes(cluster)
        reference_cni.install(cluster)
        until(cluster, "out", phase="Completed")
        cluster.moorings("swap", "network", "vxlan", timeout=400)
    for load in (first, second):
        assert load.failures == []
        assert load.answered == load.sent > 100


@pytest.mark.parametrize("cluster", [("vxlan", 2)], indirect=True)
def test_a_bridge_without_hairpin_mode_is_rolled_back(cluster):
    start_swap(cluster, "out", backend="external")
    until(cluster, "out", waiting_for="the other CNI plugin")
    reference_cni.add_routes(cluster)
    reference_cni.install(cluster, hairpin=False)
    assert "a pod on node-1 does not reach itself" in until(cluster, "out", phase="RolledBack")["message"]
    assert "network-probe" not in cluster.kubectl("get", "pods,services", "-n", "kube-system").stdout


@pytest.mark.parametrize("cluster", [("vxlan", 2)], indirect=True)
def test_neither_a_swap_nor_its_rollback_takes_the_last_replica(cluster):
    def ready_replicas():
        return cluster.get("deployment", "web")["status"].get("readyReplicas")

    def set_settings(verb):
        cluster.kubectl(verb, "configmap", "settings")

    set_settings("create")
    apart = "{labelSelector: {matchLabels: {app: NAME}}, topologyKey: kubernetes.io/hostname}"
    affinity = f"affinity: {{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{apart}]}}}}"
    workload = WORKLOAD.replace("containers:", f"{affinity}\n      containers:").replace("KIND", "Deployment").replace("NAME", "web")
    cluster.apply(workload.replace("command:", "envFrom: [{configMapRef: {name: settings}}], command:"))
    cluster.kubectl("scale", "deployment/web", "--replicas=2")
    cluster.wait_for("two replicas", lambda: ready_replicas() == 2)
    set_settings("delete")
    start_swap(cluster, "first", backend="external", options={"drainSeconds": 10})
    until(cluster, "first", waiting_for="the other CNI plugin")
    reference_cni.add_routes(cluster)
    reference_cni.install(cluster)
    message = until(cluster, "first", phase="RolledBack")["message"]
    assert "the drain of node-1" in message and "default/web" in message
    assert ready_replicas() == 1

    set_settings("create")
    cluster.wait_for("two replicas", lambda: ready_replicas() == 2, 60)
    start_swap(cluster, "second", backend="external", options={"drainSeconds": 15})
    until(cluster, "second", waiting_for="pods to leave node-2")
    set_settings("delete")
    until(cluster, "second", waiting_for="another Ready replica beside default/web")
    assert ready_replicas() == 1
    set_settings("create")
    until(cluster, "second", phase="RolledBack")
