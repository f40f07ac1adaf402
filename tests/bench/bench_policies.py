"""What 1,000 policies cost: TCP throughput, new connections and round trips between pods on two nodes, against no policy.

Every policy selects both pods, and has an ingress and an egress rule with a peer and a port of its own. Half of the
ClusterNetworkPolicies are in each tier, and the last one decides. Run: python -m tests.bench.bench_policies
"""

from __future__ import annotations

import socket
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "netns/cni"))

from cni_support import Fabric, until
from policy_world import World

from moorings_cni.network_policy.cluster_model import CLUSTER_POLICIES
from moorings_core.base import problems
from moorings_core.client.resources import NAMESPACES, NETWORK_POLICIES, PODS
from tests.bench.bench_flows import CHUNK, PORT, RESET
from tests.bench.rounds import ROUNDS, alternate, compare
from tests.support.policy_objects import ALL, cluster_policy, namespaces, rule, tcp

POLICIES = 1000
BUDGETS = {"TCP throughput": ">= 0.97 x", "New connections": ">= 0.93 x", "Round trips": ">= 0.97 x"}
SLICES, SECONDS = 30, 0.015
"""A round is the median of short slices that alternate, since a few percent are less than a machine's drift within a second"""


def connections(listener: socket.socket, address: str) -> float:
    """Return new connections per second of this thread's CPU time, which includes the kernel's work on both nodes."""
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


def round_trips(listener: socket.socket, address: str) -> float:
    """Return round trips of one byte per second of CPU time."""
    count = 0
    with socket.create_connection((address, PORT)) as client, listener.accept()[0] as server:
        start = time.thread_time()
        while time.thread_time() - start < SECONDS:
            client.send(b"x")
            server.send(server.recv(1))
            client.recv(1)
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


def with_tenants(world: World) -> None:
    """Give each policy's peer a namespace and a pod on another node."""
    for number in range(POLICIES):
        world.client.put(NAMESPACES, {"metadata": {"name": f"t{number}", "labels": {"ns": f"t{number}"}}})
        status = {"podIPs": [{"ip": f"10.64.{100 + number // 250}.{1 + number % 250}"}]}
        world.client.put(PODS, {"metadata": {"name": "peer", "namespace": f"t{number}"}, "status": status})


def cluster_wide(world: World) -> None:
    with_tenants(world)
    specs = []
    for number in range(POLICIES - 1):
        sides = {"ingress": "from", "egress": "to"}
        rules = {field: [rule("Deny", side, namespaces(f"t{number}"), tcp(10_000 + number))] for field, side in sides.items()}
        specs.append(("Admin" if number % 2 else "Baseline", number, namespaces("x"), rules))
    last = {field: [rule("Accept", side, namespaces("x"), tcp(PORT)), rule("Deny", side, ALL)] for field, side in sides.items()}
    for number, spec in enumerate([*specs, ("Baseline", POLICIES, namespaces("x"), last)]):
        world.client.put(CLUSTER_POLICIES, cluster_policy(f"p{number}", *spec))


def namespaced(world: World) -> None:
    with_tenants(world)
    specs = []
    for name, port in (*((f"t{number}", 10_000 + number) for number in range(POLICIES - 1)), ("x", PORT)):
        peers = [{"namespaceSelector": {"matchLabels": {"ns": name}}}]
        ports = [{"port": port}]
        specs.append(("x", {"podSelector": {}, "ingress": [{"from": peers, "ports": ports}], "egress": [{"to": peers, "ports": ports}]}))
    for number, (namespace, spec) in enumerate(specs):
        world.client.put(NETWORK_POLICIES, {"metadata": {"name": f"p{number}", "namespace": namespace}, "spec": spec})


def side(stack: ExitStack, prepare: Callable[[World], None] | None) -> Callable[[], list[float]]:
    """Build a cluster, and return what measures one slice. Agents with policies keep running, since their flush guard ends with them."""
    fabric = stack.enter_context(closing(Fabric(Path(stack.enter_context(tempfile.TemporaryDirectory())))))
    world = stack.enter_context(closing(World(fabric)))
    client, server = world.pods["x/a"], world.pods["x/b"]
    for node in fabric.nodes:
        node.stop()
    if prepare:
        prepare(world)
        for node in fabric.nodes:
            node.start()
            until(lambda node=node: not node.exchange.component.policies.busy, 300, "the policies are in the kernel")
            until(lambda node=node: not node.exchange.component.policies.table.is_out_of_stamps, 30, "connections get stamps")
            assert "network-policy" not in problems.current()
        with world.pods["y/a"].run(socket.socket) as stranger:
            stranger.settimeout(0.3)
            assert stranger.connect_ex((server.ip, 80)), "the policies are not in force"
    listener = stack.enter_context(server.run(lambda: socket.create_server(("", PORT))))
    return partial(client.run, lambda: [measure(listener, server.ip) for measure in (throughput, connections, round_trips)])


def main() -> None:
    """Print the comparisons."""
    kinds = {"ClusterNetworkPolicies": cluster_wide, "NetworkPolicies": namespaced, "no policy": None}
    with ExitStack() as stack:
        samples = alternate({kind: side(stack, prepare) for kind, prepare in kinds.items()}, ROUNDS * SLICES)
    units = {"TCP throughput": "Gbit per CPU second", "New connections": "per CPU second", "Round trips": "per CPU second"}
    for index, (name, unit) in enumerate(units.items()):
        rounds = {
            kind: [statistics.median(sample[index] for sample in slices[at : at + SLICES]) for at in range(0, len(slices), SLICES)]
            for kind, slices in samples.items()
        }
        for kind in list(kinds)[:2]:
            compare(f"{name} with 1,000 {kind}", unit, rounds[kind], "no policy", rounds["no policy"], budget=BUDGETS[name])


if __name__ == "__main__":
    main()
