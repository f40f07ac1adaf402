"""Whom the kernel kills first when the node's memory ends. Pods and scores are those of upstream's pkg/kubelet/qos/policy_test.go."""

import pytest

from moorings_core.kubernetes.kubelet.container_spec import resources

from .builders import container, pod, sidecar

NODE = 4_000_000_000


def asking(name, memory, make=container):
    return make(name, resources={"requests": {"memory": str(memory)}})


def scores(found, capacity=NODE):
    spec = found["spec"]
    return [resources(found, each, capacity).oom_score_adj for each in (*spec["containers"], *spec.get("initContainers", ()))]


@pytest.mark.parametrize(("request_", "score"), [("0", 999), ("1Ki", 999), ("256Mi", 750), ("1023Mi", 3), ("2Gi", 3)])
def test_a_burstable_container_is_killed_the_sooner_the_less_it_asked_for(request_, score):
    one = container(resources={"requests": {"memory": request_}, "limits": {"memory": "4Gi"}})
    assert scores(pod(one), 1 << 30) == [score]


def test_best_effort_pods_are_killed_first_and_guaranteed_ones_last():
    limits = {"cpu": "1", "memory": "1Gi"}
    assert scores(pod(container(resources={"requests": limits, "limits": limits}))) == [-997]
    assert scores(pod(container(), resources={"requests": limits, "limits": limits})) == [-997]
    assert scores(pod()) == [1000]


@pytest.mark.parametrize(
    ("name", "priority", "score"), [("system-node-critical", 2000001000, -997), ("system-cluster-critical", 2 * 10**9, 1000)]
)
def test_what_its_node_needs_is_killed_last(name, priority, score):
    assert scores(pod(priorityClassName=name, priority=priority)) == [score]


@pytest.mark.parametrize(("memory", "score"), [(400_000_000, 875), (1_000_000_000, 875), (4_000_000_000, 500)])
def test_a_sidecar_is_killed_no_sooner_than_the_containers_that_it_is_there_for(memory, score):
    found = pod(asking("main", 10**9), initContainers=[asking("init", 400_000_000), asking("beside", memory, sidecar)])
    assert scores(found, 2 * NODE) == [875, 950, score]


@pytest.mark.parametrize(
    ("main", "beside", "expected"),
    [(("0", "0"), (), [750, 750]), (("1G", "0"), (), [625, 875]), (("1G", "500M"), ("200M",), [725, 850, 850])],
)
def test_containers_share_what_their_pod_asks_for_beyond_them(main, beside, expected):
    regular = [asking(f"c{n}", memory) for n, memory in enumerate(main)]
    beside = [asking("beside", memory, sidecar) for memory in beside]
    assert scores(pod(*regular, initContainers=beside, resources={"requests": {"memory": "2G"}})) == expected
