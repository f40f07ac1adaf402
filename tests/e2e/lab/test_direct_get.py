"""The methods of a lab that do without kubectl and `moorings exec` give the results of those programs."""

import json
from contextlib import contextmanager

import pytest

from moorings_labs.cluster import Cluster, CommandFailed, WaitTimeout

from .pods_support import config_map, pod

pytestmark = pytest.mark.lab
MANIFESTS = """
# only a comment
---
apiVersion: v1
kind: ConfigMap
metadata: {name: one, labels: {app: a}, annotations: {note: "<a> & ü\\u2028"}}
data: {z: 10.0.0.1, a: 100m, "y": "no"}
---
{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "one"}, "spec": {"podSelector": {}}}
---
apiVersion: v1
kind: Secret
metadata: {name: one}
immutable: false
stringData:
  text: |
    no line end follows"""


class WithPrograms(Cluster):
    def kubectl_command(self):
        return super().kubectl_command()


@pytest.fixture
def programs(lab):
    return WithPrograms(lab.name)


@contextmanager
def no_programs():
    with pytest.MonkeyPatch.context() as patch:
        for program in ("kubectl", "moorings"):
            patch.setattr(Cluster, program, lambda *words, **_: pytest.fail(f"a program was started: {words}"))
        yield


def failure_of(call, *arguments, **options):
    with pytest.raises(CommandFailed) as failure:
        call(*arguments, **options)
    return str(failure.value)


def test_get_returns_what_kubectl_prints(lab, programs, namespace):
    lab.apply(MANIFESTS, namespace)
    questions = [
        ("configmap", "one", "-n", namespace),
        ("configmaps", "-l", "app in (a, b)", "-n", namespace),
        ("secrets", "-A", "--field-selector", f"metadata.namespace={namespace}"),
        ("pvc", "-n", namespace),
        ("service", "kubernetes"),
        ("storageclasses",),
    ]
    with no_programs():
        answers = [lab.get(*words) for words in questions]
    assert json.dumps(answers) == json.dumps([programs.get(*words) for words in questions])


@pytest.mark.parametrize("words", ["pod absent", "deployment absent -n kube-system", "pod absent -n absent", "pv absent -n absent"])
def test_get_reports_a_missing_object_as_kubectl_does(lab, programs, words):
    with no_programs():
        text = failure_of(lab.get, *words.split())
    assert text == failure_of(programs.get, *words.split())


def test_other_errors_and_flags_are_left_to_kubectl(lab):
    with pytest.raises(WaitTimeout, match="field label not supported"):
        lab.wait_for("pods", lambda: lab.get("pods", "--field-selector=colour=red"), timeout=0.1)
    assert lab.get("node", "node-1", "--show-managed-fields")["metadata"]["managedFields"]


def test_apply_creates_what_kubectl_creates(lab, programs, namespace):
    def objects():
        items = lab.get("configmap/one", "networkpolicy/one", "secret/one", "-n", namespace, "--show-managed-fields")["items"]
        for metadata in (item["metadata"] for item in items):
            del metadata["uid"], metadata["resourceVersion"], metadata["creationTimestamp"], metadata["managedFields"][0]["time"]
        return items

    programs.apply(MANIFESTS, namespace)
    expected = objects()
    with no_programs():
        for kind in ("configmap", "networkpolicy", "secret"):
            lab.delete(kind, "one", namespace=namespace)
        lab.apply(MANIFESTS, namespace)
    assert objects() == expected
    lab.apply(json.dumps(config_map("one", a="changed")), namespace)
    assert lab.get("configmap", "one", "-n", namespace)["data"] == {"a": "changed"}


def test_apply_goes_on_after_a_refused_object_and_reports_it_as_kubectl_does(lab, programs, namespace):
    text = "\n---\n".join(map(json.dumps, [config_map("first"), config_map("second") | {"colour": "red"}, config_map("third")]))
    expected = failure_of(programs.apply, text, namespace)
    lab.delete("configmap", "first", "third", namespace=namespace)
    assert failure_of(lab.apply, text, namespace) == expected


def test_waiting_for_pods_and_for_their_deletion(lab, programs, namespace):
    gated = [pod(name, schedulingGates=[{"name": "example.org/never"}]) for name in ("late", "later")]
    with no_programs():
        lab.apply("\n---\n".join(map(json.dumps, [pod("ready"), *gated])), namespace)
        lab.wait_ready("ready", namespace=namespace)
        texts = [failure_of(lab.wait_ready, *names, namespace=namespace, timeout=1) for names in (("ready", "late"), ("late", "later"))]
    assert texts[0].endswith("exit code 1\npod/ready condition met\nerror: timed out waiting for the condition on pods/late\n")
    assert texts[1].endswith("timed out waiting for the condition on pods/late\ntimed out waiting for the condition on pods/later\n")
    assert failure_of(lab.wait_ready, "absent") == failure_of(programs.wait_ready, "absent")
    with no_programs():
        lab.delete("pod", "ready", "late", "later", namespace=namespace)
        assert lab.get("pods", "-n", namespace)["items"] == []
    assert 'pods "ready" not found' in failure_of(lab.delete, "pod", "ready", namespace=namespace)


def test_a_command_in_a_node_runs_as_under_moorings_exec(lab, programs):
    script = "hostname; pwd; readlink /proc/self/ns/mnt /proc/self/ns/net /proc/self/ns/pid; echo $PATH; echo refused >&2; exit 7"
    with no_programs():
        assert lab.node("node-2", "hostname") == "node-2\n"
        text = failure_of(lab.node, "node-2", "sh", "-c", script)
    assert text == failure_of(programs.node, "node-2", "sh", "-c", script)
    assert "has no node 'absent'" in failure_of(lab.node, "absent", "true")
