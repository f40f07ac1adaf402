"""From `kubectl apply` until all replicas are Ready: on simulated nodes or on kwok's, against the latest release.

kwok writes over HTTPS, as real agents do. Every round starts a new server and registers the nodes before the clock starts.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import uvloop

from tests.upgrades import release

from .api_servers import Server
from .bench_replicas import control_plane, kwok_node
from .replica_load import User
from .rounds import alternate, compare

PEER = release.LABEL
LIMIT_SECONDS = 1800


class Round(NamedTuple):
    """In seconds; cpu is the server's alone."""

    elapsed: float
    cpu: float


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", choices=("simulated", "kwok"))
    parser.add_argument("--nodes", type=int, default=5000)
    parser.add_argument("--replicas", type=int, default=10_000)
    given = parser.parse_args()
    pythons = {"moorings": sys.executable, PEER: release.python()}
    rounds = alternate({side: partial(measure, given.case, python, given.nodes, given.replicas) for side, python in pythons.items()})
    own = rounds["moorings"]
    other = rounds[PEER]
    name = f"{given.replicas:,} replicas on {given.nodes:,} {given.case} nodes"
    time_budget = "<= 10 s for 10,000" if given.case == "simulated" else ""
    compare(f"{name}, all Ready", "s", [each.elapsed for each in own], PEER, [each.elapsed for each in other], budget=time_budget)
    compare(f"{name}, CPU time of the server", "s", [each.cpu for each in own], PEER, [each.cpu for each in other], budget="<= 1.1 x")


def measure(case: str, python: str, nodes: int, replicas: int) -> Round:
    """Run one rollout."""
    with tempfile.TemporaryDirectory() as folder, control_plane(case, Path(folder), nodes, python) as server:
        return uvloop.run(_roll_out(case, server, nodes, replicas))


async def _roll_out(case: str, server: Server, nodes: int, replicas: int) -> Round:
    user = User(server, LIMIT_SECONDS)
    if case == "kwok":
        await user.load.create("/api/v1/nodes", [kwok_node(number) for number in range(1, nodes + 1)])
    await user.wait_for_nodes(nodes)
    server_alone = replace(server, processes=server.processes[:1])
    cpu = server_alone.cpu_seconds()
    started = time.perf_counter()
    assert await user.apply(replicas) == replicas
    result = Round(time.perf_counter() - started, server_alone.cpu_seconds() - cpu)
    assert await user.ready_pods() == replicas
    return result


if __name__ == "__main__":
    main()
