"""The methods of a lab that apply, read, await and delete objects, and enter nodes."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from moorings_core.base import patience
from moorings_labs.cluster import Cluster, CommandFailed, WaitTimeout

from .pods_support import config_map, pod

pytestmark = pytest.mark.lab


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


def test_an_object_is_created_changed_and_deleted(lab, namespace):
    for data in ({"a": "1", "b": "2"}, {"a": "changed"}):
        lab.apply(json.dumps(config_map("one", **data)), namespace)
        assert lab.get("configmap", "one", "-n", namespace)["data"] == data
    lab.delete("configmap", "one", namespace=namespace)
    assert 'configmaps "one" not found' in failure_of(lab.get, "configmap", "one", "-n", namespace)
    assert 'configmaps "one" not found' in failure_of(lab.delete, "configmap", "one", namespace=namespace)


def test_a_wait_reports_the_last_error(lab):
    with pytest.raises(WaitTimeout, match="field label not supported"):
        lab.wait_for("pods", lambda: lab.get("pods", "--field-selector=colour=red"), timeout=0.1)


def test_waiting_for_pods_and_for_their_deletion(lab, namespace):
    late = pod("late", schedulingGates=[{"name": "example.org/never"}])
    lab.apply("\n---\n".join(map(json.dumps, [pod("ready"), late])), namespace)
    for timeout in (60, 1e6, 0.01):
        lab.wait_ready("ready", namespace=namespace, timeout=timeout)
    text = failure_of(lab.wait_ready, "ready", "late", namespace=namespace, timeout=1)
    assert text.endswith("exit code 1\npod/ready condition met\nerror: timed out waiting for the condition on pods/late\n")
    assert 'pods "absent" not found' in failure_of(lab.wait_ready, "absent")
    lab.delete("pod", "ready", "late", namespace=namespace)
    assert lab.get("pods", "-n", namespace)["items"] == []


HELD = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: held, finalizers: [example.org/hold]}"


@pytest.mark.parametrize("timeout", [0, 0.5])
def test_a_deletion_times_out(lab, namespace, timeout):
    lab.apply(HELD, namespace)
    with pytest.raises(WaitTimeout, match=f"configmap held is gone: not after {timeout}s"):
        lab.delete("configmap", "held", namespace=namespace, timeout=timeout)
    release(lab, namespace)


def release(lab, namespace):
    lab.kubectl("patch", "configmap", "held", "-n", namespace, "-p", '{"metadata": {"finalizers": null}}')


def test_a_deletion_whose_timeout_has_stretched_does_not_await_a_successor(lab, namespace, monkeypatch):
    lab.apply(HELD, namespace)
    lab.apply(json.dumps(config_map("replaced")), namespace)
    monkeypatch.setattr(patience.Deadline, "has_passed", False)
    with ThreadPoolExecutor() as pool:
        deletion = pool.submit(lab.delete, "configmap", "replaced", "held", namespace=namespace, timeout=0.1)
        try:
            lab.wait_for("the deletion", lambda: lab.get("configmap", "held", "-n", namespace)["metadata"]["deletionTimestamp"])
            lab.apply(json.dumps(config_map("replaced")), namespace)
            with pytest.raises(TimeoutError):
                deletion.result(2)
        finally:
            release(lab, namespace)
        deletion.result()
    assert "not found" in failure_of(lab.get, "configmap", "held", "-n", namespace)


def test_a_command_in_a_node_runs_as_under_moorings_exec(lab):
    script = "hostname; pwd; readlink /proc/self/ns/mnt /proc/self/ns/net /proc/self/ns/pid; echo $PATH; echo refused >&2; exit 7"
    with no_programs():
        assert lab.node("node-2", "hostname") == "node-2\n"
        text = failure_of(lab.node, "node-2", "sh", "-c", script)
    assert text == failure_of(lab.moorings, "exec", "node-2", "--", "sh", "-c", script)
    assert "has no node 'absent'" in failure_of(lab.node, "absent", "true")
