"""Nodes that come and go: their names, addresses and place in the cluster file, and what a drain moves or would lose."""

import pytest

from moorings_core.base.component_helpers.node_removal import MIRROR
from moorings_core.client import drain
from moorings_core.config import load_text
from moorings_core.ports.cluster import LabNode
from moorings_labs import layout
from moorings_labs.layout import MAX_NODES, Layout, NoSubnet, State
from moorings_labs.lifecycle import add_remove_node
from moorings_labs.networking.network import position
from moorings_labs.node import node_overrides
from moorings_testing import builders

STATE = State("demo", 7, (("server", "100.64.7.10"), ("node-1", "100.64.7.11"), ("node-3", "100.64.7.13")))


def test_a_new_node_gets_the_next_number_and_a_free_address():
    assert add_remove_node.next_name(["server", "node-1", "node-12", "web-20"]) == "node-13"
    assert add_remove_node.next_name(["server"]) == "node-1"
    assert add_remove_node.with_address(STATE, "node-4").nodes[-1] == ("node-4", "100.64.7.12")
    assert add_remove_node.with_address(STATE, "node-3") is STATE
    full = State("demo", 7, tuple((f"n{i}", Layout("demo", 7).address(10 + i)) for i in range(MAX_NODES)))
    with pytest.raises(NoSubnet):
        add_remove_node.with_address(full, "another")


def test_a_node_keeps_its_port_on_the_switch_when_one_before_it_goes():
    assert [position(address) for _, address in STATE.nodes] == [0, 1, 3]


def test_the_cluster_file_stays_and_what_was_added_and_removed_is_kept_beside_it(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    lab, config = Layout("demo", 7), load_text("lab: {nodes: [{roles: [server], name: server}, {count: 2, cpu: 2}]}")
    assert node_overrides.apply(lab, config) == config
    added = LabNode("extra", cpu=0.5, memory=1 << 30, labels={"a": "b"})
    node_overrides.save(lab, node_overrides.load(lab).with_node(added).without("node-1"))
    assert node_overrides.apply(lab, config).lab.nodes == (config.lab.nodes[0], config.lab.nodes[2], added)
    node_overrides.save(lab, node_overrides.load(lab).without("extra").with_node(LabNode("node-1")))
    assert node_overrides.apply(lab, config).lab.nodes == (config.lab.nodes[0], config.lab.nodes[2], LabNode("node-1"))


def pod(name, owner="ReplicaSet", phase="Running", **metadata):
    owners = [{"kind": owner, "controller": True}] if owner else []
    return builders.pod(name, "a", phase=phase, metadata={"ownerReferences": owners, **metadata})


def volume(name, *nodes):
    terms = [{"matchExpressions": [{"key": "topology/node", "operator": "In", "values": list(nodes)}]}]
    affinity = {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}} if nodes else {}
    return {"metadata": {"name": name}, "spec": {"claimRef": {"namespace": "a", "name": "data"}, **affinity}}


def test_a_drain_moves_what_kubectl_drain_would_and_names_what_would_be_lost():
    pods = [
        pod("web"), pod("daemon", "DaemonSet"), pod("static", None, annotations={MIRROR: "x"}), pod("lone", None),
        pod("done", None, "Succeeded"),
    ]  # fmt: skip
    work = drain.plan(
        "node-1", pods, [volume("here", "node-1"), volume("there", "node-2"), volume("both", "node-1", "node-2"), volume("any")]
    )
    assert [p["metadata"]["name"] for p in work.movable] == ["web", "lone", "done"]
    assert work.losses == (
        "pod a/lone, which no controller would recreate",
        "volume here of claim a/data, whose data is on this node",
    )
