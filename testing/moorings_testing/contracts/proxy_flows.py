"""The part of the proxies' contract that says which endpoint a flow has, and what changes leave it."""

from __future__ import annotations

import asyncio
import dataclasses
import itertools
import socket
import struct
import threading
from collections import Counter
from collections.abc import Callable
from socket import SO_LINGER, SOL_SOCKET

import pytest

from moorings_core.base import patience
from moorings_core.kernel.conntrack import Conntrack
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, Proxy, ServiceEntry, ServicePort
from moorings_testing.netlab import Lab
from moorings_testing.waiting import until

from .proxy_world import LB, LB6, NODE, NODE6, VIP, VIP6, WEB, Pods, ProxyWorld, entry, off, port_80


class Flows(ProxyWorld):
    """Part of ProxyContract: which endpoint a flow has, and what changes leave it."""

    async def test_choice_is_even(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """Endpoints are chosen at random, each as often as the other."""
        (_, a, _), (_, b, _), _ = pods
        await proxy.sync({WEB: entry(a, b)})
        seen = await off(lab.spread, lambda: lab.udp("p3", VIP, 80), 400)
        # Two-sided binomial bound: with p = 1/2 and 400 draws a share outside 140..260 has a probability below 1e-8.
        assert seen["p1"] + seen["p2"] == 400 and 140 < seen["p1"] < 260

    async def test_every_endpoint_gets_its_share_also_while_they_change(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """Each of any number of endpoints has its share of new flows, also while others come and go.

        Chi-square: 40 + 6 standard deviations above its mean is exceeded once in about 10**9 runs for these degrees of freedom.
        """
        lab.ip("node", "route replace 10.65.0.0/16 via 10.64.0.2 dev p1 onlink")
        sources = itertools.count(10_000)
        await proxy.sync({})

        def send(vip: str, number: int) -> Counter[str]:
            """Send datagrams of as many flows, and return where each went."""
            first = next(sources)
            for _ in range(number):
                with lab.socket("p3", vip, socket.SOCK_DGRAM) as sock:
                    sock.bind(("", next(sources)))
                    sock.sendto(b"?", (vip, 80))
            conntrack = Conntrack(lab.node)
            flows = conntrack.flows(socket.AF_INET, 17)
            conntrack.close()
            return Counter(f.reply.source for f in flows if f.original.source_port > first and f.reply.source_port == 8080)

        slow = not self.thorough
        for count in (1, 2, 3, 7, *(() if slow else (100, 1000))):
            addresses = [f"10.65.{n >> 8}.{n & 255}" for n in range(count + 1)]
            vip, total, seen = f"10.96.1.{count % 251}", 100 if slow else max(400, 8 * count), Counter[str]()
            for step in range(4):  # one goes, another comes: the others keep their share
                chosen = addresses[:count] if step % 2 or count == 1 else addresses[1:]
                await proxy.change({WEB: ServiceEntry((port_80(*chosen, protocol="UDP", local=False),), (vip,))})
                seen += await off(send, vip, total // 4)
            middle = addresses[1:count] or addresses[:1]
            assert sum(seen.values()) == total
            expected = total / count
            statistic = sum((seen[a] - expected) ** 2 / expected for a in middle)
            assert statistic < len(middle) + 40 + 6 * (2 * len(middle)) ** 0.5, (count, seen)

    async def test_a_removed_endpoint_gets_no_new_connection_and_keeps_its_old_ones(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """An endpoint that was removed gets no new connection, and its established ones go on."""
        (_, a, _), (_, b, _), _ = pods
        await proxy.sync({WEB: entry(a, b)})
        streams = [await off(lab.connect, "p3", VIP, 80) for _ in range(12)]
        assert {s.recv(100).decode().split()[0] for s in streams} == {"p1", "p2"}
        await proxy.change({WEB: entry(b)})
        assert await off(lab.spread, lambda: lab.tcp("p3", VIP, 80), 12) == {"p2": 12}
        for stream in streams:
            stream.sendall(b"still there")
            assert stream.recv(100) == b"still there"
            stream.close()

    async def test_no_connection_is_lost_while_endpoints_come_and_go(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """No connection fails while endpoints change, and an old one outlives them all.

        Random changes as fast as they go, new connections all the time, and one old one that outlives them all.
        """
        (_, a, _), (_, b, _), _ = pods
        every = [Endpoint(x, 8080, True) for x in (a, b)] + [Endpoint(a, 8082, True), Endpoint(b, 8082, True)]
        for name in ("p1", "p2"):
            lab.serve(name, 8082)

        def of(mask: int) -> ServiceEntry:
            some = tuple(e for n, e in enumerate(every) if mask >> n & 1)
            return ServiceEntry((ServicePort("TCP", 80, 0, some, some),), (VIP,))

        await proxy.sync({WEB: of(15)})
        old = await off(lab.connect, "p3", VIP, 80)
        old.recv(100)
        stop, lost, done = threading.Event(), [], []

        def ask() -> None:
            while not stop.is_set():
                try:
                    done.append(lab.tcp("p3", VIP, 80, timeout=5))
                except OSError as error:
                    lost.append(error)

        clients = [threading.Thread(target=ask) for _ in range(2)]
        for client in clients:
            client.start()
        mask = 15
        for number in range(10_000 if self.thorough else 25):
            mask = mask * 5 + number & 15 or 1 + number % 15
            await proxy.change({WEB: of(mask)})
            await asyncio.sleep(0)
        old.sendall(b"still there")
        assert await off(old.recv, 100) == b"still there"
        stop.set()
        for client in clients:
            await off(client.join, 10)
        old.close()
        assert len(done) > 20 and not lost
        assert await proxy.verify() == 0

    async def test_a_udp_client_with_a_fixed_port_follows_its_service(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """flush_conntrack frees the flows of connectionless protocols whose endpoint has gone, returns how many, and touches no others."""
        (_, a, _), (_, b, _), _ = pods
        await proxy.sync({WEB: entry(a)})

        async def becomes(new: ServiceEntry | None) -> int:
            await proxy.change({WEB: new})
            return await proxy.flush_conntrack({WEB: new})

        for where, address, port in (("p3", VIP, 80), ("world", NODE, 30080)):
            fewest = 1 if where in self.tracked else 0
            await becomes(entry(a))
            assert (await off(lab.udp, where, address, port, source=5555)).startswith("p1 ")
            assert await becomes(entry(b)) >= fewest
            assert (await off(lab.udp, where, address, port, source=5555)).startswith("p2 ")
            assert await becomes(entry()) >= fewest
            with pytest.raises(ConnectionRefusedError):
                await off(lab.udp, where, address, port, source=5555)
            assert await becomes(entry(a)) <= 1
            assert (await off(lab.udp, where, address, port, source=5555)).startswith("p1 ")
        assert await becomes(entry(a, b)) == 0  # nobody lost anything

    async def test_a_flow_older_than_its_service(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A client that sent before there was a Service is served as soon as there is one."""
        (_, a, _), *_ = pods
        await proxy.sync({})
        with pytest.raises(OSError):
            await off(lab.udp, "p3", "172.30.8.8", 80, timeout=0.3, source=6666)
        new = entry(a, external_ips=("172.30.8.8",))
        await proxy.change({WEB: new})
        assert await proxy.flush_conntrack({WEB: new}) == 1
        assert (await off(lab.udp, "p3", "172.30.8.8", 80, source=6666)).startswith("p1 ")

    async def test_a_datagram_flow_stays_with_an_endpoint_that_still_serves(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A datagram flow stays with an endpoint that drains, and new ones go elsewhere."""
        (_, a, _), (_, b, _), _ = pods
        first, second = Endpoint(a, 8080, True), Endpoint(b, 8080, True)

        async def becomes(*endpoints: Endpoint, draining: tuple[Endpoint, ...] = ()) -> None:
            entry = {WEB: ServiceEntry((ServicePort("UDP", 80, 30080, endpoints, endpoints, draining),), (VIP,))}
            await proxy.change(entry)
            await proxy.flush_conntrack(entry)

        await proxy.sync({})
        await becomes(first)
        assert (await off(lab.udp, "world", NODE, 30080, source=7777)).startswith("p1 ")
        await becomes(second, draining=(first,))
        assert (await off(lab.udp, "world", NODE, 30080, source=7777)).startswith("p1 ")
        assert (await off(lab.udp, "world", NODE, 30080, source=7778)).startswith("p2 ")
        await becomes(second)
        assert (await off(lab.udp, "world", NODE, 30080, source=7777)).startswith("p2 ")

    async def test_a_datagram_flow_to_a_node_port_leaves_its_endpoint_whatever_address_of_the_node_it_came_by(
        self, lab: Lab, pods: Pods, proxy: Proxy
    ) -> None:
        """A datagram flow to a node port leaves an endpoint that has gone, whichever of the node's addresses it came by."""
        (_, a, _), (_, b, _), _ = pods
        second = "198.51.100.2"
        lab.ip("node", f"addr add {second}/32 dev world")
        try:
            await proxy.sync({WEB: ServiceEntry((port_80(a, protocol="UDP", node_port=30080),), (VIP,))})
            assert (await off(lab.udp, "world", second, 30080, source=7779)).startswith("p1 ")
            change = {WEB: ServiceEntry((port_80(b, protocol="UDP", node_port=30080),), (VIP,))}
            await proxy.change(change)
            await proxy.flush_conntrack(change)
            assert (await off(lab.udp, "world", second, 30080, source=7779)).startswith("p2 ")
        finally:
            lab.ip("node", f"addr del {second}/32 dev world")

    async def test_a_client_sticks_to_its_endpoint_on_every_way_in_until_that_endpoint_goes(
        self, lab: Lab, pods: Pods, proxy: Proxy
    ) -> None:
        """With session affinity a client address has one endpoint on all ways in, until that endpoint goes."""
        (_, a, a6), (_, b, b6), _ = pods
        sticky = entry(a, b, a6, b6, affinity=60, load_balancer_ips=(LB,))
        await proxy.sync({WEB: sticky})
        for where, ways in (("p3", ((VIP, 80), (LB, 80), (NODE, 30080))), ("world", ((NODE, 30080), (LB, 80)))):
            seen = {(await off(lab.tcp, where, *way)).split()[0] for way in ways for _ in range(8)}
            assert len(seen) == 1
        (first,) = await off(lab.spread, lambda: lab.udp("p3", VIP6, 80), 12)
        mine = (await off(lab.tcp, "p3", VIP, 80)).split()[0]
        left = b if mine == "p1" else a
        left6 = b6 if first == "p1" else a6
        await proxy.change({WEB: dataclasses.replace(entry(left, left6), affinity=60)})
        other = {"p1": "p2", "p2": "p1"}
        assert await off(lab.spread, lambda: lab.tcp("p3", VIP, 80), 8) == {other[mine]: 8}
        assert await off(lab.spread, lambda: lab.udp("p3", VIP6, 80), 8) == {other[first]: 8}
        await proxy.change({WEB: entry(a, b)})
        assert len(await off(lab.spread, lambda: lab.tcp("p3", VIP, 80), 40)) == 2

    async def test_pods_and_the_node_stick_to_their_endpoint_on_ways_in_of_the_external_policy_local(
        self, lab: Lab, pods: Pods, proxy: Proxy
    ) -> None:
        """Session affinity holds together with the external traffic policy Local."""
        (_, a, a6), (_, b, b6), _ = pods
        near, every = [Endpoint(x, 8080, True) for x in (a, a6)], [Endpoint(x, 8080, True) for x in (a, b, a6, b6)]
        ports = (ServicePort("TCP", 80, 30080, tuple(every), tuple(near)),)
        sticky = ServiceEntry(ports, (VIP, VIP6), load_balancer_ips=(LB, LB6), external_local=True, affinity=60)
        await proxy.sync({WEB: sticky})
        for where in ("p3", "node"):
            for ways in (((LB, 80), (NODE, 30080), (VIP, 80)), ((LB6, 80), (NODE6, 30080), (VIP6, 80))):
                seen = [(await off(lab.tcp, where, *way)).split()[0] for way in ways for _ in range(8)]
                assert len(set(seen)) == 1, (where, ways, seen)
        assert {(await off(lab.tcp, "world", *way)).split()[0] for way in ((LB, 80), (NODE, 30080)) for _ in range(8)} == {"p1"}
        # Who was with the endpoint that goes is free again, on every way in.
        left = dataclasses.replace(sticky, ports=(ServicePort("TCP", 80, 30080, tuple(every[1::2]), ()),))
        await proxy.change({WEB: left})
        assert {(await off(lab.tcp, "p3", *way)).split()[0] for way in ((LB, 80), (NODE, 30080), (VIP, 80)) for _ in range(4)} == {"p2"}

    async def test_affinity_expires(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """Session affinity ends when the client has been silent for its time."""
        (_, a, _), (_, b, _), _ = pods
        await proxy.sync({WEB: entry(a, b, affinity=1)})
        seen = set[str]()
        async with patience.timeout(60):
            while len(seen) < 2:
                seen.add((await off(lab.tcp, "p3", VIP, 80)).split()[0])
                await asyncio.sleep(1.1)  # longer than the affinity: nothing else marks its end
        assert seen == {"p1", "p2"}

    async def test_a_restart_loses_nothing(self, lab: Lab, pods: Pods, make: Callable[[], Proxy]) -> None:
        """close leaves the kernel serving; the next process takes over without a lost connection, and removes what is no longer served."""
        (_, a, _), (_, b, _), _ = pods
        first = make()
        await first.sync(
            {WEB: entry(a, b), Key("x", "gone"): ServiceEntry((ServicePort("TCP", 9, 0, (Endpoint(a, 8080),)),), ("10.96.0.99",))}
        )
        stream = await off(lab.connect, "p3", VIP, 80)
        stream.recv(100)
        await first.close()
        stop, lost, done = asyncio.Event(), [], []

        async def load() -> None:
            while not stop.is_set():
                try:
                    done.append(await off(lab.tcp, "p3", VIP, 80))
                except OSError as error:
                    lost.append(error)

        task = asyncio.create_task(load())
        second = make()
        await second.sync({WEB: entry(a, b)})
        await second.sync({WEB: entry(a, b)})
        stop.set()
        await task
        stream.sendall(b"still there")
        assert stream.recv(100) == b"still there"
        stream.close()
        assert done and not lost
        with pytest.raises(OSError):
            await off(lab.tcp, "p3", "10.96.0.99", 9, timeout=0.4)
        assert await second.verify() == 0
        await second.close()

    async def test_handover_leaves_nothing_behind_and_established_flows_going(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """handover removes all of the backend from the kernel, at the latest when the flows have ended that need it; they go on."""
        (_, a, _), *_ = pods
        await proxy.sync({WEB: entry(a)})
        stream = await off(lab.connect, "p3", VIP, 80)
        stream.recv(100)
        # The kernel tracks and translates only while somebody has nat chains and rules: here the new backend.
        hooks = ("prerouting", "output", "postrouting")
        chains = "; ".join(f"add chain ip new {h} {{ type nat hook {h} priority 0; }}" for h in hooks)
        await off(lab.run, "node", "nft", f"add table ip new; {chains}; add rule ip new prerouting ip daddr 192.0.2.1 dnat to 192.0.2.2")
        try:
            done = await proxy.handover()
            stream.sendall(b"still there")
            assert stream.recv(100) == b"still there"
        finally:
            stream.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))  # a reset: nobody waits for late packets of the flow
            stream.close()
        if not done:
            await until(proxy.handover, "the backend is gone once its last flow has ended")
        assert await off(lab.run, "node", "nft", "list tables") == "table ip new\n"
