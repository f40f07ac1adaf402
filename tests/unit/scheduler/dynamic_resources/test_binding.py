"""The plugin in a scheduler with its own permissions on a real API in memory; the tests play drivers and the claim controller."""

from __future__ import annotations

import asyncio
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from moorings_core.client.resources import (
    DEVICE_CLASSES,
    DEVICE_TAINT_RULES,
    EVENTS,
    PODS,
    PRIORITY_CLASSES,
    RESOURCE_CLAIM_TEMPLATES,
    RESOURCE_CLAIMS,
    RESOURCE_SLICES,
)
from moorings_core.kubernetes.api.access import bootstrap_policy
from moorings_core.kubernetes.controllers.devices import ResourceClaimController
from moorings_core.kubernetes.scheduler import scheduling_queue
from moorings_core.kubernetes.scheduler.dynamic_resources import feasibility
from moorings_core.kubernetes.scheduler.dynamic_resources.claim_writes import FINALIZER
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.ports.client import Create
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.objects import Key
from moorings_testing import until
from tests.unit.scheduler.test_preemption_executor import Cluster

from .objects import DRIVER, asking, claim, device, device_class, resource_slice, uses
from .test_decisions import GPU, container

pytestmark = pytest.mark.slow
ROLES = ("system:kube-scheduler", "system:volume-scheduler")
WAITS = {"bindingConditions": ["Attached"], "bindingFailureConditions": ["Broken"]}


@pytest.fixture(autouse=True)
def short_back_off(monkeypatch):
    monkeypatch.setattr(scheduling_queue, "INITIAL_BACKOFF", 0.02)


class Devices(Cluster):
    """`commit` stands between the scheduler and the API, for tests to replace."""

    def __init__(self, api, arguments):
        self.own, self.profile = api.client_of("system:kube-scheduler"), replace(DEFAULT_PROFILE, arguments={"DynamicResources": arguments})
        self.commit = self.store = self.own.commit
        self.own.commit = lambda writes: self.commit(writes)
        super().__init__(api)

    def start(self):
        self.task = asyncio.create_task(Scheduler(self.own, [self.profile]).run())

    async def own_claim(self, name, *asked, **spec):
        await self.client.create(RESOURCE_CLAIMS, claim(name, *asked))
        await self.pod(name, cpu="0", resourceClaims=uses(name), **spec)

    async def claims(self):
        return (await self.client.list(RESOURCE_CLAIMS)).items

    def claim(self, name):
        return self.core.cache.collection("resource.k8s.io", "resourceclaims").get(Key("d", name)).object

    def status(self, name):
        return self.claim(name).get("status") or {}

    def devices(self, name):
        return [
            f"{each['pool']}/{each['device']}" for each in self.status(name).get("allocation", {}).get("devices", {}).get("results", ())
        ]

    def consumers(self, name):
        return sorted(each["name"] for each in self.status(name).get("reservedFor", ()))

    async def says(self, name, text):
        await until(lambda: text in self.message(name))

    async def warns(self, text):
        events = self.core.cache.collection(EVENTS.group, EVENTS.plural)
        await until(lambda: any(text in each.object.get("message", "") for each in events.items.values()))

    async def report(self, name, condition):
        """What a driver says of the first device."""
        result = self.status(name)["allocation"]["devices"]["results"][0]
        said = {"type": condition, "status": "True", "reason": "Test", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}
        entry = {field: result[field] for field in ("driver", "pool", "device")} | {"conditions": [said]}
        await self.client.patch(RESOURCE_CLAIMS, name, "d", {"status": {"devices": [entry]}}, subresource="status")

    async def release(self, name):
        await self.end(name)
        await self.client.patch(RESOURCE_CLAIMS, name, "d", {"status": {"allocation": None, "reservedFor": None}}, subresource="status")


@asynccontextmanager
async def with_devices(api, *slices, nodes="ab", **arguments):
    await api.create_namespace("d")
    await api.client.commit([Create(resource, each) for resource, each in bootstrap_policy.objects() if each["metadata"]["name"] in ROLES])
    await api.client.create(DEVICE_CLASSES, device_class(extendedResourceName=GPU))
    for each in slices:
        await api.client.create(RESOURCE_SLICES, each)
    cluster = Devices(api, arguments)
    for name in nodes:
        await cluster.add_node(name, "1")
    try:
        yield cluster
    finally:
        await cluster.stop()


async def test_a_claim_is_protected_allocated_and_reserved_before_its_pod_is_bound(api):
    async with with_devices(api, resource_slice("b")) as cluster:
        await cluster.own_claim("p")
        assert await cluster.on_node("p") == "b"
        stored = cluster.claim("p")
        assert (stored["metadata"]["finalizers"], cluster.devices("p"), cluster.consumers("p")) == ([FINALIZER], ["b/d0"], ["p"])
        assert stored["status"]["allocation"]["nodeSelector"]["nodeSelectorTerms"][0]["matchFields"][0]["values"] == ["b"]
        assert int(stored["metadata"]["resourceVersion"]) < int(cluster.get("p")["metadata"]["resourceVersion"])


async def test_pods_of_one_batch_get_distinct_devices_and_the_last_waits_for_a_release(api):
    async with with_devices(api, resource_slice("net", 20, allNodes=True), nodes=[f"n{i}" for i in range(20)]) as cluster:
        await cluster.stop()
        names = [f"p{i}" for i in range(21)]
        for name in names:
            await cluster.own_claim(name)
        cluster.start()
        await until(lambda: sum(bool(cluster.node(name)) for name in names) == 20)
        assert len({each for name in names for each in cluster.devices(name)}) == 20
        last, first = min(names, key=cluster.node), max(names, key=cluster.node)
        await cluster.says(last, "20 cannot allocate all claims")
        freed = cluster.devices(first)
        await cluster.client.patch(RESOURCE_CLAIMS, first, "d", {"status": {"allocation": None, "reservedFor": None}}, subresource="status")
        await cluster.on_node(last)
        assert cluster.devices(last) == freed


async def test_pods_that_come_together_share_a_claim(api):
    async with with_devices(api, resource_slice("a"), resource_slice("b")) as cluster:
        for name in "pqr":
            await cluster.pod(name, cpu="0", resourceClaims=uses("shared"))
            await cluster.says(name, 'could not find ResourceClaim "d/shared"')
        await api.client.create(RESOURCE_CLAIMS, claim("shared"))
        assert len({await cluster.on_node(name) for name in "pqr"}) == 1
        assert cluster.consumers("shared") == ["p", "q", "r"]


async def test_shares_of_a_device_end_with_its_capacity(api):
    link = device("link", allowMultipleAllocations=True, capacity={"bandwidth": {"value": "10G"}})
    async with with_devices(api, resource_slice("a", [link])) as cluster:
        for name in "pq":
            await cluster.own_claim(name, asking(capacity={"requests": {"bandwidth": "4000M"}}))
            await cluster.on_node(name)
        await cluster.own_claim("r", asking(capacity={"requests": {"bandwidth": "4G"}}))
        await cluster.says("r", "cannot allocate all claims")
        await cluster.release("p")
        assert await cluster.on_node("r") == "a"


async def test_a_pod_waits_for_its_class_then_for_a_slice_then_for_the_end_of_a_taint(api):
    async with with_devices(api, nodes="a") as cluster:
        await cluster.own_claim("p", asking(of="late"))
        await cluster.says("p", "device class late does not exist")
        await api.client.create(DEVICE_CLASSES, device_class("late"))
        await cluster.says("p", "cannot allocate all claims")
        await api.client.create(RESOURCE_SLICES, resource_slice("a", 2))
        await cluster.on_node("p")
        rule = {"deviceSelector": {"driver": DRIVER}, "taint": {"key": "k", "effect": "NoSchedule"}}
        await api.client.create(DEVICE_TAINT_RULES, {"metadata": {"name": "r"}, "spec": rule})
        await cluster.own_claim("q")
        await cluster.says("q", "cannot allocate all claims")
        await api.client.delete(DEVICE_TAINT_RULES, "r")
        assert await cluster.on_node("q") == "a"


async def test_a_pod_with_a_template_goes_on_when_its_status_names_the_claim(api):
    async with with_devices(api, resource_slice("a")) as cluster:
        await cluster.pod("p", cpu="0", resourceClaims=[{"name": "c", "resourceClaimTemplateName": "t"}])
        made, uid = claim("made"), cluster.get("p")["metadata"]["uid"]
        made["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": uid, "controller": True}]
        await api.client.create(RESOURCE_CLAIMS, made)
        await cluster.pod("later")
        await cluster.on_node("later")
        assert (cluster.node("p"), cluster.message("p")) == ("", "")
        status = {"resourceClaimStatuses": [{"name": "c", "resourceClaimName": "made"}]}
        await api.client.patch(PODS, "p", "d", {"status": status}, subresource="status")
        assert await cluster.on_node("p") == "a"


async def test_with_the_claim_controller_a_device_passes_from_pod_to_pod(api):
    async with with_devices(api, resource_slice("a")) as cluster, api.running(ResourceClaimController()):
        await api.client.create(RESOURCE_CLAIM_TEMPLATES, {**claim("t"), "spec": {"spec": claim("t")["spec"]}})
        await cluster.pod("p", cpu="0", resourceClaims=[{"name": "c", "resourceClaimTemplateName": "t"}])
        await cluster.on_node("p")
        await cluster.pod("q", cpu="0", resourceClaims=[{"name": "c", "resourceClaimTemplateName": "t"}])
        await cluster.says("q", "cannot allocate all claims")
        await api.client.patch(PODS, "p", "d", {"status": {"phase": "Succeeded"}}, subresource="status")
        assert await cluster.on_node("q") == "a"


async def test_an_unused_allocation_in_the_way_is_given_up(api):
    async with with_devices(api, resource_slice("a"), resource_slice("b")) as cluster:
        await cluster.own_claim("p", nodeSelector={"kubernetes.io/hostname": "a"})
        await cluster.on_node("p")
        await cluster.pod("q", cpu="0", resourceClaims=uses("p"), nodeSelector={"kubernetes.io/hostname": "b"})
        await cluster.says("q", "1 resourceclaim not available on the node")
        assert cluster.devices("p") == ["a/d0"]
        await api.client.patch(RESOURCE_CLAIMS, "p", "d", {"status": {"reservedFor": None}}, subresource="status")
        assert await cluster.on_node("q") == "b"
        assert (cluster.devices("p"), cluster.consumers("p")) == (["b/d0"], ["q"])


async def test_a_pod_is_bound_when_the_binding_conditions_are_met(api):
    async with with_devices(api, resource_slice("a", [device("d0", **WAITS)])) as cluster:
        await cluster.own_claim("p")
        await cluster.warns("waiting for binding conditions for device on node a")
        assert (cluster.node("p"), cluster.nominated("p")) == ("", "a")
        await cluster.report("p", "Attached")
        assert await cluster.on_node("p") == "a"


@pytest.mark.parametrize(("end", "timeout"), [("failed", 600), ("timeout", 2)])
async def test_pods_get_another_device_if_theirs_does_not_become_ready(api, end, timeout):
    async with with_devices(api, resource_slice("a", [device("slow", **WAITS)]), bindingTimeout=timeout) as cluster:
        await cluster.own_claim("p")
        await cluster.pod("q", cpu="0", resourceClaims=uses("p"))
        await until(lambda: cluster.consumers("p") == ["p", "q"])
        await api.client.create(RESOURCE_SLICES, resource_slice("quick", nodeName="a"))
        if end == "failed":
            await cluster.report("p", "Broken")
        await cluster.warns(f"device binding {end}: claim=p")
        assert [await cluster.on_node(name) for name in "pq"] == ["a", "a"]
        assert cluster.devices("p") == ["quick/d0"]


async def test_a_claim_is_made_for_an_extended_resource_once_a_class_backs_it(api):
    async with with_devices(api, resource_slice("b", 3)) as cluster:
        await cluster.pod("p", containers=[container("c", 2, "example.com/late")])
        await cluster.says("p", "Insufficient example.com/late")
        await api.client.create(DEVICE_CLASSES, device_class("late", extendedResourceName="example.com/late"))
        assert await cluster.on_node("p") == "b"
        status = cluster.get("p")["status"]["extendedResourceClaimStatus"]
        assert status["requestMappings"] == [
            {"containerName": "c", "resourceName": "example.com/late", "requestName": "container-0-request-0"}
        ]
        assert (cluster.devices(status["resourceClaimName"]), cluster.consumers(status["resourceClaimName"])) == (["b/d0", "b/d1"], ["p"])


@pytest.mark.parametrize("extended", [False, True], ids=["claim", "extended resource"])
@pytest.mark.parametrize("commits", [1, 2])
async def test_a_scheduler_that_is_killed_before_the_binding_loses_no_device_and_gives_none_twice(api, commits, extended):
    async with with_devices(api, resource_slice("a"), resource_slice("b")) as cluster:
        stored = []

        async def dying(writes):
            results = await cluster.store(writes)
            stored.extend(write for write in writes if write.resource == RESOURCE_CLAIMS)
            return results if len(stored) < commits else await asyncio.Future()

        cluster.commit = dying
        await (cluster.pod("p", containers=[container("c", 1)]) if extended else cluster.own_claim("p"))
        await until(lambda: len(stored) == commits)
        await cluster.stop()
        assert not cluster.node("p")
        assert ["allocation" in each.get("status", {}) for each in await cluster.claims()] == [commits == 2]
        await cluster.own_claim("other")
        cluster.commit = cluster.store
        cluster.start()
        nodes = {name: await cluster.on_node(name) for name in ("p", "other")}
        held = [
            (*cluster.consumers(name), *cluster.devices(name)) for name in (each["metadata"]["name"] for each in await cluster.claims())
        ]
        assert sorted(held) == sorted((name, f"{node}/d0") for name, node in nodes.items())
        assert sorted(nodes.values()) == ["a", "b"]


async def test_a_device_stays_taken_while_a_write_that_failed_may_still_be_stored(api):
    async with with_devices(api, resource_slice("a")) as cluster:
        delayed = []

        async def timing_out(writes):
            if delayed or (writes[0].resource, getattr(writes[0], "subresource", "")) != (RESOURCE_CLAIMS, "status"):
                return await cluster.store(writes)
            delayed.extend(writes)
            return [ServiceUnavailable("no answer in time") for _ in writes]

        cluster.commit = timing_out
        await cluster.own_claim("p")
        await until(lambda: delayed)
        await cluster.own_claim("q")
        await cluster.says("q", "cannot allocate all claims")
        await cluster.store(delayed)
        assert await cluster.on_node("p") == "a"
        assert not cluster.devices("q")


async def test_a_claim_that_changes_before_its_write_is_allocated_in_the_next_attempt(api):
    async with with_devices(api, resource_slice("a")) as cluster:

        async def overtaken(writes):
            if (writes[0].resource, getattr(writes[0], "subresource", "")) == (RESOURCE_CLAIMS, "status"):
                cluster.commit = cluster.store
                await api.client.patch(RESOURCE_CLAIMS, "p", "d", {"metadata": {"labels": {"a": "b"}}})
            return await cluster.store(writes)

        cluster.commit = overtaken
        await cluster.own_claim("p")
        assert await cluster.on_node("p") == "a"
        assert cluster.claim("p")["metadata"]["labels"] == {"a": "b"}


async def test_a_node_whose_search_is_too_long_is_rejected_and_others_are_not(api, monkeypatch):
    monkeypatch.setattr(feasibility, "MAX_STEPS", 20_000)
    async with with_devices(api, resource_slice("a", [device(f"d{i}", "ab"[i % 2]) for i in range(60)])) as cluster:
        await api.client.create(RESOURCE_CLAIMS, claim("p", asking(16), asking(16), constraints=[{"matchAttribute": f"{DRIVER}/model"}]))
        await cluster.pod("p", resourceClaims=uses("p"))
        await cluster.says("p", "1 cannot allocate all claims, 1 timed out trying to allocate devices.")
        await api.client.create(RESOURCE_SLICES, resource_slice("b", 32))
        assert await cluster.on_node("p") == "b"


async def test_a_search_that_filter_timeout_ends_goes_on_in_the_next_attempt(api):
    async with with_devices(api, resource_slice("c"), nodes="abc", filterTimeout=1e-9) as cluster:
        await cluster.own_claim("p")
        await cluster.warns("2 timed out trying to allocate devices")
        assert await cluster.on_node("p") == "c"


async def test_without_the_filter_no_pod_is_bound_without_its_devices(api):
    async with with_devices(api, nodes="a") as cluster:
        await cluster.stop()
        cluster.profile = replace(cluster.profile, disabled=frozenset({("filter", "DynamicResources")}))
        cluster.start()
        await cluster.own_claim("p")
        await cluster.warns("claim allocation not found for node")
        assert not cluster.node("p")


async def test_preemption_clears_only_a_node_with_devices(api):
    async with with_devices(api, resource_slice("b")) as cluster:
        await api.client.create(PRIORITY_CLASSES, {"metadata": {"name": "high"}, "value": 10})
        for name in "ab":
            await cluster.pod(f"on-{name}", nodeName=name)
        await api.client.create(RESOURCE_CLAIMS, claim("p"))
        await cluster.pod("p", "high", resourceClaims=uses("p"))
        await until(lambda: cluster.going("on-b"))
        assert not cluster.going("on-a")
        await cluster.end("on-b")
        assert await cluster.on_node("p") == "b"
