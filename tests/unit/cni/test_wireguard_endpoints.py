"""Where WireGuard sends to, within a site and between sites."""

from dataclasses import replace

import pytest

from moorings_cni.transports.wireguard.endpoints import Contact, contact
from moorings_cni.transports.wireguard.other_sites import OtherSites
from moorings_cni.transports.wireguard.peers import TunnelPeer
from moorings_cni.uplink import Uplink
from moorings_core.kernel.wireguard.settings import Endpoint
from moorings_core.ports.network import Peer
from moorings_core.ports.sites import BEHIND_NAT, WIREGUARD_ENDPOINT

CLOUD = Peer("cloud", ("10.128.0.2",), (), external_addresses=("203.0.113.5",))
HOME = Peer("home", ("192.168.1.2",), (), {BEHIND_NAT: "198.51.100.7"}, site="home", behind_nat=True)


def forwarded(value):
    return replace(HOME, annotations={**HOME.annotations, WIREGUARD_ENDPOINT: value})


def test_a_site_uses_internal_addresses_and_others_the_public_ones():
    assert contact(CLOUD, CLOUD) == Contact(Endpoint("10.128.0.2", 51820))
    assert contact(HOME, forwarded(":4000")) == Contact(Endpoint("192.168.1.2", 51820))
    assert contact(HOME, CLOUD) == Contact(Endpoint("203.0.113.5", 51820), keepalive=25)
    assert contact(CLOUD, HOME) == Contact()


def test_a_learned_endpoint_is_kept_only_if_the_peer_can_make_the_contact():
    private = replace(CLOUD, external_addresses=(), site="campus")
    assert contact(CLOUD, private).roams
    assert not contact(HOME, private).roams, "else a new InternalIP would never be used"
    translated = replace(HOME, external_addresses=("198.51.100.7",), site="branch")
    assert contact(CLOUD, translated).roams, "its NAT may choose any port"
    assert not contact(HOME, translated).roams


@pytest.mark.parametrize(
    ("value", "address"), [(":4000", "198.51.100.7"), (" 192.0.2.1:4000\n", "192.0.2.1"), ("[2001:db8::1]:4000", "2001:db8::1")]
)
def test_a_forwarded_port(value, address):
    assert contact(CLOUD, forwarded(value)).endpoint == Endpoint(address, 4000)


@pytest.mark.parametrize("value", ["", "4000", ":0", ":65536", ":²", "home.example.com:4000", "2001:db8::1", "192.0.2.1"])
def test_an_invalid_endpoint_is_named(value):
    way = contact(CLOUD, forwarded(value))
    assert way.endpoint is None
    assert "must be IP:PORT" in way.problem


@pytest.mark.parametrize(("address", "is_routed"), [("192.168.1.2", True), ("8.8.8.8", False)])
def test_a_node_of_another_site_attracts_a_hosts_traffic_only_for_a_private_address(address, is_routed):
    peer = TunnelPeer("home", bytes([1]) * 32, ("10.64.1.0/24",), (address,), is_remote=True)
    assert bool(list(OtherSites("").routes(7, CLOUD, Uplink(None, (), CLOUD.addresses), [peer]))) == is_routed
