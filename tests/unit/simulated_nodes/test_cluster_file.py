"""Simulated nodes in the cluster file."""

from __future__ import annotations

from pathlib import Path

import pytest

from moorings_core.clusters.apply import change_plan
from moorings_core.config import ConfigError, load_text
from moorings_core.config.validation import validate

from .support import config

THOUSANDS = Path(__file__).parents[3] / "labs" / "topologies" / "thousands.yaml"


def test_thousands_has_a_server_three_machines_and_room_for_all():
    lab = validate(THOUSANDS.read_text(), "thousands.yaml").config.lab
    assert [(node.name, *node.roles) for node in lab.nodes] == [("server", "server"), *((f"node-{i}", "node") for i in (1, 2, 3))]
    assert [(group.names[-1], group.cpu, group.memory) for group in lab.simulated] == [("sim-5000", 32, 256 << 30)]


def test_groups_with_one_prefix_count_on_whether_real_or_simulated():
    lab = load_text("lab: {nodes: [{count: 2}, {count: 2, prefix: node, runtime: simulated}, {count: 1}]}").lab
    assert lab.simulated[0].names == ["node-3", "node-4"] and lab.nodes[-1].name == "node-5"


@pytest.mark.parametrize(
    ("group", "simulation", "path", "words"),
    [
        ("count: 50001", "", "lab.nodes[0].count", "from 1 to 50000"),
        ("roles: [server]", "", "lab.nodes[0].roles", "no such field"),
        ("name: a, count: 2", "", "lab.nodes[0]", "can't be combined"),
        ("name: server", "", "lab", "given twice"),
        ("taints: [gpu]", "", "lab.nodes[0].taints[0]", "gpu=true:NoSchedule"),
        ("resources: {gpu: 1}", "", "lab.nodes[0].resources.gpu", "example.org/gpu"),
        ("memory: -1Gi", "", "lab.nodes[0].memory", "an amount"),
        ("zones: [a b]", "", "lab.nodes[0].zones[0]", "not a valid zone"),
        ("labels: {a: b c}", "", "lab.nodes[0].labels.a", "not a valid label"),
        ("count: 300", "podCIDRs: [240.0.0.0/16]", "lab.simulation.podCIDRs[0]", "room for 256"),
        ("", "podCIDRs: [10.0.0.0/8]", "lab.simulation.podCIDRs[0]", "overlaps 10.64.0.0/16"),
        ("", "pods: [{startAfter: 5}]", "lab.simulation.pods[0].startAfter", "a duration such as"),
        ("", "pods: [{runFor: 5s-1s}]", "lab.simulation.pods[0].runFor", "shorter duration first"),
        ("", "pods: [{failureRate: 5%}]", "lab.simulation.pods[0]", "runFor"),
        ("", "outages: [{share: 0.5}]", "lab.simulation.outages[0].share", "0% to 100%"),
        ("", "outages: [{every: 1m}]", "lab.simulation.outages[0]", "shorter `duration`"),
        ("", "leaseRenew: 0", "lab.simulation.leaseRenew", "from 100ms"),
        ("", "stages: [stages.yaml]", "lab.simulation.stages[0]", "absolute path"),
    ],
)
def test_errors_name_the_field(group, simulation, path, words):
    with pytest.raises(ConfigError) as raised:
        validate(f"lab:\n  nodes: [{{runtime: simulated, {group}}}]\n  simulation: {{{simulation}}}", "f")
    assert any(error.path == path and words in error.expected for error in raised.value.all), raised.value.all


def test_a_running_lab_follows_changes_by_a_restart_of_its_server_but_keeps_its_ranges():
    steps = change_plan.plan(config(), config({"count": 9}, pods=[{"runFor": "1s"}], podCIDRs=["241.0.0.0/8"]), "lab", ["server"])
    methods = {step.change.path: step.method.name for step in steps}
    assert methods == {"lab.simulated": "SERVER", "lab.simulation.podCIDRs": "NEVER", "lab.simulation.pods": "SERVER"}
