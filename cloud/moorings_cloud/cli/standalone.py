"""`moorings cloud run`: the controllers of a cloud for a cluster that has no moorings server."""

from __future__ import annotations

import asyncio
import os
import socket
from pathlib import Path

from moorings_core.base.supervise import supervise
from moorings_core.client import kubeconfig as kubeconfigs
from moorings_core.client.http import HttpClient
from moorings_core.client.leader_election import LeaderElector
from moorings_core.config import load_file
from moorings_core.config.backends import create
from moorings_core.ports.client import ClientOptions
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.server import ServerContext
from moorings_core.processes.standalone.status import Status

LEASE = "cloud-controller-manager"


class NothingToRun(MooringsError):
    """The cloud has no controllers."""

    exit_code = 2


async def serve(kubeconfig: Path | None, file: Path, *, elect: bool, status_address: str = "") -> None:
    """Run the controllers until cancelled, in one process at a time. Raises MooringsError where they can't be made."""
    config = load_file(file)
    credentials = kubeconfigs.load(kubeconfig) if kubeconfig else kubeconfigs.in_pod()
    async with HttpClient(credentials, options=ClientOptions("moorings-cloud")) as client:
        component = await asyncio.to_thread(create, "cloud", config.cloud.backend, ServerContext(client, config), config.cloud.parameters)
        if component is None:
            raise NothingToRun(f"{file}: cloud.backend: {config.cloud.backend} has no controllers")
        run = component.run

        async def supervised() -> None:
            await supervise("cloud", run)

        async with Status().serving(status_address):
            if elect:
                await LeaderElector(client, LEASE, f"{socket.gethostname()}_{os.getpid()}").run(supervised)
            else:
                await supervised()
