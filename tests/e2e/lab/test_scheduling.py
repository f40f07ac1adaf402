"""Where pods land in a real cluster, and what `kubectl describe` says of those that land nowhere."""

from __future__ import annotations

import pytest
import yaml

from moorings_core.base.values.quantity import to_int
from tests.support.pods import lab_pod

pytestmark = pytest.mark.lab
LABEL = "test.moorings.dev/disk"


def text(*objects):
    return yaml.safe_dump_all(objects)


def deployment(replicas):
    template = lab_pod("unused", labels={"app": "web"})
    body = {"metadata": {"labels": {"app": "web"}}, "spec": template["spec"]}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": body}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}


def node_of(lab, namespace, name):
    return lab.wait_for(f"{name} on a node", lambda: lab.get("pod", name, "-n", namespace)["spec"].get("nodeName"))


def failure(lab, namespace, name):
    """The text of the last FailedScheduling event, as `kubectl get events` has it."""

    def look():
        fields = f"involvedObject.name={name},reason=FailedScheduling"
        items = lab.get("events", "-n", namespace, "--field-selector", fields)["items"]
        return items[-1]["message"] if items else ""

    return lab.wait_for(f"why {name} has no node", look)


@pytest.fixture(scope="module")
def nodes(lab):
    """The nodes by name; what a test changes on them it takes back."""
    return sorted(n["metadata"]["name"] for n in lab.get("nodes")["items"])


@pytest.fixture
def marked(lab, nodes):
    """The first node, with a label of this test's own."""
    lab.kubectl("label", "node", nodes[0], f"{LABEL}=fast")
    yield nodes[0]
    lab.kubectl("label", "node", nodes[0], f"{LABEL}-")


@pytest.fixture
def tainted(lab, nodes):
    """The second node, with a taint that only this test's pods tolerate."""
    lab.kubectl("taint", "node", nodes[1], "test.moorings.dev/only=mine:NoSchedule")
    yield nodes[1]
    lab.kubectl("taint", "node", nodes[1], "test.moorings.dev/only-")


def test_impossible_wishes_are_explained_in_upstream_s_words(lab, namespace, nodes):
    impossible = [
        lab_pod("cpu", requests={"cpu": "1000"}),
        lab_pod("both", requests={"cpu": "1000", "memory": "100Ti"}),
        lab_pod("device", requests={"example.com/gpu": "1"}),
        lab_pod("label", nodeSelector={"no.such/label": "x"}),
        lab_pod("claim", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "absent"}}]),
        lab_pod("polite", requests={"cpu": "1000"}, preemptionPolicy="Never"),
    ]
    impossible[2]["spec"]["containers"][0]["resources"] = {"limits": {"example.com/gpu": "1"}}
    lab.apply(text(*impossible[:5]), namespace)
    count = len(nodes)
    tail = f" preemption: 0/{count} nodes are available: {count} Preemption is not helpful for scheduling."
    head = f"0/{count} nodes are available:"
    expected = {
        "cpu": f"{head} {count} Insufficient cpu.{tail}",
        "both": f"{head} {count} Insufficient cpu, {count} Insufficient memory.{tail}",
        "device": f"{head} {count} Insufficient example.com/gpu.{tail}",
        "label": f"{head} {count} node(s) didn't match Pod's node affinity/selector.{tail}",
        "claim": f'{head} persistentvolumeclaim "absent" not found.{tail}',
    }
    assert {name: failure(lab, namespace, name) for name in expected} == expected
    described = lab.kubectl("describe", "pod", "cpu", "-n", namespace).stdout
    assert "FailedScheduling" in described
    assert "Insufficient cpu" in described
    condition = lab.wait_for("its condition", lambda: lab.get("pod", "cpu", "-n", namespace)["status"]["conditions"][0])
    assert (condition["type"], condition["status"], condition["reason"]) == ("PodScheduled", "False", "Unschedulable")
    assert condition["message"] == expected["cpu"]
    assert lab.get("pod", "cpu", "-n", namespace)["status"]["phase"] == "Pending"


def test_selectors_affinity_and_taints_decide_the_node(lab, namespace, nodes, marked, tainted):
    def affinity(kind, operator, *values):
        expression = {"key": LABEL, "operator": operator} | ({"values": list(values)} if values else {})
        term = {"matchExpressions": [expression]}
        if kind == "required":
            return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
        return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": term}]}}

    tolerations = [{"key": "test.moorings.dev/only", "operator": "Equal", "value": "mine", "effect": "NoSchedule"}]
    name = {"kubernetes.io/hostname": tainted}
    wanted = [
        lab_pod("selected", nodeSelector={LABEL: "fast"}),
        lab_pod("required", affinity=affinity("required", "In", "fast", "faster")),
        lab_pod("preferred", affinity=affinity("preferred", "Exists")),
        lab_pod("tolerant", nodeSelector=name, tolerations=tolerations),
        lab_pod("intolerant", nodeSelector=name),
        lab_pod("avoiding", affinity=affinity("required", "DoesNotExist")),
    ]
    lab.apply(text(*wanted), namespace)
    assert [node_of(lab, namespace, n) for n in ("selected", "required", "preferred")] == [marked] * 3
    assert node_of(lab, namespace, "tolerant") == tainted
    assert node_of(lab, namespace, "avoiding") not in (marked, tainted)
    told = failure(lab, namespace, "intolerant")
    others = len(nodes) - 1
    assert f"1 node(s) had untolerated taint(s), {others} node(s) didn't match Pod's node affinity/selector." in told


def test_a_taint_taken_away_lets_the_waiting_pod_run(lab, namespace, nodes, tainted):
    lab.apply(text(lab_pod("patient", nodeSelector={"kubernetes.io/hostname": tainted})), namespace)
    assert "untolerated taint" in failure(lab, namespace, "patient")
    lab.kubectl("taint", "node", tainted, "test.moorings.dev/only-")
    lab.wait_ready("patient", namespace=namespace)
    lab.kubectl("taint", "node", tainted, "test.moorings.dev/only=mine:NoSchedule")


def test_room_that_another_pod_holds_is_used_once_it_is_gone(lab, namespace, nodes):
    """Each of the two asks for more than half of what the node has: they can only follow each other."""
    kibibytes = to_int(lab.get("node", nodes[2])["status"]["allocatable"]["memory"]) // 1024
    place = {"nodeSelector": {"kubernetes.io/hostname": nodes[2]}}
    big = {"memory": f"{kibibytes * 6 // 10}Ki"}
    lab.apply(text(lab_pod("first", requests=big, **place)), namespace)
    lab.wait_ready("first", namespace=namespace)
    lab.apply(text(lab_pod("second", requests=big, **place)), namespace)
    told = failure(lab, namespace, "second")
    assert "1 Insufficient memory" in told
    assert "1 No preemption victims found for incoming pod" in told
    lab.kubectl("delete", "pod", "first", "-n", namespace, "--grace-period=0", "--force")
    lab.wait_ready("second", namespace=namespace)


def test_a_hard_topology_spread_constraint_is_enforced(lab, namespace, nodes):
    constraint = {
        "maxSkew": 1,
        "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "apart"}},
    }
    spread = {"labels": {"app": "apart"}, "topologySpreadConstraints": [constraint]}
    names = [f"p{i}" for i in range(len(nodes))]
    lab.apply(text(*(lab_pod(n, **spread) for n in names)), namespace)
    assert {node_of(lab, namespace, n) for n in names} == set(nodes)
    extra = lab_pod("extra", **spread, nodeSelector={"kubernetes.io/hostname": nodes[0]})
    extra["spec"]["topologySpreadConstraints"][0] = {**constraint, "nodeAffinityPolicy": "Ignore"}
    lab.apply(text(extra), namespace)
    assert node_of(lab, namespace, "extra") == nodes[0]
    lab.apply(text({**extra, "metadata": {**extra["metadata"], "name": "more"}}), namespace)
    assert "1 node(s) didn't match pod topology spread constraints" in failure(lab, namespace, "more")


def test_replicas_spread_over_nodes_by_default(lab, namespace, nodes):
    lab.apply(text(deployment(len(nodes))), namespace)
    lab.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s")
    pods = lab.get("pods", "-l", "app=web", "-n", namespace)["items"]
    assert {p["spec"]["nodeName"] for p in pods} == set(nodes)


def test_a_cordoned_node_takes_nothing_new_and_a_drained_one_is_emptied(lab, namespace, nodes):
    def homes():
        pods = lab.get("pods", "-l", "app=web", "-n", namespace)["items"]
        return [p["spec"]["nodeName"] for p in pods if "nodeName" in p["spec"] and "deletionTimestamp" not in p["metadata"]]

    lab.apply(text(deployment(len(nodes))), namespace)
    lab.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s")
    try:
        selector = "--pod-selector=app=web"
        out = lab.kubectl("drain", nodes[1], selector, "--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout=60s")
        assert "drained" in out.stdout
        assert "SchedulingDisabled" in lab.kubectl("get", "node", nodes[1]).stdout
        lab.wait_for("a pod in the place of the evicted one", lambda: len(homes()) >= len(nodes))
        lab.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s")
        running = [p for p in lab.get("pods", "-l", "app=web", "-n", namespace)["items"] if "deletionTimestamp" not in p["metadata"]]
        assert len(running) == len(nodes)
        assert nodes[1] not in {p["spec"]["nodeName"] for p in running}
        lab.apply(text(lab_pod("insists", nodeSelector={"kubernetes.io/hostname": nodes[1]})), namespace)
        assert "1 node(s) were unschedulable" in failure(lab, namespace, "insists")
    finally:
        lab.kubectl("uncordon", nodes[1])
    lab.wait_ready("insists", namespace=namespace)


def test_a_pod_with_gates_waits_for_the_last_one_to_go(lab, namespace):
    lab.apply(text(lab_pod("gated", schedulingGates=[{"name": "example.com/wait"}])), namespace)
    assert lab.kubectl("get", "pod", "gated", "-n", namespace).stdout.splitlines()[1].split()[2] == "SchedulingGated"
    lab.kubectl("patch", "pod", "gated", "-n", namespace, "--type=json", "-p", '[{"op":"remove","path":"/spec/schedulingGates"}]')
    lab.wait_ready("gated", namespace=namespace)


def test_pods_are_together_with_those_they_need_and_apart_from_their_like(lab, namespace, nodes):
    def term(app):
        return {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": app}}}

    hard = "requiredDuringSchedulingIgnoredDuringExecution"
    replicas = deployment(len(nodes))
    replicas["spec"]["template"]["spec"]["affinity"] = {"podAntiAffinity": {hard: [term("web")]}}
    lab.apply(text(lab_pod("client", affinity={"podAffinity": {hard: [term("cache")]}})), namespace)
    assert "node(s) didn't match pod affinity rules" in failure(lab, namespace, "client")
    lab.apply(text(replicas, lab_pod("cache", labels={"app": "cache"})), namespace)
    assert node_of(lab, namespace, "client") == node_of(lab, namespace, "cache")
    lab.kubectl("rollout", "status", "deployment/web", "-n", namespace, "--timeout=60s")
    assert {p["spec"]["nodeName"] for p in lab.get("pods", "-l", "app=web", "-n", namespace)["items"]} == set(nodes)
    lab.apply(text(lab_pod("extra", labels={"app": "web"})), namespace)
    assert f"{len(nodes)} node(s) didn't satisfy existing pods anti-affinity rules" in failure(lab, namespace, "extra")


def test_a_node_rejects_unscheduled_pods_that_do_not_fit(lab, namespace, nodes):
    def serving(name):
        made = lab_pod(name, nodeName=nodes[0])
        made["spec"]["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 28417}]
        return made

    lab.apply(text(serving("serves")), namespace)
    lab.wait_ready("serves", namespace=namespace)
    lab.apply(text(serving("late"), lab_pod("huge", nodeName=nodes[0], requests={"cpu": "1000"})), namespace)
    reasons = {"late": "NodePorts", "huge": "OutOfcpu"}
    for name, reason in reasons.items():
        lab.wait_for(f"{name} refused", lambda name=name: lab.get("pod", name, "-n", namespace)["status"]["phase"] == "Failed")
        assert lab.kubectl("get", "pod", name, "-n", namespace).stdout.splitlines()[1].split()[2] == reason
    assert "Pod was rejected: Predicate NodePorts failed" in lab.get("pod", "late", "-n", namespace)["status"]["message"]
    lab.kubectl("delete", "pod", *reasons, "-n", namespace, "--timeout=30s")
