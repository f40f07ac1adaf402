"""Kinds that two APIs serve: what is kept and what is shown, there and back."""

import json

import pytest

from moorings_core.base.scheme import conversion
from moorings_core.base.scheme.conversion import autoscalers, events
from moorings_core.ports.objects import Resource

from .module_cache import module


def example(name):
    return json.loads((module("k8s.io/api@v0.37.2") / f"testdata/HEAD/{name}.json").read_text())


@pytest.mark.full_setup
def test_an_event_has_the_same_fields_in_both_apis_by_other_names():
    old, new = example("core.v1.Event"), example("events.k8s.io.v1.Event")
    shown = events.from_core(old)
    assert shown["regarding"] == old["involvedObject"] and shown["note"] == old["message"]
    assert shown["deprecatedCount"] == old["count"] and shown["reportingController"] == old["reportingComponent"]
    assert shown.keys() == new.keys()
    assert events.to_core(shown) == old and events.from_core(events.to_core(new)) == new


def test_an_event_is_normalized_when_it_is_converted_to_its_storage_version():
    new = {"apiVersion": "events.k8s.io/v1", "kind": "Event", "metadata": {"name": "e"}, "note": "hello", "reason": "R"}
    kept = conversion.to_storage_version(new)
    assert kept["apiVersion"] == "v1" and kept["message"] == "hello"
    assert (kept["source"], kept["firstTimestamp"], kept["reportingComponent"]) == ({}, None, "")
    assert "count" not in kept and "note" not in kept
    assert conversion.to_served_version(events.NEW, kept)["note"] == "hello"


@pytest.mark.full_setup
def test_an_object_in_the_requested_version_is_not_copied():
    old = example("core.v1.Event")
    assert conversion.to_storage_version(old) is old and conversion.to_served_version(events.CORE, old) is old
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {}}
    assert conversion.to_storage_version(pod) is pod


def scaler(**spec):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "h"},
        "spec": {"scaleTargetRef": target, "minReplicas": 1, "maxReplicas": 3, **spec},
    }


def cpu(percentage):
    return {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": percentage}}}


METRICS = {
    "pods": {"metric": {"name": "m", "selector": {"matchLabels": {"a": "b"}}}, "target": {"type": "AverageValue", "averageValue": "5"}},
    "object": {
        "describedObject": {"kind": "Service", "name": "s", "apiVersion": "v1"},
        "metric": {"name": "m"},
        "target": {"type": "Value", "value": "7"},
    },
    "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}},
    "containerResource": {"name": "cpu", "container": "c", "target": {"type": "Utilization", "averageUtilization": 50}},
    "external": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "5"}},
}


@pytest.mark.parametrize("source", METRICS)
def test_metrics_unknown_to_version_1_round_trip_by_an_annotation(source):
    metric = {"type": source[0].upper() + source[1:], source: METRICS[source]}
    old = autoscalers.from_second(scaler(metrics=[metric, cpu(70)]))
    assert old["spec"]["targetCPUUtilizationPercentage"] == 70 and "metrics" not in old["spec"]
    assert list(old["metadata"]["annotations"]) == [autoscalers.METRICS]
    back = autoscalers.to_second(old)
    assert back["spec"]["metrics"] == [metric, cpu(70)] and "annotations" not in back["metadata"]


def test_an_object_metric_in_the_annotation():
    old = autoscalers.from_second(scaler(metrics=[{"type": "Object", "object": METRICS["object"]}]))
    assert old["metadata"]["annotations"][autoscalers.METRICS] == (
        '[{"type":"Object","object":{"target":{"kind":"Service","name":"s","apiVersion":"v1"},"metricName":"m","targetValue":"7"}}]'
    )


def test_a_version_1_autoscaler_targets_80_percent_cpu_by_default():
    old = {**scaler(), "apiVersion": "autoscaling/v1"}
    assert conversion.to_storage_version(old)["spec"]["metrics"] == [cpu(80)]
    assert (
        conversion.to_served_version(autoscalers.FIRST, conversion.to_storage_version(old))["spec"]["targetCPUUtilizationPercentage"] == 80
    )


def test_behavior_and_conditions_round_trip_by_annotations():
    rules = {"stabilizationWindowSeconds": 5, "policies": [{"type": "Pods", "value": 4, "periodSeconds": 15}]}
    given = scaler(metrics=[cpu(80)], behavior={"scaleUp": rules})
    condition = {"type": "AbleToScale", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z", "reason": "R"}
    given["status"] = {"desiredReplicas": 2, "currentReplicas": 1, "conditions": [condition]}
    old = autoscalers.from_second(given)
    assert json.loads(old["metadata"]["annotations"][autoscalers.BEHAVIOR])["ScaleUp"]["StabilizationWindowSeconds"] == 5
    back = autoscalers.to_second(old)
    assert back["spec"]["behavior"] == {"scaleUp": rules}
    assert back["status"]["conditions"] == [condition]


@pytest.mark.parametrize("text", ["no JSON", "3", '{"a": 1}', "[3]"])
def test_invalid_conversion_annotations_are_ignored(text):
    old = {**scaler(), "apiVersion": "autoscaling/v1", "metadata": {"name": "h", "annotations": {autoscalers.METRICS: text, "a": "b"}}}
    kept = conversion.to_storage_version(old)
    assert kept["spec"]["metrics"] == [cpu(80)] and kept["metadata"]["annotations"] == {"a": "b"}


def test_cohabitating_resources_have_one_storage_location():
    assert conversion.storage_group_resource("events.k8s.io", "events") == ("", "events")
    assert conversion.storage_group_resource("apps", "deployments") == ("apps", "deployments")
    assert conversion.is_cohabiting(events.NEW) and conversion.is_cohabiting(events.CORE) and conversion.is_cohabiting(autoscalers.SECOND)
    assert not conversion.is_cohabiting(Resource("", "v1", "pods", "Pod", True))
