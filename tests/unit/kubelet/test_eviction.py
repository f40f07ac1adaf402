"""Node-pressure eviction: thresholds, conditions, the order of pods, admission."""

import pytest

from moorings_core.kubernetes.kubelet.eviction import ranking
from moorings_core.kubernetes.kubelet.eviction.thresholds import Observation, Pressure, configured
from moorings_core.kubernetes.kubelet.node_status import NodeFacts
from moorings_core.ports.cluster import KubeletConfig
from moorings_testing import builders

MI = 1 << 20


def pod(name, priority=0, memory=None, **spec):
    return builders.pod(name, "", metadata={"uid": name}, requests={"memory": memory} if memory else None, priority=priority, **spec)


def order(pods, resource, usage):
    return [each["metadata"]["name"] for each in ranking.ranked(pods, resource, usage)]


def test_pods_beyond_their_requests_go_first_then_low_priority_then_the_largest_excess():
    pods = [
        pod("within", -5, "100Mi"),
        pod("important", 10),
        pod("large-request", 0, "490Mi"),
        pod("small-request", 0, "10Mi"),
        pod("critical", 2_000_000_000),
        pod("unknown", 99),
    ]
    usage = {"within": 100 * MI, "important": 900 * MI, "large-request": 500 * MI, "small-request": 50 * MI, "critical": 999 * MI}
    assert order(pods, "memory", usage) == ["unknown", "small-request", "large-request", "important", "within"]


@pytest.mark.parametrize("resource", ["pids", "inodes"])
def test_what_is_not_requested_goes_by_priority_and_then_by_usage(resource):
    pods = [pod("important", 1), pod("few"), pod("many")]
    assert order(pods, resource, {"important": 999, "few": 1, "many": 2}) == ["many", "few", "important"]


def test_a_soft_threshold_sets_its_condition_at_once_and_evicts_after_its_grace_period():
    config = KubeletConfig(eviction_soft={"memory.available": "50%"}, eviction_soft_grace_period={"memory.available": 60})
    known, low, enough = configured(config), {"memory.available": Observation(400 * MI, 1000 * MI)}, Observation(500 * MI, 1000 * MI)
    pressure = Pressure().after(known, low, 0).after(known, low, 59)
    assert (pressure.conditions(59, 0), pressure.due(59), pressure.due(60).value) == (["MemoryPressure"], None, "50%")
    relieved = pressure.after(known, {"memory.available": enough}, 60)
    assert (relieved.conditions(358, 300), relieved.conditions(359, 300)) == (["MemoryPressure"], [])
    assert relieved.after(known, low, 61).due(120) is None, "the grace period begins again"


def test_a_threshold_stays_met_until_the_minimum_reclaim_is_free():
    known = configured(KubeletConfig(eviction_minimum_reclaim={"nodefs.available": "5%"}))
    pressure, met = Pressure(), []
    for available in (12, 9, 14, 15, 12):
        pressure = pressure.after(known, {"nodefs.available": Observation(available, 100)}, 0)
        met.append(pressure.due(0) is not None)
    assert met == [False, True, True, False, False]


def test_memory_is_reclaimed_before_disk_and_0_or_100_percent_is_off():
    known = configured(KubeletConfig(eviction_hard={"nodefs.available": "1Gi", "memory.available": "1Gi", "pid.available": "100%"}))
    nothing = dict.fromkeys(("nodefs.available", "memory.available", "pid.available"), Observation(0, 9))
    pressure = Pressure().after(known, nothing, 0)
    assert (pressure.due(0).signal, pressure.conditions(0, 0)) == ("memory.available", ["DiskPressure", "MemoryPressure"])


@pytest.mark.parametrize(
    ("given", "conditions", "admitted"),
    [
        (pod("p"), [], True),
        (pod("p"), ["MemoryPressure"], False),
        (pod("p", memory="1Mi"), ["MemoryPressure"], True),
        (pod("p", tolerations=[{"key": "node.kubernetes.io/memory-pressure", "operator": "Exists"}]), ["MemoryPressure"], True),
        (pod("p", memory="1Mi", tolerations=[{"operator": "Exists"}]), ["DiskPressure"], False),
        (pod("p", 2_000_000_000), ["DiskPressure", "PIDPressure"], True),
    ],
)
def test_admission_under_pressure(given, conditions, admitted):
    assert ranking.refusal(given, conditions) == (None if admitted else ("Evicted", f"The node had condition: [{conditions[0]}]. "))


def test_hard_thresholds_are_not_allocatable(tmp_path):
    assert NodeFacts("n", (), {}, tmp_path, memory=1024 * MI).allocatable()["memory"] == f"{924 * 1024}Ki"
    without = NodeFacts("n", (), {}, tmp_path, kubelet=KubeletConfig(eviction_hard={}))
    assert without.allocatable() == without.capacity()
