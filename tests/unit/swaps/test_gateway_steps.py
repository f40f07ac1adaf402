"""What a gateway swap refuses before it changes anything."""

import pytest

from moorings_core.swaps.gateway.steps import GatewaySteps
from moorings_core.swaps.requests import SwapRefused, run_swap

from .world import swap_world


async def test_the_ports_of_the_service_proxy_are_refused():
    async with swap_world("gateway: {backend: haproxy}") as world:
        world.steps["gateway"] = GatewaySteps()
        for ports, reason in (("29000-30000", "30000-32767"), ("32767-33000", "30000-32767"), ("10000-11000", "10256")):
            with pytest.raises(SwapRefused, match=reason):
                await run_swap(world.client, {"port": "gateway", "parameters": {"nodePorts": ports}, "dryRun": True})
        await run_swap(world.client, {"port": "gateway", "parameters": {"nodePorts": "29000-29999"}, "dryRun": True})
