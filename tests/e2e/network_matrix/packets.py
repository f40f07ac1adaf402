"""Real connections for many cases at once. A request and its answer carry a token, by which servers and wire taps know the case."""

import itertools
import re
import selectors
import socket
import threading
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from ipaddress import ip_address

from moorings_core.base import patience
from moorings_core.kernel import packet_filter
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.packet_socket import PacketSocket
from moorings_labs.endpoints import Endpoint
from moorings_labs.tracing import sockets

from . import objects
from .model import Case, guarantee

TOKEN = re.compile(rb"token-\d{8}")
ANSWER_SECONDS = 10
SILENCE_SECONDS = 0.3
"""How long denied connections are watched, after the admitted ones that were sent behind them have their answers"""
AT_ONCE = 100
_numbers = itertools.count()
_source_ports = itertools.cycle(range(20_000, 28_000))
"""IPVS breaks a direct connection that has the source port of an earlier one through a Service (kubernetes issue 90042)"""


@dataclass
class Attempt:
    case: Case
    client: Endpoint
    first_hop: tuple[str, int]
    token: bytes = field(default_factory=lambda: b"token-%08d" % next(_numbers))
    is_answered: bool = False
    server: str = ""
    source: str = ""
    was_in_clear: bool = False

    @property
    def socket_kind(self):
        family = socket.AF_INET6 if self.case.family == 6 else socket.AF_INET
        return family, (socket.SOCK_STREAM if self.case.protocol == "TCP" else socket.SOCK_DGRAM), 0

    @property
    def request(self):
        return b"GET /%s HTTP/1.1\r\nHost: %s\r\n\r\n" % (self.token, objects.host_name(self.case.place, self.case.policy).encode())


class Servers:
    """Listens in the namespaces of all server pods. requests: token -> the pod and the source address."""

    def __init__(self, world):
        self.requests = {}
        self._selector = selectors.DefaultSelector()
        for place, policy in itertools.product(world.places, objects.PORTS):
            pod = world.pods[objects.server_name(place, policy)]
            call_in(pod.netns, partial(self._listen, pod, objects.PORTS[policy]))
        self._stopper, stopped = socket.socketpair()
        self._selector.register(stopped, selectors.EVENT_READ)
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def close(self):
        self._stopper.close()
        self._thread.join()
        for key in self._selector.get_map().values():
            key.fileobj.close()
        self._selector.close()

    def _listen(self, pod, port):
        for address in pod.addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            listener = socket.create_server((address, port), family=family, backlog=AT_ONCE)
            self._selector.register(listener, selectors.EVENT_READ, partial(self._accept, pod.name))
            datagrams = socket.socket(family, socket.SOCK_DGRAM)
            datagrams.bind((address, port))
            self._selector.register(datagrams, selectors.EVENT_READ, partial(self._answer_datagram, pod.name))

    def _serve(self):
        while True:
            for key, _ in self._selector.select():
                if key.data is None:
                    return
                with suppress(OSError):  # the attempt then lacks its answer
                    key.data(key.fileobj)

    def _accept(self, pod, listener):
        connection, peer = listener.accept()
        self._selector.register(connection, selectors.EVENT_READ, partial(self._answer_stream, pod, peer[0]))

    def _answer_stream(self, pod, source, connection):
        self._selector.unregister(connection)
        with connection:
            connection.sendall(self._answer(pod, source, connection.recv(4096)))

    def _answer_datagram(self, pod, sock):
        request, peer = sock.recvfrom(4096)
        sock.sendto(self._answer(pod, peer[0], request), peer)

    def _answer(self, pod, source, request):
        token = b"".join(TOKEN.findall(request)[:1])
        self.requests[token] = pod, source
        return b"HTTP/1.1 200 OK\r\nX-Token: %s\r\nConnection: close\r\nContent-Length: 0\r\n\r\n" % token


def connect_all(world, servers, cases):
    """Try each case once, and return the attempts."""
    attempts = [Attempt(case, world.client(case), world.first_hop(case)) for case in cases]
    send_all(world, servers, attempts)
    return attempts


def send_all(world, servers, attempts, seconds=ANSWER_SECONDS):
    with _wire_taps(world) as tokens_in_clear:
        for start in range(0, len(attempts), AT_ONCE):
            batch = attempts[start : start + AT_ONCE]
            _exchange(world, batch, seconds)
            readable = tokens_in_clear()
            for attempt in batch:
                attempt.was_in_clear = attempt.token in readable
    for attempt in attempts:
        attempt.server, attempt.source = servers.requests.get(attempt.token, ("", ""))


def _exchange(world, attempts, seconds):
    admitted = [attempt for attempt in attempts if guarantee(attempt.case).is_admitted]
    with ExitStack() as held, selectors.DefaultSelector() as selector:
        for attempt, sock in sorted(_sockets(held, world, attempts), key=lambda pair: guarantee(pair[0].case).is_admitted):
            sock.setblocking(False)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.bind(("", next(_source_ports)))
            sock.connect_ex(attempt.first_hop)
            selector.register(sock, selectors.EVENT_WRITE, attempt)
        deadline = patience.Deadline(seconds)
        while selector.get_map() and not deadline.has_passed and not all(attempt.is_answered for attempt in admitted):
            _advance(selector)
        deadline = patience.Deadline(SILENCE_SECONDS)
        while selector.get_map() and not deadline.has_passed:
            _advance(selector)


def _sockets(held, world, attempts):
    by_client = {}
    for attempt in attempts:
        by_client.setdefault(attempt.client, []).append(attempt)
    for client, own in by_client.items():
        yield from zip(own, sockets.open_for(held, world.lab, client, own), strict=True)


def _advance(selector):
    for key, _ in selector.select(0.05):
        sock, attempt = key.fileobj, key.data
        selector.unregister(sock)
        with suppress(OSError):  # refused
            if key.events == selectors.EVENT_WRITE:
                sock.send(attempt.request)
                selector.register(sock, selectors.EVENT_READ, attempt)
            else:
                attempt.is_answered = attempt.token in sock.recv(4096)


@contextmanager
def _wire_taps(world):
    """Yield a function that returns the tokens which nodes have sent readably since its last call, other than to the outside host."""
    outsider = [ip_address(address).packed for address in world.devices["outsider"].addresses]

    def tokens():
        frames = [frame for tap in taps for frame in iter(tap.receive, None)]
        assert not any(tap.take_drops() for tap in taps)
        sent = [frame.data for frame in frames if frame.is_outgoing and frame.interface == "eth0"]
        return {token for data in sent if data[30:34] not in outsider and data[38:54] not in outsider for token in TOKEN.findall(data)}

    with ExitStack() as held:
        taps = [held.enter_context(closing(PacketSocket(world.devices[node].netns))) for node in world.nodes]
        for tap in taps:
            tap.set_filter(packet_filter.EVERYTHING)
        yield tokens
