"""Nodes: ranges, silence, taints, eviction, pods of nodes that are gone; and what every namespace has."""

from __future__ import annotations

import ipaddress
from datetime import timedelta

import pytest

from moorings_core.base.component_helpers.tolerations import Tolerations
from moorings_core.client.resources import (
    CONFIG_MAPS,
    LEASES,
    NAMESPACES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SERVICE_ACCOUNTS,
)
from moorings_core.kubernetes.controllers.nodeipam import NodeIpamController
from moorings_core.kubernetes.controllers.nodelifecycle import NodeLifecycleController
from moorings_core.kubernetes.controllers.podgc import PodGarbageCollector
from moorings_core.kubernetes.controllers.pvc_pv_protection import ClaimProtection, VolumeProtection
from moorings_core.kubernetes.controllers.serviceaccount import RootCaPublisher, ServiceAccountController
from moorings_core.kubernetes.controllers.tainteviction import TaintEvictionController
from moorings_core.ports.client import ObjectList
from moorings_core.ports.cluster import FAST, NetworkConfig, Timing
from moorings_testing import pod

from .simulator import Api, World, stamp

EVERY = [{"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}]


class Cluster:
    """Nodes that beat their hearts until told to stop."""

    def __init__(self, count=3, timing=None):
        self.api = Api()
        self.silent = set()
        timing = timing or Timing()
        controllers = [NodeLifecycleController(timing), TaintEvictionController(), PodGarbageCollector(timing)]
        self.sim = World(self.api, controllers)
        self.nodes = [f"n{i}" for i in range(count)]
        for name in self.nodes:
            self.join(name)

    def join(self, name):
        status = {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": "x"}]}
        self.api.create(NODES, {"metadata": {"name": name}, "spec": {}, "status": status})
        self.api.create(LEASES, {"metadata": {"name": name, "namespace": "kube-node-lease"}, "spec": {"renewTime": "0"}})

    async def run(self, seconds, step=10):
        """Let time pass; the nodes that are not silent renew, and report that they are ready."""
        for _ in range(int(seconds / step)):
            await self.sim.pass_time(step)
            for name in set(self.nodes) - self.silent:
                lease = self.api.read(LEASES, name, "kube-node-lease")
                self.api.update(LEASES, {**lease, "spec": {"renewTime": stamp(self.api.now)}})
                node = self.api.read(NODES, name)
                status = {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": stamp(self.api.now)}]}
                self.api.update(NODES, {**node, "status": status}, "status")
            await self.sim.settle()

    def pod(self, name, node, tolerations=EVERY):
        return self.api.create(PODS, pod(name, "d", node=node, ready=True, tolerations=tolerations))

    def taints(self, node):
        found = self.api.read(NODES, node)["spec"].get("taints") or []
        return sorted((t["key"].split("/")[1], t["effect"]) for t in found)

    def ready(self, node):
        return next(c["status"] for c in self.api.read(NODES, node)["status"]["conditions"] if c["type"] == "Ready")

    def is_ready(self, pod):
        return self.api.read(PODS, pod, "d")["status"]["conditions"][0]["status"] == "True"

    def deleting(self, pod):
        return bool(self.api.read(PODS, pod, "d")["metadata"].get("deletionTimestamp"))


async def test_an_unreachable_node_becomes_unknown_then_its_pods_are_evicted():
    cluster = Cluster()
    cluster.pod("a", "n0")
    cluster.pod("b", "n1")
    cluster.pod("short", "n0", [EVERY[0] | {"tolerationSeconds": 30}])
    cluster.pod("daemon", "n0", [{"operator": "Exists"}])
    await cluster.run(60)
    assert cluster.ready("n0") == "True" and cluster.taints("n0") == []
    cluster.silent.add("n0")
    await cluster.run(40)
    assert cluster.ready("n0") == "True", "still within the grace of 50 s"
    await cluster.run(20)
    assert cluster.ready("n0") == "Unknown" and cluster.ready("n1") == "True"
    assert cluster.taints("n0") == [("unreachable", "NoExecute"), ("unreachable", "NoSchedule")]
    assert cluster.api.read(PODS, "a", "d")["status"]["conditions"][0]["status"] == "False", "no endpoint any more"
    assert not cluster.deleting("short")
    await cluster.run(40)
    assert cluster.deleting("short") and not cluster.deleting("a")
    await cluster.run(270)
    assert cluster.deleting("a") and not cluster.deleting("b") and not cluster.deleting("daemon")
    told = {c["type"]: c.get("reason") for c in cluster.api.read(PODS, "a", "d")["status"]["conditions"]}
    assert told["DisruptionTarget"] == "DeletionByTaintManager"
    assert cluster.api.read(PODS, "a", "d"), "while the node exists its pods are not removed by force"
    events = cluster.sim.recorder.told
    assert ("Normal", "RegisteredNode", "Node n0 event: Registered Node n0 in Controller") in events
    assert ("Warning", "NodeNotReady", "Node is not ready") in events


async def test_a_node_that_recovers_in_time_keeps_its_pods():
    cluster = Cluster()
    cluster.pod("a", "n0")
    cluster.silent.add("n0")
    await cluster.run(200)
    assert cluster.ready("n0") == "Unknown"
    cluster.silent.clear()
    await cluster.run(400)
    assert cluster.ready("n0") == "True" and cluster.taints("n0") == [] and not cluster.deleting("a")
    assert cluster.sim.recorder.told[-1] == ("Normal", "TaintManagerEviction", "Cancelling deletion of Pod d/a")


async def test_if_all_nodes_are_unreachable_nothing_is_evicted():
    """More likely we are the one that is cut off."""
    cluster = Cluster()
    cluster.pod("a", "n0")
    cluster.silent.update(cluster.nodes)
    await cluster.run(1000)
    assert cluster.ready("n0") == "Unknown" and not cluster.deleting("a")
    assert cluster.taints("n0") == [("unreachable", "NoSchedule")]
    cluster.silent.remove("n1")
    await cluster.run(40)
    assert cluster.taints("n0") == [("unreachable", "NoSchedule")], "the others have their grace period anew"
    await cluster.run(30)
    assert ("unreachable", "NoExecute") in cluster.taints("n0"), "one that lives shows that the others do not"
    assert not cluster.is_ready("a")


async def test_pods_stay_ready_while_all_nodes_are_silent_and_come_back_one_by_one():
    cluster = Cluster()
    for node in cluster.nodes:
        cluster.pod(node, node)
    for change, seconds in ((cluster.silent.add, 200), (cluster.silent.remove, 100)):
        for node in cluster.nodes:
            change(node)
            await cluster.run(10)
        await cluster.run(seconds)
        assert all(map(cluster.is_ready, cluster.nodes))


async def test_a_new_leader_gives_nodes_that_its_predecessor_found_silent_their_grace_period():
    cluster = Cluster()
    for node in ("n1", "n2"):
        cluster.pod(f"on-{node}", node)
    cluster.silent = set(cluster.nodes)
    await cluster.run(120)
    cluster.sim = World(cluster.api, [NodeLifecycleController(Timing())])
    cluster.silent = {"n1", "n2"}
    await cluster.run(20)
    assert cluster.is_ready("on-n1") and cluster.taints("n1") == [("unreachable", "NoSchedule")]
    cluster.silent = {"n2"}
    await cluster.run(120)
    assert cluster.is_ready("on-n1") and not cluster.is_ready("on-n2")
    assert ("unreachable", "NoExecute") in cluster.taints("n2")


async def test_the_pods_of_a_cluster_s_only_node_become_unready_when_it_is_silent():
    cluster = Cluster(1)
    cluster.pod("a", "n0")
    cluster.silent.add("n0")
    await cluster.run(70)
    assert not cluster.is_ready("a")


@pytest.mark.parametrize("apart", [0, 10])
async def test_a_small_zone_mostly_down_is_not_evicted(apart):
    cluster = Cluster(5)
    cluster.pod("a", "n0")
    for name in ("n0", "n1", "n2"):
        cluster.silent.add(name)
        await cluster.run(apart)
    await cluster.run(600)
    evicting = [n for n in cluster.nodes if ("unreachable", "NoExecute") in cluster.taints(n)]
    assert evicting == [], "three of five at once: rather the zone is cut off"
    cluster.api.update(NODES, {**cluster.api.read(NODES, "n4"), "spec": {"unschedulable": True}})
    await cluster.sim.settle()
    assert cluster.taints("n4") == [("unschedulable", "NoSchedule")]


@pytest.mark.parametrize(("duration", "grace"), [(1, 4), (20, 20), (3600, 50)])
async def test_a_lease_may_ask_for_more_time_than_a_lab_gives_up_to_upstream_s(duration, grace):
    cluster = Cluster(1, FAST)
    cluster.api.update(LEASES, {**cluster.api.read(LEASES, "n0", "kube-node-lease"), "spec": {"leaseDurationSeconds": duration}})
    await cluster.sim.settle()
    await cluster.sim.pass_time(grace - 1)
    assert cluster.taints("n0") == []
    cluster.api.now += timedelta(seconds=2)
    for _ in range(4):
        await cluster.sim.step(cluster.sim.loops[0])
    assert cluster.taints("n0") == [("unreachable", "NoSchedule")]


async def test_a_taint_that_is_set_again_is_tolerated_from_the_start():
    cluster, taint = Cluster(), {"key": "k", "effect": "NoExecute"}
    cluster.pod("a", "n0", [{**taint, "operator": "Exists", "tolerationSeconds": 100}])
    for taints in ([taint], [], [taint]):
        cluster.api.update(NODES, {**cluster.api.read(NODES, "n0"), "spec": {"taints": taints}})
        await cluster.run(70)
    assert "deletionTimestamp" not in cluster.api.read(PODS, "a", "d")["metadata"]
    await cluster.run(50)
    assert "deletionTimestamp" in cluster.api.read(PODS, "a", "d")["metadata"]


async def test_pods_of_a_deleted_node_are_removed_after_a_while():
    cluster = Cluster()
    cluster.pod("a", "n0")
    cluster.pod("b", "n1")
    await cluster.run(30)
    cluster.nodes.remove("n0")
    cluster.api.delete(NODES, "n0")
    await cluster.run(20)
    assert len(cluster.api.all(PODS)) == 2
    await cluster.run(60)
    assert [p["metadata"]["name"] for p in cluster.api.all(PODS)] == ["b"]


async def test_the_out_of_service_taint_force_deletes_terminating_pods():
    cluster = Cluster()
    cluster.pod("a", "n0")
    cluster.silent.add("n0")
    await cluster.run(60)
    cluster.api.delete(PODS, "a", "d")
    await cluster.run(60)
    assert cluster.api.all(PODS)
    node = cluster.api.read(NODES, "n0")
    taint = {"key": "node.kubernetes.io/out-of-service", "value": "x", "effect": "NoExecute", "timeAdded": stamp(cluster.api.now)}
    cluster.api.update(NODES, {**node, "spec": {"taints": [*node["spec"]["taints"], taint]}})
    await cluster.run(30)
    assert not cluster.api.all(PODS)


async def test_finished_pods_beyond_the_threshold_are_deleted_oldest_first():
    api = Api()
    sim = World(api, [PodGarbageCollector(Timing(), threshold=2)])
    for name in ("a", "b", "c", "d"):
        api.create(PODS, {"metadata": {"name": name, "namespace": "d"}, "spec": {}, "status": {"phase": "Succeeded"}})
    await sim.settle()
    assert sorted(p["metadata"]["name"] for p in api.all(PODS)) == ["c", "d"]


@pytest.mark.parametrize(
    ("toleration", "expected"),
    [
        ({"operator": "Exists"}, True),
        ({"key": "k", "operator": "Exists"}, True),
        ({"key": "k", "value": "v"}, True),
        ({"key": "k", "operator": "Equal", "value": "w"}, False),
        ({"key": "k", "operator": "Exists", "effect": "NoSchedule"}, False),
        ({"key": "other", "operator": "Exists"}, False),
        ({"value": "v"}, False),
    ],
)
def test_tolerations(toleration, expected):
    assert Tolerations([toleration]).cover({"key": "k", "value": "v", "effect": "NoExecute"}) is expected


async def test_pod_cidrs_are_unique_and_reused_after_node_deletion():
    api = Api()
    network = NetworkConfig(pod_cidrs=("10.64.0.0/22", "fd00::/56"), node_prefix=24)
    sim = World(api, [NodeIpamController(network)])
    for number in range(5):
        api.create(NODES, {"metadata": {"name": f"n{number}"}, "spec": {}})
    await sim.settle()
    given = {n["metadata"]["name"]: n["spec"].get("podCIDRs") for n in api.all(NODES)}
    ranges = [cidrs for cidrs in given.values() if cidrs]
    assert len(ranges) == 4 and len({cidrs[0] for cidrs in ranges}) == 4
    assert all(ipaddress.ip_network(c[0]).prefixlen == 24 and ipaddress.ip_network(c[1]).prefixlen == 64 for c in ranges)
    assert all(n["spec"]["podCIDR"] == n["spec"]["podCIDRs"][0] for n in api.all(NODES) if n["spec"].get("podCIDRs"))
    (without,) = [name for name, cidrs in given.items() if not cidrs]
    assert ("Warning", "CIDRNotAvailable") in {note[:2] for note in sim.recorder.told}
    freed = given["n0"][0]
    api.delete(NODES, "n0")
    await sim.settle()
    assert api.read(NODES, without)["spec"]["podCIDR"] == freed


async def test_node_cidrs_never_overlap_service_cidrs():
    api = Api()
    sim = World(api, [NodeIpamController(NetworkConfig(pod_cidrs=("10.96.0.0/21",)), ("10.96.0.0/23", "fd00::/112"))])
    for number in range(7):
        api.create(NODES, {"metadata": {"name": f"n{number}"}, "spec": {}})
    await sim.settle()
    given = sorted(n["spec"]["podCIDR"] for n in api.all(NODES) if n["spec"].get("podCIDR"))
    assert given == [f"10.96.{i}.0/24" for i in range(2, 8)]


async def test_every_namespace_gets_the_default_account_and_root_ca():
    api = Api()
    sim = World(api, [ServiceAccountController(), RootCaPublisher("PEM")])
    api.create(NAMESPACES, {"metadata": {"name": "a"}})
    await sim.settle()
    assert api.read(SERVICE_ACCOUNTS, "default", "a")
    assert api.read(CONFIG_MAPS, "kube-root-ca.crt", "a")["data"] == {"ca.crt": "PEM"}
    api.update(CONFIG_MAPS, {**api.read(CONFIG_MAPS, "kube-root-ca.crt", "a"), "data": {"ca.crt": "evil"}})
    api.delete(SERVICE_ACCOUNTS, "default", "a")
    await sim.settle()
    assert api.read(SERVICE_ACCOUNTS, "default", "a")
    assert api.read(CONFIG_MAPS, "kube-root-ca.crt", "a")["data"] == {"ca.crt": "PEM"}
    api.delete(NAMESPACES, "a")
    await sim.settle()
    api.delete(SERVICE_ACCOUNTS, "default", "a")
    await sim.settle()
    assert not api.all(SERVICE_ACCOUNTS), "nothing is made in a namespace that goes"


async def test_claims_and_volumes_in_use_are_kept():
    api = Api()
    sim = World(api, [ClaimProtection(), VolumeProtection()])
    api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": {}})
    api.create(PERSISTENT_VOLUMES, {"metadata": {"name": "v"}, "spec": {}, "status": {"phase": "Bound"}})
    volumes = [{"name": "x", "persistentVolumeClaim": {"claimName": "c"}}]
    api.create(PODS, {"metadata": {"name": "p", "namespace": "d"}, "spec": {"nodeName": "n", "volumes": volumes}})
    await sim.settle()
    api.delete(PERSISTENT_VOLUME_CLAIMS, "c", "d")
    api.delete(PERSISTENT_VOLUMES, "v")
    await sim.settle()
    assert api.all(PERSISTENT_VOLUME_CLAIMS) and api.all(PERSISTENT_VOLUMES)
    api.delete(PODS, "p", "d", grace=0)
    await sim.settle()
    assert not api.all(PERSISTENT_VOLUME_CLAIMS) and api.all(PERSISTENT_VOLUMES)
    api.update(PERSISTENT_VOLUMES, {**api.read(PERSISTENT_VOLUMES, "v"), "status": {"phase": "Released"}}, "status")
    await sim.settle()
    assert not api.all(PERSISTENT_VOLUMES)


async def test_a_claim_is_kept_until_the_node_has_unmounted_the_volumes_of_a_deleted_pod():
    """The node reports the pod's last phase first, then unmounts, and then removes the pod."""
    api = Api()
    sim = World(api, [ClaimProtection()])
    api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": {}})
    volumes = [{"name": "x", "persistentVolumeClaim": {"claimName": "c"}}]
    api.create(PODS, {"metadata": {"name": "p", "namespace": "d"}, "spec": {"nodeName": "n", "volumes": volumes}})
    await sim.settle()
    api.delete(PERSISTENT_VOLUME_CLAIMS, "c", "d")
    api.delete(PODS, "p", "d")
    api.update(PODS, {**api.read(PODS, "p", "d"), "status": {"phase": "Succeeded"}}, "status")
    await sim.settle()
    assert api.all(PERSISTENT_VOLUME_CLAIMS)
    api.delete(PODS, "p", "d", grace=0)
    await sim.settle()
    assert not api.all(PERSISTENT_VOLUME_CLAIMS)


async def test_a_claim_does_not_wait_for_a_pod_that_waits_for_a_node():
    """It gets none while its claim is being deleted. Source: upstream's pvc_protection_controller.go, podUsesPVCForDeletion."""
    api = Api()
    sim = World(api, [ClaimProtection()])
    api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": {}})
    volumes = [{"name": "x", "persistentVolumeClaim": {"claimName": "c"}}]
    api.create(PODS, {"metadata": {"name": "p", "namespace": "d"}, "spec": {"volumes": volumes}})
    await sim.settle()
    api.delete(PERSISTENT_VOLUME_CLAIMS, "c", "d")
    await sim.settle()
    assert not api.all(PERSISTENT_VOLUME_CLAIMS)


async def test_a_claim_says_since_when_no_pod_refers_to_it():
    """Source: upstream's updateUnusedCondition. Pods that wait for a node count, finished ones don't."""
    api = Api()
    sim = World(api, [ClaimProtection()])
    api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": {}, "status": {"phase": "Pending"}})

    async def told():
        await sim.settle()
        conditions = api.read(PERSISTENT_VOLUME_CLAIMS, "c", "d")["status"].get("conditions") or ()
        return [(c["type"], c["status"], c["reason"], c["lastTransitionTime"]) for c in conditions]

    assert await told() == []
    claim = api.read(PERSISTENT_VOLUME_CLAIMS, "c", "d")
    api.update(PERSISTENT_VOLUME_CLAIMS, {**claim, "status": {"phase": "Bound"}}, "status")
    start = stamp(api.now)
    assert await told() == [("Unused", "True", "NoPodsUsingPVC", start)]
    api.now += timedelta(seconds=10)
    volumes = [{"name": "x", "persistentVolumeClaim": {"claimName": "c"}}]
    api.create(PODS, {"metadata": {"name": "p", "namespace": "d"}, "spec": {"volumes": volumes}})
    assert await told() == [("Unused", "False", "PodUsingPVC", stamp(api.now))]
    api.now += timedelta(seconds=10)
    api.update(PODS, {**api.read(PODS, "p", "d"), "status": {"phase": "Succeeded"}}, "status")
    assert await told() == [("Unused", "True", "NoPodsUsingPVC", stamp(api.now))]
    api.now += timedelta(seconds=10)
    api.delete(PODS, "p", "d", grace=0)
    assert (await told())[0][3] == stamp(api.now - timedelta(seconds=10)), "it has been unused since"


def test_of_several_tolerations_of_a_taint_the_shortest_counts():
    own = [{"key": "k", "operator": "Exists", "tolerationSeconds": seconds} for seconds in (30, 10, 20)]
    taint = {"key": "k", "effect": "NoExecute"}
    assert Tolerations([*own, {"operator": "Exists"}]).seconds(taint) == 10
    assert Tolerations([{"operator": "Exists"}]).seconds(taint) is None


async def test_a_claim_is_kept_for_an_uncached_pod_behind_hundreds_of_others():
    api = Api()
    sim = World(api, [ClaimProtection()])
    api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": {}})
    await sim.settle()
    user = {"nodeName": "n", "volumes": [{"name": "x", "persistentVolumeClaim": {"claimName": "c"}}]}
    uncached = [{"metadata": {"name": f"p{n}", "namespace": "d"}, "spec": user if n == 600 else {}} for n in range(601)]

    async def live(resource, namespace="", *, limit=0):
        return ObjectList(uncached[: limit or None], str(api.version))

    api.list = live
    api.delete(PERSISTENT_VOLUME_CLAIMS, "c", "d")
    await sim.settle()
    assert api.all(PERSISTENT_VOLUME_CLAIMS)
