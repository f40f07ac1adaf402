"""Job policies: pod failure policy, back-off limit per index, success policy."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.component_helpers.pod_failure_policy import FAILURES
from moorings_core.client.resources import JOBS, PODS
from moorings_core.kubernetes.controllers.job_pod_counts import INDEX
from moorings_core.kubernetes.controllers.job_tracking import parse_indexes

from .simulator import phase
from .test_job import end_all, job, status, true_conditions, world

ON_EXIT = {"operator": "In", "values": [42]}


def policy(action, **what):
    return {"podFailurePolicy": {"rules": [{"action": action, **(what or {"onExitCodes": ON_EXIT})}]}, "podReplacementPolicy": "Failed"}


def fail(api, pod, code=1, **condition):
    fresh = api.read(PODS, pod["metadata"]["name"], "d")
    ended = {"name": "c", "state": {"terminated": {"exitCode": code}}}
    told = {"phase": "Failed", "containerStatuses": [ended], "conditions": [condition] if condition else []}
    api.update(PODS, {**fresh, "status": told}, "status")


def pending(api):
    return [pod for pod in api.all(PODS) if phase(pod) == "Pending"]


def of_index(api, index):
    return next(pod for pod in pending(api) if pod["metadata"]["annotations"][INDEX] == str(index))


async def test_pod_failure_policy_can_fail_the_job_by_exit_code():
    api, _, sim = world()
    api.create(JOBS, job(completions=2, parallelism=2, **policy("FailJob")))
    await sim.settle()
    first = pending(api)[0]
    fail(api, first, 42)
    await sim.settle()
    assert true_conditions(api) == {"FailureTarget": "PodFailurePolicy", "Failed": "PodFailurePolicy"}
    told = next(c["message"] for c in status(api)["conditions"] if c["type"] == "Failed")
    assert told == f"Container c for pod d/{first['metadata']['name']} failed with exit code 42 matching FailJob rule at index 0"


async def test_ignored_pod_failures_do_not_count():
    api, kubelet, sim = world()
    api.create(JOBS, job(backoffLimit=0, **policy("Ignore", onPodConditions=[{"type": "DisruptionTarget", "status": "True"}])))
    for _ in range(3):
        await sim.pass_time(400)
        fail(api, pending(api)[0], type="DisruptionTarget", status="True")
    await sim.pass_time(400)
    assert status(api).get("failed", 0) == 0
    await end_all(api, kubelet, sim)
    assert "Complete" in true_conditions(api)


async def test_backoff_limit_per_index_counts_each_index():
    api, kubelet, sim = world()
    api.create(JOBS, job(completions=3, parallelism=3, completionMode="Indexed", backoffLimit=2**31 - 1, backoffLimitPerIndex=1))
    await sim.settle()
    fail(api, of_index(api, 1))
    await sim.settle()
    assert len(pending(api)) == 2, "the next one waits"
    await sim.pass_time(11)
    assert of_index(api, 1)["metadata"]["annotations"][FAILURES] == "1"
    fail(api, of_index(api, 1))
    await sim.pass_time(100)
    assert len(pending(api)) == 2 and status(api)["failedIndexes"] == "1"
    await end_all(api, kubelet, sim)
    assert status(api)["completedIndexes"] == "0,2" and status(api)["failed"] == 2
    assert true_conditions(api)["Failed"] == "FailedIndexes"


async def test_a_job_that_is_being_deleted_lets_go_of_the_pods_in_back_off():
    api, _, sim = world()
    made = job(completions=1, completionMode="Indexed", backoffLimit=2**31 - 1, backoffLimitPerIndex=1)
    api.create(JOBS, {**made, "metadata": {**made["metadata"], "finalizers": ["foregroundDeletion"]}})
    await sim.settle()
    fail(api, of_index(api, 0))
    await sim.settle()
    assert [bool(pod["metadata"].get("finalizers")) for pod in api.all(PODS)] == [True]
    api.delete(JOBS, made["metadata"]["name"], "d")
    await sim.settle()
    assert [bool(pod["metadata"].get("finalizers")) for pod in api.all(PODS)] == [False]


async def test_fail_index_and_max_failed_indexes():
    api, _, sim = world()
    more = {"backoffLimit": 2**31 - 1, "backoffLimitPerIndex": 5, "maxFailedIndexes": 1}
    api.create(JOBS, job(completions=4, parallelism=4, completionMode="Indexed", **more, **policy("FailIndex")))
    await sim.settle()
    fail(api, of_index(api, 0), 42)
    await sim.settle()
    assert status(api)["failedIndexes"] == "0" and "Failed" not in true_conditions(api)
    fail(api, of_index(api, 3), 42)
    await sim.settle()
    assert true_conditions(api)["FailureTarget"] == "MaxFailedIndexesExceeded"


@pytest.mark.parametrize(
    ("rule", "done", "enough"),
    [
        ({"succeededIndexes": "0-1"}, [0], False),
        ({"succeededIndexes": "0-1"}, [0, 1], True),
        ({"succeededCount": 2}, [3, 1], True),
        ({"succeededIndexes": "0,2-3", "succeededCount": 1}, [1], False),
        ({"succeededIndexes": "0,2-3", "succeededCount": 1}, [3], True),
    ],
)
async def test_success_policy_completes_a_job_early(rule, done, enough):
    api, kubelet, sim = world()
    api.create(JOBS, job(completions=4, parallelism=4, completionMode="Indexed", successPolicy={"rules": [rule]}))
    await sim.settle()
    for index in done:
        pod = of_index(api, index)
        kubelet.start(pod)
        kubelet.report(pod, "Succeeded")
    await sim.settle()
    while kubelet.all_ready():
        await sim.settle()
    assert (true_conditions(api).get("Complete") == "SuccessPolicy") is enough
    assert status(api).get("failed", 0) == 0, "what is stopped then has not failed"


@given(st.integers(0, 10**9))
async def test_every_index_either_succeeds_or_fails(seed):
    rng = random.Random(seed)
    api, kubelet, sim = world(seed)
    more = {"backoffLimit": 2**31 - 1, "backoffLimitPerIndex": 1, "podReplacementPolicy": "Failed"}
    api.create(JOBS, job(completions=3, parallelism=2, completionMode="Indexed", **more))
    await sim.storm(rng, 200, lambda: kubelet.some_deed(rng, ("Failed", "Succeeded")))
    for _ in range(30):
        await sim.pass_time(400)
        if "Complete" in true_conditions(api) or "Failed" in true_conditions(api):
            break
        for pod in api.all(PODS):
            if phase(pod) in ("Pending", "Running") and not pod["metadata"].get("deletionTimestamp"):
                kubelet.start(pod)
                kubelet.report(pod, "Succeeded")
            elif pod["metadata"].get("deletionTimestamp") and pod["metadata"].get("deletionGracePeriodSeconds"):
                kubelet.stop(pod)
    found = status(api)
    done, failed = parse_indexes(found["completedIndexes"]), parse_indexes(found["failedIndexes"])
    assert done | failed == {0, 1, 2} and not done & failed
    assert ("Failed" in true_conditions(api)) is bool(failed)
