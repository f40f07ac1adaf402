"""Packing against the lower bound, and what-if on a large cluster.

`python -m tests.bench.bench_capacity [packing|decision|command] [NODES]` runs one part.
"""

from __future__ import annotations

import asyncio
import json
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from random import Random

from moorings_core.capacity import trace_generator
from moorings_core.capacity.compaction import compact
from moorings_core.capacity.manifests import Manifest
from moorings_core.capacity.scenario import Scenario, answer
from moorings_core.capacity.snapshot import Snapshot, without_collector
from moorings_core.client.admin_client import with_client
from moorings_core.client.resources import NODES, PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.scheduler.profiles.packing import PACKING
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.ports.client import Create
from moorings_testing import builders, until

from . import api_servers
from .report import figure

SEEDS, ADDED, PODS_A_NODE = range(5), 500, 2
REQUESTS = {"cpu": "500m", "memory": "1Gi"}
DEPLOYMENT = builders.deployment("web", replicas=ADDED)
DEPLOYMENT["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": REQUESTS}
DEPLOYMENT["spec"]["template"]["spec"]["tolerations"] = TOLERATIONS = [{"operator": "Exists"}]
"""No agent keeps these nodes ready"""


def packing(machines: int = 500) -> None:
    """Compact cells of eight shapes that are loaded to 80 %."""
    for profile in (PACKING, DEFAULT_PROFILE):
        ratios = []
        for seed in SEEDS:
            cell = trace_generator.machines(random := Random(seed), machines)
            found = compact(cell, trace_generator.load(random, cell), profile, seed)
            ratios.append(found.machines / found.lower_bound)
        name = f"machines for a load of {machines} over the lower bound, {profile.name}"
        figure(f"{name}, median", statistics.median(ratios), "x", "<= 1.09" if profile is PACKING else "")
        figure(f"{name}, worst", max(ratios), "x")


def objects(size: int) -> tuple[list, list]:
    """Nodes in three zones, and the pods on them."""
    nodes = [builders.node(f"n{n}", cpu="32", memory="256Gi", labels={"topology.kubernetes.io/zone": f"z{n % 3}"}) for n in range(size)]
    spec = {"requests": REQUESTS, "labels": {"app": "old"}, "tolerations": TOLERATIONS}
    return nodes, [builders.pod(f"p{n}", node=f"n{n % size}", **spec) for n in range(size * PODS_A_NODE)]


def decision(size: int = 5000) -> None:
    """From the lists to the answer, in CPU seconds: admission, the copy of the columns, and the decisions."""
    nodes, pods = objects(size)
    scenario, cluster, times = Scenario([Manifest("", DEPLOYMENT)]), Snapshot(list, {NODES: nodes, PODS: pods}), []
    for _ in range(4):
        begun = time.process_time()
        with without_collector():
            found = asyncio.run(answer(scenario, cluster, [DEFAULT_PROFILE]))
            times.append(time.process_time() - begun)
        assert sum(bool(fate.node) for fate in found.fates) == ADDED
    figure(f"what-if of {ADDED} pods, {size} nodes, {len(pods)} pods: from lists to answer", statistics.median(times[1:]), "s", "<= 0.5")


def command(size: int = 5000) -> None:
    """The whole command against a server, with the times that it reports."""
    with tempfile.TemporaryDirectory() as name, api_servers.moorings((folder := Path(name)) / "server"):
        kubeconfig = folder / "server/kubeconfig"
        with_client(kubeconfig, lambda client: _fill(client, *objects(size)))
        (folder / "web.json").write_text(json.dumps(DEPLOYMENT))
        words = ["what-if", "--kubeconfig", str(kubeconfig), "--add", str(folder / "web.json"), "-o", "json"]
        begun = time.perf_counter()
        done = subprocess.run([sys.executable, "-m", "moorings_core.cli", *words], stdout=subprocess.PIPE, check=True)
        figure(f"what-if of {ADDED} pods, {size} nodes: the whole command", time.perf_counter() - begun, "s")
        for part, seconds in json.loads(done.stdout)["seconds"].items():
            figure(f"  of that: {part}", seconds, "s")


async def _fill(client, nodes: list, pods: list) -> None:
    await until(lambda: client.get(SERVICE_ACCOUNTS, "default", "default"))
    writes = [*(Create(NODES, node) for node in nodes), *(Create(PODS, pod) for pod in pods)]
    for start in range(0, len(writes), 200):
        assert all(isinstance(result, dict) for result in await client.commit(writes[start : start + 200]))


if __name__ == "__main__":
    for part in (packing, decision, command):
        if sys.argv[1:2] in ([], [part.__name__]):
            part(*map(int, sys.argv[2:]))
