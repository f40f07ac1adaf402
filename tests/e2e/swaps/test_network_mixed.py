"""Network swaps while one node still runs the agent of the last release."""

import sys
from pathlib import Path

import pytest

from moorings_core.swaps.requests import SwapRefused
from tests.e2e.lab import places
from tests.support.traffic import ask_tcp
from tests.upgrades import linked_lab

from .network_lab import NetworkLab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
CLUSTER = "storage: []\nlab: {nodes: [{name: server, roles: [server]}, {count: 2}]}"


@pytest.fixture(scope="module")
def net(tmp_path_factory):
    directory = tmp_path_factory.mktemp("mixed")
    with linked_lab.lab_of_release(directory, CLUSTER) as lab:
        running = NetworkLab(lab, 2)
        for node in ("server", "node-2"):
            linked_lab.restart(lab, directory, node, Path(sys.prefix))
        yield running


def test_the_released_agent_follows_each_backend_and_is_probed(net):
    with net.lossless():
        for backend in ("routed", "underlay", "vxlan"):
            status = net.swap(backend)
            assert status["nodes"] == "2/2" and status["notes"][-2].startswith("probes passed")
            assert status["notes"][-1] == "1 probe from outside passed"
            assert ("moorings.vx" in net.route("node-1")) == (backend == "vxlan")


def test_a_failed_probe_takes_the_released_agent_back(net):
    phases = set()
    with net.dropping("ip saddr 10.64.0.0/16"), places.echoing(net.pods):
        with pytest.raises(SwapRefused, match="pod traffic does not pass over routed"):
            net.swap("routed", lambda status: phases.add(status.get("phase")))
        assert "RolledBack" in phases
        assert ask_tcp(net.pods[0].netns, net.pods[1].address)
