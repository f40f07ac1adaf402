"""An endpoint drain sees a pod's traffic in the kernel: new connections, requests on open ones, datagrams."""

import asyncio
import socket
import subprocess
from contextlib import ExitStack

import pytest

from moorings_core.kernel.namespaces import identity
from moorings_core.kubernetes.kubelet.endpoint_drain import quiet
from moorings_testing import until

pytestmark = pytest.mark.netns
PORT, QUIET, BUSY = 8080, 0.3, 0.7
TCP, UDP = [("TCP", PORT)], [("UDP", PORT)]


class Pod:
    """A network namespace with a process and listening sockets, and a client on its node."""

    def __init__(self, lab, stack, family):
        self.lab, self.stack = lab, stack
        self.name, *addresses = lab.pod()
        self.address = addresses[family]
        self.process = stack.enter_context(subprocess.Popen(["nsenter", f"--net={lab.path(self.name)}", "sleep", "600"]))
        stack.callback(self.process.kill)
        self.listener, self.datagrams = self.bound(socket.SOCK_STREAM), self.bound(socket.SOCK_DGRAM)
        self.listener.listen()

    def bound(self, kind):
        made = self.stack.enter_context(self.lab.socket(self.name, self.address, kind))
        made.settimeout(5)
        made.bind((self.address, PORT))
        return made

    def connect(self):
        client = self.stack.enter_context(self.lab.connect("node", self.address, PORT))
        return client, self.stack.enter_context(self.listener.accept()[0])

    async def is_quiet_under(self, traffic, ports=TCP):
        """Whether it counts as quiet while there is this traffic."""
        waiting = asyncio.create_task(quiet(self.process.pid, ports, QUIET))
        for _ in range(int(BUSY / 0.02)):
            traffic()
            await asyncio.sleep(0.02)
        self.waiting = waiting
        return waiting.done()


@pytest.fixture(params=[0, 1], ids=["IPv4", "IPv6"])
async def pod(lab, request):
    with ExitStack() as stack:
        made = Pod(lab, stack, request.param)
        await until(lambda: identity(f"/proc/{made.process.pid}/ns/net") == identity(lab.path(made.name)), "the process is inside")
        yield made
        await asyncio.wait_for(made.waiting, 3)  # without traffic it ends, though connections stay open


def exchange(client, server):
    client.send(b"?")
    server.send(server.recv(1))


async def test_new_connections_are_traffic(pod):
    assert not await pod.is_quiet_under(pod.connect)


async def test_requests_on_an_open_connection_are_traffic_on_target_ports_only(pod):
    ends = pod.connect()
    elsewhere = asyncio.create_task(quiet(pod.process.pid, [("TCP", PORT + 1)], QUIET))
    assert not await pod.is_quiet_under(lambda: exchange(*ends))
    assert elsewhere.done()


async def test_a_request_is_traffic_until_it_is_answered(pod):
    client, server = pod.connect()
    exchange(client, server)
    await asyncio.sleep(0.03)  # the kernel tells the order by ticks
    client.send(b"?")
    assert not await pod.is_quiet_under(lambda: None)
    server.send(b"!")


async def test_so_is_a_request_that_arrives_together_with_its_connection(pod):
    pod.listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 30)  # the request completes the handshake
    client = pod.stack.enter_context(pod.lab.connect("node", pod.address, PORT))
    client.send(b"?")
    assert not await pod.is_quiet_under(lambda: None)
    pod.stack.enter_context(pod.listener.accept()[0]).send(b"!")


async def test_datagrams_are_traffic_behind_a_udp_port(pod):
    client = pod.stack.enter_context(pod.lab.socket("node", pod.address, socket.SOCK_DGRAM))
    assert not await pod.is_quiet_under(lambda: (client.sendto(b"?", (pod.address, PORT)), pod.datagrams.recv(1)), UDP)
