"""Memory of server and agents while 50,000 real pods come and go: at the end, beside that after the first tenth.

`python -m tests.bench.bench_soak PODS` takes another number. With `--quick` a server alone is measured, and a stand-in is its node.
"""

from __future__ import annotations

import asyncio
import os
import sys
import tempfile
import time
from pathlib import Path

import uvloop

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PODS
from moorings_core.ports.client import Delete
from moorings_labs.lab import find_lab
from moorings_labs.node import node_processes
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.access.server_process import Server
from tests.e2e.lab.pods_support import container, pod

from .report import figure
from .stand_in_node import NAME, StandInNode

CLUSTER = "lab: {profile: default, nodes: [{name: server, roles: [server]}, {name: node-1, cpu: 2, memory: 4Gi}]}"
AT_ONCE, PROGRAMS = 12, {"server": "server", "agent": "node-1"}


def main() -> None:
    """Measure and print."""
    numbers = [int(word) for word in sys.argv[1:] if word != "--quick"]
    total = numbers[0] if numbers else 50_000
    (_without_containers if "--quick" in sys.argv else _in_a_lab)(total)


def _in_a_lab(total: int) -> None:
    with temporary_lab(CLUSTER) as lab:
        pids = {program: node_processes.program_of(find_lab(lab.name).layout, node, program) for program, node in PROGRAMS.items()}
        asyncio.run(_measure(lab.kubeconfig, total, pids))


def _without_containers(total: int) -> None:
    with tempfile.TemporaryDirectory() as directory:
        server = Server(Path(directory))
        try:
            server.start(run=["api", "controllers", "scheduler"])
            server.wait_for("pods are admitted", lambda: server.kubectl("get", "serviceaccount", "default", check=False).returncode == 0)
            uvloop.run(_with_stand_in(server, total))
        finally:
            server.stop()


async def _with_stand_in(server: Server, total: int) -> None:
    client = HttpClient.from_kubeconfig(server.with_certificate(f"system:node:{NAME}", "system:nodes"), user_agent="kubelet")
    async with asyncio.TaskGroup() as tasks:
        node = tasks.create_task(StandInNode(client).run())
        await _measure(server.data / "pki/admin.kubeconfig", total, {"server": server.pid})
        node.cancel()
    await client.close()


async def _measure(kubeconfig: Path, total: int, pids: dict[str, int]) -> None:
    tenths, begun = [], time.monotonic()
    for tenth in range(10):
        await _churn(kubeconfig, total // 10)
        tenths.append({program: _resident(pid) for program, pid in pids.items()})
        print(f"{(tenth + 1) * total // 10} pods, {time.monotonic() - begun:.0f} s, RSS in MB: {tenths[-1]}", flush=True)
    for program in pids:
        figure(f"{program} after {total} pods, above the first tenth", 100 * (tenths[-1][program] / tenths[0][program] - 1), "%", "<= 5")


async def _churn(kubeconfig: Path, count: int) -> None:
    """Each pod is deleted once it runs, and another one is created once it is gone."""
    client, wanted = (
        HttpClient.from_kubeconfig(kubeconfig),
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


def _resident(pid: int) -> float:
    return round(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6, 1)


if __name__ == "__main__":
    main()
