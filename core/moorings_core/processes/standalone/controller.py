"""The swap controller in a pod."""

import os
import socket
from collections.abc import Collection, Mapping
from functools import partial

from moorings_core.base.supervise import run_all, supervise
from moorings_core.client.events import EventRecorder
from moorings_core.client.leader_election import LeaderElector
from moorings_core.ports.client import Client
from moorings_core.swaps.api.backend_swap_crd import PORTS
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.network.dispatch import AnyNetworkSteps, ChainSteps
from moorings_core.swaps.network.handover_steps import HandoverSteps
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.services.steps import ServicesSteps
from moorings_core.swaps.steps import Steps

from .status import Status
from .values import SWITCHES, store_first

LEASE = "moorings-swap-controller"


class Refusal(Steps):
    """The steps of a port that can't be swapped here."""

    def __init__(self, reason: str) -> None:
        self._reason = reason

    async def check(self, run: SwapRun) -> None:
        """Raise SwapFailed."""
        raise SwapFailed(self._reason)


class _WithoutPods(AnyNetworkSteps):
    """Refuses what would otherwise fail for lack of rights, with a node cordoned."""

    def between(self, source: Choice, target: Choice) -> Steps:
        steps = super().between(source, target)
        if isinstance(steps, HandoverSteps | ChainSteps):
            return Refusal("this swap evicts or creates pods: set the chart's value controller.migration to true first")
        return steps


def port_steps(ports: Collection[str], *, migration: bool) -> dict[str, Steps]:
    """Return the steps of every port; only those of `ports` do anything."""
    steps: dict[str, Steps] = {port: Refusal(f"the chart swaps only the network and the proxy, not {port}") for port in PORTS}
    own = {"network": AnyNetworkSteps() if migration else _WithoutPods(), "services": ServicesSteps()}
    for port, switch in SWITCHES.items():
        steps[port] = own[port] if port in ports else Refusal(f"the chart is installed without {switch}.enabled")
    return steps


async def serve(client: Client, text: str, steps: Mapping[str, Steps], address: str) -> None:
    """Store the first cluster file, then lead swaps until cancelled. Raises MooringsError."""
    await store_first(client, text)
    events = EventRecorder(client, "moorings-controller")
    election = LeaderElector(client, LEASE, f"{socket.gethostname()}_{os.getpid()}")
    lead = partial(supervise, "swaps", SwapController(client, steps, events).run)
    async with Status().serving(address):
        await run_all({"events": events.run, "election": partial(election.run, lead)})
