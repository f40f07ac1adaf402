"""The short cut on a lab: one connection through a Service lasts through a kill and swaps, and faults and policies apply to it."""

import socket
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_labs import endpoints
from moorings_labs.lab import find_lab
from moorings_labs.tracing import sockets
from tests.e2e.lab import places
from tests.support.forwarding import forwarded_packets

from .echoes import PODS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
LAB = """
services: {backend: ebpf, parameters: {podSockets: true, shortCut: true}}
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}
"""
SERVICE = "{apiVersion: v1, kind: Service, metadata: {name: two}, spec: {selector: {name: two}, ports: [{port: 80, targetPort: 7000}]}}"
DENY = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}"
TCP = SimpleNamespace(socket_kind=(socket.AF_INET, socket.SOCK_STREAM, 0))
TRIPS = 20


def is_answered(client, server, seconds=20):
    """The server speaks first, which would mislead conntrack."""
    try:
        for sender, receiver in ((server, client), (client, server)):
            sender.send(b"?")
            receiver.settimeout(seconds)
            assert receiver.recv(1)
    except TimeoutError:
        return False
    return True


def test_connections_last_through_a_kill_and_swaps_and_obey_faults_and_policies(make_lab):
    cluster = make_lab(LAB)
    cluster.apply(f"{PODS}\n---\n{SERVICE}")
    cluster.kubectl("label", "pod", "two", "name=two")
    cluster.wait_ready("one", "two")
    address = cluster.get("service", "two")["spec"]["clusterIP"]
    lab = find_lab(cluster.name)
    pods = {pod.name: pod for pod in endpoints.pods(lab, "default")}
    nodes = [device.netns for device in endpoints.devices(lab) if device.name.startswith("node-")]

    def on_short_cut():
        [client] = sockets.open_for(held, lab, pods["one"], [TCP])
        client.settimeout(3)
        if client.connect_ex((address, 80)):
            return None
        pair = client, held.enter_context(listener.accept()[0])
        before = sum(map(forwarded_packets, nodes))
        assert all(is_answered(*pair) for _ in range(TRIPS))
        return pair if sum(map(forwarded_packets, nodes)) == before else None

    with ExitStack() as held:
        listener = held.enter_context(call_in(pods["two"].netns, lambda: socket.create_server(("", 7000))))
        pairs = [cluster.wait_for("the short cut", on_short_cut)]
        places.kill_agent(cluster, "node-2")
        assert is_answered(*pairs[0])
        pairs.append(cluster.wait_for("the short cut after a kill", on_short_cut, 60))
        for backend in ("nftables", "ebpf"):
            cluster.moorings("swap", "proxy", backend)
            assert all(is_answered(*pair) for pair in pairs)
        slowed = cluster.wait_for("the short cut after swaps", on_short_cut)
        with cluster.fault("delay", "name=two", port=7000, delay="3s"):
            assert not is_answered(*slowed, seconds=1)
        parted = cluster.wait_for("the short cut after a delay", on_short_cut)
        with cluster.fault("partition", "name=two"):
            assert not is_answered(*parted, seconds=1)
        pairs.append(cluster.wait_for("the short cut after a fault", on_short_cut))
        cluster.apply(DENY)
        cluster.wait_for(
            "the policy", lambda: "elements" in cluster.node("node-2", "nft", "list set inet moorings_policy in4", check=False)
        )
        assert not any(is_answered(*pair, seconds=1) for pair in pairs)
