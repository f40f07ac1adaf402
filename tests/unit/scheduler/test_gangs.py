"""Gangs in a scheduler on a real API in memory, and in the offline scheduler. Every pod asks for one CPU unless it says otherwise."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from random import Random

import pytest

from moorings_core.base.component_helpers.pod_group import INITIALLY_SCHEDULED
from moorings_core.client.resources import (
    CONFIG_MAPS,
    DEVICE_CLASSES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    POD_GROUPS,
    PODS,
    PRIORITY_CLASSES,
    RESOURCE_CLAIMS,
    RESOURCE_SLICES,
)
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.ports.client import Create
from moorings_core.ports.cluster import ClusterConfig, ServerConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, condition_of
from moorings_testing import in_memory_api, until

from . import test_extenders, test_preemption_executor
from .dynamic_resources.objects import claim, device_class, resource_slice, uses
from .objects import node, pod
from .test_framework import calls, create_maps  # noqa: F401
from .test_preemption_executor import CLASSES, Cluster

pytestmark = pytest.mark.slow
GATED = ClusterConfig(server=ServerConfig(feature_gates={"GenericWorkload": True}))


class Gangs(Cluster):
    def start(self, client=None):
        self.task = asyncio.create_task(Scheduler(client or self.client, gangs=True).run())

    async def nodes(self, count, cpu="1"):
        for number in range(count):
            await self.add_node("abcdefghij"[number], cpu)

    async def group(self, name, count, priority="", **spec):
        policy = {"gang": {"minCount": count}} if count else {"basic": {}}
        spec |= {"schedulingPolicy": policy, "priorityClassName": priority}
        await self.client.create(POD_GROUPS, {"metadata": {"name": name, "namespace": "d"}, "spec": spec})

    async def members(self, name, numbers, priority="", **spec):
        for number in numbers:
            await self.pod(f"{name}{number}", priority, schedulingGroup={"podGroupName": name}, **spec)

    async def gang(self, name, count, priority="", **spec):
        await self.members(name, range(count), priority, **spec)
        await self.group(name, count, priority)

    def bound(self, name):
        pods = (stored.object["spec"] for stored in self.core.cache.collection("", "pods").select())
        return sum("nodeName" in spec and spec.get("schedulingGroup") == {"podGroupName": name} for spec in pods)

    def condition(self, name):
        group = self.core.cache.collection("scheduling.k8s.io", "podgroups").get(Key("d", name)).object
        return condition_of(group, INITIALLY_SCHEDULED) or {}

    async def says(self, name, words):
        await until(lambda: words in self.condition(name).get("message", ""), words)

    async def runs(self, name, count):
        await until(lambda: self.bound(name) == count and self.condition(name).get("status") == "True")
        return True


@pytest.fixture
async def cluster(request):
    if "calls" in request.fixturenames:
        request.getfixturevalue("calls")
    async with in_memory_api(GATED) as api:
        await api.create_namespace("d")
        for name, value in CLASSES.items():
            await api.client.create(PRIORITY_CLASSES, {"metadata": {"name": name}, "value": value})
        made = Gangs(api)
        made.api = api
        yield made
        await made.stop()


async def test_a_gang_of_500_with_room_for_499_binds_nothing_and_holds_nothing(cluster):
    await cluster.nodes(5, "100")
    await cluster.pod("first")
    await cluster.on_node("first")
    await cluster.gang("g", 500)
    await cluster.says("g", "only 499 of the 500 pods it needs fit. 0/5 nodes are available: 5 Insufficient cpu.")
    await until(lambda: all("only 499 of the 500" in cluster.message(f"g{number}") for number in range(500)))
    await cluster.pod("large", cpu="100")
    assert await cluster.on_node("large")
    assert cluster.bound("g") == 0
    await cluster.end("large")
    await cluster.end("first")
    assert await cluster.runs("g", 500)


async def test_of_two_gangs_of_300_with_room_for_500_one_runs(cluster):
    await cluster.nodes(5, "100")
    await cluster.group("g", 300)
    await cluster.group("h", 300)
    for number in range(300):
        await cluster.members("g", [number])
        await cluster.members("h", [number])
    await until(lambda: cluster.bound("g") or cluster.bound("h"))
    winner, loser = "gh" if cluster.bound("g") else "hg"
    await cluster.runs(winner, 300)
    await cluster.says(loser, "only 200 of the 300")
    assert cluster.bound(loser) == 0


async def test_pods_wait_for_their_group_and_for_each_other_and_a_replacement_does_not(cluster):
    await cluster.nodes(4)
    await cluster.members("g", [0])
    await until(lambda: cluster.message("g0") == 'PodGroup "g" does not exist')
    await cluster.group("g", 3)
    await cluster.members("g", [1])
    await cluster.says("g", "needs 3 pods and has fewer: 2")
    assert cluster.bound("g") == 0
    await cluster.members("g", [2, 3, 4])
    await cluster.runs("g", 4)
    await until(lambda: "Insufficient cpu" in cluster.message("g4"))
    await cluster.end("g0")
    assert await cluster.on_node("g4")
    for name in ("g1", "g2"):
        await cluster.end(name)
    await cluster.members("g", [5])
    assert await cluster.on_node("g5")


async def test_a_lower_min_count_lets_a_gang_run(cluster):
    await cluster.nodes(2)
    await cluster.gang("g", 3)
    await cluster.says("g", "only 2 of the 3")
    await cluster.client.patch(POD_GROUPS, "g", "d", {"spec": {"schedulingPolicy": {"gang": {"minCount": 2}}}})
    assert await cluster.runs("g", 2)


async def test_pods_of_the_policy_basic_are_bound_one_by_one(cluster):
    await cluster.nodes(2)
    await cluster.members("g", range(3))
    await until(lambda: all("does not exist" in cluster.message(f"g{number}") for number in range(3)))
    await cluster.group("g", 0)
    assert await cluster.runs("g", 2)


async def test_a_pod_of_another_priority_is_named(cluster):
    await cluster.nodes(2)
    await cluster.members("g", range(2), "high")
    await cluster.group("g", 2)
    await cluster.says("g", "has the priority 0, and its pod g0 has another")
    assert (cluster.bound("g"), cluster.condition("g")["reason"]) == (0, "SchedulerError")


async def test_there_are_victims_only_if_the_whole_gang_then_fits(cluster):
    await cluster.nodes(4)
    for name, priority in (("low0", "low"), ("low1", "low"), ("high", "high")):
        await cluster.pod(name, priority)
        await cluster.on_node(name)
    await cluster.gang("g", 4, "mid")
    await cluster.says("g", "only 1 of the 4")
    assert not any(cluster.going(name) for name in ("low0", "low1", "high"))
    await cluster.client.patch(POD_GROUPS, "g", "d", {"spec": {"schedulingPolicy": {"gang": {"minCount": 3}}}})
    await until(lambda: cluster.going("low0") and cluster.going("low1"))
    await until(lambda: sum(bool(cluster.nominated(f"g{number}")) for number in range(4)) == 3)
    await cluster.end("low0")
    await cluster.pod("thief", "low")
    await until(lambda: "Insufficient cpu" in cluster.message("thief"))
    assert cluster.bound("g") == 0
    await cluster.end("low1")
    assert await cluster.runs("g", 3)
    assert not cluster.going("high") and not cluster.node("thief")


async def test_a_restarted_scheduler_takes_no_further_victims(cluster):
    await cluster.nodes(4)
    lows = [f"low{number}" for number in range(4)]
    for name in lows:
        await cluster.pod(name, "low")
        await cluster.on_node(name)
    await cluster.gang("g", 2, "mid")
    await until(lambda: sum(map(cluster.going, lows)) == 2 and cluster.nominated("g0") and cluster.nominated("g1"))
    await cluster.stop()
    await cluster.pod("later", "low")
    cluster.start()
    await until(lambda: cluster.message("later"))
    victims = list(filter(cluster.going, lows))
    assert len(victims) == 2
    for name in victims:
        await cluster.end(name)
    assert await cluster.runs("g", 2)


@pytest.mark.parametrize(("mode", "victims"), [("single", 1), ("all", 3)])
async def test_the_disruption_mode_says_how_many_members_are_preempted(cluster, mode, victims):
    await cluster.nodes(3)
    await cluster.group("g", 3, "low", disruptionMode={mode: {}})
    await cluster.members("g", range(3), "low")
    await cluster.runs("g", 3)
    await cluster.pod("high", "high")
    await until(lambda: cluster.nominated("high"))

    def preempted():
        return sum(cluster.going(f"g{number}") for number in range(3))

    await until(lambda: preempted() >= victims)
    assert preempted() == victims


class Killed:
    """A client whose process ends after the first two Bindings of a commit."""

    def __init__(self, client):
        self._client = client

    def __getattr__(self, name):
        return getattr(self._client, name)

    async def commit(self, writes):
        if not any(isinstance(write, Create) and write.subresource == "binding" for write in writes):
            return await self._client.commit(writes)
        await self._client.commit(writes[:2])
        return await asyncio.Event().wait()


async def test_a_scheduler_that_was_killed_between_bindings_completes_the_gang_first(cluster):
    await cluster.stop()
    await cluster.nodes(4)
    await cluster.gang("g", 4)
    cluster.start(Killed(cluster.client))
    await until(lambda: cluster.bound("g") == 2)
    await cluster.stop()
    await cluster.client.create(PRIORITY_CLASSES, {"metadata": {"name": "polite"}, "value": 9, "preemptionPolicy": "Never"})
    await cluster.pod("eager", "polite")
    cluster.start()
    assert await cluster.runs("g", 4)


async def answer(cluster, name, word):
    await cluster.client.patch(CONFIG_MAPS, name, "d", {"data": {"answer": word}})


async def test_no_member_is_bound_before_plugins_are_ready_for_all(cluster, calls):  # noqa: F811
    await cluster.nodes(2, "2")
    await create_maps(cluster.api, "open")
    await cluster.gang("g", 3, hostname="ticket")
    await cluster.says("g", "only 2 of the 3")
    assert calls.count("reserve b") == calls.count("unreserve") >= 2
    await cluster.client.patch(POD_GROUPS, "g", "d", {"spec": {"schedulingPolicy": {"gang": {"minCount": 2}}}})
    written = await until(lambda: (found := [each.split()[1] for each in calls if each.startswith("written")])[1:] and found)
    await answer(cluster, written[0], "yes")
    await cluster.pod("after")
    await cluster.on_node("after")
    assert cluster.bound("g") == 0
    await answer(cluster, written[1], "yes")
    assert await cluster.runs("g", 2)


async def test_a_gang_waits_for_the_volume_of_one_member_and_gives_its_room_back_when_that_goes(cluster):
    await cluster.nodes(2)
    late = {"provisioner": "example.com/late", "volumeBindingMode": "WaitForFirstConsumer", "metadata": {"name": "late"}}
    await cluster.api.create({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", **late})
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "late", "resources": {"requests": {"storage": "1Gi"}}}
    await cluster.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": spec})
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]
    await cluster.members("g", [0], volumes=volumes)
    await cluster.members("g", [1])
    await cluster.group("g", 2)
    await until(lambda: cluster.nominated("g0"))
    await cluster.pod("other")
    await until(lambda: "Insufficient cpu" in cluster.message("other"))
    assert cluster.bound("g") == 0
    await cluster.end("g0")
    await cluster.pod("next")
    assert await cluster.on_node("other") and await cluster.on_node("next")

    await cluster.end("other")
    await cluster.end("next")
    await cluster.members("g", [2], volumes=volumes)
    await until(lambda: cluster.nominated("g2"))
    volume = {**spec, "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/v"}, "claimRef": {"name": "c", "namespace": "d"}}
    del volume["resources"]
    await cluster.api.create({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v"}, "spec": volume})
    bound = {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}, "spec": {"volumeName": "v"}}
    await cluster.client.patch(PERSISTENT_VOLUME_CLAIMS, "c", "d", bound)
    await cluster.client.patch(PERSISTENT_VOLUME_CLAIMS, "c", "d", {"status": {"phase": "Bound"}}, subresource="status")
    assert await cluster.runs("g", 2)


async def test_devices_are_allocated_to_all_members_or_to_none(cluster):
    await cluster.nodes(2, "9")
    await cluster.client.create(DEVICE_CLASSES, device_class())
    await cluster.client.create(RESOURCE_SLICES, resource_slice("a", 2))
    for number in range(3):
        await cluster.members("g", [number], resourceClaims=uses(f"c{number}"))
    await cluster.group("g", 3)
    await cluster.says("g", "only 0 of the 3")
    for number in range(3):
        await cluster.client.create(RESOURCE_CLAIMS, claim(f"c{number}"))
    await cluster.says("g", "only 2 of the 3 pods it needs fit. 0/2 nodes")
    assert not any(each.get("status") for each in (await cluster.client.list(RESOURCE_CLAIMS)).items)
    await cluster.client.create(RESOURCE_SLICES, resource_slice("b", 1))
    assert await cluster.runs("g", 3)
    assert sorted(cluster.node(f"g{number}") for number in range(3)) == ["a", "a", "b"]


async def test_members_may_share_a_claim(cluster):
    await cluster.nodes(2, "9")
    await cluster.client.create(DEVICE_CLASSES, device_class())
    await cluster.client.create(RESOURCE_SLICES, resource_slice("b", 1))
    await cluster.client.create(RESOURCE_CLAIMS, claim("shared"))
    await cluster.gang("g", 60, cpu="0", resourceClaims=uses("shared"))
    assert await cluster.runs("g", 60)
    assert len((await cluster.client.get(RESOURCE_CLAIMS, "shared", "d"))["status"]["reservedFor"]) == 60


async def test_members_whose_claims_are_not_made_yet_are_mentioned(cluster):
    await cluster.nodes(2)
    await cluster.gang("g", 2, resourceClaims=[{"name": "c", "resourceClaimTemplateName": "t"}])
    await cluster.says("g", "their ResourceClaims are still being created")
    assert cluster.bound("g") == 0


async def test_a_node_that_an_extender_rejects_is_no_room_for_a_gang(monkeypatch):
    monkeypatch.setattr(test_extenders, "Scheduler", partial(Scheduler, gangs=True))
    monkeypatch.setattr(test_preemption_executor, "Cluster", Gangs)
    verbs = {"filter": lambda request: {"NodeNames": [name for name in request["NodeNames"] if name != "a"]}}
    async with in_memory_api(GATED) as api, test_extenders.extended(api, verbs) as cluster:
        await cluster.gang("g", 3)
        await cluster.says("g", "only 2 of the 3")
        await cluster.add_node("d", "1")
        assert await cluster.runs("g", 3)


@pytest.mark.parametrize("seed", range(3))
async def test_after_changes_in_every_pause_no_room_is_lost_or_given_twice(cluster, monkeypatch, caplog, seed):
    monkeypatch.setattr("moorings_core.kubernetes.scheduler.gang_scheduling.gangs.SLICE_SECONDS", -1)
    await cluster.nodes(4, "3")
    random, alive = Random(seed), []
    for name in CLASSES:
        await cluster.group(name, 5, name, disruptionMode={random.choice(["all", "single"]): {}})
    for number in range(150):
        if alive and random.random() < 0.4:
            await cluster.end(alive.pop(random.randrange(len(alive))))
        else:
            await cluster.members(name := random.choice(list(CLASSES)), [number], name)
            alive.append(f"{name}{number}")
        alive = list(filter(cluster.get, alive))
        assert all([cluster.node(each) for each in alive].count(name) <= 3 for name in "abcd")
    for name in alive:
        with suppress(NotFound):
            await cluster.end(name)
    await cluster.gang("g", 13, "low")
    await cluster.says("g", "only 12 of the 13")
    assert not [record for record in caplog.records if record.exc_info]


def offline(*pods):
    made = OfflineScheduler()
    made.add(NODES, [node("a", cpu="3"), node("b", cpu="3")])
    made.add(PODS, pods)
    return made


def test_offline_a_gang_that_does_not_fit_changes_nothing():
    scheduler = offline(pod("there", cpu="2", nodeName="a"))
    before, members = scheduler.nodes.numbers.copy(), [pod(f"g{number}", cpu="1", priority=5) for number in range(7)]
    too_many, preempting = scheduler.schedule_gang(members, 7), scheduler.schedule_gang(members, 5)
    assert (too_many.fitting, too_many.placements, too_many.victims) == (4, [], [])
    assert [victim.key.name for victim in preempting.victims] == ["there"] and not preempting.fits
    assert (scheduler.nodes.numbers == before).all()
    assert scheduler.schedule_gang(members, 4).fits
    assert not scheduler.schedule(pod("more", cpu="1")).result.node


def test_offline_large_members_are_placed_first_and_one_may_need_a_later_one():
    assert offline().schedule_gang([pod("s", cpu="1"), pod("m", cpu="2"), pod("l", cpu="3")], 3).fits
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"role": "leader"}}}
    follower = pod("f", cpu="2", affinity={"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}})
    decision = offline().schedule_gang([follower, pod("l", cpu="1", labels={"role": "leader"})], 2)
    assert len({each.decision.result.node for each in decision.placements}) == 1
