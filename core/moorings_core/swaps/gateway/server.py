"""Runs the controller of the gateway that the stored cluster file chooses, with the rights that it declares."""

import asyncio
import json
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from moorings_core.base.supervise import ChangingComponents, Run
from moorings_core.config.backend_calls import call_backend, run_component
from moorings_core.config.backends import create, load
from moorings_core.ports.client import Client
from moorings_core.ports.gateway import SwappableController
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.follower import Assignment, SwapFollower

from .standby import standby_parameters


@dataclass(frozen=True, slots=True)
class GatewaySwap:
    """trusted: reads the choice. own: the client of the gateway's user. grant: brings that user's rights up to date."""

    trusted: Client
    own: Client
    grant: Run
    elect: Callable[[Run], Run]

    async def run(self) -> None:
        """Serve until cancelled."""
        async with ChangingComponents("gateway") as components, SwapFollower(self.trusted, "gateway") as follower:
            while True:
                assignment = await follower.assignment()
                key = json.dumps([assignment.active.to_json(), standby_parameters(assignment)], sort_keys=True, default=str)
                await components.keep({key: partial(self._serve, assignment)})
                await follower.changed.wait()

    async def _serve(self, assignment: Assignment) -> None:
        choice = assignment.active
        await self.grant()
        await call_backend(choice.backend, partial(load, "gateway", choice.backend))
        component = create("gateway", choice.backend, ServerContext(self.own, assignment.config(choice)), choice.parameters)
        if isinstance(component, SwappableController):
            component.stand_by(standby_parameters(assignment))
        await (run_component(choice.backend, self.elect(component.run)()) if component else asyncio.Event().wait())
