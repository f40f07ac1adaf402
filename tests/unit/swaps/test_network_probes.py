"""Which nodes probe each other, and what the controller makes of their reports."""

import pytest

from moorings_core.client.resources import NODES
from moorings_core.ports.network import ACCEPTS, SENDS
from moorings_core.swaps.network.probe_results import ProbeResult
from moorings_core.swaps.network.probes import MAX_PEERS, partners
from moorings_core.swaps.network.steps import NetworkSteps
from moorings_core.swaps.requests import SwapRefused, run_swap

from .world import swap_world


@pytest.mark.parametrize("count", [2, 9, 10, 11, 20, 257])
def test_partners_are_bounded_and_mutual(count):
    names = {f"node-{number}" for number in range(count)}
    chosen = {name: partners(name, names - {name}) for name in names}
    for name, peers in chosen.items():
        assert len(peers - {name}) == min(count - 1, MAX_PEERS)
        assert all(name in chosen[peer] for peer in peers)


@pytest.mark.parametrize("wrong", [{"failed": []}, {"passed": "x"}, {"passed": float("inf")}, {"excused": 1}, {"settling": None}])
def test_an_unreadable_report_confirms_nothing(wrong):
    valid = {"passed": 2, "failed": {}, "excused": [], "settling": 0}
    assert ProbeResult.from_detail(valid).passed == 2
    assert ProbeResult.from_detail(valid | wrong).passed == 0


async def test_a_standalone_cni_reports_stages_like_an_agent_but_takes_no_parameters():
    async with swap_world(nodes=()) as world:
        world.steps["network"] = NetworkSteps()
        await world.add_node("standalone", version="v1.37.2")
        await world.client.patch(NODES, "standalone", "", {"metadata": {"annotations": {ACCEPTS: "vxlan", SENDS: "vxlan"}}})
        world.start_agent("standalone")
        with pytest.raises(SwapRefused, match="the standalone CNI on standalone can swap only the backend"):
            await run_swap(world.client, {"port": "network", "parameters": {"port": 4790}})
        assert (await run_swap(world.client, {"port": "network", "backend": "routed"}))["nodeStates"] == {"standalone": "retire: done"}
