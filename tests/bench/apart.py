"""Components of a server in a process of their own, over HTTPS: `python -m tests.bench.apart FOLDER COMPONENT...`."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import uvloop

from moorings_core.client.http import HttpClient
from moorings_core.config import load_file
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.kubernetes.simulated_nodes.simulator import simulate
from moorings_core.processes.server.main import tune_interpreter


async def run(folder: Path, components: list[str]) -> None:
    """Run until ended. The simulated nodes go with the controllers, as in a server."""
    config, client = load_file(folder / "cluster.yaml"), lambda: HttpClient.from_kubeconfig(folder / "kubeconfig")
    work = [Scheduler(client()).run()] if "scheduler" in components else []
    work += [Manager(client(), config).run(), simulate(client(), config)] if "controllers" in components else []
    tune_interpreter()
    await asyncio.gather(*work)


if __name__ == "__main__":
    uvloop.run(run(Path(sys.argv[1]), sys.argv[2:]))
