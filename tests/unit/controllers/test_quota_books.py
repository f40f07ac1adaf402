"""Quotas counted from caches that lag: never below what exists, exact at rest, and without a list while the caches move on."""

from __future__ import annotations

import random
from datetime import timedelta

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from moorings_core.base.component_helpers import quota_evaluators
from moorings_core.base.component_helpers.resource_lists import add_resources, format_resources, parse_resources
from moorings_core.client.resources import PODS, RESOURCE_QUOTAS
from moorings_core.kubernetes.controllers.resourcequota import OVERDUE, RESYNC, QuotaController
from tests.support.examples import examples

from .simulator import Api, World, merge, unavailable

KIND = ("", "pods")


def full_count(spec, pods):
    """Return a quota's usage, counted from scratch."""
    names = quota_evaluators.matching_resources(KIND, list(spec.get("hard") or ()))
    used = parse_resources(dict.fromkeys(names, "0"))
    for counted in pods:
        if quota_evaluators.in_scopes(KIND, spec, counted):
            usage = quota_evaluators.evaluator_of(KIND).usage(counted)
            used = add_resources(used, {name: usage[name] for name in names if name in usage})
    return used


class Charging(Api):
    """Charges quotas for new pods as admission does, and counts lists."""

    def __init__(self, seed=0):
        super().__init__(seed)
        self.lists = 0
        for name, scopes in (("all", []), ("terminating", ["Terminating"])):
            spec = {"hard": {"pods": "99", "requests.cpu": "99"}, "scopes": scopes}
            self.create(RESOURCE_QUOTAS, {"metadata": {"name": name, "namespace": "d"}, "spec": spec})

    async def list(self, *arguments, **options):
        self.lists += 1
        return await super().list(*arguments, **options)

    def admit(self, cpu="100m", **spec):
        containers = [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]
        pod = self.create(PODS, {"metadata": {"generateName": "p", "namespace": "d"}, "spec": {"containers": containers, **spec}})
        for quota in self.all(RESOURCE_QUOTAS):
            used = add_resources(parse_resources(quota["status"]["used"]), full_count(quota["spec"], [pod]))
            self.update(RESOURCE_QUOTAS, merge(quota, {"status": {"used": format_resources(used)}}), "status")
        return pod

    def excess(self):
        """Return by how much each figure of each quota is above a full count."""
        counted = [(q, full_count(q["spec"], self.all(PODS))) for q in self.all(RESOURCE_QUOTAS)]
        return {parse_resources(q["status"]["used"])[name].value - each.value for q, used in counted for name, each in used.items()}


async def started(seed=0):
    api = Charging(seed)
    world = World(api, [QuotaController([PODS, RESOURCE_QUOTAS])])
    await world.settle()
    api.admit()
    return api, world


def some_deed(api, rng):
    others = api.all(PODS)[1:]
    if not others or rng.random() < 0.5:
        api.admit(rng.choice(["100m", "200m"]), **rng.choice([{}, {"activeDeadlineSeconds": 5}]))
    elif rng.random() < 0.3:
        api.update(PODS, {**rng.choice(others), "status": {"phase": "Succeeded"}}, "status")
    else:
        api.delete(PODS, rng.choice(others)["metadata"]["name"], "d")


@pytest.mark.slow
@examples(15)
@example(28)  # a pod comes and goes before a recount, and the cache sees it after
@example(5357)  # the cached quota lacks the charge of a pod that has gone
@given(st.integers(0, 10**6))
async def test_usage_is_never_below_a_full_count_and_ends_at_it(seed):
    (api, world), rng = await started(seed), random.Random(seed)

    def chance():
        assert min(api.excess()) >= 0
        api.refuse = unavailable if rng.random() < 0.1 else lambda write: None
        some_deed(api, rng)

    await world.storm(rng, 300, chance)
    api.refuse = lambda write: None
    await world.pass_time(5)
    assert api.excess() == {0}


async def test_released_usage_is_found_without_a_list():
    (api, world), rng = await started(), random.Random(1)
    api.delete(PODS, api.admit()["metadata"]["name"], "d")
    await world.settle()  # an empty namespace had no summary: its first release takes a list
    listed = api.lists
    for _ in range(30):
        some_deed(api, rng)
        await world.settle()
        assert api.excess() == {0}
    assert api.lists == listed


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
async def test_a_steady_stream_that_the_cache_never_catches_up_with_is_listed_only_by_the_clock(seed):
    (api, world), rng = await started(), random.Random(seed)
    await world.pass_time(RESYNC)
    await world.pass_time(RESYNC - 10)
    listed, unseen = api.lists, [len(api.log)] * 4
    for _ in range(80):
        api.admit(activeDeadlineSeconds=5)
        some_deed(api, rng)
        unseen.append(len(api.log))
        while world.seen[PODS] < unseen[-4]:
            world.deliver(PODS, 1)
        api.now += timedelta(seconds=0.3)
        await world.step(world.loops[0])
        everything = next(quota for quota in api.all(RESOURCE_QUOTAS) if not quota["spec"]["scopes"])
        running = sum(pod.get("status", {}).get("phase") != "Succeeded" for pod in api.all(PODS))
        assert min(api.excess()) >= 0 and int(everything["status"]["used"]["pods"]) <= running + 4
    assert 1 <= api.lists - listed <= len(api.all(RESOURCE_QUOTAS))
    await world.pass_time(5)
    assert api.excess() == {0}


async def test_a_list_that_the_cache_is_ahead_of_counts_no_charge_twice():
    api, world = await started()
    doomed = api.admit()
    await world.pass_time(RESYNC)
    plain = api.list

    async def slow_list(*arguments, **options):
        answer = await plain(*arguments, **options)
        api.list = plain
        api.admit()
        api.delete(PODS, doomed["metadata"]["name"], "d")
        world.deliver(PODS, 9)
        return answer

    api.list, listed = slow_list, api.lists
    await world.pass_time(RESYNC)
    assert api.excess() == {0} and api.lists == listed + 1


@pytest.mark.parametrize("used", ["0", "7"])
async def test_a_usage_that_admission_has_not_charged_is_corrected(used):
    api, world = await started()
    doomed = api.admit()
    await world.pass_time(RESYNC)
    api.update(RESOURCE_QUOTAS, merge(api.read(RESOURCE_QUOTAS, "all", "d"), {"status": {"used": {"pods": used}}}), "status")
    api.delete(PODS, doomed["metadata"]["name"], "d")
    await world.settle()
    assert api.excess() == {0}


async def test_a_pod_that_hangs_in_its_deletion_is_released_when_its_time_is_over(monkeypatch):
    api, world = await started()
    monkeypatch.setattr(quota_evaluators, "_is_overdue", lambda metadata: False)  # it reads the wall clock
    pod = api.admit(nodeName="lost")
    api.delete(PODS, pod["metadata"]["name"], "d")
    await world.settle()
    assert api.read(RESOURCE_QUOTAS, "all", "d")["status"]["used"]["pods"] == "2"
    monkeypatch.setattr(quota_evaluators, "_is_overdue", lambda metadata: "deletionTimestamp" in metadata)
    await world.pass_time(OVERDUE + 1)
    assert api.read(RESOURCE_QUOTAS, "all", "d")["status"]["used"]["pods"] == "1"
