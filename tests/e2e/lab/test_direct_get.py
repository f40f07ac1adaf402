"""While `wait_for` polls, `lab.get` answers as kubectl does without starting it."""

import json

import pytest

from moorings_labs.cluster import Cluster, WaitTimeout

pytestmark = pytest.mark.lab


def test_polling_returns_what_kubectl_prints_without_starting_it(lab, namespace, monkeypatch):
    lab.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: one, labels: {app: a}}, data: {z: x, a: x}}", namespace)
    questions = [
        ("configmap", "one", "-n", namespace),
        ("configmaps", "-n", namespace, "-l", "app in (a, b)"),
        ("pvc", "-n", namespace),
        ("service", "kubernetes"),
    ]
    printed = [lab.get(*words) for words in questions]
    with monkeypatch.context() as patch:
        patch.setattr(Cluster, "kubectl", lambda *words, **_: pytest.fail(f"kubectl was started: {words}"))
        polled = lab.wait_for("the answers", lambda: [lab.get(*words) for words in questions])
    assert json.dumps(polled) == json.dumps(printed)


def test_errors_and_other_flags_are_left_to_kubectl(lab):
    with pytest.raises(WaitTimeout, match='pods "absent" not found'):
        lab.wait_for("a pod", lambda: lab.get("pod", "absent"), timeout=0.1)
    assert lab.wait_for("a node", lambda: lab.get("node", "node-1", "--show-managed-fields"))["metadata"]["managedFields"]
