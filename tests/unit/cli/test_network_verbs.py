"""The output of `policy trace` and of the dry run of `wireguard rotate-key`."""

import json

from click.testing import CliRunner
from tests.support.dry_runs import plan_of

from moorings_cni import cli
from moorings_cni.network_policy import trace
from moorings_cni.transports.wireguard.rotation import rotate
from moorings_core.base.terminal.plan_review import Preview
from moorings_core.cli.cluster_choice import ChosenCluster
from moorings_core.client.resources import NODES
from moorings_core.ports.network import WIREGUARD_KEY


def test_the_name_of_a_rule_sends_no_control_characters_to_the_terminal(monkeypatch):
    lines = ["denied by \x1b[2Ka\nallowed"]

    async def run(*_):
        return lines, False

    monkeypatch.setattr(trace, "run", run)
    monkeypatch.setattr(ChosenCluster, "kubeconfig", lambda self: None)
    words = "a b 80 -n default"
    assert CliRunner().invoke(cli.trace, words).stdout == "denied by ?[2Ka?allowed\n"
    assert json.loads(CliRunner().invoke(cli.trace, f"{words} -o json").stdout) == {"allowed": False, "explanation": lines}


async def test_a_planned_rotation_names_the_nodes_and_asks_none(api, capsys):
    node = await api.client.create(NODES, {"metadata": {"name": "a", "annotations": {WIREGUARD_KEY: "key"}}})
    assert [line async for line in rotate(api.client, (), wait=1, dry_run=True, preview=Preview(output="json"))] == []
    assert [step["subject"] for step in plan_of(capsys.readouterr().out)["steps"]] == ["a"]
    assert await api.client.get(NODES, "a") == node
