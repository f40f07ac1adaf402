"""Two dual-stack nodes with a default route, a pod each and Services, under a capture of all that passes between them."""

import asyncio
import os
import select
import signal
import socket
import struct
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

from cni_support import sh, until
from tests.support import pidfds
from tests.support.traffic import Echo, ask_udp

from moorings_cni import wireguard_links
from moorings_core.client.resources import NODES
from moorings_core.kernel import packet_filter, rtnetlink
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.packet_socket import PacketSocket
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, ProxySettings, ServiceEntry, ServicePort

SECRET = b"attack at dawn"
PORT, NODE_PORT = 7777, 30777
SERVICES = ("10.96.0.0/16", "fd96::/112")
TO_POD, TO_NODE = ("10.96.0.20", "fd96::20"), ("10.96.0.21", "fd96::21")


class Repeater:
    """Calls a function in a thread until it is closed."""

    def __init__(self, work, pause):
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._run, args=(work, pause))
        self._thread.start()

    def _run(self, work, pause):
        while not self._done.wait(pause):
            work()

    def close(self):
        self._done.set()
        self._thread.join()


class Wire:
    """What nodes send to the switch."""

    def __init__(self, netns, stack, pause=0.05):
        self._socket = PacketSocket(netns)
        stack.callback(self._socket.close)
        self._socket.set_filter(packet_filter.EVERYTHING)
        self._frames = []
        self._lock = threading.Lock()
        stack.callback(Repeater(self._drain, pause).close)

    def _drain(self):
        with self._lock:
            while frame := self._socket.receive():
                if frame.interface.startswith("n") and not frame.is_outgoing:
                    self._frames.append(frame.data)

    def take(self, port=51820):
        """Return the number of WireGuard's frames since the last call, and all others but those of neighbour discovery."""
        self._drain()
        assert self._socket.take_drops() == 0
        with self._lock:
            frames, self._frames = self._frames, []
        others = [frame for frame in frames if SECRET in frame or not _is_wireguard(frame, port)]
        return len(frames) - len(others), [frame for frame in others if not _is_of_link(frame)]


def _is_wireguard(frame, port):
    """While a node has no device, it answers with ICMP errors that quote WireGuard's packets."""
    protocol, start = (frame[23], 34) if frame[12:14] == b"\x08\x00" else (frame[20], 54)
    if protocol == socket.IPPROTO_ICMP and frame[start] == 3:
        protocol, start = frame[start + 17], start + 28
    return protocol == socket.IPPROTO_UDP and port in struct.unpack_from("!HH", frame, start)


def _is_of_link(frame):
    is_discovery = frame[12:14] == b"\x86\xdd" and (frame[20] == 0 or (frame[20] == socket.IPPROTO_ICMPV6 and frame[54] >= 130))
    return frame[12:14] == b"\x08\x06" or is_discovery


def addresses(node):
    return f"192.168.77.{node.index}", f"fd77::{node.index}"


def pod_addresses(pod):
    return tuple(entry["address"].partition("/")[0] for entry in pod.result["ips"])


def link_of(node):
    with rtnetlink.connect(node.path) as connection:
        return wireguard_links.find(connection)


def daemons_of(node):
    """Return the wireguard-go processes in a node's namespace."""
    daemons = []
    for pid in sh("ip", "netns", "pids", node.netns).split():
        with suppress(OSError):
            daemons += [int(pid)] if Path(f"/proc/{pid}/comm").read_text() == "wireguard-go\n" else []
    return daemons


def kill_daemon(node):
    (daemon,) = daemons_of(node)
    process = pidfds.open_process(daemon)
    pidfds.send_signal(process, signal.SIGKILL)
    assert select.select([process], [], [], 60)[0]
    os.close(process)


def answers(netns, address, port=PORT):
    with suppress(OSError):
        return ask_udp(netns, address, port, timeout=0.5)
    return ""


class World:
    def __init__(self, fabric, stack: ExitStack, backend="wireguard"):
        self.stack = stack
        self.net = net = fabric(backend=backend, six=True, start=False)
        self.wire = Wire(f"/run/netns/{net.switch}", stack)
        for node in net.nodes:
            for router in ("192.168.77.200", "fd77::200"):
                node.sh("ip", "route", "add", "default", "via", router)
            self.register(node)
        for node in net.nodes:
            self.start(node)
        self.one, self.two = net.nodes
        net.settled(backend, 300)
        self.client, self.server = (node.pod().add() for node in net.nodes)
        for place in (self.server, self.two):
            stack.callback(Echo(place.path, PORT, socket.AF_INET6).close)

    def register(self, node):
        node.register()
        registered = self.net.client.read(NODES, node.name)
        internal = [{"type": "InternalIP", "address": address} for address in addresses(node)]
        self.net.client.put(NODES, registered | {"status": registered["status"] | {"addresses": internal}})

    def start(self, node, **parameters):
        self.net.with_config(parameters={"implementation": "userspace", **parameters})
        node.start(wait=False)
        until(node.serves, 300, "the node serves")

    def annotate(self, node, annotations):
        asyncio.run(self.net.client.patch(NODES, node.name, "", {"metadata": {"annotations": annotations}}))

    def serve_services(self, proxy_type):
        """One Service with a node port for the pod of node two, and one for that node itself."""
        loop = asyncio.new_event_loop()
        self.stack.callback(loop.close)
        for node in self.net.nodes:
            proxy = proxy_type(ProxySettings(self.net.config.network.pod_cidrs, SERVICES, addresses(node), node.path))
            self.stack.callback(lambda proxy=proxy: loop.run_until_complete(proxy.close()))
            table = {}
            for ips, targets, node_port in ((TO_POD, pod_addresses(self.server), NODE_PORT), (TO_NODE, addresses(self.two), 0)):
                endpoints = tuple(Endpoint(address, PORT, node is self.two) for address in targets)
                table[Key("default", ips[0])] = ServiceEntry((ServicePort("UDP", PORT, node_port, endpoints, ()),), cluster_ips=ips)
            loop.run_until_complete(proxy.sync(table))

    def paths(self, services=False):
        """Return (namespace, address, port) of each way from node one to node two, in both families."""
        ways = [(self.client, pod_addresses(self.server), PORT), (self.client, addresses(self.two), PORT)]
        ways += [(self.one, pod_addresses(self.server), PORT)]
        if services:
            ways += [(self.client, TO_POD, PORT), (self.client, TO_NODE, PORT), (self.one, TO_POD, PORT)]
            ways += [(place, addresses(self.one), NODE_PORT) for place in (self.client, self.one)]
            ways += [(self.client, addresses(self.two), NODE_PORT)]
        return [(place.path, address, port) for place, targets, port in ways for address in targets]

    def await_paths(self, paths):
        for path in paths:
            until(lambda path=path: answers(*path), 120, f"an answer on {path}")

    def send_secrets(self, paths, pause=0.02):
        """Keep sending on some paths, whatever comes of it. Return a function that waits for a few more rounds."""
        families = [socket.AF_INET6 if ":" in address else socket.AF_INET for _, address, _ in paths]
        sockets = [
            self.stack.enter_context(call_in(path[0], lambda family=family: socket.socket(family, socket.SOCK_DGRAM)))
            for path, family in zip(paths, families, strict=True)
        ]
        rounds = []

        def send():
            for sock, (_, address, port) in zip(sockets, paths, strict=True):
                with suppress(OSError):
                    sock.sendto(SECRET, socket.MSG_DONTWAIT, (address, port))
            rounds.append(None)

        def more_rounds():
            enough = len(rounds) + 5
            until(lambda: len(rounds) > enough)

        self.stack.callback(Repeater(send, pause).close)
        return more_rounds

    def forget_transport(self, node):
        """Take from a node all that its transport has put into the kernel, as a reboot does."""
        node.sh("ip", "link", "delete", link_of(node).name)
        for family in ("-4", "-6"):
            sh("nsenter", f"--net={node.path}", "ip", family, "route", "flush", "table", "all", "proto", "77")
