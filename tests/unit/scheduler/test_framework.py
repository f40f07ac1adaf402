"""Plugins with state of their own, in a scheduler on a real API in memory; and the offline scheduler."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS
from moorings_core.kubernetes.scheduler import components
from moorings_core.kubernetes.scheduler.framework import CycleState, Plugin, PostFilterResult, Rejected, Rejection
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.profiles.scoring_strategies import most_allocated
from moorings_core.ports.client import Create, Delete
from moorings_core.ports.objects import Key, key_of
from moorings_testing import until

from .objects import node, pod
from .test_preemption_executor import scheduling

pytestmark = pytest.mark.slow


class Tickets(Plugin):
    """A pod with the hostname `ticket` waits for the ConfigMap `open`, needs node b, and a ConfigMap of its name that gets an answer."""

    name = "Tickets"

    def __init__(self, handle, calls):
        self.handle, self.calls, self.maps, self.waiting = handle, calls, handle.lister(CONFIG_MAPS), set()
        self.maps.on_change(lambda old, new: handle.activate(self.waiting))

    def concerns(self, pod):
        return pod["spec"].get("hostname") == "ticket"

    def pre_enqueue(self, pod):
        self.waiting.add(key_of(pod))
        return self.maps.get("open", "d") is not None

    def pre_filter(self, pod, profile):
        return Ticket(self, pod["metadata"]["name"])


class Ticket(CycleState):
    def __init__(self, plugin, name):
        self.plugin, self.name = plugin, name

    def filter(self, feasible):
        closed = self.plugin.maps.get("closed", "d") is not None
        return [Rejection("no ticket", closed | (np.arange(len(feasible)) != self.plugin.handle.nodes.index["b"]))]

    def post_filter(self):
        self.plugin.calls.append("post_filter")
        return PostFilterResult("opening", [Delete(CONFIG_MAPS, "d", "closed")])

    def reserve(self, node):
        self.plugin.calls.append(f"reserve {node}")

    def unreserve(self):
        self.plugin.calls.append("unreserve")

    def pre_bind(self):
        return [Create(CONFIG_MAPS, {"metadata": {"name": self.name, "namespace": "d"}})]

    def written(self, results):
        self.plugin.calls.append(f"written {results[0]['metadata']['name']}")

    def is_ready(self):
        answer = (self.plugin.maps.get(self.name, "d") or {}).get("data", {}).get("answer")
        if answer == "no":
            raise Rejected("refused")
        return answer == "yes"


@pytest.fixture
def calls(monkeypatch):
    made = []
    monkeypatch.setattr(components, "PLUGINS", [lambda handle: Tickets(handle, made)])
    return made


async def create_maps(api, *names):
    for name in names:
        await api.client.create(CONFIG_MAPS, {"metadata": {"name": name, "namespace": "d"}})


async def test_a_pod_is_bound_only_after_its_plugin_is_ready(api, calls):
    async with scheduling(api, "a", "b", cpu="4") as cluster:
        await cluster.pod("p", hostname="ticket")
        await cluster.pod("plain")
        assert await cluster.on_node("plain")
        assert not calls
        await create_maps(api, "open")
        await until(lambda: "written p" in calls)
        assert not cluster.node("p")
        await api.client.patch(CONFIG_MAPS, "p", "d", {"data": {"answer": "yes"}})
        assert await cluster.on_node("p") == "b"
    assert calls == ["reserve b", "written p"]


@pytest.mark.parametrize("end", ["refused", "deleted"])
async def test_what_was_reserved_is_given_back(api, calls, end):
    async with scheduling(api, "a", "b") as cluster:
        await create_maps(api, "open")
        await cluster.pod("p", hostname="ticket")
        await until(lambda: "written p" in calls)
        await (cluster.end("p") if end == "deleted" else api.client.patch(CONFIG_MAPS, "p", "d", {"data": {"answer": "no"}}))
        await until(lambda: "unreserve" in calls)
    assert calls[:3] == ["reserve b", "written p", "unreserve"]


async def test_the_writes_of_post_filter_make_room(api, calls):
    async with scheduling(api, "a", "b") as cluster:
        await create_maps(api, "closed", "open")
        await cluster.pod("p", hostname="ticket")
        await until(lambda: "written p" in calls)
        assert cluster.message("p").startswith("0/2 nodes are available: 2 no ticket. opening")
    assert calls[0] == "post_filter"


def test_a_pod_with_device_claims_does_not_run_without_its_devices():
    scheduler = OfflineScheduler()
    scheduler.add(NODES, [node("a")])
    assert not scheduler.schedule(pod(resourceClaims=[{"name": "gpu", "resourceClaimName": "gpu"}])).result.node


def test_the_offline_scheduler_follows_its_profile_and_what_is_removed():
    scheduler = OfflineScheduler([replace(DEFAULT_PROFILE, scoring_strategy=most_allocated)])
    scheduler.add(NODES, [node("a"), node("b")])
    scheduler.add(PODS, [pod("first", cpu="1", memory="2Gi", nodeName="b")])

    def place(name):
        scheduler.assume(decision := scheduler.schedule(pod(name, cpu="1", memory="2Gi")))
        return decision.result.node

    assert [place(f"p{number}") for number in range(4)] == ["b", "b", "b", "a"]
    scheduler.remove_pod(Key("d", "p0"))
    assert place("p4") == "b"
    scheduler.remove_node("a")
    assert scheduler.schedule(pod(cpu="1")).message().startswith("0/1 nodes are available: 1 Insufficient cpu.")
