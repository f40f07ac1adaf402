"""Which nodes probe each other, and what the controller makes of their reports."""

import pytest

from moorings_core.swaps.network.probe_results import ProbeResult
from moorings_core.swaps.network.probes import MAX_PEERS, partners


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
