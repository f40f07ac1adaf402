"""The short cut of the ebpf proxy on the real pod network. The kernel's count of forwarded packets tells which way packets took."""

import asyncio
import socket
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from random import randbytes

import pytest
from cni_support import sh, until
from tests.support.forwarding import forwarded_packets

from moorings_cni.flows.kernel_tap import KernelTap
from moorings_cni.network_policy import static_rules
from moorings_core.base import problems
from moorings_core.kernel import bpf, nftables
from moorings_core.kernel.conntrack import Conntrack
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort
from moorings_proxy.ebpf import EbpfProxy
from moorings_proxy.ebpf.pinned_programs import PinnedPrograms
from moorings_proxy.ebpf.short_cut import flow_table, keeper, programs

pytestmark = [pytest.mark.netns, pytest.mark.slow]
PORT, VIP, EXTERNAL_IP = 7000, "10.96.0.9", "10.64.2.200"
PATIENCE, SILENCE = 15, 0.3
both_families = pytest.mark.parametrize("version", [4, 6])
KILLED_PROXY = """
import asyncio, sys
from moorings_core.ports.proxy import ProxySettings
from moorings_proxy.ebpf import EbpfProxy
proxy = EbpfProxy(ProxySettings(("10.64.0.0/16",), netns=sys.argv[1], cgroup=sys.argv[2]), short_cut=True)
asyncio.run(proxy.sync({}))
sys.stdin.read()
"""


class World:
    """A client pod on the near node, and a server pod on the far one."""

    def __init__(self, fabric, stack, version):
        self.fabric, self.stack, self.version = fabric, stack, version
        self.family = socket.AF_INET if version == 4 else socket.AF_INET6
        self.near, self.far = fabric.nodes
        self.client, self.server = self.near.pod().add(), self.far.pod().add()
        self.listener = stack.enter_context(self.server.run(lambda: socket.create_server(("", PORT), family=self.family)))
        self.listener.settimeout(PATIENCE)
        self.proxies, self.pins = {}, {}
        for node in fabric.nodes:
            cgroup = bpf.cgroups() / node.netns
            cgroup.mkdir()
            stack.callback(cgroup.rmdir)
            self.pins[node] = PinnedPrograms(cgroup)
            stack.callback(self.pins[node].remove)
            self.start_proxy(node)

    def start_proxy(self, node, short_cut=True):
        settings = ProxySettings(self.fabric.config.network.pod_cidrs, ("10.96.0.0/16",), (node.address,), node.path, node.netns)
        proxy = self.proxies[node] = EbpfProxy(settings, short_cut=short_cut)
        self.stack.callback(lambda: asyncio.run(proxy.close()))
        port = ServicePort("TCP", PORT, 0, (Endpoint(self.server.ip, PORT, node is self.far),))
        asyncio.run(proxy.sync({Key("default", "web"): ServiceEntry((port,), (VIP,), external_ips=(EXTERNAL_IP,))}))

    def socket(self):
        sock = self.stack.enter_context(self.client.run(lambda: socket.socket(self.family)))
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.settimeout(PATIENCE)
        return sock

    def connect(self, address="", source_port=0):
        client = self.socket()
        client.bind(("", source_port))
        client.connect((address or self.server.ip, PORT))
        return client, self.stack.enter_context(self.listener.accept()[0])

    def slow_nodes(self, pair):
        """Return the nodes whose IP stack forwards a round trip."""
        before = {node: forwarded_packets(node.path) for node in self.fabric.nodes}
        assert arrives(*pair) and arrives(*reversed(pair))
        return {node for node, count in before.items() if forwarded_packets(node.path) > count}

    def await_way(self, *slow_nodes):
        """Return a new connection that takes the short cut on all other nodes."""

        def attempt():
            pair = self.connect()
            return pair if self.slow_nodes(pair) == set(slow_nodes) else reset(*pair)

        return until(attempt, PATIENCE, "the expected way")

    def isolate(self, pod, side):
        element = f"add element inet {static_rules.TABLE} {side}{self.version} {{ {pod.ip} }}"
        nftables.run_sync(f"{static_rules.text()}\n{element}", netns=pod.node.path)

    def flows(self, node):
        with closing(bpf.open_map(self.pins[node].directory / flow_table.PIN, flow_table.END.size, flow_table.FLOW.size)) as flows:
            return flows.items()

    def tracked_clients(self, node):
        with closing(Conntrack(node.path)) as conntrack:
            return {flow.original.source_port for flow in conntrack.flows(self.family, socket.IPPROTO_TCP) if not flow.closed}


def arrives(sender, receiver, seconds=PATIENCE):
    sender.send(b"?")
    receiver.settimeout(seconds)
    try:
        return receiver.recv(1) == b"?"
    except TimeoutError:
        return False


def reset(client, server):
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.close()
    server.close()


@contextmanager
def streaming(sender, receiver):
    data = randbytes(8 << 20)
    sender.settimeout(PATIENCE)
    receiver.settimeout(PATIENCE)
    with ThreadPoolExecutor(1) as pool, receiver.makefile("rb") as stream:
        pool.submit(sender.sendall, data)
        start = stream.read(1 << 20)
        yield
        is_intact = start + stream.read(7 << 20) == data
    assert is_intact


@pytest.fixture
def transport():
    return "routed"


@pytest.fixture
def version():
    return 4


@pytest.fixture
def world(fabric, transport, version):
    with ExitStack() as stack:
        yield World(fabric(backend=transport, only_six=version == 6), stack, version)


@both_families
@pytest.mark.parametrize("transport", ["routed", "vxlan"])
def test_connections_take_it_and_leave_no_flow(world):
    client, server = world.await_way()
    with streaming(client, server), streaming(server, client):
        assert world.flows(world.near) and world.flows(world.far)
    client.close()
    server.close()
    until(lambda: not world.flows(world.near) and not world.flows(world.far), PATIENCE)


@both_families
@pytest.mark.parametrize(("pod", "side"), [("server", "in"), ("client", "out")])
def test_a_policy_holds_at_once_even_if_the_proxy_hangs(world, monkeypatch, pod, side):
    client, server = world.await_way()
    monkeypatch.setattr(programs.Programs, "apply", lambda *_: None)
    world.isolate(getattr(world, pod), side)
    assert arrives(server, client)
    assert not arrives(client, server, SILENCE)
    monkeypatch.undo()
    until(lambda: not world.flows(getattr(world, pod).node), PATIENCE)
    assert not arrives(client, server, SILENCE)


@both_families
def test_a_connection_that_policies_allow_continues_when_the_server_speaks_first(world):
    client, server = world.await_way()
    world.isolate(world.client, "in")
    world.isolate(world.server, "out")
    until(lambda: not world.flows(world.near) and not world.flows(world.far), PATIENCE)
    with streaming(server, client):
        pass
    assert world.slow_nodes((client, server)) == {world.near, world.far}


def test_a_connection_of_which_conntrack_saw_only_requests_is_tracked_for_good(world, monkeypatch):
    pair = world.await_way()
    monkeypatch.setattr(programs.Programs, "apply", lambda *_: None)
    world.isolate(world.server, "out")
    assert world.far in world.slow_nodes(pair)
    monkeypatch.undo()
    until(lambda: not world.flows(world.far), PATIENCE)
    assert "[ASSURED]" in world.far.sh("conntrack", "-L", "-p", "tcp", "--sport", str(pair[0].getsockname()[1]))


def test_a_policy_for_another_pod_leaves_it_in_use(world):
    pair = world.await_way()
    world.isolate(world.far.pod().add(), "in")
    until(lambda: not world.slow_nodes(pair), PATIENCE)


@pytest.mark.parametrize("name", ["moorings_policy cluster_in4", "moorings_policy cluster_out4", "moorings_net egress4"])
def test_other_rules_for_a_pod_take_it_off(world, name):
    world.await_way()
    world.far.stop()
    nftables.run_sync(f"{static_rules.text()}\nadd element inet {name} {{ {world.server.ip} }}", netns=world.far.path)
    until(lambda: not world.flows(world.far), PATIENCE)


def test_it_steps_aside_for_a_flow_reader_a_firewall_and_a_bandwidth_limit(world):
    world.await_way()
    with closing(KernelTap(world.far.path)) as tap:
        tap.report_connections(world.far.cidrs)
        world.connect()
        until(tap.receive, PATIENCE)
    pair = world.await_way()
    world.near.sh("nft", "table inet site { chain passing { type filter hook forward priority 0; ct state invalid drop; }; }")
    until(lambda: not world.flows(world.near), PATIENCE)
    with streaming(*pair):
        link = world.server.result["interfaces"][0]["name"]
        world.far.sh("tc", "qdisc", "add", "dev", link, "root", "tbf", "rate", "1gbit", "burst", "1mb", "latency", "100ms")
    until(lambda: not world.flows(world.far), PATIENCE)


def test_a_connection_survives_network_swaps_and_wireguard_ends_the_short_cut(world):
    pair = world.await_way()
    for backend in ("vxlan", "wireguard"):
        with streaming(*pair):
            world.fabric.swap(backend)
            world.fabric.settled(backend)
        if backend == "vxlan":
            world.await_way()
    until(lambda: not world.flows(world.near) and not world.flows(world.far), PATIENCE)


def test_a_translated_and_a_direct_connection_may_share_their_source_port(world):
    direct = world.await_way()
    pairs = [direct, world.connect(VIP, direct[0].getsockname()[1]), world.connect(VIP, 2000), world.connect("", 2000)]
    assert [world.near in world.slow_nodes(pair) for pair in pairs[1:]] == [True] * 3
    assert arrives(*direct)


def test_a_service_address_in_a_pod_cidr_is_translated(world):
    world.await_way()
    assert world.near in world.slow_nodes(world.connect(EXTERNAL_IP))


def test_a_pod_cannot_send_as_its_neighbour(world):
    neighbour = world.near.pod().add()
    sh("ip", "-n", world.client.name, "address", "add", neighbour.ip, "dev", "lo")
    sh("ip", "-n", neighbour.name, "route", "add", "blackhole", world.server.ip)  # its reset would delete the flow
    reset(*world.await_way())
    sock = world.socket()
    sock.bind((neighbour.ip, 0))
    sock.settimeout(SILENCE)
    assert sock.connect_ex((world.server.ip, PORT))
    assert not world.flows(world.far)


@both_families
def test_hops_are_counted_and_a_smaller_mtu_is_discovered(world, version):
    world.near.stop()
    world.near.sh("ip", "link", "set", "eth0", "mtu", "1300")
    client, server = world.await_way()
    with streaming(client, server):
        assert client.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG) < 1300
    option = (socket.IPPROTO_IP, socket.IP_TTL) if version == 4 else (socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS)
    client.setsockopt(*option, 3)
    assert arrives(client, server)
    client.setsockopt(*option, 2)
    assert not arrives(client, server, SILENCE)


def test_an_idle_connection_goes_to_conntrack(world, monkeypatch):
    monkeypatch.setattr(programs, "SWEEP_SECONDS", 0)
    asyncio.run(world.proxies[world.far].sync({}))
    client, _ = world.await_way()
    monkeypatch.setattr(flow_table, "IDLE_SECONDS", 0)
    until(lambda: not world.flows(world.far), PATIENCE)
    assert client.getsockname()[1] in world.tracked_clients(world.far)


def test_the_connections_of_a_deleted_pod_are_forgotten(world):
    world.await_way()
    assert world.client.cni("DEL")[0] == 0
    until(lambda: not world.flows(world.near), PATIENCE)
    assert not world.tracked_clients(world.near)


def test_a_swap_away_hands_connections_over_and_leaves_nothing(world):
    client, server = world.await_way()
    with streaming(server, client):
        assert asyncio.run(world.proxies[world.far].handover())
    assert world.tracked_clients(world.far) == {client.getsockname()[1]}
    assert world.far in world.slow_nodes(world.connect())
    assert not world.proxies[world.far].installed()


def test_after_a_kill_connections_continue_and_the_next_proxy_corrects_their_direction(world):
    asyncio.run(world.proxies[world.far].close())
    with subprocess.Popen([sys.executable, "-c", KILLED_PROXY, world.far.path, world.far.netns], stdin=subprocess.PIPE) as process:
        client, server = world.await_way()
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)  # a delayed ACK would be the first packet
        process.kill()
    assert arrives(server, client) and arrives(client, server)
    assert PORT in world.tracked_clients(world.far)
    world.start_proxy(world.far, short_cut=False)
    world.isolate(world.server, "in")
    assert not arrives(client, server, SILENCE)


def test_a_node_that_cannot_load_it_serves_and_says_so(world, monkeypatch):
    for proxy in world.proxies.values():
        asyncio.run(proxy.close())
    monkeypatch.setattr(keeper, "_object_file", lambda: b"no object")
    world.start_proxy(world.near)
    assert "Linux 6.6" in problems.current()["proxy"]
    assert arrives(*world.connect(VIP))
