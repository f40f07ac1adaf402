"""In-place pod resize: allocated resources, and updates of containers."""

import dataclasses
import json

import pytest

from moorings_core.base.backoff import Backoff
from moorings_core.kubernetes.kubelet import resize_plan
from moorings_core.kubernetes.kubelet.container_spec import RESOURCES, resources
from moorings_core.kubernetes.kubelet.pod_actions import RestartHistory, StartContainer
from moorings_core.kubernetes.kubelet.pod_actions import compute_pod_actions as next_steps

from .builders import container, observed, pod, run

SMALL = {"requests": {"cpu": "100m", "memory": "64Mi"}, "limits": {"cpu": "200m", "memory": "128Mi"}}
GREAT = {"requests": {"cpu": "300m", "memory": "64Mi"}, "limits": {"cpu": "400m", "memory": "256Mi"}}
NODE = 1 << 30


def born_with(given_, name="main", attempt=0, policy="Always"):
    """Return a run that was made with some resources."""
    one = run(name, attempt=attempt)
    limits = resources(pod(container(name, resources=given_)), container(name, resources=given_), NODE)
    return dataclasses.replace(one, detail=dataclasses.replace(one.detail, annotations={RESOURCES: json.dumps(dataclasses.asdict(limits))}))


def planned(wanted, *runs, applied=None, **fields):
    return resize_plan.plan(pod(container(resources=wanted, **fields)), observed(*runs), {} if applied is None else applied, NODE)


def test_a_container_with_its_allocated_resources_is_not_updated():
    assert planned(SMALL, born_with(SMALL)) == []


def test_changed_limits_are_applied_to_the_container():
    (update,) = planned(GREAT, born_with(SMALL))
    assert (update.limits.memory, update.limits.cpu_quota, update.restart, update.less_memory) == (256 << 20, 40000, False, False)


def test_less_memory_is_marked():
    assert planned(SMALL, born_with(GREAT))[0].less_memory
    assert planned(SMALL, born_with({"requests": SMALL["requests"]}))[0].less_memory


def test_only_a_change_of_what_the_policy_names_restarts():
    policy = {"resizePolicy": [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]}
    only_cpu = {"requests": GREAT["requests"], "limits": {**GREAT["limits"], "memory": "128Mi"}}
    assert not planned(only_cpu, born_with(SMALL), **policy)[0].restart
    assert planned(GREAT, born_with(SMALL), **policy)[0].restart


@pytest.mark.parametrize(
    ("name", "had", "asks", "restarts"),
    [("memory", "64Mi", "1Mi", True), ("cpu", "1m", "2m", True), ("memory", "64Mi", "65536Ki", False), ("cpu", "1", "1000m", False)],
)
def test_a_request_restarts_where_the_policy_says_so_though_no_limit_changes(name, had, asks, restarts):
    before, after = ({"requests": {name: amount}} for amount in (had, asks))
    policy = {"resizePolicy": [{"resourceName": name, "restartPolicy": "RestartContainer"}]}

    def found(**fields):
        known = resize_plan.Applied(resources(pod(), container(resources=before), NODE), before)
        return planned(after, born_with(before), applied={"main-0": known}, **fields)

    assert [update.restart for update in found(**policy)] == [True] * restarts
    assert found() == []


def test_a_run_that_says_nothing_of_its_limits_is_left_alone():
    assert planned(GREAT, run()) == []


def test_an_update_is_remembered_and_runs_that_are_gone_are_forgotten():
    applied = {"gone": resize_plan.Applied(resources(pod(), container(resources=SMALL), NODE), SMALL)}
    (update,) = planned(GREAT, born_with(SMALL), applied=applied)
    assert set(applied) == {"main-0"}
    applied["main-0"] = resize_plan.Applied(update.limits, update.resources)
    assert planned(GREAT, born_with(SMALL), applied=applied) == []


def test_a_run_that_ended_to_be_resized_starts_at_once_whatever_the_policy():
    memory = RestartHistory(replaced={"main-0"})
    ended = run(state="exited", code=0)
    steps = next_steps(pod(restartPolicy="OnFailure"), observed(ended), {}, memory, Backoff(10, 300), 0.0)
    assert steps.operations == (StartContainer("main", 1),)


def test_after_a_restart_of_the_agent_the_status_says_what_was_granted():
    status = {"containerStatuses": [{"name": "main", "resources": SMALL, "allocatedResources": SMALL["requests"]}]}
    assert resize_plan.granted_before(pod(container(resources=GREAT), status=status)) == {"main": SMALL}
    assert resize_plan.granted_before(pod(container(resources=GREAT))) == {"main": GREAT}


def test_a_pod_runs_with_its_allocated_resources():
    found = resize_plan.with_granted(pod(container(resources=GREAT), container("more")), {"main": SMALL})
    assert [c["resources"] for c in found["spec"]["containers"]] == [SMALL, {}]


def whole(cpu, memory, **fields):
    amounts = {"cpu": cpu, "memory": memory}
    return pod(container(), resources={"requests": amounts, "limits": amounts}, **fields)


def test_pod_level_status_reports_allocated_and_actual_resources():
    before, after = whole("1", "1Gi", status={"phase": "Running"}), whole("2", "2Gi", status={"phase": "Running"})
    resizing = resize_plan.ResizeState(granted=resize_plan.asked(after), before=resize_plan.asked(before))
    found = resize_plan.pod_resource_status(after, resizing)
    assert found["allocatedResources"] == {"cpu": "2", "memory": "2Gi"}
    assert found["resources"] == before["spec"]["resources"]
    resizing.before = None
    assert resize_plan.pod_resource_status(after, resizing)["resources"] == after["spec"]["resources"]
    known = {**after, "status": {"phase": "Running", **found}}
    assert resize_plan.granted_before(known)[resize_plan.POD]["requests"] == {"cpu": "2", "memory": "2Gi"}, (
        "an agent that starts anew finds it"
    )


def test_a_pod_without_resources_says_what_its_containers_come_to():
    two = [container(name, resources=SMALL) for name in "ab"]
    found = resize_plan.pod_resource_status(pod(*two, status={"phase": "Running"}), resize_plan.ResizeState())
    assert found["resources"] == {"requests": {"cpu": "200m", "memory": "128Mi"}, "limits": {"cpu": "400m", "memory": "256Mi"}}
    assert resize_plan.pod_resource_status(pod(status={"phase": "Running"}), resize_plan.ResizeState()) == {"resources": {}}


def test_a_pod_can_have_no_less_memory_than_it_uses():
    had, wanted = resources(pod(), container(resources=GREAT)), resources(pod(), container(resources=SMALL))
    assert "memory limit (134217728) below current usage (134217728)" in resize_plan.memory_below_usage(had, wanted, 128 << 20)
    assert resize_plan.memory_below_usage(had, wanted, 1 << 20) == resize_plan.memory_below_usage(wanted, had, 1 << 40) == ""


def test_there_is_room_for_both_while_a_pod_is_resized():
    had, wanted = resources(pod(), container(resources=GREAT)), resources(pod(), container(resources=SMALL))
    assert resize_plan.wider(had, wanted) == resize_plan.wider(wanted, had) == had
    assert resize_plan.wider(had, resources(pod(), container())).memory == 0
