"""DaemonSets: one pod on each node that is meant to have it, through changes of nodes, templates and luck."""

from __future__ import annotations

import random

from hypothesis import given
from hypothesis import strategies as st

from moorings_core.client.resources import DAEMON_SETS, NODES, PODS
from moorings_core.kubernetes.controllers.daemonset import FAILURES, DaemonSetController
from moorings_core.kubernetes.controllers.daemonset_pods import node_of

from .simulator import Api, Kubelet, World, finish, phase

CORDONED = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}


class Nodes(Kubelet):
    """Places pods where they are meant to be."""

    def start(self, pod, ready=True):
        fresh = self.api.read(PODS, pod["metadata"]["name"], "d")
        if not fresh["spec"].get("nodeName"):
            self.api.update(PODS, {**fresh, "spec": {**fresh["spec"], "nodeName": node_of(fresh)}})
        super().start(pod, ready)


def daemon(image="v1", rolling=None, **fields):
    template = {"metadata": {"labels": {"app": "log"}}, "spec": {"containers": [{"name": "c", "image": image}], **fields}}
    strategy = {"type": "RollingUpdate", "rollingUpdate": rolling or {"maxUnavailable": 1, "maxSurge": 0}}
    spec = {"selector": {"matchLabels": {"app": "log"}}, "template": template, "updateStrategy": strategy}
    return {"metadata": {"name": "log", "namespace": "d"}, "spec": spec}


def world(nodes=3, seed=0):
    api = Api(seed)
    for number in range(nodes):
        api.create(NODES, node(number))
    return api, Nodes(api), World(api, [DaemonSetController()])


def node(number, taints=(), **labels):
    return {"metadata": {"name": f"n{number}", "labels": labels}, "spec": {"taints": list(taints)}}


def put(api, resource, obj):
    current = api.read(resource, obj["metadata"]["name"], obj["metadata"].get("namespace", ""))
    api.update(resource, {**current, "spec": obj["spec"], "metadata": {**current["metadata"], "labels": obj["metadata"].get("labels", {})}})


def places(api):
    return sorted(node_of(pod) for pod in api.all(PODS))


def images(api):
    return sorted(pod["spec"]["containers"][0]["image"] for pod in api.all(PODS))


async def test_each_node_gets_one_daemon_pod():
    api, kubelet, sim = world()
    api.create(DAEMON_SETS, daemon())
    await finish(sim, kubelet)
    api.create(NODES, node(3))
    await finish(sim, kubelet)
    assert places(api) == ["n0", "n1", "n2", "n3"]
    status = api.read(DAEMON_SETS, "log", "d")["status"]
    assert (status["desiredNumberScheduled"], status["numberReady"], status["updatedNumberScheduled"]) == (4, 4, 4)
    written = api.version
    sim.restart()
    await sim.settle()
    assert api.version == written, "what is as it is to be writes nothing, not even after a restart"


async def test_daemon_pods_follow_labels_and_taints_but_ignore_cordons():
    api, kubelet, sim = world()
    api.create(DAEMON_SETS, daemon(nodeSelector={"disk": "fast"}))
    await sim.settle()
    assert places(api) == []
    put(api, NODES, node(0, disk="fast"))
    put(api, NODES, node(1, [CORDONED], disk="fast"))
    put(api, NODES, node(2, [{"key": "k", "effect": "NoSchedule"}], disk="fast"))
    await finish(sim, kubelet)
    assert places(api) == ["n0", "n1"]
    put(api, NODES, node(0, [{"key": "k", "effect": "NoSchedule"}], disk="fast"))
    await finish(sim, kubelet)
    assert places(api) == ["n0", "n1"], "what runs there may stay"
    assert api.read(DAEMON_SETS, "log", "d")["status"]["numberMisscheduled"] == 1
    put(api, NODES, node(0, [{"key": "k", "effect": "NoExecute"}], disk="fast"))
    put(api, NODES, node(1))
    await finish(sim, kubelet)
    assert places(api) == []


async def test_a_daemonset_update_respects_max_unavailable():
    api, kubelet, sim = world(5)
    api.create(DAEMON_SETS, daemon(rolling={"maxUnavailable": 2}))
    await finish(sim, kubelet)
    put(api, DAEMON_SETS, daemon("v2", {"maxUnavailable": 2}))
    await sim.settle()
    assert sum(1 for pod in api.all(PODS) if pod["metadata"].get("deletionTimestamp")) == 2
    await finish(sim, kubelet)
    assert images(api) == ["v2"] * 5


async def test_max_surge_starts_the_new_pod_before_deleting_the_old():
    api, kubelet, sim = world()
    surging = {"maxUnavailable": 0, "maxSurge": 1}
    api.create(DAEMON_SETS, daemon(rolling=surging))
    await finish(sim, kubelet)
    put(api, DAEMON_SETS, daemon("v2", surging))
    await sim.settle()
    assert images(api) == ["v1", "v1", "v1", "v2"]
    await finish(sim, kubelet)
    assert images(api) == ["v2"] * 3 and places(api) == ["n0", "n1", "n2"]


async def test_failed_daemon_pods_are_replaced_with_back_off():
    api, kubelet, sim = world(1)
    api.create(DAEMON_SETS, daemon())
    await finish(sim, kubelet)
    for failures in (1, 2, 3):
        (pod,) = api.all(PODS)
        kubelet.report(pod, "Failed")
        await sim.settle()
        if failures > 1:
            assert phase(api.all(PODS)[0]) == "Failed", "it waits"
            await sim.pass_time(2.0 ** (failures - 2))
        await finish(sim, kubelet)
        (pod,) = api.all(PODS)
        assert pod["metadata"]["annotations"][FAILURES] == str(failures)


@given(st.integers(0, 10**9))
async def test_each_node_ends_with_exactly_one_daemon_pod(seed):
    rng = random.Random(seed)
    api, kubelet, sim = world(3, seed)
    api.create(DAEMON_SETS, daemon())

    def look():
        alive = [
            node_of(pod) for pod in api.all(PODS) if not pod["metadata"].get("deletionTimestamp") and phase(pod) in ("Pending", "Running")
        ]
        assert len(alive) == len(set(alive)), alive

    api.observer = look
    await sim.storm(rng, 120, lambda: kubelet.some_deed(rng, ("Failed",)))
    put(api, DAEMON_SETS, daemon("v2"))
    await sim.storm(rng, 120, lambda: kubelet.some_deed(rng))
    for _ in range(12):
        for pod in api.all(PODS):
            if phase(pod) == "Running":
                kubelet.report(pod, "Running", ready=True)
        await finish(sim, kubelet)
        await sim.pass_time(1000)
    assert places(api) == ["n0", "n1", "n2"] and images(api) == ["v2"] * 3
