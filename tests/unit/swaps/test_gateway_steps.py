"""What a gateway swap refuses before it changes anything."""

import pytest

from moorings_core.swaps.gateway.steps import GatewaySteps
from moorings_core.swaps.requests import SwapRefused, run_swap

from .world import swap_world


async def test_an_agent_of_an_earlier_release_is_named():
    async with swap_world("gateway: {backend: haproxy}") as world:
        world.steps["gateway"] = GatewaySteps()
        await world.add_node("old", features=())
        with pytest.raises(SwapRefused, match=r"old: .*earlier release.*upgrade it first; nothing was changed"):
            await run_swap(world.client, {"port": "gateway", "parameters": {"accessLog": False}})
        assert not (await world.config()).gateway.parameters
