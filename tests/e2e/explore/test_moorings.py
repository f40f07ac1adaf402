"""Seeded searches on moorings itself. `make test-release AREA=explore` runs longer ones, in all labs of the folder `labs`."""

from pathlib import Path

import pytest

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.alone, pytest.mark.timeout(900)]
LABS = Path(__file__).with_name("labs")
KILLS = ("kill-server", "kill-agent")


@pytest.mark.lab_explore(LABS / "local.yaml", duration="2m", seed=1, shrink_for=0, repeat=0)
def test_all_steps():
    """The marker runs the search, and fails the test with its finding."""


@pytest.mark.lab_explore(
    LABS / "all-ports.yaml",
    check="all_ports.py",
    only=["own", "swap-network", "swap-proxy", "swap-storage", *KILLS],
    duration="2m",
    seed=1,
    shrink_for=0,
    repeat=0,
)
def test_swaps_of_all_ports_lose_nothing_while_programs_are_killed():
    """The marker runs the search, and fails the test with its finding."""
