"""The contract of a whole network backend: what applications in pods, and machines outside, see with any transport."""

from __future__ import annotations

import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, ClassVar

import pytest

from moorings_core.ports.cluster import NetworkConfig

from .contract import Contract, needs_root
from .network_world import POD_CIDRS, PORT, ROUTER, NetworkWorld, eventually, node_addresses

TCP_FIN = bytes.fromhex("c000 0050 00000001 00000001 5011 ffff 0000 0000")


class PodNetworkContract(Contract):
    """What every installed network backend must do for pods. It needs the programs nft and iptables-nft."""

    port: ClassVar[str] = "network"

    @pytest.fixture
    def world(self, parameters: dict[str, Any]) -> Iterator[NetworkWorld]:
        """Return two nodes that are not started yet."""
        needs_root("it makes network namespaces")
        with TemporaryDirectory() as directory, ExitStack() as stack:
            yield NetworkWorld(stack, Path(directory), NetworkConfig(backend=self.backend, pod_cidrs=POD_CIDRS, parameters=parameters))

    def test_a_node_without_the_backend_holds_nobody_up(self, world: NetworkWorld) -> None:
        """Pods reach each other under their own addresses although a Ready Node never announces a transport."""
        world.register(3)
        client, server = world.pair()
        for source, target in zip(client.addresses, server.addresses, strict=True):
            assert world.net.tcp(client.name, target, PORT) == f"server {source}"

    def test_node_ports_pass_a_forward_policy_of_drop(self, world: NetworkWorld) -> None:
        """With Docker's FORWARD policy a translated flow reaches another node's pod. Other flows stay dropped, and iptables works on."""
        for node in ("n1", "n2"):
            world.net.run(node, "iptables-nft", "-P", "FORWARD", "DROP")
        _, server = world.pair()
        translate = f"chain a {{ type nat hook prerouting priority dstnat; tcp dport 30080 dnat to {server.addresses[0]}:{PORT}; }}"
        masquerade = f"chain b {{ type nat hook postrouting priority srcnat; ip saddr {ROUTER[0]} masquerade; }}"
        world.net.run("n1", "nft", f"table ip proxy {{ {translate}; {masquerade}; }}")
        assert world.net.tcp("router", node_addresses(1)[0], 30080).startswith("server ")
        world.net.ip("router", f"route add {server.addresses[0]} via {node_addresses(1)[0]}")
        world.net.sysctl("n1", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0")
        with pytest.raises(TimeoutError):
            world.net.tcp("router", server.addresses[0], PORT, 0.3)
        assert "-P FORWARD DROP" in world.net.run("n1", "iptables-nft", "-S", "FORWARD")

    def test_the_mtu_follows_the_route_to_peers(self, world: NetworkWorld) -> None:
        """Where a node's address is on lo, its pods' MTU fits the link that leads to other nodes."""
        world.net.ip("n1", "address add 192.168.78.1/32 dev lo", "link set eth0 mtu 1400", "route del default", "route del ::/0")
        world.register(2)
        world.start(1, ("192.168.78.1",))
        world.pod("pod", 1)
        assert 1280 <= json.loads(world.net.run("pod", "ip", "-j", "link", "show", "eth0"))[0]["mtu"] <= 1400

    def test_a_guest_behind_a_bridge_finds_the_gateway(self, world: NetworkWorld) -> None:
        """A guest that takes over its pod's MAC, addresses and routes, as with KubeVirt's bridge binding, reaches other pods."""
        _, server = world.pair()
        net = world.net
        pod = world.pod("launcher", 1)
        mac = json.loads(net.run(pod.name, "ip", "-j", "link", "show", "eth0"))[0]["address"]
        gateways = [json.loads(net.run(pod.name, "ip", family, "-j", "route", "show", "default"))[0]["gateway"] for family in ("-4", "-6")]
        net.add("guest")
        net.ip(pod.name, "address flush eth0", "link add br0 up type bridge", "link set eth0 address 02:00:00:00:00:01 master br0")
        net.ip(pod.name, f"link add tap0 master br0 up type veth peer name eth0 address {mac} netns {net.prefix}-guest")
        net.sysctl("guest", "net.ipv6.conf.eth0.accept_dad=0")
        net.ip("guest", "link set eth0 up", *(f"address add {address} dev eth0" for address in pod.addresses))
        net.ip("guest", *(f"route add default via {gateway} dev eth0 onlink" for gateway in gateways))
        eventually("the guest reaches a pod", lambda: all(net.tcp("guest", address, PORT) for address in server.addresses))

    def test_a_pod_may_change_its_mac(self, world: NetworkWorld) -> None:
        """A pod that changes its MAC stays connected."""
        client, server = world.pair()
        world.net.ip(client.name, "link set eth0 address 02:00:00:00:00:07")
        eventually("it reaches a pod", lambda: all(world.net.tcp(client.name, address, PORT) for address in server.addresses))

    def test_a_pod_does_not_inherit_the_flows_of_its_address(self, world: NetworkWorld) -> None:
        """What a deleted pod had asked for does not reach the next pod with its address. Other pods' flows go on."""
        world.start(1)
        old = world.pod("old", 1)
        other = world.pod("other", 1)
        streams = [world.udp("router", address, 5000) for address in ROUTER]
        bystanders = [world.udp(other.name, address) for address in other.addresses]
        old_sources = [_source_seen(world.udp(old.name, old.addresses[i], 6000), streams[i]) for i in (0, 1)]
        other_sources = [_source_seen(bystanders[i], streams[i]) for i in (0, 1)]
        world.cni("DEL", old.name, 1)
        new = world.pod("new", 1, ips=old.addresses)
        for family, stream in enumerate(streams):
            heir = world.udp(new.name, old.addresses[family], 6000)
            stream.sendto(b"secret", old_sources[family])
            stream.sendto(b"more", other_sources[family])
            assert bystanders[family].recv(99) == b"more"
            heir.settimeout(0.2)
            with pytest.raises(TimeoutError):
                heir.recv(99)

    def test_a_new_host_port_leaves_other_flows_alone(self, world: NetworkWorld) -> None:
        """A UDP flow to the same port number on another machine keeps its source port; one to the node moves to the new pod."""
        world.start(1)
        pod = world.pod("client", 1)
        flows = [(world.udp(pod.name, pod.addresses[i]), world.udp("router", ROUTER[i], 5353)) for i in (0, 1)]
        before = [_source_seen(*flow) for flow in flows]
        for (_, outsider), address in zip(flows, node_addresses(1), strict=True):
            _source_seen(outsider, world.udp("n1", address, 5353))
        world.pod("listener", 1, portMappings=[{"hostPort": 5353, "containerPort": PORT, "protocol": "udp"}])
        assert [_source_seen(*flow) for flow in flows] == before
        for (_, outsider), address in zip(flows, node_addresses(1), strict=True):
            outsider.sendto(b"?", (address, 5353))
            assert outsider.recv(99).startswith(b"listener ")

    def test_a_connection_takes_one_conntrack_entry(self, world: NetworkWorld) -> None:
        """Packets that wrap those of pods are not tracked."""
        client, server = world.pair()

        def entries() -> int:
            return int(world.net.run("n1", "sysctl", "-n", "net.netfilter.nf_conntrack_count"))

        def added_by(connections: int) -> int:
            before = entries()
            for _ in range(connections):
                world.net.tcp(client.name, server.addresses[0], PORT)
            return entries() - before

        assert added_by(50) <= 55

    def test_pod_addresses_do_not_reach_the_router(self, world: NetworkWorld) -> None:
        """Neither a FIN of an expired flow nor a packet for a pod range that no node has leaves under a pod's address."""
        client, _ = world.pair()
        net = world.net
        unassigned = ("10.244.99.1", "fd44:0:0:99::1")
        net.ip("router", *(f"address add {address} dev lo" for address in unassigned))
        eventually("no route to a range of no node", lambda: not net.run("n1", "ip", "route", "get", unassigned[1], check=False))
        rules = f"ip saddr {client.addresses[0]} counter; ip6 saddr {client.addresses[1]} counter"
        net.run("router", "nft", f"table inet seen {{ chain c {{ type filter hook input priority 0; {rules}; }}; }}")
        net.ip("router", f"route add {client.addresses[0]} dev eth0")
        for index, family in enumerate((socket.AF_INET, socket.AF_INET6)):
            world.udp(client.name, client.addresses[index]).sendto(b"?", (unassigned[index], 9))
            with net.call(client.name, partial(socket.socket, family, socket.SOCK_RAW, socket.IPPROTO_TCP)) as raw:
                raw.sendto(TCP_FIN, (ROUTER[index], 0))
            assert net.tcp(client.name, ROUTER[index], PORT) == f"router {node_addresses(1)[index]}"
        assert net.run("router", "nft", "list table inet seen").count("packets 0 ") == 2


def _source_seen(sender: socket.socket, receiver: socket.socket) -> tuple[str, int]:
    sender.sendto(b"?", receiver.getsockname())
    address, port, *_ = receiver.recvfrom(99)[1]
    return address, port
