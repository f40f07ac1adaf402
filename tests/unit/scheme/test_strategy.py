"""What creation, updates and deletion do to an object, kind by kind, as upstream's strategies have it."""

from __future__ import annotations

import copy

import pytest

from moorings_core.kubernetes.apis import rest
from moorings_core.kubernetes.apis.registry import strategy_of

from .objects import KINDS, changed, defaulted, resource

TEMPLATES = "deprecated.daemonset.template.generation"


def created(name, changes=None):
    """An object as its creation leaves it."""
    group, plural, obj = KINDS[name]
    made = defaulted(group, plural, changed(obj, {"metadata.uid": "u", **(changes or {})}))
    rest.prepare_create(resource(group, plural), made)
    return made


def updated(name, changes):
    """An object after an update."""
    group, plural, _ = KINDS[name]
    old = created(name)
    new = changed(old, changes)
    rest.prepare_update(resource(group, plural), new, old)
    return new


COUNTED = ["pod", "deployment", "replicaset", "daemonset", "statefulset", "job", "cronjob", "priority", "slice", "autoscaler", "budget"]
UNCOUNTED = ["service", "claim", "volume", "config", "secret", "node", "role", "binding", "class", "namespace", "driver"]


@pytest.mark.parametrize("name", COUNTED)
def test_a_new_object_has_generation_1(name):
    assert created(name)["metadata"]["generation"] == 1


@pytest.mark.parametrize("name", UNCOUNTED)
def test_some_kinds_have_no_generation(name):
    assert "generation" not in created(name)["metadata"]


@pytest.mark.parametrize(
    ("name", "changes", "generation"),
    [
        ("deployment", {"metadata.labels": {"a": "b"}}, 1),
        ("deployment", {"metadata.annotations": {"a": "b"}}, 2),
        ("deployment", {"spec.replicas": 7}, 2),
        ("deployment", {"status": {"replicas": 7}}, 1),
        ("slice", {"metadata.labels": {"a": "b"}}, 2),
        ("slice", {"endpoints": [{"addresses": ["10.0.0.1"], "deprecatedTopology": {"a": "b"}}]}, 2),
        ("priority", {"description": "new"}, 1),
        ("driver", {"spec.podInfoOnMount": True}, 1),
        ("autoscaler", {"spec.maxReplicas": 9}, 2),
    ],
)
def test_an_update_of_the_spec_increments_the_generation(name, changes, generation):
    assert updated(name, changes)["metadata"].get("generation") == generation


@pytest.mark.parametrize(
    ("name", "labels", "owners"),
    [
        pytest.param("service", {"new": "a"}, ["new"], id="as the writer says"),
        pytest.param("deployment", {"old": "a"}, ["new"], id="without the labels"),
        pytest.param("pod", {"new": "a"}, ["old"], id="without the owners"),
        pytest.param("flow", {"old": "a"}, ["old"], id="without any"),
    ],
)
def test_a_status_update_changes_metadata_only_where_the_kind_allows_it(name, labels, owners):
    group, plural, obj = KINDS.get(name, ("flowcontrol.apiserver.k8s.io", "flowschemas", {"metadata": {"name": "x"}}))
    old = changed(obj, {"metadata.labels": {"old": "a"}, "metadata.ownerReferences": ["old"]})
    new = changed(old, {"metadata.labels": {"new": "a"}, "metadata.ownerReferences": ["new"], "status": {"phase": "a"}})
    rest.prepare_update(resource(group, plural), new, old, "status")
    assert (new["metadata"]["labels"], new["metadata"]["ownerReferences"], new["status"]) == (labels, owners, {"phase": "a"})


def test_deprecated_topology_of_an_endpoint_slice_is_dropped():
    after = updated("slice", {"endpoints": [{"addresses": ["10.0.0.1"], "deprecatedTopology": {"a": "b"}}]})
    assert after["endpoints"] == [{"addresses": ["10.0.0.1"]}]


def test_only_the_server_writes_the_template_generation_of_a_daemon_set():
    assert created("daemonset")["metadata"]["annotations"] == {TEMPLATES: "1"}
    assert updated("daemonset", {"metadata.annotations": {TEMPLATES: "9"}})["metadata"]["annotations"] == {TEMPLATES: "1"}
    after = updated("daemonset", {"spec.template.spec.hostNetwork": True, "metadata.annotations": {"a": "b"}})
    assert after["metadata"]["annotations"] == {"a": "b", TEMPLATES: "2"}


def test_a_job_without_a_name_is_prepared_and_left_to_validation():
    job = created("job", {"metadata.name": ...})
    assert job["spec"]["selector"] == {"matchLabels": {"batch.kubernetes.io/controller-uid": "u"}}


def test_a_job_without_labels_gets_those_of_its_template():
    assert created("job")["metadata"]["labels"]["controller-uid"] == "u"
    assert created("job", {"metadata.labels": {"a": "b"}})["metadata"]["labels"] == {"a": "b"}


def test_labels_and_selectors_of_a_job_are_left_to_validation():
    job = created("job", {"spec.selector": {"matchLabels": {"a": "b"}}, "spec.template.metadata": {"labels": {"job-name": "other"}}})
    assert job["spec"]["selector"]["matchLabels"] == {"a": "b", "batch.kubernetes.io/controller-uid": "u"}
    assert job["spec"]["template"]["metadata"]["labels"]["job-name"] == "other"


@pytest.mark.parametrize(("name", "policy"), [("job", "Orphan"), ("cronjob", "Background"), ("deployment", "Background")])
def test_default_propagation_policies(name, policy):
    group, plural, _ = KINDS[name]
    assert strategy_of(resource(group, plural)).default_propagation == policy


@pytest.mark.parametrize("name", KINDS)
def test_a_deletion_returns_the_object_where_upstream_does(name):
    group, plural, _ = KINDS[name]
    returned = {"pod", "service", "claim", "bound claim", "volume", "class", "driver", "namespace"}
    assert strategy_of(resource(group, plural)).returns_deleted is (name in returned)


def test_the_response_of_an_immediate_pod_deletion_has_a_deletion_timestamp():
    pod = created("pod")
    before = copy.deepcopy(pod)
    answered = strategy_of(resource("", "pods")).deletion_response(pod)
    assert answered["metadata"]["deletionGracePeriodSeconds"] == 0
    assert answered["metadata"]["deletionTimestamp"]
    assert answered["metadata"]["generation"] == 2
    assert pod == before
    again = strategy_of(resource("", "pods")).deletion_response(
        {**answered, "metadata": {**answered["metadata"], "deletionGracePeriodSeconds": 30}}
    )
    assert again["metadata"] == answered["metadata"]


def test_pod_level_requests_default_to_the_containers_after_admission():
    container = {"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"containers": [container]}}
    pod["spec"]["resources"] = {"limits": {"memory": "1Gi"}}
    pods = resource("", "pods")
    rest.set_defaults(pods, pod)
    assert pod["spec"]["resources"] == {"limits": {"memory": "1Gi"}}
    pod["spec"]["containers"].append({**container, "name": "added"})
    rest.prepare_create(pods, pod)
    assert pod["spec"]["resources"] == {"limits": {"memory": "1Gi"}, "requests": {"cpu": "2", "memory": "1Gi"}}
