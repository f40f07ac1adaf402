"""What a cluster file says of BGP, and the configuration that bird gets when two components speak to one router."""

import pytest

from moorings_cloud.metal import bgp
from moorings_core.network.bird.configuration import configuration
from moorings_core.network.bird.daemon import _names
from moorings_core.network.bird.sessions import Part
from moorings_core.ports.network import NetworkError

PEER = {"address": "192.0.2.1", "asn": 64513}


def balancers(on_link: bool = True, **more) -> Part:
    found = bgp.parse({"bgp": {"peers": [{**PEER, **more.pop("peer", {})}], **more}})
    assert found is not None
    return bgp.part(found, ["203.0.113.7", "2001:db8::7"], ("192.0.2.11", "2001:db8::11"), lambda router: on_link)


def lines(*parts: Part) -> list[str]:
    return configuration(("192.0.2.11", "2001:db8::11"), parts, _names({}, dict(enumerate(parts)))).splitlines()


def test_addresses_are_routes_with_communities() -> None:
    found = lines(balancers(communities=["64512:100", "no-export", "64512:1:2"], localPref=50))
    assert found[4] == (
        "protocol static balancers4 { ipv4 { import filter { bgp_local_pref = 50; bgp_community.add((64512, 100)); "
        "bgp_community.add((65535, 65281)); bgp_large_community.add((64512, 1, 2)); accept; }; }; route 203.0.113.7/32 unreachable; }"
    )
    assert "route 2001:db8::7/128 unreachable;" in found[5]


def test_peers_have_their_own_times_and_are_direct_on_the_link() -> None:
    session = lines(balancers(peer={"hold": 30, "bfd": 50, "password": "tide"}))[-1]
    assert 'neighbor 192.0.2.1 as 64513; password "tide"; direct; hold time 30;' in session
    assert "bfd { interval 50 ms; multiplier 3; };" in session
    assert " multihop; " in lines(balancers(on_link=False))[-1]
    assert " multihop; " in lines(balancers(peer={"ebgpMultihop": True}))[-1]
    assert "bfd { interval 100 ms; multiplier 3; };" in lines(balancers(peer={"bfd": True}))[-1]
    assert not any("bfd" in line for line in lines(balancers()))


def test_two_components_share_the_session_with_one_router() -> None:
    other = balancers(peer={"bfd": True}, asn=64512)
    found = [line for line in lines(balancers(), Part(other.sessions)) if line.startswith("protocol bgp")]
    assert len(found) == 1 and "interval 100 ms" in found[0]
    with pytest.raises(NetworkError, match=r"192\.0\.2\.1 is named twice"):
        lines(balancers(), Part(balancers(asn=7).sessions))


def test_a_session_keeps_its_name_whoever_comes_and_goes() -> None:
    one, two = balancers(), balancers(peer={"address": "192.0.2.2"})
    names = _names({}, {"pods": one})
    assert names == {"192.0.2.1": "router0"}
    names = _names(names, {"balancers": two, "pods": one})
    assert names == {"192.0.2.1": "router0", "192.0.2.2": "router1"}
    assert _names(names, {"balancers": two}) == {"192.0.2.2": "router1"}


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"communities": ["1:2:3:4"]}, "communities: expected"),
        ({"communities": ["70000:1"]}, "communities: expected"),
        ({"peers": []}, "no router is named"),
        ({"peers": [{**PEER, "bfd": 5}]}, "not a valid BFD interval"),
        ({"peers": [{**PEER, "hold": 2}]}, "not a valid hold time"),
        ({"peers": [{**PEER, "adress": 2}]}, "unknown field adress"),
        ({"peer": [PEER]}, "unknown field peer"),
        ("yes", "expected"),
    ],
)
def test_what_is_wrong_is_named(wrong, message) -> None:
    with pytest.raises(NetworkError, match=f"cloud.parameters.bgp.*{message}"):
        bgp.parse({"bgp": {"peers": [PEER], **wrong} if isinstance(wrong, dict) else wrong})
