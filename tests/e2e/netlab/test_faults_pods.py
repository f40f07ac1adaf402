"""Faults reach the pods that they name, and no others."""

import time

import pytest

from moorings_labs.faults import processes
from moorings_labs.host import cgroups
from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab

from .fault_probes import arrivals, is_cut, reaches

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
CLUSTER = """
network: {podCIDRs: [10.77.0.0/16]}
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2, memory: 1Gi}]}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {name: %s, labels: {example.com/app: %s}}
spec:
  nodeName: %s
  terminationGracePeriodSeconds: 0
  restartPolicy: Never
  containers:
  - name: main
    image: moorings.dev/busybox:1
    resources: {limits: {memory: 300Mi, cpu: 500m}}
    command: [sh, -c, "httpd -p 80 -h /etc; nc -l -p 81; exec dd if=/dev/zero of=/dev/null bs=200M count=1"]
"""
"""It allocates 200 MiB after a connection to port 81. As a Guaranteed pod it is the OOM killer's last choice"""
DB = "example.com/app=db"
LONG, BRIEF = 20, 2
"""Seconds: for an answer that has to come, and for one that may not"""


def start(lab, name, app, node):
    lab.apply(POD % (name, app, node))
    lab.wait_ready(name)


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as cluster:
        for pod in (("db", "db", "node-1"), ("web", "web", "node-2"), ("other", "other", "node-1")):
            start(cluster, *pod)
        cluster.kubectl("expose", "pod", "db", "--port=80")
        cluster.wait_for("the Service answers", lambda: all(fetches(cluster, pod, BRIEF) for pod in ("web", "other")))
        yield cluster


def fetches(lab, pod, seconds=LONG):
    return lab.exec(pod, "timeout", str(seconds), "wget", "-qO-", "http://db/hostname", check=False).returncode == 0


def end_of(lab, pod):
    return lab.wait_for("the container ends", lambda: lab.get("pod", pod)["status"]["containerStatuses"][0]["state"]["terminated"])


def test_a_partition_between_pods_holds_through_a_service_and_for_new_pods(lab):
    with lab.fault("partition", DB, peer="pod/web") as fault:
        assert not fetches(lab, "web", BRIEF) and fetches(lab, "other")
        start(lab, "db-2", "db", "node-2")
        lab.wait_for("the new pod is cut off", lambda: is_cut(lab, "db-2", "web"))
        assert reaches(lab, "db-2", "db")
        lab.delete("pod", "db-2")
    assert reaches(lab, "web", "db") and fault.hits > 5
    assert [pod.name for pod in fault.record.pods] == ["default/db", "default/db-2"]


def test_a_bare_name_never_means_a_pod_of_another_namespace(lab):
    fault = lab.moorings("fault", "freeze", "web", "-n", "kube-public", check=False)
    command = lab.moorings("exec", "web", "-n", "kube-public", "--", "true", check=False)
    assert (fault.returncode, command.returncode) == (4, 4), fault.stderr + command.stderr
    assert lab.moorings("exec", "-n", "default", "web", "--", "hostname").stdout.strip() == "web"


def test_healing_a_target_leaves_the_faults_of_other_namespaces(lab):
    with lab.fault("partition", DB) as fault:
        refusal = lab.moorings("fault", "heal", DB, "-n", "kube-public", check=False)
        assert "in the namespace kube-public" in refusal.stderr
        assert not fetches(lab, "web", BRIEF)
        lab.moorings("fault", "heal", DB)
        assert not fault.is_active


def test_a_fault_by_selector_expires_while_the_api_is_frozen(lab):
    with lab.fault("partition", DB), lab.fault("freeze", "server", duration=3) as freeze:
        lab.wait_for("the server thaws", lambda: not freeze.is_active, 10)
        assert is_cut(lab, "other", "db")


def test_a_delay_hits_one_pod_of_a_node(lab):
    with lab.fault("delay", "pod/db", delay="400ms") as fault:
        assert arrivals(lab, "web", "other", silence=5)[0] < 0.4 <= arrivals(lab, "web", "db", silence=5)[0]
    assert arrivals(lab, "web", "db", silence=5)[0] < 0.4 and fault.hits


def test_a_frozen_pod_stays_so_when_its_node_thaws(lab):
    with lab.fault("freeze", "pod/db") as fault:
        with lab.fault("freeze", "node-1"), lab.fault("freeze", "pod/db"):
            pass
        assert not fetches(lab, "other", BRIEF)
    assert fetches(lab, "other") and fault.hits >= 3


def test_kill_ends_the_containers_of_a_pod(lab):
    start(lab, "victim", "victim", "node-2")
    with lab.fault("kill", "pod/victim") as fault:
        assert end_of(lab, "victim")["exitCode"] == 137
        assert fault.hits >= 2 and not fault.is_active


@pytest.mark.parametrize("target", ["node-2", "pod/hungry"])
def test_without_memory_the_pod_that_allocates_is_killed_and_not_the_agent(lab, target):
    def limits():
        return [cgroups.memory_limit(files.layout.cgroup, group) for group in ("node-2", "node-2/kubepods")]

    files = find_lab(lab.name)
    start(lab, "hungry", "hungry", "node-2")
    agent = processes.process_of(files, "node-2", "agent")
    before = limits()
    with lab.fault("memory", target) as fault:
        lab.exec("other", "nc", lab.pod_ip("hungry"), "81", check=False)
        assert end_of(lab, "hungry")["exitCode"] == 137
    lab.delete("pod", "hungry")
    assert fault.hits and limits() == before
    assert processes.process_of(files, "node-2", "agent") == agent and fetches(lab, "web")


def test_commands_on_a_node_have_the_clock_of_its_newest_fault(lab):
    def hours_ahead():
        return round((int(lab.node("node-2", "date", "+%s")) - time.time()) / 3600)

    with lab.fault("clock", "node-2", seconds=3600) as fault:
        with lab.fault("clock", "node-2", seconds=7200):
            assert hours_ahead() == 2
        assert hours_ahead() == 1
    assert hours_ahead() == 0 and fault.hits == 1


def test_a_kill_with_a_duration_is_repeated(lab):
    with lab.fault("kill", "node-1", program="agent", duration="1m") as fault:
        lab.wait_for("the next agent is killed, too", lambda: fault.hits >= 2)
