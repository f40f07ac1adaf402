"""The Lease of an address that two nodes have taken at once. The test delivers their heartbeats and watch events, on a virtual clock."""

import asyncio
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from moorings_cloud.metal import layer2
from moorings_cloud.metal.lease_cleaner import NAMESPACE, lease_name
from moorings_cloud.metal.ownership import LISTEN, SPREAD
from moorings_cloud.metal.speaker import Speaker
from moorings_core.client.resources import LEASES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import key_of
from moorings_testing import node, service, until

ADDRESS = "192.0.2.100"
TAKEN_AT = LISTEN + SPREAD + 0.01


class Node:
    """A speaker without sockets, which competes for the address of one Service."""

    def __init__(self, name, api, clock, balanced):
        self.name, self._api, self._clock, self._lease_name = name, api, clock, lease_name(balanced)
        self.client = Mock(wraps=api.client)
        speaker = Speaker(NodeContext(name, (), self.client, ClusterConfig(), Path(), Path()))
        speaker._links._links = {}
        speaker._nodes.changed(None, node(name))
        speaker._services._apply(key_of(balanced), balanced)
        self.link, self.records = speaker._layer2, speaker._leases
        self._datagrams = []

    def turn(self):
        announcer = Mock(heard=self._clock.now, **{"routers.return_value": ()})
        self.link._turn(announcer, SimpleNamespace(send=self._send), self._clock.now)

    def _send(self, datagrams):
        self._datagrams += datagrams
        return True

    async def hear(self, other):
        for datagram in other._datagrams:
            self.link._hear(datagram)
        self.turn()
        await self.finish_writes()

    async def take(self):
        self._clock.now = TAKEN_AT
        self.turn()
        assert ADDRESS in self.link.ownership.mine
        await self.finish_writes()

    async def lease(self):
        return await self._api.client.get(LEASES, self._lease_name, NAMESPACE)

    async def see_lease(self):
        lease = await self.lease()
        self.records.leases._apply(key_of(lease), lease)
        await self.finish_writes()

    async def finish_writes(self):
        worker = self.records._worker
        await until(lambda: not worker._queued and not worker._running, f"{self.name} has nothing to write")


@pytest.fixture
async def rivals(api, monkeypatch):
    """Return the node that will keep the address, and the one that will lose it. Both hold it, and the loser has written the Lease last."""
    clock = SimpleNamespace(now=0.0)
    monkeypatch.setattr(layer2, "time", SimpleNamespace(monotonic=lambda: clock.now))
    balanced = await api.create(service("web", type="LoadBalancer") | {"status": {"loadBalancer": {"ingress": [{"ip": ADDRESS}]}}})
    nodes = [Node(name, api, clock, balanced) for name in ("n1", "n2")]
    winner, loser = sorted(nodes, key=lambda each: each.link.ownership._delay(ADDRESS))
    tasks = [asyncio.create_task(each.records.run()) for each in nodes]
    try:
        clock.now = LISTEN
        for each in nodes:
            each.link.ownership._looked = clock.now
        await winner.take()
        await loser.see_lease()
        await loser.take()
        assert await holder(winner) == loser.name
        yield winner, loser
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def holder(node):
    return (await node.lease())["spec"]["holderIdentity"]


async def all_see_lease(nodes):
    for _ in range(3):
        for each in nodes:
            await each.see_lease()


@pytest.mark.parametrize("knows_its_write", [True, False])
async def test_the_lease_names_the_winner_though_it_never_heard_the_other_claim(rivals, knows_its_write):
    winner, loser = rivals
    if knows_its_write:
        await all_see_lease(rivals)
    await loser.hear(winner)
    if not knows_its_write:
        await loser.see_lease()
    await winner.see_lease()
    assert await holder(winner) == winner.name


async def test_nodes_that_do_not_hear_each_other_leave_the_lease_alone(rivals):
    winner, _ = rivals
    before = await winner.lease()
    own_write = before | {"spec": before["spec"] | {"holderIdentity": winner.name}}
    for event in (own_write, before):  # a slow watch brings both at once
        winner.records.leases._apply(key_of(event), event)
    await all_see_lease(rivals)
    assert await winner.lease() == before


async def test_a_loser_whose_watch_is_behind_tries_once_and_leaves_a_newer_lease(api, rivals):
    winner, loser = rivals
    await loser.see_lease()
    newer = await api.client.patch(LEASES, key_of(await loser.lease()).name, NAMESPACE, {"spec": {"holderIdentity": "n3"}})
    loser.client.reset_mock()
    await loser.hear(winner)
    assert loser.client.update.call_count == 1
    assert await loser.lease() == newer


async def test_a_node_that_leaves_an_address_to_nobody_stays_named_for_its_successor(rivals):
    _, loser = rivals
    await loser.see_lease()
    loser.link.unwant(ADDRESS)
    loser.turn()
    await loser.finish_writes()
    assert await holder(loser) == loser.name
