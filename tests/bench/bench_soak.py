"""Memory of server and agents while 50,000 real pods come and go: at the end, beside that after the first tenth.

`python -m tests.bench.bench_soak PODS` takes another number.
"""

from __future__ import annotations

import asyncio
import os
import sys
import tempfile
import time
from pathlib import Path

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PODS
from moorings_core.ports.client import Delete
from moorings_labs import node_processes, pytest_plugin
from moorings_labs.cluster import Cluster
from moorings_labs.lab import find_lab
from tests.e2e.lab.pods_support import container, pod

from .report import figure

CLUSTER = "lab: {profile: default, nodes: [{name: server, roles: [server]}, {name: node-1, cpu: 2, memory: 4Gi}]}"
AT_ONCE, PROGRAMS = 12, {"server": "server", "agent": "node-1"}


def main() -> None:
    """Measure and print."""
    total, name = int(sys.argv[1]) if sys.argv[1:] else 50_000, f"soak{os.getpid()}"
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        print(CLUSTER, file=file, flush=True)
        watchdog = pytest_plugin.make(name, Path(file.name))
    try:
        tenths, begun = [], time.monotonic()
        for tenth in range(10):
            asyncio.run(_churn(Cluster(name), total // 10))
            tenths.append({program: _resident(name, program) for program in PROGRAMS})
            print(f"{(tenth + 1) * total // 10} pods, {time.monotonic() - begun:.0f} s, RSS in MB: {tenths[-1]}", flush=True)
    finally:
        pytest_plugin.finish(name, watchdog)
    for program in PROGRAMS:
        figure(f"{program} after {total} pods, above the first tenth", 100 * (tenths[-1][program] / tenths[0][program] - 1), "%", "<= 5")


async def _churn(lab: Cluster, count: int) -> None:
    """Each pod is deleted once it runs, and another one is created once it is gone."""
    client, wanted = (
        HttpClient.from_kubeconfig(lab.kubeconfig),
        pod("", container(script="trap exit TERM; sleep 600 & wait"), terminationGracePeriodSeconds=1),
    )
    wanted["metadata"] = {"generateName": "soak-", "namespace": "default"}
    version, started, gone = (await client.list(PODS, "default")).version, min(AT_ONCE, count), 0
    for _ in range(started):
        await client.create(PODS, wanted)
    while gone < count:
        async for event in client.watch(PODS, "default", since=version):
            metadata = event.object["metadata"]
            version = metadata["resourceVersion"]
            if event.type == "DELETED":
                gone += 1
                if gone == count:
                    break
                if started < count:
                    started += 1
                    await client.create(PODS, wanted)
            elif event.object.get("status", {}).get("phase") == "Running" and "deletionTimestamp" not in metadata:
                await client.commit([Delete(PODS, "default", metadata["name"])])
    await client.close()


def _resident(name: str, program: str) -> float:
    pid = node_processes.program_of(find_lab(name).layout, PROGRAMS[program], program)
    return round(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6, 1)


if __name__ == "__main__":
    main()
