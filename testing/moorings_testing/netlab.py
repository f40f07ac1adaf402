"""A small world of network namespaces for tests with real traffic; sockets in it are used from the test's own process. Needs root.

world (172.30.0.1) -- node (172.30.0.2) -- pods 10.64.0.N, one namespace each, routed
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import os
import shutil
import socket
import tempfile
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

from moorings_core.base import programs
from moorings_core.kernel import bpf, rtnetlink
from moorings_core.kernel.namespaces import call_in, enter

T = TypeVar("T")
counter = itertools.count()
WORLD = "172.30.0.1"
NODE = "172.30.0.2"
WORLD6 = "fd30::1"
NODE6 = "fd30::2"
_SOURCE_PORTS = itertools.cycle(range(20000, 30000))
"""The kernel draws ports at random. One that it had drawn before would continue that flow, which conntrack still leads to its server"""


def end_tunnel_daemons(netns: str) -> None:
    """Delete the TUN links of a namespace. That ends wireguard-go, which would otherwise keep the namespace and itself alive."""
    with contextlib.suppress(OSError), rtnetlink.connect(netns) as connection:
        connection.apply([rtnetlink.delete_link(link.index) for link in connection.links() if link.kind == "tun"])


@dataclass
class Net:
    """Namespaces by short name; `close` removes them."""

    prefix: str = field(default_factory=lambda: f"px{os.getpid()}-{next(counter)}")
    names: list[str] = field(default_factory=list)
    cgroup: Path | None = None
    """Where sockets of the node and its pods are made, if that matters."""
    _directory: Path | None = field(default=None, init=False)

    @property
    def directory(self) -> Path:
        """A directory for files of the nodes, which `close` removes."""
        self._directory = self._directory or Path(tempfile.mkdtemp(prefix=self.prefix))
        return self._directory

    def path(self, name: str) -> str:
        """Return the file of a namespace."""
        return f"/run/netns/{self.prefix}-{name}"

    def add(self, name: str) -> str:
        """Make a namespace and return its file."""
        programs.run(["ip", "netns", "add", f"{self.prefix}-{name}"], timeout=programs.GENEROUS_SECONDS)
        self.names.append(name)
        self.ip(name, "link set lo up")
        self.sysctl(name, "net.ipv4.ip_forward=0")  # new namespaces have it from the machine, where docker may have switched it on
        return self.path(name)

    def ip(self, name: str, *lines: str) -> None:
        """Run commands of `ip` in a namespace."""
        command = ["ip", "-n", f"{self.prefix}-{name}", "-batch", "-"]
        done = programs.run(command, input="\n".join(lines).encode(), timeout=programs.GENEROUS_SECONDS, check=False)
        assert done.returncode == 0, done.stderr

    def run(self, name: str, *command: str, check: bool = True) -> str:
        """Run a program in a namespace and return what it prints."""
        words = ["ip", "netns", "exec", f"{self.prefix}-{name}", *command]
        done = programs.run(words, timeout=programs.NO_LIMIT, check=False)  # only the test knows how long its command may take
        assert not check or done.returncode == 0, done.stderr
        return done.stdout

    def sysctl(self, name: str, *settings: str) -> None:
        """Write settings, each "name=value", of a namespace."""
        self.run(name, "sysctl", "-qw", *settings)

    def close(self) -> None:
        """Remove the namespaces."""
        for name in self.names:
            end_tunnel_daemons(self.path(name))
            programs.run(["ip", "netns", "del", f"{self.prefix}-{name}"], timeout=programs.GENEROUS_SECONDS)
        if self._directory:
            shutil.rmtree(self._directory)

    def tcp(self, where: str, address: str, port: int, timeout: float = 3) -> str:
        """Connect, and return "NAME PEER-ADDRESS" as the server answers. Raises OSError."""
        with self.connect(where, address, port, timeout) as sock:
            return sock.recv(200).decode()

    def connect(self, where: str, address: str, port: int, timeout: float = 3) -> socket.socket:
        """Return a TCP connection. Raises OSError."""
        sock = self.socket(where, address, socket.SOCK_STREAM)
        sock.settimeout(timeout)
        try:
            sock.connect((address, port))
        except OSError:
            sock.close()
            raise
        return sock

    def socket(self, where: str, address: str, kind: int) -> socket.socket:
        """Return a socket of the address's family in a namespace."""
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        return self.call(where, lambda: socket.socket(family, kind))

    def call(self, where: str, function: Callable[[], T]) -> T:
        """Return function(), run in a namespace and, but for the world's, in the node's cgroup."""

        def body() -> T:
            if self.cgroup and where != "world":
                (self.cgroup / "cgroup.threads").write_text(str(threading.get_native_id()))
            return function()

        return call_in(self.path(where), body)

    @contextlib.contextmanager
    def event_loop(self, where: str) -> Iterator[asyncio.AbstractEventLoop]:
        """Run an event loop in a thread inside a namespace, for what opens sockets itself; its tasks are cancelled at the end."""
        started: Future[asyncio.AbstractEventLoop] = Future()

        def body() -> None:
            enter(self.path(where))
            with asyncio.Runner() as runner:
                started.set_result(runner.get_loop())
                runner.get_loop().run_forever()

        thread = threading.Thread(target=body, name=f"loop in {where}")
        thread.start()
        loop = started.result(10)
        try:
            yield loop
        finally:
            loop.call_soon_threadsafe(loop.stop)
            thread.join()


class Lab(Net):
    """The world above."""

    def __init__(self) -> None:
        super().__init__()
        self.pods = 0
        self.servers: list[Server] = []
        self.node = self.path("node")

    def build(self) -> None:
        """Make the node and the world outside."""
        self.add("node")
        self.add("world")
        self.ip(
            "node",
            f"link add world type veth peer name eth0 netns {self.prefix}-world",
            f"addr add {NODE}/24 dev world",
            f"addr add {NODE6}/64 dev world nodad",
            "link set world up",
            f"route add default via {WORLD}",
            f"route add default via {WORLD6}",
        )
        self.ip("world", f"addr add {WORLD}/24 dev eth0", f"addr add {WORLD6}/64 dev eth0 nodad", "link set eth0 up")
        self.ip("world", f"route add default via {NODE}", f"route add default via {NODE6}")
        self.sysctl("node", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")

    def pod(self) -> tuple[str, str, str]:
        """Make a pod; return its short name, IPv4 and IPv6 address."""
        self.pods += 1
        name, four, six = f"p{self.pods}", f"10.64.0.{self.pods + 1}", f"fd64::{self.pods + 1}"
        self.add(name)
        self.ip(
            "node",
            f"link add {name} type veth peer name eth0 netns {self.prefix}-{name}",
            f"addr add 10.64.0.1/32 dev {name}",
            f"addr add fd64::1/128 dev {name} nodad",
            f"link set {name} up",
            f"route add {four}/32 dev {name}",
            f"route add {six}/128 dev {name}",
        )
        self.ip(
            name,
            f"addr add {four}/32 dev eth0",
            f"addr add {six}/128 dev eth0 nodad",
            "link set eth0 up",
            "route add 10.64.0.1 dev eth0",
            "route add fd64::1 dev eth0",
            "route add default via 10.64.0.1",
            "route add default via fd64::1",
        )
        return name, four, six

    def serve(self, name: str, port: int = 8080) -> Server:
        """Start a server in a namespace, which ends with the world."""
        server = Server(self.path(name), name, port)
        self.servers.append(server)
        return server

    def close(self) -> None:
        """End the servers and remove the namespaces."""
        for server in self.servers:
            server.close()
        super().close()

    def socket_of(self, where: str, family: int, kind: int, protocol: int) -> socket.socket:
        """Return a socket of any kind in a namespace."""
        return self.call(where, lambda: socket.socket(family, kind, protocol))

    def udp(self, where: str, address: str, port: int, timeout: float = 3, source: int = 0) -> str:
        """As tcp, by one datagram and its answer. Without a source port, that is a new flow."""
        with self.socket(where, address, socket.SOCK_DGRAM) as sock:
            sock.settimeout(timeout)
            sock.bind(("", source or next(_SOURCE_PORTS)))
            sock.connect((address, port))
            sock.send(b"?")
            return sock.recv(200).decode()

    def spread(self, ask: Callable[[], str], times: int) -> Counter[str]:
        """Ask many times, and return how often each server answered."""
        return Counter(ask().split()[0] for _ in range(times))


class Server:
    """TCP and UDP on one port of both families; answers "NAME PEER-ADDRESS", then echoes."""

    def __init__(self, netns: str, name: str, port: int) -> None:
        self.name, self.closing = name, False

        def bind(kind: int) -> socket.socket:
            sock = socket.socket(socket.AF_INET6, kind)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
            sock.bind(("::", port))
            return sock

        self.listener = call_in(netns, lambda: bind(socket.SOCK_STREAM))
        self.listener.listen(128)
        self.datagrams = call_in(netns, lambda: bind(socket.SOCK_DGRAM))
        self.open: list[socket.socket] = []
        self.threads = [threading.Thread(target=self._tcp, daemon=True), threading.Thread(target=self._udp, daemon=True)]
        for thread in self.threads:
            thread.start()

    def _words(self, peer: tuple[str, ...]) -> bytes:
        return f"{self.name} {peer[0].removeprefix('::ffff:')}".encode()

    def _tcp(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                sock, peer = self.listener.accept()
                self.open.append(sock)
                sock.sendall(self._words(peer))
                thread = threading.Thread(target=self._echo, args=(sock,), daemon=True)
                self.threads.append(thread)
                thread.start()

    def _echo(self, sock: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := sock.recv(65536):
                sock.sendall(data)
        sock.close()

    def _udp(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                _, peer = self.datagrams.recvfrom(2048)
                if self.closing:
                    return
                self.datagrams.sendto(self._words(peer), peer)

    def close(self) -> None:
        """End at once, and every connection with it."""
        self.closing = True
        for sock in (self.listener, *self.open):
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)
        with contextlib.suppress(OSError):
            self.datagrams.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join(5)
        for sock in (self.listener, self.datagrams, *self.open):
            sock.close()


@contextlib.contextmanager
def lab() -> Iterator[Lab]:
    """Make the world, and remove it at the end."""
    with contextlib.closing(Lab()) as made:
        made.build()
        yield made


@contextlib.contextmanager
def cgroup(lab: Lab) -> Iterator[str]:
    """Give a lab a cgroup of v2 that threads can enter one by one; yield its name below the hierarchy. This process moves beside it."""
    root = bpf.cgroups()
    assert root is not None
    whole = root / lab.prefix
    lab.cgroup = whole / "node"
    lab.cgroup.mkdir(parents=True)
    before = next(line.split(":", 2)[2] for line in Path("/proc/self/cgroup").read_text().splitlines() if line.startswith("0:"))
    try:
        (lab.cgroup / "cgroup.type").write_text("threaded")
        (whole / "cgroup.procs").write_text(str(os.getpid()))
        yield f"{whole.name}/node"
    finally:
        (root / before.lstrip("/") / "cgroup.procs").write_text(str(os.getpid()))
        lab.cgroup.rmdir()
        whole.rmdir()
        lab.cgroup = None
