"""TCP connections outlive the move of their address while the node that they began at runs."""

import asyncio
import select
import socket
import struct
import time
from contextlib import asynccontextmanager, closing
from functools import partial

import pytest
from tests.support.bare_metal_cluster import Node, cluster

from moorings_cloud.metal import closed_flows, reopening_guard
from moorings_cloud.metal.lease_cleaner import NAMESPACE
from moorings_cloud.metal.ownership import SILENCE
from moorings_cloud.metal.pools import parse_pools
from moorings_core.client.resources import LEASES, NODES
from moorings_core.kernel import nftables
from moorings_core.kernel.conntrack import Conntrack
from moorings_testing import until

pytestmark = pytest.mark.netns
FOUR, SIX = "172.31.0.200", "fd31::c8"
NUMBERS, OTHER = {"n1": 11, "n2": 12}, {"n1": "n2", "n2": "n1"}
TCP_REPAIR = 19
"""A socket with this option is connected without a handshake. Source: linux/tcp.h"""
SPEC = {
    "clusterIPs": ["10.96.0.20", "fd96::20"],
    "ipFamilies": ["IPv4", "IPv6"],
    "ipFamilyPolicy": "RequireDualStack",
    "externalTrafficPolicy": "Local",
}


@asynccontextmanager
async def connected(segment, client, address):
    """Yield the nodes, a connection, and the node that it has reached."""
    async with cluster(segment, client, parse_pools({"pools": [f"{FOUR}/32", f"{SIX}/128"]}), **SPEC) as nodes:
        for name, number in NUMBERS.items():
            own = [{"type": "InternalIP", "address": each} for each in (f"172.31.0.{number}", f"fd31::{number}")]
            await client.patch(NODES, name, "", {"status": {"addresses": own}}, subresource="status")
        for name in NUMBERS:  # a speaker does not wait for its proxy, and a flow that begins before the rules is never translated
            await until(partial(has_rules, segment, name, address), f"the proxy of {name} has the address")
        await until(lambda: asked(segment, address), "the address answers")
        with await asyncio.to_thread(segment.connect, "client", address, 80, 30) as connection:
            yield nodes, connection, connection.recv(100).split()[0].decode()


async def has_rules(segment, node, address):
    return f"{address} . tcp . 80" in await nftables.run("list ruleset", netns=segment.path(node))


async def asked(segment, address):
    try:
        return (await asyncio.to_thread(segment.tcp, "client", address, 80, 0.5)).split()[0]
    except OSError:
        return ""


async def moved(segment, address, node):
    async def is_there():
        return await asked(segment, address) == node

    await until(is_there, f"{node} takes new connections")


async def echoes(connection):
    connection.send(b"hello")
    return await asyncio.to_thread(connection.recv, 5) == b"hello"


@pytest.mark.parametrize("address", [FOUR, SIX])
async def test_a_connection_outlives_a_drain_and_a_restart_and_is_reset_once_its_node_is_gone(segment, client, address):
    async with connected(segment, client, address) as (nodes, connection, first):
        second = OTHER[first]
        await client.patch(NODES, first, "", {"spec": {"unschedulable": True}})
        await moved(segment, address, second)
        assert await echoes(connection)
        await nodes[second].stop()
        assert await echoes(connection), "the kernel goes on without an agent"
        nodes[second] = Node(segment, client, second, NUMBERS[second], six=True)
        await until(lambda: address in nodes[second].speaker._layer2.ownership.mine, "the new agent answers")
        assert await echoes(connection)
        await nodes[first].power_off()
        with pytest.raises(ConnectionResetError):
            await echoes(connection)


async def test_a_connection_that_no_node_knows_is_reset_though_nodes_name_each_other(segment, client):
    async with connected(segment, client, FOUR) as (_, connection, first):
        for away, to in ((first, OTHER[first]), (OTHER[first], first)):
            await client.patch(NODES, to, "", {"spec": {"unschedulable": None}})
            await client.patch(NODES, away, "", {"spec": {"unschedulable": True}})
            await moved(segment, FOUR, to)
            assert await echoes(connection)
        with segment.socket("client", FOUR, socket.SOCK_STREAM) as stray:
            stray.settimeout(5)
            stray.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
            stray.connect((FOUR, 80))
            stray.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 0)
            with pytest.raises(ConnectionResetError):
                await echoes(stray)


async def test_closed_flows_are_forgotten_with_their_address_and_open_ones_stay(segment, client):
    async with connected(segment, client, FOUR) as (_, connection, first):
        with closing(Conntrack(segment.path(first))) as conntrack:

            def closed():
                return {flow.original.source_port for flow in conntrack.flows(socket.AF_INET, socket.IPPROTO_TCP, FOUR) if flow.closed}

            with segment.connect("client", FOUR, 80) as short:
                short.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            before = await until(closed, "a connection has ended")
            await client.patch(NODES, first, "", {"spec": {"unschedulable": True}})
            await until(lambda: not before & closed(), "its flow is gone", timeout=5)  # by itself it takes 10 s
            await moved(segment, FOUR, OTHER[first])
            assert await echoes(connection)


def socket_at(segment, port, address=FOUR, machine="client"):
    """Return a socket at one port of a machine, which is reset when it is closed: the port is free again at once."""
    connection = segment.socket(machine, address, socket.SOCK_STREAM)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.settimeout(5)
    connection.bind(("", port))
    return connection


def connect_from(segment, port, address=FOUR):
    connection = socket_at(segment, port, address)
    connection.connect((address, 80))
    assert connection.recv(100)
    return connection


async def route_without_agents(segment, nodes, address, node):
    """Lead the client to one node for good. A speaker whose process stalls gives its addresses up, and deletes their closed flows."""
    await asyncio.gather(*(each.stop() for each in nodes.values()))
    segment.ip("client", f"neigh replace {address} lladdr {segment.mac(node)} dev eth0 nud permanent")


@pytest.mark.parametrize("address", [FOUR, SIX])
@pytest.mark.parametrize("moment", ["after the listing", "before the deletion"])
async def test_a_connection_that_reuses_the_ports_of_a_closed_flow_keeps_its_own(segment, client, monkeypatch, address, moment):
    """Clients keep coming to a node that has lost an address, until they learn of the next holder."""
    async with connected(segment, client, address) as (nodes, _, node):
        await route_without_agents(segment, nodes, address, node)
        list_flows, delete = Conntrack.flows, Conntrack.delete

        def closed_by_port():
            with closing(Conntrack(segment.path(node))) as conntrack:
                return {flow.original.source_port: flow.closed for flow in list_flows(conntrack, later.family, socket.IPPROTO_TCP, address)}

        def reconnect():
            later.connect_ex((address, 80))
            select.select([later], [], [], 0.5)  # the greeting does not come if the node makes the client wait

        def list_and_reconnect(conntrack, family, protocol, *others):
            flows = list_flows(conntrack, family, protocol, *others)
            if protocol == socket.IPPROTO_TCP:
                reconnect()
            return flows

        def reconnect_and_delete(conntrack, flows):
            flows = list(flows)
            if any(flow.original.source_port == 20000 for flow in flows):
                reconnect()
            return delete(conntrack, flows)

        for port in (20000, 20001):
            (await asyncio.to_thread(connect_from, segment, port, address)).close()
        with socket_at(segment, 20000, address) as later:
            later.setblocking(False)
            await until(lambda: closed_by_port()[20000] and closed_by_port()[20001], "both connections have ended")
            if moment == "after the listing":
                monkeypatch.setattr(Conntrack, "flows", list_and_reconnect)
            else:
                monkeypatch.setattr(Conntrack, "delete", reconnect_and_delete)
            await asyncio.to_thread(closed_flows.forget, [address], segment.path(node))
            await until(lambda: select.select([later], [], [], 0)[0], "the greeting")
            assert later.recv(100).startswith(node.encode())
            assert closed_by_port().get(20000) is False
            assert 20001 not in closed_by_port()


@pytest.mark.parametrize(("address", "family"), [("127.0.0.1", socket.AF_INET), ("::1", socket.AF_INET6)])
async def test_the_guard_also_holds_back_connections_of_the_node_itself(segment, address, family):
    node = segment.path("n1")
    await nftables.run("add table inet other; add chain inet other tracking; add rule inet other tracking ct state new", netns=node)
    reopening_guard.install(node)
    with segment.socket("n1", address, socket.SOCK_STREAM) as server, closing(Conntrack(node)) as conntrack:
        server.bind((address, 81))
        server.listen()
        with socket_at(segment, 20000, address, "n1") as earlier:
            earlier.connect((address, 81))
        (flow,) = conntrack.flows(family, socket.IPPROTO_TCP, address)
        await until(lambda: conntrack.is_closed(flow), "the connection has ended")
        with socket_at(segment, 20000, address, "n1") as later:
            later.setblocking(False)
            with reopening_guard.guarded([flow], family, node):
                later.connect_ex((address, 81))
                assert conntrack.is_closed(flow)
            await until(lambda: select.select([], [later], [], 0)[1], "the SYN is repeated")
            assert later.getpeername()[1] == 81
            assert not conntrack.is_closed(flow)


async def test_a_guard_leaves_no_key_even_of_an_agent_that_was_killed(segment):
    node = segment.path("n1")
    reopening_guard.install(node)
    closed = f"ip {reopening_guard.TABLE} {reopening_guard.SET}"
    await nftables.run(f"add element {closed} {{ 192.0.2.1 . 20000 . {FOUR} . 80 timeout 60s }}", netns=node)
    with reopening_guard.guarded([], socket.AF_INET, node):
        assert "192.0.2.1" not in await nftables.run(f"list set {closed}", netns=node)


async def test_a_flow_that_closes_after_the_address_has_left_does_not_catch_a_later_connection_of_its_port(segment, client):
    async with connected(segment, client, FOUR) as (_, _, first):
        with await asyncio.to_thread(connect_from, segment, 20000) as earlier:
            await client.patch(NODES, first, "", {"spec": {"unschedulable": True}})
            await moved(segment, FOUR, OTHER[first])
            assert await echoes(earlier)
        with await asyncio.to_thread(connect_from, segment, 20000) as later:
            await client.patch(NODES, first, "", {"spec": {"unschedulable": None}})
            await client.patch(NODES, OTHER[first], "", {"spec": {"unschedulable": True}})
            await moved(segment, FOUR, first)
            assert await echoes(later)


async def test_a_new_agent_gives_the_holder_of_the_lease_as_long_to_be_heard_as_the_others_do(segment, client):
    async def is_recorded():
        return [each["spec"]["holderIdentity"] for each in (await client.list(LEASES, NAMESPACE)).items] == [first]

    async with connected(segment, client, FOUR) as (nodes, _, first):
        second = OTHER[first]
        await until(is_recorded, "the Lease names the holder")
        await nodes[second].stop()
        await nodes[first].power_off()
        nodes[second], started = Node(segment, client, second, NUMBERS[second], six=True), time.monotonic()
        await until(lambda: FOUR in nodes[second].speaker._layer2.ownership.mine, "the new agent answers")
        assert time.monotonic() - started >= SILENCE
