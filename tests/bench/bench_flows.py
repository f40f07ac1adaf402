"""What flow logging costs: TCP throughput and new connections per second between two pods, with a reader and without.

Both pods are on one node, so each connection is reported twice, and the server is isolated by a NetworkPolicy. The node and the reader
run in this process. Rates are per CPU second of the sending thread, which includes the kernel's work, less the share of a core that the
node took meanwhile. The node's work is limited per second of wall time, so this holds on a busy machine, too.
Run: python -m tests.bench.bench_flows
"""

from __future__ import annotations

import asyncio
import socket
import struct
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, nullcontext
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "netns/cni"))

from cni_support import Fabric, Node, Pod, until
from policy_world import World

from moorings_cni import flow_rules
from moorings_cni.flows import flow_log
from moorings_core.client.flows import sources
from moorings_core.http.message import Request
from tests.bench.rounds import alternate, compare

SECONDS = 0.5
PORT = 9000
CHUNK = bytes(1 << 16)
RESET = struct.pack("ii", 1, 0)
POLICY = {"podSelector": {}, "ingress": [{"from": [{"podSelector": {}}], "ports": [{"port": PORT}]}]}


@contextmanager
def reading(node: Node) -> Iterator[None]:
    """Watch all flows of a node, and wait until its logging rules are gone afterwards."""
    pieces: list[bytes] = []

    async def read() -> None:
        async for piece in sources.answer(node.name, Request("GET", "/flows", {}, b"", {})).stream:
            pieces.append(piece)

    task = asyncio.run_coroutine_threadsafe(read(), node.loop)
    until(lambda: pieces, what="the node's status")
    yield
    until(lambda: b'"Flow"' in b"".join(pieces), what="a flow")
    task.cancel()
    until(lambda: flow_rules.TABLE not in node.sh("nft", "list", "tables"), what="the end of logging")


def connections(listener: socket.socket, address: str) -> float:
    """Return new connections per second of CPU time."""
    count = 0
    start = time.thread_time()
    while time.thread_time() - start < SECONDS:
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
            client.connect((address, PORT))
            server = listener.accept()[0]
        server.close()
        count += 1
    return count / (time.thread_time() - start)


def throughput(listener: socket.socket, address: str) -> float:
    """Return Gbit per second of CPU time."""
    received = 0
    buffer = bytearray(len(CHUNK))
    with socket.create_connection((address, PORT)) as client, listener.accept()[0] as server:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        start = time.thread_time()
        while time.thread_time() - start < SECONDS:
            pending = client.send(CHUNK)
            received += pending
            while pending:
                pending -= server.recv_into(buffer)
        return 8e-9 * received / (time.thread_time() - start)


def less_the_node(work: Callable[[], float]) -> tuple[float, float]:
    """Return a rate as if the other threads shared its core, and their percentage of a core."""
    wall = time.monotonic()
    others = time.process_time() - time.thread_time()
    rate = work()
    share = (time.process_time() - time.thread_time() - others) / (time.monotonic() - wall)
    return rate * (1 - share), 100 * share


def measure(client: Pod, server: Pod, address: str, *, logging: bool) -> tuple[float, float, float]:
    """Return one round's throughput and connection rate, and the node's percentage of a core during the connections."""
    with server.run(lambda: socket.create_server(("", PORT))) as listener, reading(client.node) if logging else nullcontext():
        gigabits, _ = client.run(lambda: less_the_node(partial(throughput, listener, address)))
        return gigabits, *client.run(lambda: less_the_node(partial(connections, listener, address)))


def main() -> None:
    """Print the comparisons."""
    flow_log.LINGER_SECONDS = 0
    with tempfile.TemporaryDirectory() as directory, closing(Fabric(Path(directory), nodes=1)) as fabric, closing(World(fabric)) as world:
        world.obey(("x", POLICY))
        ends = (world.pods["x/a"], world.pods["x/b"], world.addresses("x/b")[0])
        samples = alternate({"on": lambda: measure(*ends, logging=True), "off": lambda: measure(*ends, logging=False)})
    for index, (name, unit) in enumerate((("TCP throughput", "Gbit per CPU second"), ("New connections", "per CPU second"))):
        on, off = ([sample[index] for sample in samples[side]] for side in ("on", "off"))
        compare(f"{name} while flows are watched", unit, on, "not watched", off, budget=">= 0.95 x")
    compare("Node's CPU while a flood of connections is watched", "% of a core", [sample[2] for sample in samples["on"]])


if __name__ == "__main__":
    main()
