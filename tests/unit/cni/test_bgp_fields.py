"""Mistakes in `network.parameters.bgp` are named when the cluster file is read."""

import pytest

from moorings_core.config.parameters import Use, problems
from moorings_core.network.bird.sessions import parse_config

PEER = {"address": "192.0.2.1", "asn": 64513}


@pytest.mark.parametrize(
    ("bgp", "message"),
    [
        ({"peers": [PEER, PEER | {"pasword": "secret"}]}, "peers[1]: unknown field pasword; expected address"),
        ({"peers": [PEER], "nodeSelector": {}}, "unknown field nodeSelector"),
        ({"asn": 64512}, "the field peers is missing"),
    ],
)
def test_unknown_and_missing_fields(bgp, message):
    (problem,) = problems(Use("network", "routed", "network.parameters", {"bgp": bgp}))
    assert problem.path == "network.parameters.bgp" and problem.text.startswith(message)


@pytest.mark.parametrize(("port", "backend"), [("network", "routed"), ("cloud", "metal")])
@pytest.mark.parametrize(
    ("bgp", "message"),
    [
        ({"peers": [PEER | {"nodeSelector": None}]}, "peers[0].nodeSelector: expected labels"),
        ({"peers": [PEER | {"nodeSelector": "rack=a"}]}, "expected labels"),
        ({"peers": [PEER | {"nodeSelector": {"rack": 1}}]}, "need quotes"),
        ({"peers": [PEER | {"nodeSelector": {"matchLabel": {"rack": "a"}}}]}, "not a valid label value"),
        ({"peers": [PEER | {"nodeSelector": {"matchLabels": {}, "rack": "a"}}]}, "either labels, or only"),
        ({"peers": [PEER | {"nodeSelector": {"matchExpressions": [{"key": "rack", "operator": "NotIn"}]}}]}, "need a list of values"),
        ({"peers": [PEER, PEER | {"nodeSelector": {"rack": "a"}, "password": "tide"}]}, "need the same password"),
        ({"peers": [PEER], "nodeASNs": [{"asn": 1}]}, "the field nodeSelector is missing"),
        ({"peers": [PEER], "nodeASNs": [{"nodeSelector": {}, "as": 1}]}, "nodeASNs[0]: unknown field as"),
        ({"peers": [PEER], "nodeASNs": {"rack": 1}}, "expected {asn, nodeASNs: ["),
        ({"peers": [PEER] * 1001}, "at most 1000 peers"),
    ],
)
def test_wrong_selections_are_refused(port, backend, bgp, message):
    assert any(message in problem.text for problem in problems(Use(port, backend, f"{port}.parameters", {"bgp": bgp})))


def test_labels_choose_peers_and_the_first_matching_asn():
    racked = {"matchExpressions": [{"key": "rack", "operator": "Exists"}]}
    peers = [PEER, {"address": "192.0.2.2", "asn": 1, "nodeSelector": {"rack": "a"}}]
    numbers = [{"nodeSelector": {"matchLabels": {"rack": "a"}}, "asn": 65001}, {"nodeSelector": racked, "asn": 65002}]
    config = parse_config("bgp", {"peers": peers, "nodeASNs": numbers})
    nodes = map(config.for_node, ({"rack": "a"}, {"rack": "b"}, {}))
    assert [(node.asn, len(node.routers)) for node in nodes] == [(65001, 2), (65002, 1), (64512, 1)]
