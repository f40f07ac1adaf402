"""Autoscalers on a real API in memory; the test stands for metrics-server and for adapters, whose answers are as they are served."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.base.scheme.kinds import built_in
from moorings_core.client.resources import DEPLOYMENTS, EVENTS, HORIZONTAL_POD_AUTOSCALERS, PODS
from moorings_core.kubernetes.controllers.podautoscaler import AutoscalerController
from moorings_core.kubernetes.controllers.podautoscaler.replica_calculator import (
    Average,
    NoMetric,
    Tolerances,
    Utilization,
    Value,
    replicas_for_pod_metric,
)
from moorings_core.kubernetes.controllers.podautoscaler.scaling_behavior import Bounds, ScalingHistory, TimestampedValue, apply_behavior
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Resource
from moorings_testing import builders, until

from .fleets import FLEET, FLEETS

NOW = datetime(2030, 1, 1, 12, tzinfo=UTC)


def pod(name, phase="Running", ready="True", minutes=60, **spec):
    """A pod that started, and became what it is, `minutes` ago."""
    since = (NOW - timedelta(minutes=minutes)).isoformat()
    status = {"phase": phase, "startTime": since, "conditions": [{"type": "Ready", "status": ready, "lastTransitionTime": since}]}
    return builders.pod(name, "", requests={"cpu": "100m"}, **spec) | {"status": status}


def used(**amounts):
    return {name: Value(amount, NOW, 15) for name, amount in amounts.items()}


@pytest.mark.parametrize(
    ("pods", "values", "current", "expected"),
    [
        ([pod("a"), pod("b")], used(a=90, b=110), 2, 4),  # twice the target of 50 %
        ([pod("a"), pod("b")], used(a=50, b=54), 2, 2),  # 4 % off is near enough
        ([pod("a"), pod("b"), pod("c")], used(a=10, b=10, c=10), 3, 1),
        ([pod("a"), pod("b", minutes=0.1)], used(a=100, b=900), 2, 2),  # a pod's start does not count: taken as idle
        ([pod("a"), pod("b", "Pending")], used(a=100), 2, 2),
        ([pod("a"), pod("b", "Pending")], used(a=300), 2, 6),
        ([pod("a"), pod("b")], used(a=100), 2, 2),  # without a value: idle when there are too few,
        ([pod("a"), pod("b")], used(a=10), 2, 2),  # busy when there are too many
        ([pod("a"), pod("b"), pod("c", "Failed")], used(a=100, b=100, c=900), 2, 4),
    ],
)
def test_utilization_determines_replicas(pods, values, current, expected):
    target = Utilization(50, {p["metadata"]["name"]: 100 for p in pods})
    assert replicas_for_pod_metric(pods, values, current, target, Tolerances(), cpu=True, now=NOW)[0] == expected


def test_without_metric_values_no_replicas_are_proposed():
    with pytest.raises(NoMetric, match="pods might be unready"):
        replicas_for_pod_metric([pod("a", "Pending")], used(a=5), 1, Average(10), Tolerances(), cpu=True, now=NOW)


@given(st.lists(st.integers(0, 1000), min_size=1, max_size=9), st.integers(1, 500))
def test_proposed_replicas_meet_the_target(amounts, target):
    pods = [pod(f"p{i}") for i in range(len(amounts))]
    values = {f"p{i}": Value(amount, NOW, 15) for i, amount in enumerate(amounts)}
    count, seen = replicas_for_pod_metric(pods, values, len(pods), Average(target), Tolerances(0, 0), cpu=False, now=NOW)
    assert count * target >= seen.average * len(pods), "enough"
    assert (count - 1) * target < seen.average * len(pods) or not count, "and no more"


def rules(**given_):
    """What the API makes of a behavior without anything in it, and what is given."""
    up = {"stabilizationWindowSeconds": 0, "selectPolicy": "Max", "policies": [{"type": "Pods", "value": 4, "periodSeconds": 15}]}
    down = {"selectPolicy": "Max", "policies": [{"type": "Percent", "value": 100, "periodSeconds": 15}]}
    return {"scaleUp": up | given_.get("up", {}), "scaleDown": down | given_.get("down", {})}


def steps(behavior, wishes, current, least=1, most=100, every=15):
    """Return the replicas after each wish, `every` seconds apart."""
    history, found = ScalingHistory(), []
    for index, wish in enumerate(wishes):
        now = NOW + timedelta(seconds=index * every)
        after = apply_behavior(behavior, history, wish, Bounds(current, least, most), now).replicas
        if after != current:
            history.changes.append(TimestampedValue(now, after - current))
        current = after
        found.append(current)
    return found


ONE_A_MINUTE = {"policies": [{"type": "Pods", "value": 1, "periodSeconds": 60}]}


@pytest.mark.parametrize(
    ("behavior", "wishes", "current", "expected"),
    [
        (None, [50, 50, 50], 1, [4, 8, 16]),
        (None, [1] * 3 + [9] + [1] * 21, 9, [1, 1, 1, 4, 8] + [9] * 19 + [1]),
        (rules(), [50, 50], 10, [14, 18]),
        (rules(), [1, 1], 10, [1, 1]),
        (rules(up=ONE_A_MINUTE), [9] * 6, 1, [2, 2, 2, 2, 3, 3]),
        (rules(up={"selectPolicy": "Disabled"}), [9], 3, [3]),
        (rules(down={"stabilizationWindowSeconds": 30}), [5, 1, 1, 1], 5, [5, 5, 1, 1]),
        (rules(up={"stabilizationWindowSeconds": 30}), [2, 9, 9, 9], 2, [2, 2, 6, 9]),
    ],
)
def test_scaling_policies_limit_changes_of_replicas(behavior, wishes, current, expected):
    assert steps(behavior, wishes, current) == expected


def autoscaler(*metrics, target="web", kind="Deployment", **spec):
    reference = {"apiVersion": "apps/v1", "kind": kind, "name": target}
    body = {"scaleTargetRef": reference, "maxReplicas": 10, **spec} | ({"metrics": list(metrics)} if metrics else {})
    return {"metadata": {"name": "auto", "namespace": "d"}, "spec": body}


class World:
    """A Deployment of which pods are there by themselves, and what is measured."""

    def __init__(self, api):
        self.core, self.client, self.asked, self.answers = api.core, api.client, [], {}
        api.core.aggregated_get = self.elsewhere

    async def elsewhere(self, path, query):
        self.asked.append((path, query))
        if path not in self.answers:
            raise NotFound("the server could not find the requested resource")
        return {"items": self.answers[path]}

    async def deploy(self, replicas=1):
        container = {"name": "main", "image": "i", "resources": {"requests": {"cpu": "100m"}}}
        template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container]}}
        spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template}
        await self.client.create(DEPLOYMENTS, {"metadata": {"name": "web", "namespace": "d"}, "spec": spec})
        for index in range(replicas):
            made = {"metadata": {"name": f"web-{index}", "namespace": "d", "labels": {"app": "web"}}, "spec": template["spec"]}
            await self.client.create(PODS, made)
            long_ago = "2020-01-01T00:00:00Z"
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": long_ago}
            status = {"phase": "Running", "startTime": long_ago, "conditions": [ready]}
            await self.client.patch(PODS, f"web-{index}", "d", {"status": status}, subresource="status")

    def takes(self, *cpu):
        names = [(f"web-{i}", amount) for i, amount in enumerate(cpu)]
        usage = [{"metadata": {"name": n}, "window": "15s", "containers": [{"name": "main", "usage": {"cpu": a}}]} for n, a in names]
        self.answers["/apis/metrics.k8s.io/v1beta1/namespaces/d/pods"] = usage

    async def auto(self, *metrics, **spec):
        await self.client.create(HORIZONTAL_POD_AUTOSCALERS, autoscaler(*metrics, **spec))

    def replicas(self):
        return self.core.cache.collection("apps", "deployments").get(("d", "web")).object["spec"]["replicas"]

    def status(self):
        return self.core.cache.collection("autoscaling", "horizontalpodautoscalers").get(("d", "auto")).object.get("status") or {}

    def condition(self, kind):
        return next((c["reason"], c["message"]) for c in self.status()["conditions"] if c["type"] == kind)

    async def events(self):
        return {(e["reason"], e["message"]) for e in (await self.client.list(EVENTS, "d")).items}


@asynccontextmanager
async def world(api):
    async with api.running(AutoscalerController(built_in())):
        yield World(api)


async def test_a_busy_deployment_is_scaled_up_with_conditions(api):
    async with world(api) as made:
        await made.deploy(2)
        made.takes("150m", "170m")
        await made.auto()
        await until(lambda: made.replicas() == 4)
        await until(lambda: made.status().get("lastScaleTime"))
        assert made.status()["currentReplicas"], made.status()["desiredReplicas"] == (2, 4)
        current = {"averageUtilization": 160, "averageValue": "160m"}
        assert made.status()["currentMetrics"] == [{"type": "Resource", "resource": {"name": "cpu", "current": current}}]
        assert made.condition("AbleToScale") == ("SucceededRescale", "the HPA controller was able to update the target scale to 4")
        assert made.condition("ScalingActive")[0] == "ValidMetricFound"
        assert made.asked[0] == ("/apis/metrics.k8s.io/v1beta1/namespaces/d/pods", {"labelSelector": "app=web"})
        async with patience.timeout(5):
            told = ("SuccessfulRescale", "New size: 4; reason: cpu resource utilization (percentage of request) above target")
            while told not in await made.events():
                await asyncio.sleep(0.01)


async def test_a_custom_kind_is_scaled(api):
    async with world(api) as made:
        await made.deploy(2)
        made.takes("150m", "170m")
        await api.create(FLEETS)
        await api.create({**FLEET, "spec": {"replicas": 2}})
        fleets = Resource("example.com", "v1", "fleets", "Fleet", True)
        await api.client.patch(fleets, "web", "d", {"status": {"replicas": 2, "selector": "app=web"}}, subresource="status")
        await made.auto(scaleTargetRef={"apiVersion": "example.com/v1", "kind": "Fleet", "name": "web"})
        await until(lambda: api.core.cache.collection("example.com", "fleets").get(("d", "web")).object["spec"]["replicas"] == 4)


async def test_without_metrics_replicas_stay_and_the_reason_is_upstreams(api):
    async with world(api) as made:
        await made.deploy(2)
        await made.auto()
        await until(lambda: made.status().get("currentReplicas") == 2)
        assert made.condition("ScalingActive") == (
            "FailedGetResourceMetric",
            "the HPA was unable to compute the replica count: failed to get cpu utilization: unable to get metrics for resource cpu: "
            "unable to fetch metrics from resource metrics API: the server could not find the requested resource (get pods.metrics.k8s.io)",
        )
        assert made.replicas() == 2


@pytest.mark.parametrize(("given_", "expected"), [({"minReplicas": 3}, 3), ({"maxReplicas": 1}, 1)])
async def test_min_and_max_replicas_hold_without_metrics(api, given_, expected):
    async with world(api) as made:
        await made.deploy(2)
        await made.auto(**given_)
        await until(lambda: made.replicas() == expected)


async def test_a_deployment_scaled_to_zero_is_not_autoscaled(api):
    async with world(api) as made:
        await made.deploy(0)
        await made.auto()
        await until(lambda: made.status().get("conditions"))
        assert made.condition("ScalingActive")[0] == "ScalingDisabled"
        assert made.replicas() == 0


async def test_a_missing_scale_target_is_reported(api):
    async with world(api) as made:
        await made.auto(target="other")
        await until(lambda: made.status().get("conditions"))
        assert made.condition("AbleToScale")[0] == "FailedGetScale"
        assert 'deployments.apps "other" not found' in made.condition("AbleToScale")[1]


QUEUE = {"metric": {"name": "queue", "selector": {"matchLabels": {"of": "web"}}}, "target": {"type": "AverageValue", "averageValue": "30"}}


async def test_pods_object_and_external_metrics_are_read_from_their_apis(api):
    async with world(api) as made:
        await made.deploy(1)
        described = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "name": "main"}
        metrics = [
            {"type": "External", "external": QUEUE},
            {"type": "Pods", "pods": {"metric": {"name": "packets"}, "target": {"type": "AverageValue", "averageValue": "1k"}}},
            {
                "type": "Object",
                "object": {"metric": {"name": "hits"}, "describedObject": described, "target": {"type": "Value", "value": "100"}},
            },
        ]
        custom = "/apis/custom.metrics.k8s.io"
        made.answers["/apis/external.metrics.k8s.io/v1beta1/namespaces/d/queue"] = [{"value": "40"}, {"value": "50"}]
        made.answers[f"{custom}/v1beta1/namespaces/d/pods/*/packets"] = [{"describedObject": {"name": "web-0"}, "value": "1010"}]
        made.answers[f"{custom}/v1beta2/namespaces/d/ingresses.networking.k8s.io/main/hits"] = [{"value": "190"}]
        await made.auto(*metrics)
        await until(lambda: made.replicas() == 3)
        await until(lambda: made.status().get("lastScaleTime"))
        queue, packets, hits = made.status()["currentMetrics"]
        assert queue["external"]["current"] == {"averageValue": "90"}
        assert packets["pods"]["current"] == {"averageValue": "1010"}
        assert hits["object"]["current"] == {"value": "190"}
        assert ("/apis/external.metrics.k8s.io/v1beta1/namespaces/d/queue", {"labelSelector": "of=web"}) in made.asked


async def test_two_autoscalers_of_the_same_pods_are_both_disabled(api):
    async with world(api) as made:
        await made.deploy(1)
        made.takes("80m")
        await made.auto()
        await until(lambda: made.status().get("conditions"))
        second = autoscaler()
        await made.client.create(HORIZONTAL_POD_AUTOSCALERS, {**second, "metadata": {"name": "more", "namespace": "d"}})

        def reason():
            stored = made.core.cache.collection("autoscaling", "horizontalpodautoscalers").get(("d", "more"))
            told = ((stored.object.get("status") or {}).get("conditions")) or ()
            return next((c["reason"] for c in told if c["type"] == "ScalingActive"), "")

        await until(lambda: reason() == "AmbiguousSelector")
