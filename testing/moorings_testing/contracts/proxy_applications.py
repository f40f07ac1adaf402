"""The part of the proxies' contract about what applications and neighbouring machines observe."""

from __future__ import annotations

import socket

import pytest

from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Proxy, ServiceEntry
from moorings_testing.netlab import WORLD6, Lab

from .proxy_world import LB, LB6, NODE, NODE6, VIP, VIP6, WEB, WORLD, Pods, ProxyWorld, entry, off, port_80

SO_ORIGINAL_DST = 80
"""Source: linux/netfilter_ipv4.h"""
OTHER = Key("other", "web")
OTHER_VIP = "10.96.0.21"


class Applications(ProxyWorld):
    """Part of ProxyContract: an application can't tell which backend serves it."""

    async def test_a_connected_udp_socket_follows_its_service(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A client that connects once, as statsd's do, reaches the pod that replaces its endpoint without an error."""
        await proxy.sync({})
        with lab.socket("p3", VIP, socket.SOCK_DGRAM) as pod, lab.socket("node", VIP6, socket.SOCK_DGRAM) as node:
            for name, *addresses in pods[:2]:
                delta = {WEB: entry(*addresses)}
                await proxy.change(delta)
                await proxy.flush_conntrack(delta)
                for client, vip in ((pod, VIP), (node, VIP6)):
                    if name == "p1":
                        client.settimeout(5)
                        client.connect((vip, 80))
                    client.send(b"?")
                    assert (await off(client.recv, 100)).decode().split()[0] == name

    async def test_udp_answers_come_from_the_address_that_was_asked(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """One socket asks two Services of one pod, and the pod itself."""
        address = pods[0][1]
        await proxy.sync({WEB: entry(address), OTHER: ServiceEntry((port_80(address, protocol="UDP"),), (OTHER_VIP,))})
        for where in ("p3", "node"):
            with lab.socket(where, VIP, socket.SOCK_DGRAM) as client:
                client.settimeout(5)
                for server in ((VIP, 80), (OTHER_VIP, 80), (VIP, 80), (address, 8080)):
                    client.sendto(b"?", server)
                    assert (await off(client.recvfrom, 100))[1] == server, where

    async def test_a_sidecar_sees_the_cluster_ip(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A mesh redirects a pod's connections to its sidecar, which routes by their original destination."""
        await proxy.sync({WEB: entry(pods[0][1])})
        lab.run(
            "p3", "nft", "table ip mesh { chain out { type nat hook output priority -100; meta l4proto tcp dnat to 127.0.0.1:15001; }; }"
        )
        try:
            with lab.call("p3", lambda: socket.create_server(("", 15001))) as sidecar, await off(lab.connect, "p3", VIP, 80):
                sidecar.settimeout(5)
                with sidecar.accept()[0] as connection:
                    original = connection.getsockopt(socket.SOL_IP, SO_ORIGINAL_DST, 16)
        finally:
            lab.run("p3", "nft", "delete table ip mesh")
        assert (socket.inet_ntoa(original[4:8]), int.from_bytes(original[2:4], "big")) == (VIP, 80)

    async def test_an_endpoint_without_a_node_name_reaches_itself(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A hand-written EndpointSlice need not say where its pods are."""
        await proxy.sync({WEB: entry(*pods[0][1:], local=False, load_balancer_ips=(LB,), external_local=True)})
        for frontend in ((VIP, 80), (VIP6, 80), (LB, 80), (NODE, 30080)):
            for ask in (lab.tcp, lab.udp):
                assert (await off(ask, "p1", *frontend)).startswith("p1 ")

    async def test_an_undefined_port_of_a_routed_address_is_refused(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """The node doesn't send the packet back to the router, which would return it until its TTL ends."""
        external = ("172.30.8.8", "fd38::8")
        await proxy.sync({WEB: entry(*pods[0][1:], load_balancer_ips=(LB, LB6), external_ips=external)})
        for address in (LB, LB6, *external):
            for ask in (lab.tcp, lab.udp):
                with pytest.raises(ConnectionRefusedError):
                    await off(ask, "world", address, 81)

    async def test_an_external_ip_leaves_other_ports_of_its_machine_reachable(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """An external IP is often the address of another node."""
        lab.serve("world")
        await proxy.sync({WEB: entry(*pods[0][1:], external_ips=(WORLD, WORLD6))})
        for where in ("p3", "node"):
            for address in (WORLD, WORLD6):
                assert (await off(lab.tcp, where, address, 80)).startswith("p1 ")
                assert (await off(lab.tcp, where, address, 8080)).startswith("world ")

    async def test_other_ports_of_a_load_balancers_address_stay_reachable(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """A load balancer may have listeners that no Service defines, and some controllers publish the addresses of nodes."""
        lab.serve("world")
        await proxy.sync({WEB: entry(*pods[0][1:], load_balancer_ips=(WORLD, WORLD6))})
        for where in ("p3", "node"):
            for address in (WORLD, WORLD6):
                for ask in (lab.tcp, lab.udp):
                    assert (await off(ask, where, address, 80)).startswith("p1 ")
                    assert (await off(ask, where, address, 8080)).startswith("world ")

    async def test_the_nodes_address_as_external_ip_leaves_node_ports_alone(self, lab: Lab, pods: Pods, proxy: Proxy) -> None:
        """Other Services' NodePorts are still masqueraded, without which endpoints on other nodes can't answer."""
        other = ServiceEntry((port_80(pods[1][1]),), (OTHER_VIP,), external_ips=(NODE, NODE6))
        await proxy.sync({WEB: entry(pods[0][1]), OTHER: other})
        assert (await off(lab.tcp, "world", NODE, 80)).startswith("p2 ")
        name, source = (await off(lab.tcp, "world", NODE, 30080)).split()
        assert name == "p1" and source != WORLD
