"""Simulated nodes: their objects, addresses, leases and outages."""

from __future__ import annotations

import ipaddress
import math
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.client.resources import LEASES, NODES, PODS
from moorings_core.kubernetes.controllers.nodelifecycle import NodeLifecycleController
from moorings_core.kubernetes.simulated_nodes.addresses import NoAddress, NodeAddresses, free_ranges
from moorings_core.kubernetes.simulated_nodes.clock import unix_time
from moorings_core.kubernetes.simulated_nodes.leases import NAMESPACE, period_of
from moorings_core.kubernetes.simulated_nodes.outages import reach
from moorings_core.kubernetes.simulated_nodes.pod_status import is_true
from moorings_core.ports.cluster import Timing
from moorings_core.ports.simulation import CUT_OFF, SIMULATED, Outage
from moorings_core.ports.timestamps import unix_stamp
from moorings_testing import node, pod

from .support import config, names, only, ready, seen, simulating

BORN = 1_800_000_000


async def test_nodes_are_as_the_file_says(api):
    large = {"count": 3, "cpu": 0.5, "memory": "2Gi", "pods": 300, "resources": {"example.org/gpu": 8}, "zones": ["a", "b"]}
    async with simulating(api, large, {"name": "odd", "labels": {"disk": "ssd"}, "taints": ["odd=yes:NoExecute"]}):
        await only(api, NODES, "sim-1", "sim-2", "sim-3", "odd")
    odd, *others = (await api.client.list(NODES)).items
    wanted = {"cpu": "500m", "memory": "2Gi", "pods": "300", "ephemeral-storage": "1Ti", "example.org/gpu": "8"}
    assert others[0]["status"]["allocatable"] == wanted and is_true(odd, "Ready")
    assert [each["metadata"]["labels"]["topology.kubernetes.io/zone"] for each in others] == ["a", "b", "a"]
    assert [each["spec"]["podCIDR"] for each in others] == ["240.0.0.0/22", "240.0.4.0/22", "240.0.8.0/22"]
    assert odd["metadata"]["labels"]["disk"] == "ssd" and [each["key"] for each in odd["spec"]["taints"]][:2] == [SIMULATED, "odd"]


async def test_a_restart_follows_a_changed_file_and_leaves_what_is_not_its_own(api):
    await api.create(node("real"))
    async with simulating(api, {"name": "foreign"}, owner="another"):
        await seen(api, NODES, "foreign")
    async with simulating(api, {"count": 2, "labels": {"old": "x"}, "taints": ["old:NoSchedule"]}):
        await seen(api, NODES, "sim-2")
    before = await api.client.patch(NODES, "sim-1", "", {"metadata": {"labels": {"mine": "x"}}})
    async with simulating(api, {"count": 1, "cpu": 4, "labels": {"new": "x"}}, {"name": "added"}, {"name": "real"}, {"name": "foreign"}):
        after = await seen(api, NODES, "sim-1", lambda found: found["status"]["capacity"]["cpu"] == "4")
        await only(api, NODES, "real", "foreign", "sim-1", "added")
    assert after["metadata"]["uid"] == before["metadata"]["uid"] and "old" not in {each["key"] for each in after["spec"]["taints"]}
    assert {"mine", "new", "old"} & after["metadata"]["labels"].keys() == {"mine", "new"}
    ours, foreign, real = [await api.client.get(NODES, name) for name in ("added", "foreign", "real")]
    assert len({each["spec"]["podCIDR"] for each in (ours, foreign, after)}) == 3 and SIMULATED not in real["metadata"].get("labels", ())


@pytest.mark.slow
async def test_a_deleted_node_and_a_deleted_lease_come_back(api):
    async with simulating(api, leaseRenew="100ms"):
        before = await seen(api, NODES, "sim-1")
        await seen(api, LEASES, "sim-1", namespace=NAMESPACE)
        await api.client.delete(NODES, "sim-1")
        await api.client.delete(LEASES, "sim-1", NAMESPACE)
        after = await seen(api, NODES, "sim-1")
        owned = lambda lease: lease["metadata"]["ownerReferences"][0]["uid"] == after["metadata"]["uid"]  # noqa: E731
        await seen(api, LEASES, "sim-1", owned, NAMESPACE)
        await api.create(pod("a", node="sim-1"))
        await ready(api, "a")
    assert after["spec"]["podCIDR"] == before["spec"]["podCIDR"]


@pytest.mark.slow
async def test_leases_are_renewed_in_turn_over_their_period(api):
    changes = api.client.watch(LEASES, NAMESPACE, since=(await api.client.list(LEASES)).version)
    async with simulating(api, {"count": 20}, leaseRenew="1s"):
        leases = [(await anext(changes)).object["spec"] for _ in range(40)]
    await changes.aclose()
    holders, times = [each["holderIdentity"] for each in leases], [unix_time(each["renewTime"]) for each in leases]
    assert holders[:20] == holders[20:] and len(set(holders)) == 20 and leases[0]["leaseDurationSeconds"] == 4
    assert len(set(times)) >= 4 and times[-1] - times[0] > 1


@pytest.mark.slow
async def test_a_node_that_is_cut_off_is_lost_and_comes_back_with_its_pods(api):
    timing = Timing(lease_renew=0.1, node_grace=0.5)
    async with api.running(NodeLifecycleController(timing)), simulating(api, leaseRenew="100ms"):
        await api.create(pod("old", node="sim-1"))
        await ready(api, "old")
        await seen(api, LEASES, "sim-1", namespace=NAMESPACE)
        await api.client.patch(NODES, "sim-1", "", {"metadata": {"annotations": {CUT_OFF: "true"}}})
        await seen(api, PODS, "old", lambda found: not is_true(found, "Ready"))
        await api.create(pod("new", node="sim-1"), pod("elsewhere", node="sim-2"))
        await ready(api, "elsewhere")
        assert (await api.client.get(PODS, "new", "default"))["status"]["phase"] == "Pending"
        assert not is_true(await api.client.get(NODES, "sim-1"), "Ready")
        await api.client.patch(NODES, "sim-1", "", {"metadata": {"annotations": {CUT_OFF: None}}})
        for name, resource in (("sim-1", NODES), ("old", PODS), ("new", PODS)):
            await ready(api, name, resource)


@pytest.mark.slow
async def test_an_outage_of_the_file_ends_by_itself(api):
    await api.create(pod("a", node="sim-1"))
    async with simulating(api, outages=[{"duration": "2s"}]):
        began = (await ready(api, "a"))["status"]["startTime"]
    assert unix_time(began) - unix_time((await api.client.get(NODES, "sim-1"))["metadata"]["creationTimestamp"]) >= 2
    assert await names(api, PODS) == {"a"}


def test_an_outage_takes_its_share_of_the_matching_nodes_and_others_each_time():
    outages = [Outage({"zone": "a"}, 0.2, after=60, duration=30, every=100)]
    nodes = [{"metadata": {"name": f"n{i}", "labels": {"zone": "ab"[i % 2]}, "creationTimestamp": unix_stamp(BORN)}} for i in range(1000)]
    before, first, between, second = ({i for i, n in enumerate(nodes) if reach(n, outages, BORN + t).cut_off} for t in (59, 60, 90, 160))
    assert not before and not between and 70 < len(first) < 130 and first != second and not any(i % 2 for i in first)
    assert [reach(nodes[min(first)], outages, BORN + t).until - BORN for t in (0, 60, 90)] == [60, 90, 160]
    assert reach(nodes[1], outages, BORN).until == math.inf


@pytest.mark.parametrize(("count", "seconds"), [(3, 1), (500, 5), (5000, 10)])
def test_many_nodes_renew_more_slowly_than_the_fast_profile(count, seconds):
    assert period_of(config({"count": count})) == seconds


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, 0x1FFFF), st.integers(20, 28)), max_size=8))
def test_free_ranges_are_all_that_overlap_no_taken_one(taken):
    used = [ipaddress.ip_network((0xF0000000 + offset, length), strict=False) for offset, length in taken]
    every = ipaddress.ip_network("240.0.128.0/17").subnets(new_prefix=23)
    assert list(free_ranges(["240.0.128.0/17"], 9, map(str, used))) == [[str(n)] for n in every if not any(map(n.overlaps, used))]


def test_addresses_are_given_in_turn_until_none_is_free():
    addresses = NodeAddresses(["240.0.0.0/29"])
    of = lambda uid: addresses.of_pod(pod(metadata={"uid": uid}))[0]  # noqa: E731
    given_ = [of(uid) for uid in "abcde"]
    assert all(a < b for a, b in pairwise(given_)) and given_[-1] == "240.0.0.6" and of("a") == "240.0.0.2"
    with pytest.raises(NoAddress):
        of("f")
    addresses.release("c")
    assert of("f") == "240.0.0.4"
