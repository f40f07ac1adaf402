"""Pod admission on the node, for pods that bypassed the scheduler."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.kubelet.pod_admission import is_choosy, refusal
from moorings_core.kubernetes.kubelet.resource_admission import insufficient_resource

from .builders import container, pod

ROOM = {"cpu": "350m", "memory": "1Gi", "ephemeral-storage": "1Gi", "pods": "2"}
NODE = {"metadata": {"name": "n", "labels": {"disk": "ssd"}}}


def asking(**requests):
    return pod(container(resources={"requests": requests}))


def serving(port, **more):
    return pod(container(ports=[{"containerPort": 80, "hostPort": port, **more}]))


def wanting(value):
    terms = [{"matchExpressions": [{"key": "disk", "operator": "In", "values": [value]}]}]
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}


def test_an_insufficient_resource_reports_requested_used_and_capacity():
    found = insufficient_resource(asking(cpu="300m"), [asking(cpu="100m")], ROOM)
    assert str(found) == "Node didn't have enough resource: cpu, requested: 300, used: 100, capacity: 350"


def test_a_node_without_huge_pages_takes_no_pod_that_asks_for_some():
    reason, _ = refusal(asking(**{"hugepages-2Mi": "2Mi"}), [], ROOM, None)
    assert reason == "OutOfhugepages-2Mi"


@given(st.integers(1, 50), st.integers(0, 50), st.integers(0, 100))
def test_there_is_room_exactly_when_the_sum_fits(wanted, used, room):
    found = insufficient_resource(asking(memory=str(wanted)), [asking(memory=str(used))], {"cpu": "1", "memory": str(room)})
    assert (found is None) == (wanted + used <= room)


@pytest.mark.parametrize(
    ("given_", "others", "reason"),
    [
        (asking(cpu="300m"), [], None),
        (asking(cpu="300m"), [asking(cpu="100m")], "OutOfcpu"),
        (asking(memory="2Gi"), [], "OutOfmemory"),
        (asking(**{"ephemeral-storage": "2Gi"}), [], "OutOfephemeral-storage"),
        (asking(**{"example.com/gpu": "1"}), [], None),
        (asking(), [asking()], None),
        (asking(), [asking(), asking()], "OutOfpods"),
        (serving(80), [serving(81)], None),
        (serving(80), [serving(80, protocol="UDP")], None),
        (serving(80), [serving(80, hostIP="127.0.0.1")], "NodePorts"),
        (serving(80, hostIP="127.0.0.2"), [serving(80, hostIP="127.0.0.1")], None),
        (pod(nodeSelector={"disk": "ssd"}), [], None),
        (pod(nodeSelector={"disk": "hdd"}), [], "NodeAffinity"),
        (pod(affinity=wanting("ssd")), [], None),
        (pod(affinity=wanting("hdd")), [], "NodeAffinity"),
    ],
)
def test_a_pod_is_taken_where_it_fits(given_, others, reason):
    found = refusal(given_, others, ROOM, NODE if is_choosy(given_) else None)
    assert (found and found[0]) == reason
