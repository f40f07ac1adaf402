"""Mistakes in `network.parameters.bgp` are named when the cluster file is read."""

import pytest

from moorings_core.config.parameters import Use, problems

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
