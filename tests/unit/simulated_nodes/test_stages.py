"""Stage objects: selectors, weights, delays, templates and steps; and what is refused."""

from __future__ import annotations

import pytest

from moorings_core.client.resources import CONFIG_MAPS, EVENTS, PODS
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.stage_loading import load_stages
from moorings_core.kubernetes.simulated_nodes.stages.lifecycle import choose
from moorings_core.kubernetes.simulated_nodes.stages.queries import Queries
from moorings_testing import pod, until

from .support import in_phase, only, seen, simulating

POD = pod(labels={"a": "b"}, metadata={"annotations": {"wait": "1m30s", "at": "1970-01-01T00:01:00Z", "weight": "7"}}, hostPID=True)


def stage(name="s", **spec):
    usual = {"resourceRef": {"apiGroup": "v1", "kind": "Pod"}, "selector": {}}
    return {"apiVersion": "kwok.x-k8s.io/v1alpha1", "kind": "Stage", "metadata": {"name": name}, "spec": usual | spec}


def where(key, operator, *values):
    return {"matchExpressions": [{"jq": {"key": key, "operator": operator, "values": list(values)}}]}


def of(annotation):
    return {"jq": {"expression": f'.metadata.annotations["{annotation}"]'}}


def cel(expression):
    return {"cel": {"expression": expression}}


def all_of(*expressions):
    return {"matchExpressions": [*map(cel, expressions)]}


def compiled(**spec):
    (found,) = load_stages([stage(**spec)])
    return found, Queries(found.queries()).answers(POD)


@pytest.mark.parametrize(
    ("selector", "selects"),
    [
        (None, False),
        ({"matchLabels": {"a": "b"}, "matchAnnotations": {"weight": "7"}}, True),
        ({"matchLabels": {"a": "c"}}, False),
        ({"matchAnnotations": {"weight": "8"}}, False),
        (where(".spec.containers.[].name", "In", "other", "main"), True),
        (where(".spec.containers | length", "In", "1"), True),
        (where(".spec.hostPID", "NotIn", "true"), False),
        (where(".spec.nothing", "Exists"), False),
        (where(".spec.nothing.[] | .name # fails on null", "DoesNotExist"), True),
        (all_of("self.spec.hostPID", "self.spec.containers.exists(c, c.name == 'main')"), True),
        (all_of("has(self.spec.nothing)", "self.spec.nothing == 1"), False),
    ],
)
def test_selectors(selector, selects):
    found, answers = compiled(selector=selector)
    assert found.selects(POD["metadata"], answers) is selects


@pytest.mark.parametrize(
    ("delay", "span"),
    [
        ({"durationMilliseconds": 1000, "jitterDurationMilliseconds": 5000}, (1, 5)),
        ({"durationMilliseconds": 1000, "jitterDurationMilliseconds": 200}, (0.2, 0.2)),
        ({"durationMilliseconds": 1000, "durationFrom": of("absent")}, (1, 1)),
        ({"durationMilliseconds": 1000, "durationFrom": of("weight")}, (1, 1)),
        ({"durationFrom": of("at"), "jitterDurationFrom": of("wait")}, (50, 90)),
        ({"durationFrom": cel("2e9"), "jitterDurationFrom": cel("duration(self.metadata.annotations.wait)")}, (2, 90)),
        ({"durationFrom": cel("self.metadata.annotations.wait")}, (90, 90)),
    ],
)
def test_delays(delay, span):
    found, answers = compiled(delay=delay)
    assert found.delay(answers, 10) == span


def test_stages_are_drawn_by_weight():
    stages = load_stages([stage("none"), stage("three", weight=3), stage("seven", weight=1, weightFrom=of("weight")), stage("zero")])
    answers = Queries(query for each in stages for query in each.queries()).answers(POD)
    assert [choose(stages, answers, luck).name for luck in (0, 0.29, 0.31, 0.99)] == ["three", "three", "seven", "seven"]
    assert [choose(stages[::3], answers, luck).name for luck in (0.49, 0.51)] == ["none", "zero"]


async def test_steps_patch_in_order_record_events_and_delete(api):
    start = [
        {"event": {"type": "Normal", "reason": "Begun", "message": "it runs"}},
        {"finalizers": {"add": [{"value": "example.org/hold"}]}},
        {"patch": {"type": "merge", "root": "metadata", "template": "labels: {upper: {{ .metadata.name | upper }}}"}},
        {"patch": {"type": "json", "root": "status", "subresource": "status", "template": "[{op: add, path: /message, value: {{ Now }}}]"}},
        {"patch": {"root": "status", "subresource": "status", "template": "{phase: Running, podIP: {{ PodIP | Quote }}}"}},
    ]
    end = {"finalizers": {"remove": [{"value": "example.org/hold"}]}, "delete": True}
    stages = [
        stage("start", selector=where(".status.phase", "In", "Pending"), steps=start),
        stage("end", selector=where(".metadata.deletionTimestamp", "Exists"), next=end),
    ]
    async with simulating(api, stages=stages):
        await api.create(pod("a", node="sim-1"))
        found = await in_phase(api, "a", "Running")
        await api.client.delete(PODS, "a", "default")
        await only(api, PODS)
        (event,) = await until(lambda: events(api))
    assert (found["metadata"]["finalizers"], found["metadata"]["labels"]) == (["example.org/hold"], {"upper": "A"})
    assert found["status"]["podIP"] == "240.0.0.2" and found["status"]["message"].endswith("Z") and event["reason"] == "Begun"


def test_a_weight_in_cel():
    found, answers = compiled(weightFrom=cel("size(self.spec.containers) * 3"))
    assert found.weight(answers) == 3


def config_map(data="{}", **step):
    return {"apply": {"template": f"{{apiVersion: v1, kind: ConfigMap, metadata: {{name: pods}}, data: {data} }}", **step}}


@pytest.mark.parametrize("how", ["apply", "merge", "strategic"])
async def test_an_apply_step_creates_or_patches_an_object_that_another_stage_selects(api, how):
    run = {"patch": {"root": "status", "subresource": "status", "template": "phase: Running"}}
    note = {"patch": {"root": "metadata", "template": "labels: {both: {{ .kind }} }"}}
    stages = [
        stage(selector=all_of("self.status.phase == 'Pending'"), steps=[config_map("{ {{ .metadata.name }}: seen}", type=how), run]),
        stage(resourceRef={"kind": "ConfigMap"}, selector=all_of("self.data.b == 'seen'"), steps=[note]),
    ]
    async with simulating(api, stages=stages):
        for name in "ab":
            await api.create(pod(name, node="sim-1"))
            await in_phase(api, name, "Running")
        found = await seen(api, CONFIG_MAPS, "pods", lambda obj: "labels" in obj["metadata"])
    assert (found["data"], found["metadata"]["labels"]) == ({"a": "seen", "b": "seen"}, {"both": "ConfigMap"})


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"selector": all_of("self.metadata.labels.absent == ''")}, "with has()"),
        ({"selector": all_of("self.metadata.name")}, "cel.expression: expected a condition, got 'a'"),
        ({"steps": [config_map(impersonation={"username": "ann"})]}, "needs a client over HTTPS"),
        ({"steps": [{"apply": {"template": "kind: Pod"}}]}, "steps[0].apply: expected apiVersion, kind and metadata"),
        ({"steps": [{"apply": {"template": "{apiVersion: v1, kind: Pod, metadata: {name: 1}}"}}]}, "with Quote"),
        ({"steps": [{"apply": {"template": "{apiVersion: v1, kind: Pod, metadata: {namespace: a/b}}"}}]}, "a valid name and namespace"),
        ({"steps": [{"apply": {"template": "{apiVersion: v1, kind: Pod, metadata: {name: x}}", "subresource": "status"}}]}, "not found"),
    ],
)
async def test_failures_of_cel_and_apply_are_events_of_the_pod(api, spec, words):
    async with simulating(api, stages=[stage(**spec)]):
        await api.create(pod("a", node="sim-1"))
        event = (await until(lambda: events(api)))[0]
    assert event["reason"] == "SimulationFailed" and words in event["message"]


async def events(api):
    return (await api.client.list(EVENTS)).items


@pytest.mark.parametrize(
    ("template", "words"),
    [("{{ index .spec.containers 5 }}", "stage s: spec.next.statusTemplate"), ("podIP: none", "podIP"), ("a: [", "flow")],
)
async def test_a_stage_that_fails_on_a_pod_says_so_in_an_event(api, template, words):
    async with simulating(api, stages=[stage(next={"statusTemplate": template})]):
        await api.create(pod("a", node="sim-1"))
        event = (await until(lambda: events(api)))[0]
    assert event["reason"] == "SimulationFailed" and words in event["message"]


@pytest.mark.parametrize(
    ("source", "words"),
    [
        ({"kind": "Metric"}, "kind Stage"),
        ("/does/not/exist.yaml", "No such file"),
        (stage(resourceRef={"kind": "Job"}), "got v1 Job; did you mean batch/v1 Job?"),
        (stage(resourceRef={"apiGroup": "networking.k8s.io/v1", "kind": "Ingres"}), "did you mean networking.k8s.io/v1 Ingress?"),
        (stage(resourceRef={"apiGroup": "example.org", "kind": "Widget"}), "spec.resourceRef: expected a built-in or custom kind with its"),
        (stage(selector=all_of("Random() < 0.5")), "matchExpressions[0].cel.expression: expected CEL"),
        (stage(steps=[{"apply": {"type": "json"}}]), "steps[0].apply.type: expected one of"),
        (stage(next={"statusTemplate": "{}", "statusPatchAs": {"username": " "}}), "statusPatchAs.username: expected printable"),
        (stage(steps=[config_map(impersonation={"username": "a\r\nb"})]), "apply.impersonation.username: expected printable"),
        (stage(wieght=1), "did you mean 'weight'"),
        (stage(weight="1"), "spec.weight: expected a whole number"),
        (stage(selector=where(".a |", "Exists")), "jq.key: expected a jq program"),
        (stage(selector=where(".a", "In")), "In takes a list of strings"),
        (stage(selector={"matchLabels": {"a": True}}), "in quotes"),
        (stage(next={"statusTemplate": "{{ if }}"}), "next.statusTemplate"),
        (stage(next={"statusTemplate": '{{ env "HOME" }}'}), "env"),
    ],
)
def test_what_is_wrong_or_not_supported_is_refused_with_its_field(source, words):
    with pytest.raises(StageError) as raised:
        load_stages([source])
    assert words in str(raised.value)
