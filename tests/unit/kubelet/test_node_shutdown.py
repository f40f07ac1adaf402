"""In which order, and with how much time, pods end when their node shuts down."""

from moorings_core.kubernetes.kubelet.node_shutdown import plan
from moorings_core.ports.cluster import KubeletConfig, ShutdownGroup


def groups(config, *priorities):
    found = plan([{"spec": {"priority": priority}} for priority in priorities], config)
    return [(seconds, [pod["spec"]["priority"] for pod in pods]) for seconds, pods in found]


def test_critical_pods_end_last_in_their_part_of_the_time():
    assert groups(KubeletConfig(), 2_000_001_000, 1000, -1) == [(20, [1000, -1]), (10, [2_000_001_000])]


def test_groups_by_priority_take_the_pods_from_their_priority_on_and_empty_ones_take_no_time():
    config = KubeletConfig(shutdown_grace_period_by_pod_priority=(ShutdownGroup(1000, 7), ShutdownGroup(10, 3), ShutdownGroup(100, 5)))
    assert groups(config, 1000, 99, 0, 5000) == [(3, [99, 0]), (7, [1000, 5000])]
