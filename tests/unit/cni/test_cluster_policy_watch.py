"""A pod must not start ahead of its policies while the CRD of ClusterNetworkPolicies arrives, or can't be read."""

import asyncio
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest

from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES, VERSIONS
from moorings_cni.network_policy.cluster_watch import ClusterPolicyWatch
from moorings_cni.network_policy.nftables_enforcer import PolicyEnforcer
from moorings_core.base import patience, problems
from moorings_core.client.resources import NETWORK_POLICIES
from moorings_core.ports.errors import Forbidden, NotFound, ServiceUnavailable
from moorings_core.ports.objects import Key

POLICY = {"metadata": {"name": "deny", "resourceVersion": "1"}}


class Api:
    """error: the answer for cluster policies. delayed: a resource whose next answer is under way until `arrival` is set."""

    def __init__(self, error):
        self.error = error
        self.delayed = None
        self.arrival = asyncio.Event()

    async def list(self, resource, namespace="", **_):
        error = None if resource == NETWORK_POLICIES else self.error
        if resource == self.delayed:
            self.delayed = None
            await self.arrival.wait()
        await asyncio.sleep(0)
        if error:
            raise error
        return SimpleNamespace(items=[POLICY], continue_="", version="1")

    async def watch(self, *_, **__):
        yield await asyncio.Future()

    async def document(self, path, query):
        return {"resources": [{"name": CLUSTER_POLICIES.plural}]}


@asynccontextmanager
async def watching(api):
    watch = ClusterPolicyWatch(api, lambda old, new: None)
    task = asyncio.create_task(watch.run())
    try:
        async with patience.timeout(10):
            yield watch
    finally:
        task.cancel()
        await asyncio.wait([task])


async def test_an_answer_from_before_the_crd_does_not_release_a_pod():
    api = Api(NotFound("no CRD"))
    api.delayed = VERSIONS[-1]
    async with watching(api) as watch:
        while api.delayed:
            await asyncio.sleep(0)
        api.error = None
        await watch.newest()
        api.arrival.set()
        await watch.synced()
        assert list(watch.items.values()) == [POLICY]


async def test_a_new_crd_that_the_node_may_not_read_holds_the_next_pod():
    api = Api(NotFound("no CRD"))
    async with watching(api) as watch:
        await watch.synced()
        api.error = Forbidden("no right")
        assert not await watch.newest()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(watch.synced(), 0.05)


async def test_a_node_that_waits_for_the_policies_says_why():
    async with watching(Api(ServiceUnavailable("the conversion webhook is down"))):
        while "the conversion webhook is down" not in problems.current().get("network-policy", ""):
            await asyncio.sleep(0.01)
    assert "network-policy" not in problems.current()


async def test_a_new_pod_gets_its_network_policies_although_cluster_policies_cannot_be_read():
    answer = await PolicyEnforcer(Api(ServiceUnavailable("down")), list)._ask(Key("shop", "web"))
    assert answer.policies == [POLICY]
