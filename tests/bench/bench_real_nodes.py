"""A lab of 100 real nodes with 2,000 real pods on one machine. Run with `python -m tests.bench.bench_real_nodes [NODES [PODS]]`."""

from __future__ import annotations

import asyncio
import os
import statistics
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import DEPLOYMENTS, NODES
from moorings_core.ports.objects import Object
from moorings_labs.layout import Layout, load

from .bench_pods import MOORINGS
from .report import figure

LIMIT_SECONDS, READ_SECONDS = 900, 0.1


def deployment(replicas: int) -> Object:
    """Return pods of one small process each."""
    container = {"name": "main", "image": "moorings.dev/busybox:1", "command": ["sleep", "3600"]}
    template = {"metadata": {"labels": {"app": "many"}}, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "many"}}, "template": template}
    return {"metadata": {"name": "many", "namespace": "default"}, "spec": spec}


def available() -> float:
    """Return the machine's available memory in GB."""
    return next(int(line.split()[1]) for line in Path("/proc/meminfo").read_text().splitlines() if "MemAvailable" in line) * 1024 / 1e9


async def run_pods(title: str, layout: Layout, replicas: int) -> None:
    """Create all pods at once, and time a read every tenth of a second until all are Ready."""
    client, reads, ready = HttpClient.from_kubeconfig(layout.kubeconfig), [], 0
    begun = time.perf_counter()
    await client.create(DEPLOYMENTS, deployment(replicas))
    with suppress(TimeoutError):
        async with asyncio.timeout(LIMIT_SECONDS):
            while ready < replicas:
                await asyncio.sleep(READ_SECONDS)
                asked = time.perf_counter()
                ready = (await client.get(DEPLOYMENTS, "many", "default")).get("status", {}).get("readyReplicas", 0)
                reads.append(time.perf_counter() - asked)
    figure(f"{title}, {replicas:,} pods Ready", time.perf_counter() - begun, "s" if ready == replicas else f"s for {ready:,}")
    figure(f"{title}, reads meanwhile, p99", statistics.quantiles(reads, n=100, method="inclusive")[98], "s", "<= 1")
    conditions = [each for node in (await client.list(NODES)).items for each in node["status"]["conditions"]]
    figure(f"{title}, nodes that are Ready then", sum((each["type"], each["status"]) == ("Ready", "True") for each in conditions), "")
    await client.close()


def main(nodes: int = 100, pods: int = 2000) -> None:
    """Make the lab, fill it, and take it down."""
    name, title, before, begun = f"bench{os.getpid()}", f"{nodes} real nodes", available(), time.perf_counter()
    text = f"lab: {{profile: default, nodes: [{{name: server, roles: [server]}}, {{count: {nodes}}}]}}"
    up = [*MOORINGS, "up", name, "-f", "-", "--no-merge", "--wait", str(LIMIT_SECONDS)]
    subprocess.run(up, input=text.encode(), check=True)
    try:
        figure(f"{title}, up", time.perf_counter() - begun, "s", "<= 60")
        figure(f"{title}, memory without pods", before - available(), "GB")
        state = load(name)
        assert state is not None
        asyncio.run(run_pods(title, Layout(name, state.number), pods))
        figure(f"{title}, memory with {pods:,} pods", before - available(), "GB", "<= 16")
    finally:
        begun = time.perf_counter()
        subprocess.run([*MOORINGS, "down", name], check=True)
    figure(f"{title}, down", time.perf_counter() - begun, "s", "<= 5")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
