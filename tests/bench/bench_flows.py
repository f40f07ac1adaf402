"""What flow logging costs: TCP throughput and new connections per second between two pods, on a watched node and on one that is not.

Both pods are on one node, so each connection is reported twice, and the server is isolated by a NetworkPolicy. The two nodes take turns
every few milliseconds. Rates are per CPU second of the sending thread, which includes the kernel's work. The watched node's rates are
reduced by the share of a core that both nodes and the reader took meanwhile. Run: python -m tests.bench.bench_flows
"""

from __future__ import annotations

import asyncio
import socket
import struct
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "netns/cni"))

from cni_support import Fabric, until
from policy_world import World

from moorings_core.base.http.message import Request
from moorings_core.client.flows import sources
from moorings_core.kernel.namespaces import enter
from tests.bench.rounds import ROUNDS, compare

TURNS = 100
CONNECTIONS = 20
CHUNKS = 40
PORT = 9000
CHUNK = bytes(1 << 16)
RESET = struct.pack("ii", 1, 0)
POLICY = {"podSelector": {}, "ingress": [{"from": [{"podSelector": {}}], "ports": [{"port": PORT}]}]}


class Pair:
    """A node with a client and a server. Its methods run in the client's network namespace."""

    def __init__(self, stack: ExitStack) -> None:
        fabric = stack.enter_context(closing(Fabric(Path(stack.enter_context(tempfile.TemporaryDirectory())), nodes=1)))
        world = stack.enter_context(closing(World(fabric)))
        world.obey(("x", POLICY))
        self.node = fabric.nodes[0]
        self.client = world.pods["x/a"]
        self._address = (world.addresses("x/b")[0], PORT)
        self._listener = stack.enter_context(world.pods["x/b"].run(lambda: socket.create_server(("", PORT))))
        self._sender = stack.enter_context(self.client.run(lambda: socket.create_connection(self._address)))
        self._sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._receiver = stack.enter_context(self._listener.accept()[0])
        self._buffer = bytearray(len(CHUNK))

    def connect(self) -> float:
        """Open and reset connections; return how many."""
        for _ in range(CONNECTIONS):
            with socket.socket() as client:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
                client.connect(self._address)
                server = self._listener.accept()[0]
            server.close()
        return CONNECTIONS

    def transfer(self) -> float:
        """Send data; return the Gbit."""
        sent = 0
        for _ in range(CHUNKS):
            pending = self._sender.send(CHUNK)
            sent += pending
            while pending:
                pending -= self._receiver.recv_into(self._buffer)
        return 8e-9 * sent


def one_round(watched: Pair, unwatched: Pair, work: Callable[[Pair], float]) -> tuple[float, float, float]:
    """Return both rates, and the percentage of a core that the nodes took. It changes its thread's network namespace."""
    amounts = Counter[Pair]()
    seconds = Counter[Pair]()
    wall = time.monotonic()
    others = time.process_time() - time.thread_time()
    for turn in range(TURNS):
        for pair in (watched, unwatched) if turn % 2 else (unwatched, watched):
            enter(pair.client.path)
            start = time.thread_time()
            amounts[pair] += work(pair)
            seconds[pair] += time.thread_time() - start
    share = (time.process_time() - time.thread_time() - others) / (time.monotonic() - wall)
    return amounts[watched] / seconds[watched] * (1 - share), amounts[unwatched] / seconds[unwatched], 100 * share


async def read(node: str, pieces: list[bytes]) -> None:
    """Watch all flows of a node."""
    async for piece in sources.answer(node, Request("GET", "/flows", {}, b"", {})).stream:
        pieces.append(piece)


def main() -> None:
    """Print the comparisons."""
    with ExitStack() as stack:
        unwatched = Pair(stack)
        watched = Pair(stack)  # both nodes have the same name, and the later one is the source of flows
        pieces: list[bytes] = []
        stack.callback(asyncio.run_coroutine_threadsafe(read(watched.node.name, pieces), watched.node.loop).cancel)
        until(lambda: pieces, what="the node's status")
        assert ["moorings_flows" in pair.node.sh("nft", "list", "tables") for pair in (watched, unwatched)] == [True, False]
        for name, unit, work in (
            ("TCP throughput", "Gbit per CPU second", Pair.transfer),
            ("New connections", "per CPU second", Pair.connect),
        ):
            rounds = [watched.client.run(partial(one_round, watched, unwatched, work)) for _ in range(ROUNDS)]
            on, off, shares = zip(*rounds, strict=True)
            compare(f"{name} while flows are watched", unit, on, "not watched", off, budget=">= 0.95 x")
        compare("CPU of two nodes while a flood of connections is watched", "% of a core", shares)
        until(lambda: b'"Flow"' in b"".join(pieces) and b'"LeftOut"' in b"".join(pieces), what="flows, and the count of the others")


if __name__ == "__main__":
    main()
