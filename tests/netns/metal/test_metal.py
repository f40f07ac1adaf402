"""A Service of type LoadBalancer on bare metal, from the API to a client on the same link."""

import asyncio
import contextlib

import pytest
from tests.support.bare_metal_cluster import POOLS, READY, cluster, load_balancer

from moorings_cloud.metal.controller import MetalController
from moorings_cloud.metal.layer2 import Layer2
from moorings_cloud.metal.lease_cleaner import lease_name
from moorings_cloud.metal.ownership import BEAT
from moorings_cloud.metal.pools import parse_pools
from moorings_core.client.resources import ENDPOINT_SLICES, EVENTS, LEASES, NODES, SERVICES
from moorings_testing import until

pytestmark = pytest.mark.netns
ADDRESS, OTHER = "172.31.0.200", "172.31.0.201"


async def leases(client) -> list[dict]:
    return (await client.list(LEASES)).items


async def recorded(client, node: str) -> dict:
    """Wait until the only Lease names a node, and return it."""

    async def lease():
        return next((each for each in (await client.list(LEASES)).items if each["spec"]["holderIdentity"] == node), None)

    return await until(lease, f"a Lease says that {node} answers")


async def answer(segment, address: str = ADDRESS, *, but: str = "", port: int = 80) -> str:
    """Connect until one answers (and not `but`), and return its name."""
    while True:
        with contextlib.suppress(OSError):
            name = (await asyncio.to_thread(segment.tcp, "client", address, port, 0.5)).split()[0]
            if name != but:
                return name
        await asyncio.sleep(0.02)


async def holder(segment, client, address: str = ADDRESS) -> str:
    """Wait until the Lease, the answer and the client's neighbour entry name one node: two may claim a new address for a heartbeat."""

    async def agreed():
        named = [each["spec"]["holderIdentity"] for each in await leases(client)]
        name = await answer(segment, address)
        return named == [name] and segment.neighbour(address) == segment.mac(name) and name

    await answer(segment, address)
    return await until(agreed, "one node holds the address")


async def test_an_address_is_announced_by_one_node_and_fails_over(segment, client) -> None:
    async with cluster(segment, client, externalTrafficPolicy="Local") as nodes:
        first = await holder(segment, client)
        second = {"n1": "n2", "n2": "n1"}[first]
        lease = await recorded(client, first)
        assert lease["metadata"]["name"] == lease_name(await client.get(SERVICES, "web", "default"))
        for _ in range(20):
            assert (await asyncio.to_thread(segment.tcp, "client", ADDRESS, 80)).split()[0] == first
        await nodes[first].power_off()
        assert await answer(segment, but=first) == second
        assert segment.neighbour(ADDRESS) == segment.mac(second)
        assert (await recorded(client, second))["spec"]["leaseTransitions"] == lease["spec"]["leaseTransitions"] + 1


async def test_an_ipv6_address_is_answered_for_by_the_node_that_holds_it(segment, client) -> None:
    pools = parse_pools({"pools": ["172.31.0.200/32", "fd31::c8/128"]})
    both = {
        "clusterIPs": ["10.96.0.20", "fd96::20"],
        "ipFamilies": ["IPv4", "IPv6"],
        "ipFamilyPolicy": "RequireDualStack",
        "externalTrafficPolicy": "Local",
    }
    async with cluster(segment, client, pools, **both) as nodes:
        first = await holder(segment, client, "fd31::c8")
        second = {"n1": "n2", "n2": "n1"}[first]
        assert segment.neighbour("fd31::c8") == segment.mac(first)
        await nodes[first].power_off()
        assert await answer(segment, "fd31::c8", but=first) == second
        assert segment.neighbour("fd31::c8") == segment.mac(second)


async def test_a_stopped_unready_or_drained_node_releases_its_addresses(segment, client) -> None:
    async with cluster(segment, client, externalTrafficPolicy="Local") as nodes:
        drained = await answer(segment)
        await client.patch(NODES, drained, "", {"spec": {"unschedulable": True}})
        first = await answer(segment, but=drained)
        await client.patch(NODES, drained, "", {"spec": {"unschedulable": None}})
        await client.patch(NODES, first, "", {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}, subresource="status")
        second = await answer(segment, but=first)
        await client.patch(NODES, first, "", {"status": READY}, subresource="status")
        await nodes[second].stop()
        assert await answer(segment, but=second) == first


async def test_a_node_that_alone_has_lost_the_api_is_relieved_when_something_changes(segment, client) -> None:
    async with cluster(segment, client, externalTrafficPolicy="Local") as nodes:
        first = await answer(segment)
        nodes[first].api.down = True  # its link to clients is fine
        await client.create(SERVICES, {"metadata": {"name": "new", "namespace": "default"}, "spec": {"ports": [{"port": 1}]}})
        second = await answer(segment, but=first)
        segment.run("client", "ip", "neigh", "flush", "to", ADDRESS)
        for _ in range(5):
            assert await answer(segment) == second
        assert segment.neighbour(ADDRESS) == segment.mac(second)


async def test_without_an_endpoint_a_node_does_not_compete(segment, client) -> None:
    async with cluster(segment, client, externalTrafficPolicy="Local"):
        first = await answer(segment)
        piece = await client.get(ENDPOINT_SLICES, "web-1", "default")
        piece["endpoints"] = [e for e in piece["endpoints"] if e["nodeName"] != first]
        await client.update(ENDPOINT_SLICES, piece)
        await recorded(client, await answer(segment, but=first))


async def test_services_that_share_an_address_are_answered_for_by_one_node_and_leave_no_lease(segment, client) -> None:
    shared = {"metallb.io/allow-shared-ip": "web"}
    async with cluster(segment, client, parse_pools({"pools": [f"{ADDRESS}/32"]})):
        await client.patch(SERVICES, "web", "default", {"metadata": {"annotations": shared}})
        other = load_balancer("web-tls", "10.96.0.21")
        other["metadata"] |= {"annotations": shared}
        other["spec"]["ports"][0]["port"] = 443
        await client.create(SERVICES, other)
        piece = await client.get(ENDPOINT_SLICES, "web-1", "default")
        labels = {"kubernetes.io/service-name": "web-tls"}
        await client.create(ENDPOINT_SLICES, {**piece, "metadata": {"name": "web-tls-1", "namespace": "default", "labels": labels}})
        await holder(segment, client)
        await answer(segment, port=443)
        (lease,) = await until(lambda: leases(client), "a Lease says who answers")
        assert segment.neighbour(ADDRESS) == segment.mac(lease["spec"]["holderIdentity"])
        speaker = lease["metadata"]["annotations"]["moorings.dev/service"].removeprefix("default/")
        await client.delete(SERVICES, speaker, "default")
        while lease["metadata"]["name"] in {held["metadata"]["name"] for held in (await client.list(LEASES)).items}:
            await asyncio.sleep(0.05)
        await answer(segment, port={"web": 443, "web-tls": 80}[speaker])


async def test_addresses_are_released_and_an_exhausted_pool_is_reported(client) -> None:
    controller = asyncio.create_task(MetalController(client, POOLS).run())

    async def addresses(name: str, *wanted: str) -> None:
        while True:
            status = (await client.get(SERVICES, name, "default")).get("status", {}).get("loadBalancer", {})
            if [i["ip"] for i in status.get("ingress", [])] == list(wanted):
                return
            await asyncio.sleep(0.01)

    async def failures():
        return [event for event in (await client.list(EVENTS)).items if event["reason"] == "AllocationFailed"]

    try:
        for name, address in (("a", ADDRESS), ("b", OTHER)):
            await client.create(SERVICES, load_balancer(name, f"10.96.0.{ord(name)}"))
            await addresses(name, address)
        await client.create(SERVICES, load_balancer("c", "10.96.0.22"))
        (event,) = await until(failures, "an event says why")
        assert event["involvedObject"]["name"] == "c" and "no free IPv4 address" in event["message"]
        await addresses("c")
        await client.delete(SERVICES, "a", "default")
        await addresses("c", ADDRESS)
        controller.cancel()
        await asyncio.gather(controller, return_exceptions=True)
        before = (await client.list(SERVICES)).version
        controller = asyncio.create_task(MetalController(client, POOLS).run())
        await asyncio.sleep(0.3)  # nothing may happen
        assert (await client.list(SERVICES)).version == before
        changed = await client.get(SERVICES, "b", "default")
        changed["spec"]["type"] = "ClusterIP"
        await client.update(SERVICES, changed)
        await addresses("b")
        assert (await client.list(LEASES)).items == []
    finally:
        controller.cancel()
        await asyncio.gather(controller, return_exceptions=True)


@pytest.mark.alone  # a node that stalls for longer than FENCE gives its address up
async def test_nodes_that_have_ipv6_addresses_alone_agree_by_them_and_other_clusters_on_the_link_do_not_count(segment) -> None:
    def begin(name: str, key: bytes) -> tuple[Layer2, asyncio.Task[None]]:
        own = {"n1": "fd31::11", "n2": "fd31::12"}[name]
        # A node that misses another takes nothing until some host answers on the link.
        made = Layer2(name, (own,), lambda address: None, neighbours=lambda: ["fd31::1"], netns=segment.path(name))
        made.want("fd31::c8", "web")
        return made, asyncio.create_task(made.run(key))

    nodes = {name: begin(name, b"ours") for name in ("n1", "n2")}
    try:
        first = await until(lambda: next((name for name, (each, _) in nodes.items() if each.ownership.mine), ""), "a node answers")
        await asyncio.sleep(3 * BEAT)  # nothing may happen
        assert [name for name, (each, _) in nodes.items() if each.ownership.mine] == [first]
        (second,) = nodes.keys() - {first}
        nodes[first][1].cancel()
        await until(lambda: nodes[second][0].ownership.mine, "the other takes over")
        nodes[first] = begin(first, b"theirs")
        await until(lambda: nodes[first][0].ownership.mine, "a node of another cluster hears nobody")
        assert nodes[second][0].ownership.mine
    finally:
        for _, task in nodes.values():
            task.cancel()
        await asyncio.gather(*(task for _, task in nodes.values()), return_exceptions=True)
