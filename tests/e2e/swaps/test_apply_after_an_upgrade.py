"""Today's commands against processes of the last release, which know neither BackendSwaps nor requests for restarts."""

import sys
from pathlib import Path

import pytest

from moorings_labs.lab import find_lab
from moorings_labs.node.node_processes import program_of
from tests.upgrades import release
from tests.upgrades.linked_lab import lab_of_release, restart

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
NODES = "lab: {nodes: [{name: server, roles: [server]}, {name: node-1}]}\n"


def test_a_released_server_refuses_swaps_and_a_released_agent_is_named_or_signalled(tmp_path):
    file = tmp_path / "wanted.yaml"
    with lab_of_release(tmp_path, NODES, release.SECOND) as lab:
        file.write_text(NODES + "network: {backend: routed}")
        for words in (("swap", "network", "routed"), ("apply", "-f", str(file))):
            result = lab.moorings(*words, check=False)
            assert result.returncode == 1
            assert "the server has no BackendSwaps: upgrade it" in result.stderr

        restart(lab, tmp_path, "server", Path(sys.prefix))
        layout = find_lab(lab.name).layout
        agent = program_of(layout, "node-1", "agent")
        file.write_text(NODES + "kubelet: {containerLogMaxFiles: 7}")
        as_on_hosts = lab.moorings("apply", "-f", str(file), "--kubeconfig", str(lab.kubeconfig))
        assert "left to you: restart the agents one after the other; pods keep running: node-1" in as_on_hosts.stdout
        assert program_of(layout, "node-1", "agent") == agent

        file.write_text(NODES + "kubelet: {containerLogMaxFiles: 8}")
        assert "left to you" not in lab.moorings("apply", "-f", str(file)).stdout
        assert program_of(layout, "node-1", "agent") not in (0, agent)
