"""What controllers keep as things come and go, held at every reconcile against a new controller that counts everything again."""

from __future__ import annotations

import asyncio
import dataclasses
import ipaddress
import random
from collections import Counter
from datetime import timedelta
from unittest import mock

import orjson
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from moorings_core.base.scheme.kinds import built_in
from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers import pods, topology_hints
from moorings_core.kubernetes.controllers.budget_owners import OWNERS, SCALED
from moorings_core.kubernetes.controllers.controller_ref import controller_of, dependents_key, reference_to, selector_of
from moorings_core.kubernetes.controllers.daemonset import DaemonSetController
from moorings_core.kubernetes.controllers.disruption import DisruptionController
from moorings_core.kubernetes.controllers.endpoints import EndpointsController
from moorings_core.kubernetes.controllers.endpointslice import EndpointSliceController
from moorings_core.kubernetes.controllers.framework import Result, ledgers, offload
from moorings_core.kubernetes.controllers.intervals import Intervals
from moorings_core.kubernetes.controllers.job import JobController
from moorings_core.kubernetes.controllers.job_pod_counts import RULES, JobPodCounts, finish_time, index_of, is_tracked
from moorings_core.kubernetes.controllers.job_policies import before
from moorings_core.kubernetes.controllers.job_tracking import JobPods
from moorings_core.kubernetes.controllers.nodeipam import NodeIpamController
from moorings_core.kubernetes.controllers.statefulset import StatefulSetController
from moorings_core.ports import timestamps
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.objects import is_deleting
from tests.support.examples import examples

from .simulator import Api, Kubelet, World, at_once, merge, unavailable
from .test_daemonset import Nodes, daemon
from .test_job import job
from .test_statefulset import stateful

pytestmark = pytest.mark.slow
SEEDS = st.integers(0, 10**6)
STEPS = 400


class Checked:
    """A controller beside its reference. The loop catches what a reconcile raises, so differences are noted."""

    def __init__(self, make):
        self._make, self._kept, self.differences = make, make(), []
        self.name, self.watches = self._kept.name, self._kept.watches

    def reconcile(self, key, view, now):
        try:
            kept = self._kept.reconcile(key, view, now)
            counted = self._make().reconcile(key, dataclasses.replace(view, on_loop=False, locks=None), now)
        except Exception as error:
            self.differences.append(error)
            raise
        if essence(kept) != essence(counted):
            self.differences.append((essence(kept), essence(counted)))
        return kept


def essence(result):
    writes = sorted(orjson.dumps(intent.write, option=orjson.OPT_SORT_KEYS) for intent in result.intents)
    return writes, result.reads, result.requeue_after is None


def change(api, resource, obj, patch, subresource=""):
    api.update(resource, merge(obj, patch), subresource)


def to_one(api, rng, resource, patch=None, subresource=""):
    """Patch or, without a patch, delete a random object."""
    if found := api.all(resource):
        obj = rng.choice(found)
        if patch is None:
            api.delete(resource, obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
        else:
            change(api, resource, obj, patch, subresource)


def add(api, resource, obj):
    if all(each["metadata"]["name"] != obj["metadata"]["name"] for each in api.all(resource)):
        api.create(resource, obj)


def node_deeds(api, rng):
    def labels():
        return {topology_hints.ZONE: rng.choice("ab"), "pool": rng.choice("xxy")}

    def arrive():
        status = {"allocatable": {"cpu": rng.choice("12")}, "conditions": [{"type": "Ready", "status": "True"}]}
        add(api, r.NODES, {"metadata": {"name": f"n{rng.randrange(6)}", "labels": labels()}, "spec": {}, "status": status})

    def taint():
        taints = rng.choice([[], [], [{"key": "k", "effect": rng.choice(["NoSchedule", "NoExecute"])}]])
        to_one(api, rng, r.NODES, {"spec": {"taints": taints}})

    return [arrive] * 3 + [taint, lambda: to_one(api, rng, r.NODES), lambda: to_one(api, rng, r.NODES, {"metadata": {"labels": labels()}})]


def pod_deeds(api, rng, kubelet, labels):
    def relabel():
        to_one(api, rng, r.PODS, {"metadata": {"labels": rng.choice([labels, labels, dict.fromkeys(labels, "other")])}})

    def work():
        kubelet.some_deed(rng, rng.choice([(), (), ("Failed", "Succeeded")]))

    return [relabel, lambda: to_one(api, rng, r.PODS), kubelet.all_ready, *[work] * 8]


async def storm(api, rng, make, deeds):
    """Return the first difference, after random changes, late watches, refused writes and a few restarts.

    In half of the storms reconciles leave for the worker thread at any step.
    """
    with (
        mock.patch.object(offload, "MAX_OBJECTS_ON_LOOP", rng.choice([1, 3, 200, 200])),
        mock.patch.object(asyncio.get_running_loop(), "run_in_executor", at_once),  # so that a seed repeats
    ):
        return await _storm(api, rng, make, deeds)


async def _storm(api, rng, make, deeds):
    checked = Checked(make)
    world = World(api, [checked])
    for _ in range(STEPS):
        api.refuse = unavailable if rng.random() < 0.05 else lambda write: None
        match rng.random():
            case x if x < 0.003:
                world.restart()
            case x if x < 0.05:
                api.now += timedelta(seconds=rng.randrange(15))
            case x if x < 0.35:
                rng.choice(deeds)()
            case x if x < 0.7:
                for resource in rng.sample(list(world.caches), len(world.caches) - 1):
                    world.deliver(resource, rng.randint(1, 9))
            case _:
                await world.step(world.loops[0])
    api.refuse = lambda write: None
    await world.pass_time(61)
    return checked.differences[:1]


@pytest.fixture(autouse=True, scope="module")
def small_bounds():
    """Logs overflow, and a Service has several slices and more pods than its Endpoints take."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ledgers, "MIN_LOG", 1)
        patch.setattr("moorings_core.kubernetes.controllers.endpointslice_plan.MAX_ENDPOINTS", 3)
        patch.setattr("moorings_core.kubernetes.controllers.endpointslice_plan.SORTED_AT_ONCE", 2)
        patch.setattr("moorings_core.kubernetes.controllers.endpoints.MAX_ADDRESSES", 5)
        yield


@examples(15)
@given(SEEDS)
async def test_a_daemon_set(seed):
    api, rng = Api(seed), random.Random(seed)

    def spec():
        rolling = rng.choice([{"maxUnavailable": 2, "maxSurge": 0}, {"maxUnavailable": 0, "maxSurge": "40%"}])
        return {**daemon(rng.choice("ab"), rolling, nodeSelector={"pool": "x"})["spec"], "minReadySeconds": rng.choice([0, 10])}

    api.create(r.DAEMON_SETS, {**daemon(), "spec": spec()})
    deeds = [*node_deeds(api, rng), *pod_deeds(api, rng, Nodes(api), {"app": "log"})]
    assert not await storm(api, rng, DaemonSetController, [*deeds, lambda: to_one(api, rng, r.DAEMON_SETS, {"spec": spec()})])


@examples(15)
@given(SEEDS)
async def test_a_stateful_set(seed):
    api, rng = Api(seed), random.Random(seed)
    retention = {when: rng.choice(["Retain", "Delete"]) for when in ("whenScaled", "whenDeleted")}
    claims = {"volumeClaimTemplates": [{"metadata": {"name": "v"}, "spec": {}}], "persistentVolumeClaimRetentionPolicy": retention}
    policy = rng.choice(["Parallel", "OrderedReady"])
    api.create(r.STATEFUL_SETS, stateful(4, podManagementPolicy=policy, minReadySeconds=rng.choice([0, 10]), **claims))

    def respecify():
        rolling = {"updateStrategy": {"rollingUpdate": {"partition": rng.randrange(3), "maxUnavailable": rng.randint(1, 3)}}}
        scaled, template = {"replicas": rng.randrange(7)}, {"template": stateful(image=rng.choice("ab"))["spec"]["template"]}
        to_one(api, rng, r.STATEFUL_SETS, {"spec": rng.choice([scaled, scaled, template, rolling, {"ordinals": {"start": seed % 3}}])})

    deeds = [*pod_deeds(api, rng, Kubelet(api), {"app": "db"}), respecify, lambda: to_one(api, rng, r.PERSISTENT_VOLUME_CLAIMS)]
    assert not await storm(api, rng, StatefulSetController, deeds)


@examples(15)
@given(SEEDS)
async def test_a_job(seed):
    api, rng = Api(seed), random.Random(seed)
    mode = rng.choice([{}, {"completionMode": "Indexed"}, {"completionMode": "Indexed", "backoffLimitPerIndex": 1}])
    replacement = rng.choice(["Failed", "TerminatingOrFailed"])
    made = api.create(r.JOBS, job(completions=8, parallelism=4, backoffLimit=rng.choice([3, 99]), podReplacementPolicy=replacement, **mode))

    def respecify():
        to_one(api, rng, r.JOBS, {"spec": {"parallelism": rng.randint(1, 6), "suspend": rng.random() < 0.2}})

    deeds = pod_deeds(api, rng, Kubelet(api), made["spec"]["selector"]["matchLabels"])
    assert not await storm(api, rng, JobController, [*deeds, respecify])


class JobInBackOff(JobController):
    def reconcile(self, key, view, now):
        result = super().reconcile(key, view, now)
        for stored in (each for each in view.caches[r.JOBS] if each["metadata"]["name"] == key[1]):
            rules = {name: stored["spec"].get(name) for name in RULES}
            counts = view.summary(r.PODS, "controller", dependents_key(stored), JobPodCounts, selector_of(stored), rules)
            counts.wake(now)
            count = JobPods(stored, counts)
            assert (count.failed, list(count.pending_indexes())) == full_count_of_failures(stored, count, list(view.caches[r.PODS]), now)
        return result


def full_count_of_failures(stored, count, found, now):
    """Return the failures, and the indexes that may have a pod now."""
    status = stored.get("status") or {}
    tracked = {pod["metadata"]["uid"] for pod in found if pods.phase(pod) == "Failed" and is_tracked(pod)}
    failures = status.get("failed", 0) + len(tracked.union((status.get("uncountedTerminatedPods") or {}).get("failed") or ()))
    free = []
    for index in set(range(stored["spec"]["completions"])) - set(count.indexes) - set(count.failed_indexes):
        own = sorted((pod for pod in found if index_of(pod) == index), key=lambda pod: (before(pod), pod["metadata"]["name"]))
        waits = own and pods.phase(own[-1]) == "Failed" and timestamps.since(finish_time(own[-1]), now) < 10 * 2 ** before(own[-1])
        free += [] if waits or any(pods.is_active(pod) or is_deleting(pod) for pod in own) else [index]
    return failures, sorted(free)


@examples(15)
@given(SEEDS)
async def test_the_indexes_of_a_job_in_back_off(seed):
    api, rng = Api(seed), random.Random(seed)
    rules = {"completionMode": "Indexed", "backoffLimitPerIndex": 2, "podReplacementPolicy": "Failed"}
    api.create(r.JOBS, job(completions=8, parallelism=rng.choice([3, 8]), backoffLimit=rng.choice([6, 99]), **rules))
    kubelet = Kubelet(api)
    assert not await storm(api, rng, JobInBackOff, [lambda: kubelet.some_deed(rng, ("Failed", "Failed", "Succeeded"))])


def selected_pod_deeds(api, rng):
    def create():
        ports = [{"name": "web", "containerPort": rng.choice([80, 80, 80, 81])}]
        metadata = {"name": f"p{rng.randrange(30)}", "namespace": "d", "labels": rng.choice([{"app": "a"}] * 5 + [{}])}
        add(api, r.PODS, {"metadata": metadata, "spec": {"containers": [{"name": "c", "ports": ports}]}})

    return [*[create] * 10, *pod_deeds(api, rng, Kubelet(api), {"app": "a"})]


def service(rng, **metadata):
    spec = {"selector": {"app": "a"}, "ports": [{"port": 80, "targetPort": "web"}]}
    spec |= rng.choice([{}, {"trafficDistribution": "PreferSameZone"}, {"publishNotReadyAddresses": True}])
    return {"metadata": {"name": "s", "namespace": "d", **metadata}, "spec": spec}


def service_deeds(api, rng):
    def reselect():
        to_one(api, rng, r.SERVICES, {"spec": {"selector": rng.choice([{"app": "other"}, None]) if rng.random() < 0.3 else {"app": "a"}}})

    def copy_slice():
        for stored in api.all(r.ENDPOINT_SLICES)[:1]:
            api.create(r.ENDPOINT_SLICES, merge(stored, {"metadata": {"name": None, "resourceVersion": None}}))

    return [*selected_pod_deeds(api, rng), *node_deeds(api, rng), reselect, copy_slice, lambda: to_one(api, rng, r.ENDPOINT_SLICES)]


def backing(api):
    selector = api.read(r.SERVICES, "s", "d")["spec"].get("selector")
    found = [pod for pod in api.all(r.PODS) if pod["metadata"]["labels"] == selector and pod.get("status")]
    return {pod["metadata"]["name"]: pod for pod in found if not pods.is_finished(pod)}


@pytest.mark.parametrize("make", [EndpointSliceController, EndpointsController])
@examples(15)
@given(SEEDS)
@example(seed=365)  # an opened and a closed slice have the same room
async def test_a_service(make, seed):
    api, rng = Api(seed), random.Random(seed)
    api.create(r.SERVICES, service(rng))
    assert not await storm(api, rng, make, service_deeds(api, rng))


@examples(15)
@given(SEEDS)
async def test_slices_have_each_pod_once_with_its_zone_and_all_or_no_hints(seed):
    api, rng = Api(seed), random.Random(seed)
    api.create(r.SERVICES, service(rng, annotations={topology_hints.MODE: "Auto"}))
    deeds = [deed for deed in service_deeds(api, rng) if deed.__name__ not in ("reselect", "taint")]
    await storm(api, rng, EndpointSliceController, deeds)  # which slices keep their hints depends on which were opened
    endpoints = [each for stored in api.all(r.ENDPOINT_SLICES) for each in stored["endpoints"]]
    zones = {node["metadata"]["name"]: node["metadata"]["labels"][topology_hints.ZONE] for node in api.all(r.NODES)}
    wanted = sorted((name, zones.get(pod["spec"]["nodeName"], ""), pods.is_ready(pod)) for name, pod in backing(api).items())
    assert sorted((each["targetRef"]["name"], each.get("zone", ""), each["conditions"]["serving"]) for each in endpoints) == wanted
    ready = [each for each in endpoints if each["conditions"]["ready"]]
    try:
        topology_hints.allocations(topology_hints.shares(api.all(r.NODES)), len(ready))
        are_possible = all("zone" in each for each in ready)
    except topology_hints.HintsNotPossible:
        are_possible = False
    assert all(("hints" in each) == are_possible for each in ready)


@examples(15)
@given(SEEDS)
async def test_a_disruption_budget(seed):
    api, rng = Api(seed), random.Random(seed)
    selector = rng.choice([{}, {"matchLabels": {"app": "a"}}])
    api.create(r.POD_DISRUPTION_BUDGETS, {"metadata": {"name": "b", "namespace": "d"}, "spec": {"selector": selector, "minAvailable": 2}})
    assert not await storm(api, rng, lambda: DisruptionController(built_in()), selected_pod_deeds(api, rng))
    selected = [pod for pod in api.all(r.PODS) if not selector or pod["metadata"]["labels"] == {"app": "a"}]
    status = api.read(r.POD_DISRUPTION_BUDGETS, "b", "d")["status"]
    assert status["expectedPods"] == len(selected)
    assert status["currentHealthy"] == sum(pods.is_ready(pod) and not is_deleting(pod) for pod in selected)


def full_count_of_expected_pods(view):
    """Return None if an owner is missing."""
    by_uid = {obj["metadata"]["uid"]: obj for resource in SCALED for obj in view.caches[resource]}
    references = [controller_of(pod) for pod in view.caches[r.PODS] if pod["metadata"]["labels"] == {"app": "a"}]
    owners = [by_uid.get(reference["uid"]) for reference in references if reference]
    tops = [by_uid.get(above["uid"]) if owner and (above := controller_of(owner)) else owner for owner in owners]
    return None if None in tops else sum({top["metadata"]["uid"]: top["spec"]["replicas"] for top in tops}.values())


class BudgetInPerCent(DisruptionController):
    def reconcile(self, key, view, now):
        result = super().reconcile(key, view, now)
        for budget in [intent.write.object for intent in result.intents] or view.caches[r.POD_DISRUPTION_BUDGETS]:
            is_known = budget["status"]["conditions"][0]["reason"] != "SyncFailed"
            assert (budget["status"]["expectedPods"] if is_known else None) == full_count_of_expected_pods(view)
        return Result()  # which pod an error names depends on the order of arrival


@examples(15)
@given(SEEDS)
async def test_the_owners_of_a_disruption_budget_in_per_cent(seed):
    api, rng = Api(seed), random.Random(seed)
    spec = {"selector": {"matchLabels": {"app": "a"}}, "maxUnavailable": "50%"}
    api.create(r.POD_DISRUPTION_BUDGETS, {"metadata": {"name": "b", "namespace": "d"}, "spec": spec})

    def owned_by(*resources):
        found = [obj | {"apiVersion": each.api_version, "kind": each.kind} for each in resources for obj in api.all(each)]
        return {"ownerReferences": [reference_to(rng.choice(found))] if found and rng.random() < 0.8 else []}

    def create_owner():
        resource, template = rng.choice(SCALED), {"metadata": {"labels": {"app": "a"}}}
        metadata = {"name": f"o{rng.randrange(3)}", "namespace": "d", **(owned_by(r.DEPLOYMENTS) if resource == r.REPLICA_SETS else {})}
        add(api, resource, {"metadata": metadata, "spec": {"replicas": rng.randrange(9), "template": template}})

    def create_pod():
        metadata = {"name": f"p{rng.randrange(9)}", "namespace": "d", "labels": {"app": "a"}, **owned_by(*OWNERS.values())}
        add(api, r.PODS, {"metadata": metadata, "spec": {"containers": []}})

    often = [create_owner, create_pod, lambda: to_one(api, rng, rng.choice(SCALED), {"spec": {"replicas": rng.randrange(9)}})]
    often += [lambda: to_one(api, rng, r.PODS), lambda: to_one(api, rng, r.REPLICA_SETS, {"metadata": owned_by(r.DEPLOYMENTS)})]
    assert not await storm(api, rng, lambda: BudgetInPerCent(built_in()), [*often * 3, lambda: to_one(api, rng, rng.choice(SCALED))])


@examples(15)
@given(SEEDS)
async def test_pod_cidrs(seed):
    api, rng = Api(seed), random.Random(seed)

    def bring_own():
        cidr = ipaddress.ip_network((f"10.0.{rng.randrange(8)}.0", rng.choice([23, 24, 25])), strict=False)
        add(api, r.NODES, {"metadata": {"name": f"own{rng.randrange(2)}"}, "spec": {"podCIDR": str(cidr)}})

    network = NetworkConfig(pod_cidrs=("10.0.0.0/21",))
    assert not await storm(api, rng, lambda: NodeIpamController(network, ["10.0.2.0/25"]), [*node_deeds(api, rng), bring_own])
    given_out = Counter(node["spec"].get("podCIDR") for node in api.all(r.NODES) if node["metadata"]["name"].startswith("n"))
    assert "10.0.2.0/24" not in given_out and all(count == 1 for cidr, count in given_out.items() if cidr)


@given(st.lists(st.tuples(st.booleans(), st.integers(0, 20), st.integers(0, 20))), st.sets(st.integers(0, 20)), st.integers(0, 22))
def test_intervals_are_a_set(steps, others, start):
    intervals, plain = Intervals(), set()
    for adds, first, stop in steps:
        (intervals.add if adds else intervals.discard)(first, stop)
        (plain.update if adds else plain.difference_update)(range(first, stop))
    assert list(intervals) == sorted(plain) and len(intervals) == len(plain)
    assert all(each.start - 1 not in plain and each.stop not in plain and each for each in intervals.ranges())
    assert [number for gap in intervals.gaps(start, 18) for number in gap] == [n for n in range(start, 18) if n not in plain]
    for operation in ("union", "difference", "intersection"):
        assert list(getattr(intervals, operation)(Intervals(others))) == sorted(getattr(plain, operation)(others))
