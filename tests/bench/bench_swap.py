"""What a client loses while parts of a running cluster are exchanged, or started again: a lab of three nodes under load.

For every ordered pair of network modes, for both orders of the proxies (where the kernel has ip_vs: `make test-vm` makes that exchange
elsewhere), for a kill -9 of a node's agent and of the server: 1,000 requests a second, half over new connections and half over
kept ones, by pods' addresses and by a Service; a long transfer whose bytes are compared; datagrams and DNS questions that are sent
once. Printed: failed requests, datagrams without an answer, pods whose address changed. The budget is 0.
Then how long network swaps take on 20 idle nodes; `python -m tests.bench.bench_swap --nodes 20` measures only that.
"""

from __future__ import annotations

import argparse
import itertools
import os
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.host import leak_check
from moorings_labs.instruments.loads.load import Load
from moorings_proxy.ebpf.compiler import missing
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import bulk, connections, datagrams, queries, stream

from .report import figure

MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
FILE = Path(__file__).parents[2] / "labs" / "topologies" / "demo.yaml"
RATE, PORT, LEAST_SECONDS = 1000, 7777, 3.0
MODES = ("vxlan", "routed", "underlay")
PODS = {"one": "node-1", "two": "node-2", "three": "node-3"}
DNS, NAME = "10.96.0.10", "kubernetes.default.svc.cluster.local"
SERVICE = """
apiVersion: v1
kind: Service
metadata: {name: echo}
spec:
  selector: {app: swap}
  ports: [{name: tcp, port: 80, targetPort: 7777}]
"""
LOST = (
    "failed requests",
    "failed requests on kept connections",
    "datagrams without answer",
    "DNS questions without answer",
    "changed pod addresses",
)


def pairs() -> list[str]:
    """Return modes in an order in which every ordered pair comes once, beginning and ending with the first."""
    order = [MODES[0]]
    left = set(itertools.permutations(MODES, 2))
    while left:
        step = max((p for p in left if p[0] == order[-1]), key=lambda p: (sum(q[0] == p[1] for q in left), p[1] != MODES[0]))
        left.remove(step)
        order.append(step[1])
    return order


class Bench:
    """A lab with an echo server on each node, and what has been lost so far."""

    def __init__(self, name: str) -> None:
        self.lab = Cluster(name)
        self.total: Counter[str] = Counter()
        self.lab.apply(places.web("swap", **PODS) + SERVICE)
        self.pods = places.pods(self.lab, "default", *PODS)
        self.virtual = self.lab.get("service", "echo")["spec"]["clusterIP"]

    @contextmanager
    def clients(self) -> Iterator[list[Load]]:
        """Load every node from the next one's pod while the block runs."""
        with ExitStack() as stack:
            loads = []
            rate = RATE / len(self.pods) / 4
            for here, there in zip(self.pods, self.pods[1:] + self.pods[:1], strict=True):
                where = f"{there.address}:{PORT}"
                parts = [kind(address, rate) for kind in (connections, stream) for address in (where, f"{self.virtual}:80")]
                parts += [bulk(where), datagrams(where), queries(DNS, NAME)]
                loads.append(stack.enter_context(self.lab.mixed_load(parts, here.source)))
            yield loads

    def addresses(self) -> dict[str, str]:
        """Return each pod's address."""
        return {p["metadata"]["name"]: p["status"]["podIP"] for p in self.lab.get("pods")["items"]}

    def during(self, name: str, event: Callable[[], object]) -> None:
        """Do something under load, and print what was lost."""
        before = self.addresses()
        with places.echoing(self.pods, PORT), self.clients() as loads:
            started = time.monotonic()
            event()
            took = time.monotonic() - started
            time.sleep(max(LEAST_SECONDS - took, 0))  # what is lost late is lost, too
        after = self.addresses()
        lost = {what: _failed(loads, scheme) for what, scheme in zip(LOST, ("tcp", "echo", "udp", "dns"), strict=False)}
        lost[LOST[4]] = sum(after.get(pod) != address for pod, address in before.items())
        self.total.update(lost)
        figure(f"{name}: took", took, "s")
        figure(f"{name}: of {sum(load.sent for load in loads)} requests, lost", sum(lost.values()), "of all")
        figure(f"{name}: slowest request", 1000 * max(load.latency(100) for load in loads), "ms")
        for what, count in lost.items():
            if count:
                figure(f"{name}: {what}", count, "")
        print("".join(f"    {failure}\n" for load in loads for failure in load.failures[:3]), end="", flush=True)


def _failed(loads: list[Load], scheme: str) -> int:
    return sum(count for load in loads for cause, count in load.report.causes.items() if cause.startswith(f"{scheme}://"))


def main() -> None:
    """Measure and print."""
    name = f"swap{os.getpid()}"
    try:
        run([*MOORINGS, "up", "-f", str(FILE), "--name", name])
        bench = Bench(name)
        bench.during("nothing happens", lambda: None)
        if any(bench.total.values()):
            raise SystemExit("this machine loses requests when nothing happens: what follows would say nothing")
        for before, after in itertools.pairwise(pairs()):
            bench.during(f"network {before} to {after}", lambda after=after: bench.lab.moorings("swap", "network", after))
        _proxies(bench)
        bench.during("kill -9 of a node's agent", lambda: places.kill_agent(bench.lab, "node-2"))
        bench.during("kill -9 of the server", lambda: _kill_server(bench.lab))
        for what in LOST:
            figure(f"exchanges and restarts under {RATE} requests/s: {what}", bench.total[what], "", "<= 0")
    finally:
        run([*MOORINGS, "down", name])
    many_nodes(20)


def many_nodes(count: int) -> None:
    """Time the whole command, probes included."""
    lab = Cluster(f"swap{os.getpid()}")
    try:
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            print(f"lab: {{nodes: [{{name: server, roles: [server]}}, {{count: {count}}}]}}", file=file, flush=True)
            run([*MOORINGS, "up", "-f", file.name, "--name", lab.name, "--no-merge"], timeout=600)
        lab.moorings("swap", "network", "vxlan")  # returns once all nodes have their routes
        for target in ("routed", "underlay", "vxlan", "vxlan -p port=4789"):
            started = time.monotonic()
            lab.moorings("swap", "network", *target.split())
            figure(f"swap network {target} on {count} nodes", time.monotonic() - started, "s", "<= 10")
    finally:
        run([*MOORINGS, "down", lab.name], timeout=300)


def _proxies(bench: Bench) -> None:
    """Exchange nftables for every other proxy that this machine can have, and back."""
    lacking = "" if Path("/proc/net/ip_vs").exists() else "this kernel has no ip_vs; tests/vm makes the exchange in a machine that has"
    for other, problem in (("ebpf", missing()), ("ipvs", lacking)):
        if problem:
            print(f"proxy nftables to {other} and back: {problem}", flush=True)
            continue
        for backend in (other, "nftables"):
            bench.during(f"proxy to {backend}", lambda backend=backend: bench.lab.moorings("swap", "proxy", backend))


def _kill_server(lab: Cluster) -> None:
    (server,) = leak_check.processes_of(layout.find(lab.name).id, "moorings_core.cli server")
    os.kill(server, signal.SIGKILL)
    lab.wait_for("the server answers", lambda: lab.kubectl("get", "--raw", "/readyz", check=False).stdout == "ok")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--nodes", type=int, help="only time network swaps, on so many nodes")
    if nodes := parser.parse_args().nodes:
        many_nodes(nodes)
    else:
        main()
