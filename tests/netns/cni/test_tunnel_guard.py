"""Only Nodes may send into the VXLAN tunnel."""

import asyncio
import socket

import pytest
from cni_support import until
from tests.support.traffic import Echo, ask_tcp

from moorings_cni.transports.vxlan import vtep_mac
from moorings_core.client.resources import NODES
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.network import Peer

pytestmark = pytest.mark.netns


def udp(netns):
    return call_in(netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM))


@pytest.mark.parametrize(("port", "vni"), [(8472, 1), (4789, 70000)])
def test_pods_other_machines_and_deleted_nodes_are_shut_out(fabric, port, vni):
    from scapy.layers.inet import IP, UDP, Ether

    net = fabric(nodes=3, parameters={"port": port, "vni": vni})
    one, two, deleted = net.nodes
    target = one.pod().add()
    remote = two.pod().add()
    one.sh("ip", "address", "add", "192.168.77.101/24", "dev", "eth0")
    deleted.stop()
    net.client.remove(NODES, deleted.name)
    until(lambda: deleted.address not in one.sh("nft", "list", "set", "inet", "moorings_net", "nodes4"))
    frame = Ether(src="02:00:00:00:00:01", dst=vtep_mac(Peer(one.name, (), ()))) / IP(src=remote.ip, dst=target.ip) / UDP(dport=9999)
    senders = {"outside": net.outside, "deleted": deleted.path, "local": one.pod().add().path, "remote": remote.path, "node": two.path}
    with udp(target.path) as listener:
        listener.bind(("", 9999))
        for name, netns in senders.items():
            with udp(netns) as sender:
                for address in (one.address, "192.168.77.101"):
                    sender.sendto(b"\x08\0\0\0" + (vni << 8).to_bytes(4) + bytes(frame / name), (address, port))
        listener.settimeout(10)
        assert [listener.recv(99), listener.recv(99)] == [b"node", b"node"]
        listener.settimeout(0.2)
        with pytest.raises(TimeoutError):
            listener.recv(99)


@pytest.mark.parametrize("knows_nodes", [True, False])
def test_a_restart_without_the_api_keeps_the_traffic(fabric, request, monkeypatch, knows_nodes):
    net = fabric()
    one, two = net.nodes
    server = one.pod().add()
    client = two.pod().add()
    request.addfinalizer(Echo(server.path).close)
    until(lambda: all(f"10.64.{3 - node.index}.0/24" in node.sh("ip", "route") for node in net.nodes))
    one.stop()
    if not knows_nodes:
        one.sh("nft", "flush table inet moorings_net; delete set inet moorings_net nodes4")
    monkeypatch.setattr(net.client, "list", lambda *_, **__: asyncio.Event().wait())
    one.start()
    assert ask_tcp(client.path, server.ip) == client.ip
    assert ("goto from_node" in one.sh("nft", "list", "table", "inet", "moorings_net")) == knows_nodes
