"""Load balancers follow nodes by single members, with the result of a whole plan."""

from __future__ import annotations

import asyncio
import random
from contextlib import asynccontextmanager
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from moorings_cloud.aws.annotations import PREFIX
from moorings_cloud.controller.context import Cloud, Timing
from moorings_cloud.controller.service_controller import ServiceController
from moorings_cloud.controller.services import stack_of
from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.intents import NoIntents
from moorings_cloud.engine.provider import ClusterView
from moorings_cloud.engine.stacks import Stacks
from moorings_core.client.resources import SERVICES
from moorings_testing import node

from .controlled import balanced
from .vendor_clouds import VendorCloud


class Cluster:
    """A service controller whose nodes change, and whose pause ends, when the test says so."""

    def __init__(self, api, cloud):
        self.api, self.cloud, self.nodes, self.stacks = api, cloud, {}, Stacks(cloud, NoIntents())
        informer = SimpleNamespace(on_change=lambda handler: setattr(self, "tell", handler))
        timing = Timing(pause=3600, retry=3600)
        self.controller = ServiceController(Cloud(api.client, cloud, self.stacks, None, informer, "uid", "test", timing), cloud.facts)

    def put(self, name, machine=None, **labels):
        old = self.nodes.pop(name, None)
        if machine is not None:
            self.nodes[name] = node(name, providerID=self.cloud.provider_id(machine), labels=labels)
        self.tell(old, self.nodes.get(name))

    async def settle(self):
        self.controller._nodes_changed()
        await self.controller.queue.idle()

    async def check(self):
        """The inventory is what the cloud has, and a whole plan finds nothing to do."""
        services = [each for each in (await self.api.client.list(SERVICES)).items if each["spec"]["type"] == "LoadBalancer"]
        view = ClusterView("uid", "test", tuple(self.nodes.values()), self.cloud.facts)
        desired = {stack_of(each): self.cloud.load_balancer(each, view) for each in services} | {
            "cluster": self.cloud.shared(services, view)
        }
        assert not await self.stacks.refresh()
        assert not [step for each in desired.items() for step in self.stacks.plan(*each)]


@pytest.fixture(params=["gce", "aws"])
def cloud(request, monkeypatch):
    monkeypatch.setattr("moorings_cloud.gce.shared.MOST", 2)
    monkeypatch.setattr("moorings_cloud.aws.network_load_balancer.MOST_TARGETS", 2)
    return VendorCloud(request.param)


@asynccontextmanager
async def serving(api, cloud):
    chosen = balanced("chosen", externalTrafficPolicy="Local")
    chosen["metadata"]["annotations"] = {f"{PREFIX}aws-load-balancer-target-node-labels": "role=a"}
    await api.create(balanced(), chosen)
    cluster = Cluster(api, cloud)
    cluster.put("n0", 0)
    task = asyncio.create_task(cluster.controller.run())
    try:
        await cluster.controller.started.wait()
        await cluster.controller.queue.idle()
        cloud.calls.clear()
        yield cluster
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        cluster.stacks.close()


@pytest.mark.parametrize("seed", range(2))
async def test_any_changes_lead_to_what_a_whole_plan_has(api, cloud, seed):
    draw = random.Random(seed)
    async with serving(api, cloud) as cluster:
        for _ in range(150):
            number = draw.randrange(12)
            cluster.put(f"n{number}", draw.choice([None, number, number, draw.randrange(12)]), role=draw.choice("ab"))
            controller = cluster.controller
            draw.choice([controller.check_members, controller._nodes_changed, *[lambda: None] * 3])()
            await asyncio.sleep(0)  # the next change meets calls under way
            if draw.random() < 0.4:
                await cluster.settle()
                await cluster.check()
    assert sum(verb == "members" for verb, *_ in cloud.calls) > 10


async def test_nothing_is_built_until_the_timed_pass(api, cloud):
    async with serving(api, cloud) as cluster:
        built = cloud.load_balancer, cloud.shared = Mock(wraps=cloud.load_balancer), Mock(wraps=cloud.shared)
        cluster.put("n3", 3)
        await cluster.settle()
        assert [verb for verb, *_ in cloud.calls] == ["members"] and not any(each.called for each in built)
        cluster.controller.check_members()
        await cluster.controller.queue.idle()
        assert any(each.called for each in built) and not cloud.writes


async def test_a_refused_change_is_made_by_a_whole_plan(api, cloud):
    async with serving(api, cloud) as cluster:
        cloud.groups.change_members = Mock(side_effect=CloudError("already a member"))
        cluster.put("n3", 3)
        await cluster.settle()
        await cluster.check()


async def test_a_plan_in_the_moment_without_a_node_does_not_last(api, cloud):
    async with serving(api, cloud) as cluster:
        await cluster.settle()
        cluster.put("n0")
        for stack in ("default/web", "default/chosen", "cluster"):
            cluster.controller.drifted(stack)
        await cluster.controller.queue.idle()
        cluster.put("n0", 0)
        await cluster.settle()
        await cluster.check()
