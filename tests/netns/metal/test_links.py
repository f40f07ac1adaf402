"""Nodes with a second link, and L2Advertisements that choose among nodes and links."""

import asyncio

import pytest
from tests.support.bare_metal_cluster import cluster, configure

from moorings_cloud.metal import links
from moorings_cloud.metal.metallb.definitions import L2_ADVERTISEMENTS, NAMESPACE, POOLS
from moorings_cloud.metal.pools import parse_pools
from moorings_core.base import problems
from moorings_core.client.resources import NODES
from moorings_testing import until

pytestmark = pytest.mark.netns
ADDRESS = "172.29.0.200"


def add_second_link(segment) -> None:
    segment.ip("switch", "link add name sw1 type bridge", "link set sw1 up")
    for number, name in ((1, "client"), (11, "n1"), (12, "n2")):
        segment.ip("switch", f"link add {name}b type veth peer name eth1 netns {segment.prefix}-{name}", f"link set {name}b master sw1 up")
        segment.ip(name, f"addr add 172.29.0.{number}/24 dev eth1", "link set eth1 up")


async def answering(segment, link: str = "eth1") -> set[str]:
    """Return the nodes that answer an ARP request on a link."""
    output = await asyncio.to_thread(segment.run, "client", "busybox", "arping", "-b", "-c1", "-w1", "-I", link, ADDRESS, check=False)
    return {name for name in ("n1", "n2") if segment.run(name, "cat", f"/sys/class/net/{link}/address").strip() in output}


async def answered_by(segment, *choices: set[str], link: str = "eth1") -> set[str]:
    async def matches():
        nodes = await answering(segment, link)
        return [nodes] if nodes in choices else None

    return (await until(matches, f"{choices} answer on {link}"))[0]


async def test_an_address_moves_to_a_new_link_with_its_subnet_and_fails_over_there(segment, client, monkeypatch) -> None:
    monkeypatch.setattr(links, "SCAN_SECONDS", 0.5)
    async with cluster(segment, client, parse_pools({"pools": [f"{ADDRESS}/32"]}), externalTrafficPolicy="Local") as nodes:
        await answered_by(segment, {"n1"}, {"n2"}, link="eth0")
        add_second_link(segment)
        (first,) = await answered_by(segment, {"n1"}, {"n2"})
        assert await asyncio.to_thread(segment.tcp, "client", ADDRESS, 80) == f"{first} 172.29.0.1"
        assert not await answering(segment, "eth0")
        segment.ip(first, "link set eth1 down")
        (second,) = await answered_by(segment, nodes.keys() - {first})
        assert await asyncio.to_thread(segment.tcp, "client", ADDRESS, 80) == f"{second} 172.29.0.1"
        assert "not announced on eth1" in problems.current()["cloud"]
        segment.ip(first, "link set eth1 up")
        segment.ip("switch", f"link set {second}b down")
        await answered_by(segment, {first})
        assert not any(task.done() for node in nodes.values() for task in node.tasks)


async def test_an_l2_advertisement_limits_nodes_and_interfaces(segment, api) -> None:
    add_second_link(segment)
    client = api.client
    async with cluster(segment, client, (), metallb=True, externalTrafficPolicy="Local"):
        await configure(client, POOLS, "dmz", addresses=[f"{ADDRESS}/32"])
        await configure(client, L2_ADVERTISEMENTS, "tenants", "default")
        await client.patch(NODES, "n2", "", {"spec": {"unschedulable": True}})
        await configure(client, L2_ADVERTISEMENTS, "edge", nodeSelectors=[{"matchLabels": {"name": "n2"}}])
        await answered_by(segment, {"n2"})
        assert await asyncio.to_thread(segment.tcp, "client", ADDRESS, 80) == "n2 172.29.0.1"
        await client.patch(L2_ADVERTISEMENTS, "edge", NAMESPACE, {"spec": {"interfaces": ["eth0"]}})
        await answered_by(segment, {"n2"}, link="eth0")
        assert not await answering(segment)
        await client.delete(L2_ADVERTISEMENTS, "edge", NAMESPACE)
        await answered_by(segment, set(), link="eth0")
        assert not await answering(segment)


async def test_each_node_warns_once_of_an_interface_that_it_lacks(segment, api, caplog) -> None:
    client = api.client
    async with cluster(segment, client, (), metallb=True, externalTrafficPolicy="Local") as nodes:

        async def all_warned() -> bool:
            return caplog.text.count(f"address={ADDRESS} interfaces=eht0") == len(nodes)

        await configure(client, POOLS, "dmz", addresses=[f"{ADDRESS}/32"])
        await configure(client, L2_ADVERTISEMENTS, "edge", interfaces=["eht0"])
        await until(all_warned, "both nodes warn")
        await configure(client, L2_ADVERTISEMENTS, "again", interfaces=["eht0"])
        assert not await answering(segment, "eth0")
        await configure(client, L2_ADVERTISEMENTS, "correct", interfaces=["eth0"])
        await answered_by(segment, {"n1"}, {"n2"}, link="eth0")
        assert caplog.text.count("has no interface") == len(nodes)
