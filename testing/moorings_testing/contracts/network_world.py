"""Two dual-stack nodes that run a network backend against an API in memory, and a router with no way further out."""

import asyncio
import json
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, TypeVar, cast

from moorings_core.base import patience, programs
from moorings_core.base.polling import Attempts
from moorings_core.ports.client import Client, WatchEvent
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.runtime import CniDirectories
from moorings_core.swaps.network.node import NetworkSwap
from moorings_testing.api import in_memory_api
from moorings_testing.netlab import Net, Server

from .contract import WITHIN

T = TypeVar("T")
POD_CIDRS = ("10.244.0.0/16", "fd44::/48")
ROUTER = ("192.168.77.254", "fd77::254")
PORT = 8080
"""Where every pod and the router answer with their name and the client's address"""


def node_addresses(number: int) -> tuple[str, str]:
    """Return the IPv4 and IPv6 address of a node."""
    return f"192.168.77.{number}", f"fd77::{number}"


def eventually(promise: str, condition: Callable[[], object]) -> None:
    """Wait until a condition holds without raising OSError."""
    for _ in Attempts(patience.Deadline(WITHIN), 0.05):
        with suppress(OSError):
            if condition():
                return
    raise AssertionError(f"{promise}: not within {WITHIN:g} s")


@dataclass(frozen=True, slots=True)
class WiredPod:
    """name: also of its network namespace; addresses: IPv4 first."""

    name: str
    node: int
    addresses: tuple[str, ...]


class NetworkWorld:
    """Namespaces "router", "n1" and "n2". Everything ends with the stack."""

    def __init__(self, stack: ExitStack, directory: Path, network: NetworkConfig) -> None:
        self._stack = stack
        self._directory = directory
        self._config = ClusterConfig(network=network)
        self.net = Net()
        stack.callback(self.net.close)
        self.net.add("router")
        self.net.ip("router", "link add eth0 address 02:00:00:00:00:fe up type bridge", *_assign(ROUTER))
        self.serve("router")
        self._loop = stack.enter_context(self.net.event_loop("router"))
        server = in_memory_api()
        self.api = self.call(server.__aenter__())
        stack.callback(lambda: self.call(server.__aexit__(None, None, None)))
        for number in (1, 2):
            self._plug(number)

    def call(self, request: Awaitable[T]) -> T:
        """Return the result of a request to `api`."""
        return asyncio.run_coroutine_threadsafe(_awaited(request), self._loop).result(WITHIN)

    def register(self, number: int, addresses: tuple[str, ...] = ()) -> None:
        """Create a Ready Node."""
        cidrs = [f"10.244.{number}.0/24", f"fd44:0:0:{number}::/64"]
        internal = [{"type": "InternalIP", "address": address} for address in addresses or node_addresses(number)]
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"n{number}"}, "spec": {"podCIDR": cidrs[0], "podCIDRs": cidrs}}
        self.call(self.api.create(node | {"status": {"addresses": internal, "conditions": [{"type": "Ready", "status": "True"}]}}))

    def start(self, number: int, addresses: tuple[str, ...] = ()) -> None:
        """Register a node and run the backend on it, until it has installed its CNI configuration."""
        self.register(number, addresses)
        root = self._directory / f"n{number}"
        client = cast("Client", _ClientOfOtherLoop(self.api.client, self._loop))
        directories = CniDirectories(root, root / "bin")
        context = NodeContext(f"n{number}", addresses or node_addresses(number), client, self._config, root, root, cni=directories)
        loop = self._stack.enter_context(self.net.event_loop(context.name))
        running = asyncio.run_coroutine_threadsafe(NetworkSwap(context).run(), loop)
        eventually("the CNI configuration is installed", lambda: running.done() or any(root.glob("*.conflist")))
        assert not running.done(), running.exception()

    def pod(self, name: str, node: int, **runtime_config: object) -> WiredPod:
        """Wire a new pod as a runtime does."""
        self.net.add(name)
        result = json.loads(self.cni("ADD", name, node, **runtime_config))
        self.serve(name)
        return WiredPod(name, node, tuple(ip["address"].partition("/")[0] for ip in result["ips"]))

    def pair(self) -> tuple[WiredPod, WiredPod]:
        """Start both nodes, and return a pod of each once they reach each other."""
        self.start(1)
        self.start(2)
        client = self.pod("client", 1)
        server = self.pod("server", 2)
        eventually("pods reach each other", lambda: all(self.net.tcp(client.name, address, PORT, 0.3) for address in server.addresses))
        return client, server

    def cni(self, verb: str, pod: str, node: int, **runtime_config: object) -> str:
        """Run the first plugin of a node's configuration, and return its output."""
        root = self._directory / f"n{node}"
        network = json.loads(min(root.glob("*.conflist")).read_text())
        config = network.pop("plugins")[0] | network | {"runtimeConfig": runtime_config}
        environment = {"CNI_COMMAND": verb, "CNI_CONTAINERID": pod, "CNI_NETNS": self.net.path(pod), "CNI_IFNAME": "eth0"}
        environment |= {"CNI_PATH": str(root / "bin"), "CNI_ARGS": f"K8S_POD_NAMESPACE=default;K8S_POD_NAME={pod}"}
        plugin = root / "bin" / config["type"]
        run = partial(programs.run, [plugin], input=json.dumps(config).encode(), env=environment, timeout=programs.GENEROUS_SECONDS)
        return self.net.call(f"n{node}", run).stdout

    def serve(self, where: str) -> None:
        """Answer on PORT in a namespace."""
        self._stack.callback(Server(self.net.path(where), where, PORT).close)

    def udp(self, where: str, address: str, port: int = 0) -> socket.socket:
        """Return a bound UDP socket."""
        sock = self._stack.enter_context(self.net.socket(where, address, socket.SOCK_DGRAM))
        sock.bind((address, port))
        sock.settimeout(WITHIN)
        return sock

    def _plug(self, number: int) -> None:
        name = f"n{number}"
        self.net.add(name)
        self.net.sysctl(name, "net.ipv6.conf.default.accept_dad=0")
        self.net.ip("router", f"link add {name} master eth0 up type veth peer name eth0 netns {self.net.prefix}-{name}")
        self.net.ip(name, "link set eth0 up", *_assign(node_addresses(number)), *(f"route add default via {hop}" for hop in ROUTER))


class _ClientOfOtherLoop:
    """Passes requests to the API's event loop: each node has its own, in its network namespace."""

    def __init__(self, client: Client, loop: asyncio.AbstractEventLoop) -> None:
        self._client = client
        self._loop = loop

    def __getattr__(self, name: str) -> Callable[..., Awaitable[object]]:
        method = getattr(self._client, name)
        return lambda *arguments, **options: self._pass(lambda: method(*arguments, **options))

    async def watch(self, *arguments: Any, **options: Any) -> AsyncIterator[WatchEvent]:
        events = self._client.watch(*arguments, **options)
        while event := await self._pass(lambda: anext(events, None)):
            yield event

    async def _pass(self, request: Callable[[], Awaitable[T]]) -> T:
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(_awaited(request()), self._loop))


async def _awaited(request: Awaitable[T]) -> T:
    return await request


def _assign(addresses: tuple[str, str]) -> tuple[str, str]:
    return f"address add {addresses[0]}/24 dev eth0", f"address add {addresses[1]}/64 dev eth0 nodad"
