"""MetalLB's kinds: what they permit, and that anything unsupported permits nothing."""

import pytest

from moorings_cloud.metal.bgp import Route, advertised_part
from moorings_cloud.metal.metallb.configuration import Configuration
from moorings_cloud.metal.metallb.definitions import BGP_ADVERTISEMENTS, L2_ADVERTISEMENTS, PEERS, POOLS
from moorings_cloud.metal.pools import parse_pools

ADDRESS = "192.0.2.1"
FILE_ADDRESS = "198.51.100.1"
WEB = {"metadata": {"labels": {"app": "web"}}}
PEER = {"myASN": 64512, "peerASN": 64513, "peerAddress": "203.0.113.1"}


def configuration(resource, *specs) -> Configuration:
    objects = {
        POOLS: [{"metadata": {"name": "dmz", "labels": {"zone": "dmz"}}, "spec": {"addresses": ["192.0.2.0/28"]}}],
        PEERS: [{"metadata": {"name": name}, "spec": PEER} for name in ("left", "right")],
        resource: [{"metadata": {"name": str(number)}, "spec": spec} for number, spec in enumerate(specs)],
    }
    return Configuration(objects, parse_pools({"pools": [f"{FILE_ADDRESS}/32"]}), {})


@pytest.mark.parametrize(
    ("spec", "permitted"),
    [
        ({}, True),
        ({"ipAddressPools": ["dmz"]}, True),
        ({"ipAddressPools": ["missing"]}, False),
        ({"ipAddressPools": ["missing"], "ipAddressPoolSelectors": [{"matchLabels": {"zone": "dmz"}}]}, True),
        ({"ipAddressPoolSelectors": [{"matchLabels": {"zone": "office"}}]}, False),
        ({"serviceSelectors": [{"matchLabels": {"app": "web"}}]}, True),
        ({"serviceSelectors": [{"matchLabels": {"app": "db"}}]}, False),
        ({"nodeSelectors": [{"matchExpressions": [{"key": "a", "operator": "Near"}]}]}, False),
        ({"vlanSelectors": [7]}, False),
    ],
)
def test_an_advertisement_permits_only_what_it_selects(spec, permitted):
    assert bool(configuration(L2_ADVERTISEMENTS, spec).permits(ADDRESS, [WEB]).layer2) is permitted
    assert bool(configuration(BGP_ADVERTISEMENTS, spec).permits(ADDRESS, [WEB]).bgp) is permitted


def test_other_pools_need_an_advertisement_only_if_one_names_them():
    assert configuration(L2_ADVERTISEMENTS, {}).permits(FILE_ADDRESS, [WEB]) is None
    assert not configuration(L2_ADVERTISEMENTS, {"ipAddressPools": ["pool-0"], "unknown": 1}).permits(FILE_ADDRESS, [WEB]).layer2
    assert not configuration(L2_ADVERTISEMENTS, {}).permits("192.0.2.99", [WEB]).layer2


@pytest.mark.parametrize(
    "spec",
    [
        {"vrf": "red"},
        {"passwordSecret": {"name": "s"}},
        {"peerPort": 1179},
        {"bfdProfile": "missing"},
        {"holdTime": "soon"},
        {"password": 'a"; }'},
        {"peerAddress": "fe80::1%x; }"},
    ],
)
def test_a_peer_that_cannot_be_set_up_as_written_is_not_used(spec):
    result = configuration(PEERS, PEER | spec, PEER)
    assert list(result.peers) == ["1"] and "not used" in result.warnings[PEERS, "0"]


@pytest.mark.parametrize("spec", [{"aggregationLength": 24}, {"communities": ["undefined"]}, {"localPref": -1}])
def test_an_invalid_bgp_advertisement_is_reported(spec):
    result = configuration(BGP_ADVERTISEMENTS, spec)
    assert not result.permits(ADDRESS, [WEB]).bgp and "not used" in result.warnings[BGP_ADVERTISEMENTS, "0"]


def test_a_peer_receives_neither_the_routes_nor_the_communities_of_another():
    left = {"peers": ["left"], "aggregationLength": 28}
    result = configuration(BGP_ADVERTISEMENTS, left, left | {"peers": ["right"], "communities": ["65535:666"]})
    routes = [result.route(ADDRESS, permit) for permit in result.permits(ADDRESS, [WEB]).bgp]
    assert routes == [Route("192.0.2.0/28", frozenset({"left"}))]
    part = advertised_part({name: peer.neighbor for name, peer in result.peers.items()}, routes, ["203.0.113.9"], bool)
    assert ["192.0.2.0/28" in session.exports["4"] for session in part.sessions] == [True, False]
