"""Budgets and evictions on a real API in memory: how many may go is known, and no more go than that, however many ask."""

from __future__ import annotations

import asyncio
import copy

import pytest

from moorings_core.base.scheme.kinds import built_in
from moorings_core.client.resources import POD_DISRUPTION_BUDGETS, PODS
from moorings_core.kubernetes.controllers.budget_custom_owners import lacks_replicas
from moorings_core.kubernetes.controllers.disruption import DisruptionController
from moorings_core.ports.client import Create
from moorings_core.ports.errors import ApiError, TooManyRequests
from moorings_core.ports.objects import Key
from moorings_testing import deployment, owner_reference, pod, until

from .fleets import FLEET, FLEET_RESOURCE, FLEETS

LABELS = {"app": "web"}


def counting(api):
    return api.running(DisruptionController(built_in()))


async def pods(api, count, owner=None):
    await api.create(*(pod(f"p{i}", "d", labels=LABELS, ready=True, owner=owner) for i in range(count)))


async def budget(api, **spec):
    body = {"metadata": {"name": "b", "namespace": "d"}, "spec": {"selector": {"matchLabels": LABELS}, **spec}}
    await api.client.create(POD_DISRUPTION_BUDGETS, body)


def counts(api):
    status = api.core.cache.collection("policy", "poddisruptionbudgets").get(Key("d", "b")).object.get("status") or {}
    fields = ("expectedPods", "currentHealthy", "desiredHealthy", "disruptionsAllowed")
    return tuple(status.get(f) for f in fields) if status.get("observedGeneration") else None


def evict(api, name):
    return api.client.create(PODS, {"metadata": {"name": name, "namespace": "d"}}, subresource="eviction", name=name)


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"minAvailable": 2}, (3, 3, 2, 1)),
        ({"minAvailable": 5}, (3, 3, 5, 0)),
        ({"minAvailable": "50%"}, (4, 3, 2, 1)),
        ({"maxUnavailable": 1}, (4, 3, 3, 0)),
        ({"maxUnavailable": "50%"}, (4, 3, 2, 1)),
        ({"maxUnavailable": "100%"}, (4, 3, 0, 3)),
    ],
    ids=str,
)
async def test_budget_percentages_refer_to_the_owners_replicas(api, spec, expected):
    async with counting(api):
        above = await api.create(deployment("web", "d", replicas=4))
        below = deployment("web", "d", replicas=9, metadata={"ownerReferences": [owner_reference(above)]})
        owner = await api.create(below | {"kind": "ReplicaSet"})
        await pods(api, 3, owner)
        await budget(api, **spec)
        await until(lambda: counts(api) == expected)


async def test_a_budget_percentage_of_unowned_pods_is_zero(api):
    async with counting(api):
        await pods(api, 2)
        await budget(api, maxUnavailable=1)
        await until(lambda: counts(api) == (0, 2, 0, 0))
        await until(lambda: "UnmanagedPods" in {stored.object["reason"] for stored in api.core.cache.collection("", "events").select()})


async def test_a_missing_owner_allows_no_disruptions(api):
    async with counting(api):
        await pods(api, 2, {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "gone", "uid": "1-2-3"}})
        await budget(api, maxUnavailable=1)

        def failed():
            stored = api.core.cache.collection("policy", "poddisruptionbudgets").get(Key("d", "b")).object
            told = (stored.get("status") or {}).get("conditions") or [{}]
            return told[0].get("reason") == "SyncFailed" and 'found no controllers for pod "p' in told[0]["message"]

        await until(failed)
        with pytest.raises(TooManyRequests):
            await evict(api, "p0")


async def test_concurrent_evictions_respect_the_disruption_budget(api):
    async with counting(api):
        await pods(api, 10)
        await budget(api, minAvailable=7)
        await until(lambda: counts(api) == (10, 10, 7, 3))

        async def attempt(name):
            try:
                return await evict(api, name)
            except ApiError as error:
                return error

        answers = await asyncio.gather(*(attempt(f"p{i}") for i in range(10)))
        assert sum(isinstance(answer, dict) for answer in answers) == 3
        assert all(isinstance(answer, dict | TooManyRequests) for answer in answers)
        await until(lambda: counts(api) == (7, 7, 7, 0))
        with pytest.raises(TooManyRequests) as refused:
            await evict(api, next(iter(api.core.cache.collection("", "pods").items)).name)
        assert refused.value.details["causes"][0]["message"] == "The disruption budget b needs 7 healthy pods and has 7 currently"


async def test_a_batch_evicts_as_one_request_does(api):
    async with counting(api):
        await pods(api, 2)
        await budget(api, minAvailable=1)
        await until(lambda: counts(api) == (2, 2, 1, 1))
        bodies = [{"metadata": {"name": f"p{i}", "namespace": "d"}} for i in range(2)]
        answers = await api.client.commit([Create(PODS, body, subresource="eviction", name=body["metadata"]["name"]) for body in bodies])
        assert sorted(type(answer).__name__ for answer in answers) == ["TooManyRequests", "dict"]


async def test_owners_of_a_custom_kind_are_counted_by_their_scale(api):
    async with counting(api):
        await api.create(FLEETS)
        owner = await api.create({**FLEET, "spec": {"replicas": 5}})
        await pods(api, 3, owner)
        await budget(api, maxUnavailable="40%")
        await until(lambda: counts(api) == (5, 3, 3, 0))


def with_instances(stored_scales):
    """The kind in two versions, with its replicas where CloudNativePG has them."""
    definition = copy.deepcopy(FLEETS)
    versions = definition["spec"]["versions"]
    versions[0]["subresources"]["scale"]["specReplicasPath"] = ".spec.instances"
    versions.append(versions[0] | {"name": "v2", "storage": False})
    if not stored_scales:
        del versions[0]["subresources"]
    return definition


@pytest.mark.parametrize(("version", "cached"), [("v1", True), ("v2", True), ("v2", False)])
@pytest.mark.parametrize("other_budgets", [0, 4])
async def test_a_budget_follows_the_replicas_path_of_a_custom_owner(api, version, cached, other_budgets):
    async with counting(api):
        await api.create(with_instances(stored_scales=cached))
        owner = await api.create({**FLEET, "spec": {"instances": 3}})
        await pods(api, 3, owner | {"apiVersion": f"example.com/{version}"})
        for number in range(other_budgets):
            await api.client.create(POD_DISRUPTION_BUDGETS, {"metadata": {"name": f"o{number}", "namespace": "d"}, "spec": {}})
        await budget(api, maxUnavailable=1)
        await until(lambda: counts(api) == (3, 3, 2, 1))
        for instances, expected in ((5, (5, 3, 4, 0)), (0, (0, 3, 0, 0)), (2, (2, 3, 1, 2))):
            await api.client.patch(FLEET_RESOURCE, "web", "d", {"spec": {"instances": instances}})
            await until(lambda expected=expected: counts(api) == expected)


async def test_a_custom_owner_of_the_same_name_is_not_the_pods_owner(api):
    await api.create(FLEETS)
    await pods(api, 3, await api.create({**FLEET, "spec": {"replicas": 3}}))
    await api.client.delete(FLEET_RESOURCE, "web", "d")
    await api.create({**FLEET, "spec": {"replicas": 3}})
    await budget(api, maxUnavailable=1)

    async def conditions():
        return (await api.client.get(POD_DISRUPTION_BUDGETS, "b", "d"))["status"].get("conditions")

    async with counting(api):
        (condition,) = await until(conditions)
    assert condition["reason"] == "SyncFailed" and "found no controllers" in condition["message"]


async def test_the_servers_error_for_an_owner_without_replicas_is_recognised(api):
    await api.create(FLEETS)
    await api.create(FLEET)
    with pytest.raises(ApiError) as raised:
        await api.client.get(FLEET_RESOURCE, "web", "d", subresource="scale")
    assert lacks_replicas(raised.value)
