"""Control planes of only an API server and a scheduler, ours and upstream's; the scheduler begins when it is asked to."""

from __future__ import annotations

import json
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from . import api_servers
from .api_servers import UPSTREAM, Server

Plane = tuple[Server, Callable[[], None]]
"""The server, and what starts its scheduler"""
HELD = """
import asyncio, signal
from moorings_core.cli import main
from moorings_core.kubernetes.scheduler.scheduler import Scheduler

asked, run = [], Scheduler.run
signal.signal(signal.SIGUSR2, lambda *_: asked.append(True))

async def held(self):
    while not asked:
        await asyncio.sleep(0.05)
    await run(self)

Scheduler.run = held
main()
"""


@contextmanager
def moorings(folder: Path) -> Iterator[Plane]:
    """Run `moorings server` on SQLite."""
    server = api_servers._prepared("", folder)
    (folder / "cluster.yaml").write_text(f"server: {{port: {server.port}, run: [api, scheduler]}}")
    command = ["server", "--config", folder / "cluster.yaml", "--data", folder, "--advertise", "127.0.0.1", "--bind", "127.0.0.1"]
    try:
        server.start(sys.executable, "-c", HELD, *command)
        server.wait_ready()
        yield server, lambda: server.processes[0].send_signal(signal.SIGUSR2)
    finally:
        server.close()


@contextmanager
def upstream(folder: Path, configuration: dict | None = None, *flags: str) -> Iterator[Plane]:
    """Run etcd, kube-apiserver and kube-scheduler, whose client has the limits that scheduler_perf gives it."""
    with api_servers.upstream(folder) as server:
        for process in (server.processes.pop(), server.processes.pop()):  # its scheduler and its controllers
            process.kill()
            process.wait()
        own = {
            "apiVersion": "kubescheduler.config.k8s.io/v1",
            "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": str(folder / "kubeconfig"), "qps": 5000, "burst": 5000},
            "leaderElection": {"leaderElect": False},
        }
        (folder / "scheduler.json").write_text(json.dumps(own | (configuration or {})))
        yield server, lambda: server.start(UPSTREAM / "kube-scheduler", f"--config={folder}/scheduler.json", "--secure-port=0", *flags)
