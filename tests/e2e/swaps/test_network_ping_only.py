"""Network swaps while one node still runs the agent of the third release, which probes only with ICMP."""

import sys
from pathlib import Path

import pytest

from moorings_core.swaps.requests import SwapRefused
from tests.upgrades import linked_lab, release

from .network_lab import PINGS, NetworkLab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
CLUSTER = "storage: []\nlab: {nodes: [{name: server, roles: [server]}, {count: 2}]}"


def test_an_agent_that_knows_only_ping_probes_and_is_probed(tmp_path):
    with linked_lab.lab_of_release(tmp_path, CLUSTER, release.THIRD) as lab:
        net = NetworkLab(lab, 2)
        for node in ("server", "node-2"):
            linked_lab.restart(lab, tmp_path, node, Path(sys.prefix))
        # The earlier agent leaves out a peer that was not Ready when it took its baseline.
        lab.kubectl("wait", "--for=condition=Ready", "node/node-1", "node/node-2", "--timeout=60s")
        assert "probes passed on 2 paths between nodes" in net.swap("routed")["notes"]
        with net.firewall(*PINGS):
            with pytest.raises(SwapRefused, match=r"only pods can verify .*--skip-probes"):
                net.swap("vxlan", parameters={"probeImage": "NOT-A-NAME"}, timeoutSeconds=15)
            assert net.swap("vxlan")["notes"][-1] == "new pods on node-1, node-2 reached other nodes"
