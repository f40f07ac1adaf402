"""From one `kubectl apply` to 10,000 Ready pods on 5,000 nodes, and back. Run with `python -m tests.bench.bench_replicas [CASE...]`.

    simulated   our nodes, in the server            kwok      kwok's nodes under our control plane
    upstream    kwok's nodes under upstream's       held      150,000 pods: memory, a list in pages, a restart
    scheduler-apart, api-apart: as `simulated`, in two processes

Without a case: the first, and with MOORINGS_BENCH_PEERS set (`--peers`) the next two. All programs share the machine's cores.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import uvloop

from moorings_core.ports.objects import Object
from moorings_core.ports.simulation import SIMULATED

from .api_servers import UPSTREAM, Server, moorings, upstream
from .replica_load import User
from .report import PEER, PEERS, figure

STAGES = ("node/fast/node-initialize", "node/heartbeat-with-lease/node-heartbeat-with-lease", "pod/fast/pod-ready", "pod/fast/pod-delete")
HELD = 150_000
APART = {"simulated": (), "held": (), "scheduler-apart": ("scheduler",), "api-apart": ("controllers", "scheduler")}
"""The cases with our nodes, and what runs in a second process"""


def main() -> None:
    """Run the cases of the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", default=["simulated", *(("kwok", "upstream") if os.environ.get(PEERS) else ())])
    parser.add_argument("--nodes", type=int, default=5000)
    parser.add_argument("--replicas", type=int, help="default: 10,000, and 150,000 for `held`")
    parser.add_argument("--limit", type=float, default=600, help="seconds after which a step is given up")
    given = parser.parse_args()
    for case in given.cases:
        with tempfile.TemporaryDirectory() as folder, control_plane(case, Path(folder), given.nodes) as server:
            os.environ[PEER] = server.peer
            uvloop.run(
                measure(case, server, User(server, given.limit), given.nodes, given.replicas or (HELD if case == "held" else 10_000))
            )


@contextmanager
def control_plane(case: str, folder: Path, nodes: int, python: str = sys.executable) -> Iterator[Server]:
    """Run the control plane of a case, and kwok where it has the nodes. The timers are upstream's in all."""
    if case in APART:
        lab = f"{{profile: default, nodes: [{{count: {nodes}, runtime: simulated, zones: [a, b, c]}}]}}"
        roles = ", ".join(each for each in ("api", "controllers", "scheduler") if each not in APART[case])
        with moorings(folder, lab=lab, run=roles, python=python) as server:
            if APART[case]:
                server.start(sys.executable, "-m", "tests.bench.apart", folder, *APART[case])
            yield server
        return
    with {"upstream": lambda: upstream(folder, qps=5000), "kwok": lambda: moorings(folder, lab="{profile: default}", python=python)}[
        case
    ]() as server:
        stages = [f"--config={UPSTREAM}/kwok-stages/{stage}.yaml" for stage in STAGES]
        flags = ("--manage-all-nodes", "--node-lease-duration-seconds=40", "--cidr=240.0.0.1/8", "--node-ip=192.0.2.1")
        server.start(UPSTREAM / "kwok", f"--kubeconfig={folder}/kubeconfig", *flags, *stages)
        yield server


async def measure(case: str, server: Server, user: User, nodes: int, replicas: int) -> None:
    """Print the figures of a case."""
    if case not in APART:
        await user.load.create("/api/v1/nodes", [kwok_node(number) for number in range(1, nodes + 1)])
    await user.wait_for_nodes(nodes)
    title = f"{replicas:,} replicas on {nodes:,} nodes" + (" of kwok" if case == "kwok" else f", {case}" if APART.get(case) else "")
    marks = {"simulated": ("<= 10", "<= 50", "<= 1000", "<= apply"), "kwok": ("<= 20", "", "", "")}.get(case, ("",) * 4)
    async with user.reading() as reads:
        begun, spent = time.perf_counter(), server.cpu_seconds()
        ready = await user.apply(replicas)
    figure(f"{title}, apply to all Ready", time.perf_counter() - begun, "s" if ready == replicas else f"s for {ready:,}", marks[0])
    figure(f"{title}, CPU of all programs meanwhile", server.cpu_seconds() - spent, "s")
    figure(f"{title}, reads meanwhile, p99", statistics.quantiles(reads, n=100)[98] * 1000, "ms", marks[1])
    figure(f"{title}, RSS of all programs", server.resident(), "MB", marks[2])
    if ready == replicas:
        await list_all(f"{title}, listed in pages", user, replicas)
        await (restart(title, server, user, replicas) if case == "held" else delete(f"{title}, delete to all gone", user, marks[3]))


async def list_all(title: str, user: User, replicas: int) -> None:
    """The pods themselves say what the Deployment's status has said."""
    begun = time.perf_counter()
    assert await user.ready_pods() == replicas
    figure(title, time.perf_counter() - begun, "s")


async def delete(title: str, user: User, mark: str) -> None:
    """Delete the Deployment."""
    begun = time.perf_counter()
    gone = await user.delete()
    figure(title, time.perf_counter() - begun, "s" if gone else "s, not all", mark)


async def restart(title: str, server: Server, user: User, replicas: int) -> None:
    """Kill the server; the next one has all pods, and its controllers add one more."""
    killed = server.processes.pop()
    killed.kill()
    killed.wait()
    begun = time.perf_counter()
    server.start(*killed.args)  # type: ignore[misc]
    server.wait_ready()
    figure(f"{title}, kill -9 to a ready API", time.perf_counter() - begun, "s")
    assert await user.apply(replicas + 1) == replicas + 1
    figure(f"{title}, kill -9 to one more Ready", time.perf_counter() - begun, "s")
    figure(f"{title}, RSS after the restart", server.resident(), "MB")
    await list_all(f"{title}, listed after the restart", user, replicas + 1)


def kwok_node(number: int) -> Object:
    """Return a Node like a simulated one, for kwok to take."""
    name, resources = f"sim-{number}", {"cpu": "32", "memory": "256Gi", "pods": "110", "ephemeral-storage": "1Ti"}
    labels = {SIMULATED: "true", "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": "abc"[number % 3]}
    spec = {"podCIDR": f"240.{number // 256}.{number % 256}.0/24", "taints": [{"key": SIMULATED, "value": "true", "effect": "NoSchedule"}]}
    return {"metadata": {"name": name, "labels": labels}, "spec": spec, "status": {"capacity": resources, "allocatable": resources}}


if __name__ == "__main__":
    main()
