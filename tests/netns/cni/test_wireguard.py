"""The transport wireguard with real traffic. They use wireguard-go; test_wireguard_module.py has the kernel's module."""

import asyncio
import json
import socket
import stat
from base64 import b64decode
from contextlib import ExitStack
from functools import partial

import pytest
from cni_support import sh, until
from test_exchange import Pinger, Stream
from tests.support.traffic import Echo, ask_tcp, ask_udp
from wireguard_world import SECRET, Wire, World, addresses, answers, daemons_of, kill_daemon, link_of, pod_addresses

from moorings_cni import cleanup, wireguard_links
from moorings_cni.transports.wireguard import handshakes, keys, peer_plan
from moorings_cni.transports.wireguard.rotation import rotate
from moorings_core.base import problems
from moorings_core.client.resources import NODES
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.wireguard.settings import Settings
from moorings_core.ports.network import ACCEPTS, ERROR, SENDS, WIREGUARD_KEY, WIREGUARD_PORT, NetworkError
from moorings_proxy.nftables import NftablesProxy

pytestmark = [pytest.mark.netns, pytest.mark.slow]
DROP_HANDSHAKE_RESPONSES = """
add table inet lossy
add chain inet lossy input { type filter hook input priority 0; }
add rule inet lossy input udp dport 51820 @th,64,8 2 drop
"""


@pytest.fixture
def make_world(fabric):
    with ExitStack() as stack:
        yield partial(World, fabric, stack)


def assert_only_ciphertext(world):
    encrypted, clear = world.wire.take()
    assert clear == []
    assert encrypted > 0


def has_guard(node):
    return "drop" in node.sh("nft", "list table inet moorings_net").partition("chain cleartext_out")[2].partition("}")[0]


def test_nothing_passes_in_the_clear_whatever_fails(make_world):
    world = make_world()
    one, two = world.one, world.two
    world.serve_services(NftablesProxy)
    paths = world.paths(services=True)
    more_rounds = world.send_secrets(paths)
    world.await_paths(paths)
    for address, own in zip(addresses(two), pod_addresses(world.client), strict=True):
        assert ask_udp(world.client.path, address, timeout=30).removeprefix("::ffff:") == own
    for unassigned in ("10.64.2.99", "fd00:64:0:2::99"):
        with pytest.raises(OSError, match=r"No route to host|unreachable"):  # the ICMP error quotes the packet
            ask_tcp(one.path, unassigned, timeout=30)
    key = one.annotations()[WIREGUARD_KEY]
    assert_only_ciphertext(world)

    for node in (one, two):
        kill_daemon(node)
        world.await_paths(paths)
    assert_only_ciphertext(world)

    index = link_of(one).index
    one.stop()
    world.await_paths(paths)
    world.start(one)
    one.stop()
    assert link_of(one).index == index
    kill_daemon(one)
    more_rounds()
    one.sh("nft", "delete table inet moorings_net")  # the routes alone must do
    more_rounds()
    assert not answers(*paths[0])
    world.start(one)
    world.await_paths(paths)
    assert one.annotations()[WIREGUARD_KEY] == key
    assert_only_ciphertext(world)

    one.stop()
    world.await_paths(paths[:1])  # without the link, no ciphertext shows that the capture works
    world.forget_transport(one)  # the rules alone must do
    for cidr in world.net.config.network.pod_cidrs:
        one.sh("ip", "-6" if ":" in cidr else "-4", "route", "flush", "exact", cidr)
    more_rounds()
    assert_only_ciphertext(world)


def test_a_node_whose_transport_fails_from_the_start_sends_nothing(make_world):
    world = make_world()
    one = world.one
    one.stop()
    world.forget_transport(one)
    one.sh("nft", "flush ruleset")
    world.register(one)
    with call_in(one.path, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as squatter:
        squatter.bind(("", 51820))
        world.start(one)
        more_rounds = world.send_secrets(world.paths())
        assert "UDP port 51820 can't be used" in until(lambda: one.annotations().get(ERROR))
        more_rounds()
        assert not any(SECRET in frame for frame in world.wire.take()[1])
    world.await_paths(world.paths())


def test_a_peer_without_a_key_gets_nothing_and_causes_no_fallback(make_world):
    world = make_world()
    one, two = world.one, world.two
    paths = world.paths()
    more_rounds = world.send_secrets(paths)
    world.await_paths(paths)
    two.stop()
    world.annotate(two, {WIREGUARD_KEY: "nonsense"})
    assert "node node2 has no valid key" in until(lambda: one.annotations().get(ERROR))
    assert not answers(*paths[0])
    one.stop()
    world.annotate(two, {WIREGUARD_KEY: None, ACCEPTS: "vxlan", SENDS: "vxlan"})
    world.start(one)
    until(lambda: ERROR not in one.annotations())
    more_rounds()
    assert one.annotations()[ACCEPTS] == one.annotations()[SENDS] == "wireguard"
    assert has_guard(one)
    assert_only_ciphertext(world)


def test_a_node_that_misses_the_swap_is_named_and_holds_the_guard_off_only_while_it_is_live(make_world):
    world = make_world(backend="vxlan")
    net, one, two = world.net, world.one, world.two
    two.stop()
    world.annotate(two, {ACCEPTS: "vxlan,wireguard", WIREGUARD_KEY: keys.encode(bytes([9]) * 32)})
    one.stop()
    net.with_config(backend="wireguard")
    net.swap("wireguard")
    world.start(one)
    until(lambda: "node node2 still sends by vxlan" in problems.current().get("network", ""))
    asyncio.run(net.client.patch(NODES, two.name, "", {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}))
    until(lambda: has_guard(one) and "moorings.vx" not in one.sh("ip", "link"))
    until(lambda: "still sends" not in problems.current().get("network", ""))
    world.start(two)
    world.await_paths(world.paths()[:1])


def test_nodes_with_only_ipv6_and_a_configured_mtu(fabric):
    net = fabric(backend="wireguard", only_six=True, start=False)
    net.with_config(mtu=1300)
    for node in net.nodes:
        node.register()
        node.start()
    net.settled("wireguard", 300)
    client, server = (node.pod().add() for node in net.nodes)
    with ExitStack() as stack:
        wire = Wire(f"/run/netns/{net.switch}", stack)
        for place, address in ((server, server.ip), (net.nodes[1], net.nodes[1].address)):
            stack.callback(Echo(place.path, family=socket.AF_INET6).close)
            assert ask_tcp(client.path, address, size=100_000, timeout=60) == client.ip
        assert ask_tcp(net.nodes[0].path, server.ip, timeout=60) == net.nodes[0].address
        encrypted, clear = wire.take()
    assert encrypted and not clear
    assert [link_of(node).mtu for node in net.nodes] == [1300, 1300]


@pytest.mark.parametrize("has_node_in_pod_cidr", [False, True])
def test_a_forged_pod_address_from_the_network_is_dropped(make_world, has_node_in_pod_cidr):
    world = make_world()
    world.await_paths(world.paths())
    if has_node_in_pod_cidr:
        stray = {"metadata": {"name": "stray"}, "status": {"addresses": [{"type": "InternalIP", "address": "10.64.200.1"}]}}
        world.net.client.put(NODES, stray)
        until(lambda: "ip daddr != @nodes4" in world.two.sh("nft", "list chain inet moorings_net cleartext_out"))
    outside = world.net.outside
    for words in (f"address add {world.client.ip} dev lo", f"route add {world.server.ip} via {world.two.address}"):
        sh("nsenter", f"--net={outside}", "ip", *words.split())
    with ExitStack() as stack:
        listener, forged, honest = (
            stack.enter_context(call_in(path, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)))
            for path in (world.server.path, outside, outside)
        )
        listener.bind(("", 9))
        listener.settimeout(30)
        forged.bind((world.client.ip, 0))
        forged.sendto(b"forged", (world.server.ip, 9))
        honest.sendto(b"honest", (world.server.ip, 9))
        assert listener.recv(99) == b"honest"


def test_keys_and_port_change_under_an_open_connection(make_world):
    world = make_world()
    net = world.net
    world.await_paths(world.paths())
    assert json.loads(sh("ip", "-n", world.client.name, "-j", "link", "show", "eth0"))[0]["mtu"] == 1440
    assert ask_udp(world.client.path, world.server.ip, size=1440 - 28, df=True, timeout=30)
    assert ask_tcp(world.client.path, pod_addresses(world.server)[1], size=100_000, timeout=60)
    stream = Stream(world.client.path, world.server.ip)
    stream.sock.settimeout(120)
    world.stack.callback(stream.close)

    def goes_on():
        enough = stream.rounds + 3
        until(lambda: stream.rounds > enough or stream.error, 120)
        assert not stream.error

    async def rotate_all():
        return [line async for line in rotate(net.client, (), wait=120, dry_run=False)]

    for _ in range(2):
        before = {node.annotations()[WIREGUARD_KEY] for node in net.nodes}
        lines = asyncio.run(rotate_all())
        goes_on()
        assert lines == [f"{node.name}: new public key {node.annotations()[WIREGUARD_KEY]}" for node in net.nodes]
        assert not before & {node.annotations()[WIREGUARD_KEY] for node in net.nodes}
    assert_only_ciphertext(world)

    def settings(link):
        with wireguard_links.control(link) as device:
            return device.read()

    for node, other in (net.nodes, reversed(net.nodes)):
        file = node.root / keys.FILE
        private = json.loads(file.read_text())["privateKey"]
        device = call_in(node.path, lambda node=node: settings(link_of(node)))
        assert device.private_key == b64decode(private)
        assert [keys.encode(peer.public_key) for peer in device.peers] == [other.annotations()[WIREGUARD_KEY]]
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert private not in json.dumps(net.client.read(NODES, node.name))

    key = world.one.annotations()[WIREGUARD_KEY]
    world.one.stop()
    world.start(world.one, listenPort=51999)
    until(lambda: world.one.annotations()[WIREGUARD_PORT] == "51999", 120)
    goes_on()
    assert world.one.annotations()[WIREGUARD_KEY] == key


def test_swaps_to_and_from_every_transport_lose_nothing(make_world):
    world = make_world(backend="vxlan")
    net = world.net
    world.await_paths(world.paths()[:3])
    more_rounds = world.send_secrets(world.paths()[:3])
    world.stack.callback(Echo(world.client.path).close)
    stream = Stream(world.client.path, world.server.ip)
    pingers = [Pinger(world.client.path, world.server.ip), Pinger(world.client.path, world.two.address)]
    pingers += [Pinger(world.two.path, world.client.ip)]
    try:
        for backend in ("wireguard", "routed", "wireguard", "underlay", "wireguard", "vxlan"):
            net.swap(backend)
            net.settled(backend)
            for node in net.nodes:
                until(lambda node=node, backend=backend: bool(link_of(node)) == (backend == "wireguard"))
                until(lambda node=node, backend=backend: ("moorings.vx" in node.sh("ip", "link")) == (backend == "vxlan"))
            # Until a next hop has answered, packets wait in its neighbour entry, and could leave after the following swap.
            world.await_paths(world.paths()[:3])
            world.wire.take()
            more_rounds()
            if backend == "wireguard":
                world.await_paths(world.paths()[:1])  # a busy machine may not have run wireguard-go during those rounds
                assert_only_ciphertext(world)
            else:
                assert any(SECRET in frame for frame in world.wire.take()[1])
    finally:
        for traffic in (stream, *pingers):
            traffic.close()
    assert stream.error == ""
    assert [pinger.sent - len(pinger.got) for pinger in pingers] == [0, 0, 0]
    until(lambda: WIREGUARD_KEY not in world.one.annotations())
    assert "blackhole" not in world.one.sh("ip", "route", "show", "table", "all")


def test_crossed_handshakes_are_repeated_by_the_end_with_the_lower_key(make_world):
    """Node two never gets an answer, and node one has nothing to send, so only the repetition can lead to a session."""
    world = make_world()
    world.await_paths(world.paths()[:1])
    for node in world.net.nodes:
        node.stop()
    world.two.sh("nft", DROP_HANDSHAKE_RESPONSES)
    with wireguard_links.control(link_of(world.one)) as one, wireguard_links.control(link_of(world.two)) as two:
        (peer,) = one.read().peers
        removal, addition, *_ = peer_plan.restart(peer)
        one.write(Settings(peers=(removal, addition)))
        two.write(Settings(peers=tuple(peer_plan.restart(*two.read().peers))))
        until(lambda: one.read().peers[0].received_bytes)

        handshakes.complete(one, b"\xff" * 32, {peer.public_key})
        assert one.read().peers[0].last_handshake == 0
        handshakes.complete(one, b"\x00" * 32, {peer.public_key})
        until(lambda: one.read().peers[0].last_handshake)
        assert one.read().peers == (peer,)


def test_cleanup_removes_the_link_and_ends_the_daemon(make_world):
    world = make_world()
    one = world.one
    assert daemons_of(one)
    world.client.cni("DEL")
    one.stop()
    directories = one.root / "cni/conf.d", one.root / "cni/bin"
    call_in(one.path, lambda: [removal.apply() for removal in cleanup.plan(*directories)])
    assert call_in(one.path, lambda: cleanup.plan(*directories)) == []
    assert link_of(one) is None
    assert "proto 77" not in one.sh("ip", "route", "show", "table", "all") + one.sh("ip", "-6", "route", "show", "table", "all")
    until(lambda: not daemons_of(one))


def test_rotation_names_what_is_in_its_way(make_world):
    world = make_world()

    async def run(*names):
        return [line async for line in rotate(world.net.client, names, wait=0.3, dry_run=False)]

    with pytest.raises(NetworkError, match="there is no node node9"):
        asyncio.run(run("node9"))
    key = world.one.annotations()[WIREGUARD_KEY]
    world.one.stop()
    with pytest.raises(NetworkError, match="node1 has announced no new key"):
        asyncio.run(run("node1"))
    world.start(world.one)
    until(lambda: world.one.annotations()[WIREGUARD_KEY] != key)
