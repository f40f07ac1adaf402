"""Container metrics, counted from pod statuses."""

import itertools

from moorings_core.kubernetes.kubelet.pod_metrics import PodMetrics


def running(run):
    return {"containerID": run, "state": {"running": {}}, "lastState": {}}


def ended(run, code, field="state"):
    end = {"terminated": {"containerID": run, "exitCode": code, "reason": "Error"}}
    return {"containerID": run, "state": {"waiting": {}}, "lastState": {}} | {field: end}


def test_each_run_is_counted_once_however_often_its_status_is_made():
    steps = [[], [running("a")], [running("a")], [ended("a", 139)], [ended("a", 139, "lastState")], [running("b")], [ended("b", 0)]]
    pods = [{"status": {"phase": "Running", "containerStatuses": [running("b")]}}, {"status": {"phase": "Pending"}}, {}]
    measures = PodMetrics(lambda: pods, "n1")
    for before, after in itertools.pairwise(steps):
        measures.count({"containerStatuses": before}, {"containerStatuses": after})
    found = {(m.name, *(value for _, value in m.labels)): m.value for m in measures.values() if m.value}
    assert found == {
        ("kubelet_node_name", "n1"): 1,
        ("kubelet_running_pods",): 1,
        ("kubelet_running_containers", "running"): 1,
        ("kubelet_started_containers", "container"): 2,
        ("kubelet_terminated_containers", "container", "139", "Error"): 1,
        ("kubelet_terminated_containers", "container", "0", "Error"): 1,
    }
