"""Pods on simulated nodes: they start, end, fail, restart and are deleted, and a restart takes them over."""

from __future__ import annotations

import time

import pytest

from moorings_core.client.resources import NAMESPACES, PODS
from moorings_core.kubernetes.simulated_nodes.addresses import NodeAddresses
from moorings_core.kubernetes.simulated_nodes.pod_rules import PodRules
from moorings_core.kubernetes.simulated_nodes.pod_status import is_true, started
from moorings_core.ports.simulation import PodRule, Span
from moorings_core.ports.timestamps import unix_stamp
from moorings_testing import pod

from .support import in_phase, names, only, ready, seen, simulating

NOW = 1_800_000_000.0


def running(uid="u", **spec):
    made = pod(node="sim-1", metadata={"uid": uid}, **spec)
    return made | {"status": started(made, unix_stamp(NOW), ["240.0.0.1"], ["240.0.0.2"])}


def rules(**rule):
    return PodRules([PodRule(**rule)], lambda name: NodeAddresses(["240.0.0.0/24"]))


async def test_one_write_makes_a_pod_ready_and_one_removes_it(api):
    sidecar = {"name": "side", "image": "i", "restartPolicy": "Always"}
    made = await api.create(pod("real", node="node-1"), pod("a", node="sim-2", initContainers=[{"name": "init", "image": "i"}, sidecar]))
    changes = api.client.watch(PODS, since=made["metadata"]["resourceVersion"])
    async with simulating(api):
        first = (await anext(changes)).object
        await api.client.delete(PODS, "a", "default")
        assert [(await anext(changes)).type for _ in range(2)] == ["MODIFIED", "DELETED"]
    await changes.aclose()
    assert is_true(first, "Ready") and (first["status"]["hostIP"], first["status"]["podIP"]) == ("240.0.1.1", "240.0.1.2")
    assert [list(each["state"]) for each in first["status"]["initContainerStatuses"]] == [["terminated"], ["running"]]
    assert (await api.client.get(PODS, "real", "default"))["status"]["phase"] == "Pending"


async def test_a_restart_leaves_pods_as_they_are_and_gives_no_address_twice(api):
    async with simulating(api):
        await api.create(pod("z", node="sim-1"))
        before = await ready(api, "z")
    await api.client.patch(NAMESPACES, "default", "", {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "privileged"}}})
    await api.create(pod("a", node="sim-1"), pod("host", node="sim-1", hostNetwork=True))
    async with simulating(api):
        assert [(await ready(api, name))["status"]["podIP"] for name in ("a", "host")] == ["240.0.0.3", "240.0.0.1"]
    assert await api.client.get(PODS, "z", "default") == before


async def test_pods_have_an_address_of_each_family(api):
    async with simulating(api, podCIDRs=["240.0.0.0/16", "fd00:5::/64"]):
        await api.create(pod("a", node="sim-2"))
        assert (await ready(api, "a"))["status"]["podIPs"] == [{"ip": "240.0.1.2"}, {"ip": "fd00:5::102"}]


async def test_the_first_rule_that_matches_times_start_end_and_deletion(api):
    slow = {"matchLabels": {"is": "slow"}, "startAfter": "60ms", "stopAfter": "60ms"}
    failing = {"matchLabels": {"is": "bad"}, "runFor": "10ms", "failureRate": "100%", "exitCode": 3}
    async with simulating(api, pods=[slow, failing, {"runFor": "10ms"}]):
        await api.create(*(pod(name, node="sim-1", labels={"is": name}, restartPolicy="Never") for name in ("bad", "good")))
        failed = await in_phase(api, "bad", "Failed")
        await in_phase(api, "good", "Succeeded")
        began = time.monotonic()
        await api.create(pod("slow", node="sim-1", labels={"is": "slow"}))
        await ready(api, "slow")
        assert time.monotonic() - began >= 0.06
        await api.client.delete(PODS, "slow", "default")
        await only(api, PODS, "bad", "good")
        assert time.monotonic() - began >= 0.12
    assert failed["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 3 and not is_true(failed, "Ready")


async def test_a_pod_that_a_finalizer_holds_ends_first(api):
    async with simulating(api):
        await api.create(pod("a", node="sim-1", metadata={"finalizers": ["example.org/count"]}))
        await ready(api, "a")
        await api.client.delete(PODS, "a", "default")
        held = await seen(api, PODS, "a", lambda found: found["metadata"]["deletionGracePeriodSeconds"] == 0)
        await api.client.patch(PODS, "a", "default", {"metadata": {"finalizers": None}})
    assert held["status"]["phase"] == "Failed" and not await names(api, PODS)


async def test_readiness_follows_gates_and_the_status_a_new_image(api):
    async with simulating(api):
        await api.create(pod("a", node="sim-1", readinessGates=[{"conditionType": "example.org/open"}]))
        assert not is_true(await in_phase(api, "a", "Running"), "Ready")
        opened = {"status": {"conditions": [{"type": "example.org/open", "status": "True"}]}}
        await api.client.patch(PODS, "a", "default", opened, type="strategic", subresource="status")
        await ready(api, "a")
        await api.client.patch(PODS, "a", "default", {"spec": {"containers": [{"name": "main", "image": "new"}]}}, type="strategic")
        await seen(api, PODS, "a", lambda found: found["status"]["containerStatuses"][0]["image"] == "new")


@pytest.mark.parametrize(
    ("policy", "rate", "phase", "restarts"),
    [("Always", 0, "Running", 1), ("OnFailure", 1, "Running", 1), ("OnFailure", 0, "Succeeded", 0), ("Never", 1, "Failed", 0)],
)
def test_the_restart_policy_says_what_follows_a_run(policy, rate, phase, restarts):
    given = running(restartPolicy=policy)
    (write,) = rules(run_for=Span(5, 5), failure_rate=rate)(given, NOW).writes(given, NOW + 5)
    assert (write.object["status"]["phase"], write.object["status"]["containerStatuses"][0]["restartCount"]) == (phase, restarts)


def test_a_run_counts_from_its_start_in_the_status():
    assert [rules(run_for=Span(60, 60))(running(), NOW + passed).delay for passed in (0.5, 41)] == [60, 20]


def test_without_a_rule_only_the_pods_of_jobs_end():
    lifecycle = PodRules([], lambda name: NodeAddresses(()))
    of_job = running(restartPolicy="Never", owner={"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j", "uid": "j"}})
    assert lifecycle(running(restartPolicy="Never"), NOW) is None and lifecycle(of_job, NOW).delay == 1


def test_durations_spread_over_their_span_and_the_share_of_runs_fails():
    lifecycle, pods = rules(run_for=Span(10, 20), failure_rate=0.25), [running(str(i), restartPolicy="Never") for i in range(1000)]
    steps = [lifecycle(each, NOW) for each in pods]
    phases = [step.writes(each, NOW)[0].object["status"]["phase"] for step, each in zip(steps, pods, strict=True)]
    assert 10 <= min(step.delay for step in steps) < 10.2 and 19.8 < max(step.delay for step in steps) <= 20
    assert 200 < phases.count("Failed") < 300
