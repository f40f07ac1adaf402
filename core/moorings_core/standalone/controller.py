"""The swap controller in a pod."""

from __future__ import annotations

import os
import socket
from collections.abc import Collection
from functools import partial

from moorings_core.api.apiextensions.backend_swap_crd import PORTS
from moorings_core.client.events import EventRecorder
from moorings_core.client.leader_election import LeaderElector
from moorings_core.ports.client import Client
from moorings_core.supervise import run_all, supervise
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.network.dispatch import AnyNetworkSteps
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.services.steps import ServicesSteps
from moorings_core.swaps.steps import Steps

from .status import Status
from .values import SWITCHES, store_first

LEASE = "moorings-swap-controller"


class _Refusal(Steps):
    async def check(self, run: SwapRun) -> None:
        if switch := SWITCHES.get(run.section.port):
            raise SwapFailed(f"the chart is installed without {switch}.enabled")
        raise SwapFailed(f"under the chart only the network and the proxy can be swapped, not {run.section}: use `helm upgrade`")


async def serve(client: Client, text: str, ports: Collection[str], address: str) -> None:
    """Store the first cluster file, then lead the swaps of some ports until cancelled. Raises MooringsError."""
    await store_first(client, text)
    own = {"network": AnyNetworkSteps(), "services": ServicesSteps()}
    steps = {port: own[port] if port in ports else _Refusal() for port in PORTS}
    events = EventRecorder(client, "moorings-controller")
    election = LeaderElector(client, LEASE, f"{socket.gethostname()}_{os.getpid()}")
    lead = partial(supervise, "swaps", SwapController(client, steps, events).run)
    async with Status().serving(address):
        await run_all({"events": events.run, "election": partial(election.run, lead)})
