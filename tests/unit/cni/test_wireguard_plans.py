"""The pure parts of the transport wireguard, and its key file."""

import json
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_cni.cleartext_guard import Guard, further_pod_cidrs, guard_of, other_machines, with_vacant_ranges
from moorings_cni.transports.wireguard import keys, peer_plan
from moorings_cni.transports.wireguard.peers import TunnelPeer, tunnel_peers
from moorings_core.kernel.wireguard.settings import Endpoint, PeerSettings, Settings, from_text, to_text
from moorings_core.network.announcements import NodeView, TransportState, next_step
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.network import ACCEPTS, WIREGUARD_KEY, WIREGUARD_PORT, NetworkError, Peer

ENDPOINTS = st.sampled_from([None, Endpoint("192.0.2.1", 1), Endpoint("fd77::2", 51820)])


def key(number):
    return bytes([number]) * 32


@st.composite
def meshes(draw):
    numbers = draw(st.lists(st.integers(1, 5), unique=True))
    blocks = draw(st.permutations(range(10)))
    return [
        TunnelPeer(
            f"n{number}",
            key(number),
            tuple(f"10.64.{block}.0/24" for block in blocks[2 * place : 2 * place + draw(st.integers(1, 2))]),
            (f"fd77::{number}",),
            draw(ENDPOINTS),
            keepalive=draw(st.sampled_from([0, 25])),
        )
        for place, number in enumerate(numbers)
    ]


def applied(peers, changes):
    """Do what a device does: a range has one peer."""
    device = {peer.public_key: peer for peer in peers}
    for change in changes:
        old = device.pop(change.public_key, PeerSettings(change.public_key, keepalive=0))
        device = {name: replace(peer, allowed=peer.allowed - change.allowed) for name, peer in device.items()}
        if not change.is_removed:
            allowed = change.allowed if change.replaces_allowed else change.allowed | old.allowed
            keepalive = old.keepalive if change.keepalive is None else change.keepalive
            device[change.public_key] = PeerSettings(change.public_key, allowed, change.endpoint or old.endpoint, keepalive)
    return list(device.values())


@given(meshes(), meshes())
def test_a_plan_leads_to_the_wanted_peers_and_then_is_empty(before, after):
    actual = peer_plan.as_settings(before)
    changes = peer_plan.plan(after, actual)
    change = Settings(key(9), 1, 2, (*changes, *peer_plan.greetings(changes, actual)))
    assert from_text(to_text(change)) == change
    device = applied(actual, change.peers)
    assert {(peer.public_key, peer.allowed, peer.keepalive) for peer in device} == {
        (peer.public_key, peer.allowed, peer.keepalive) for peer in after
    }
    assert peer_plan.plan(after, device) == []


def test_a_learned_endpoint_is_kept_and_passes_to_the_next_key():
    learned = Endpoint("198.51.100.7", 40000)
    hidden = TunnelPeer("n1", key(1), ("10.64.1.0/24",), ())
    actual = [PeerSettings(key(1), hidden.allowed, learned, 0)]
    assert peer_plan.plan([hidden], actual) == []
    assert peer_plan.plan([replace(hidden, endpoint=Endpoint("192.0.2.1", 1), roams=True)], actual) == []
    assert peer_plan.plan([replace(hidden, public_key=key(2))], actual)[0].endpoint == learned


def node(number, text, **annotations):
    return Peer(f"n{number}", (f"192.0.2.{number}",), (f"10.64.{number}.0/24",), {ACCEPTS: "wireguard", WIREGUARD_KEY: text} | annotations)


@pytest.mark.parametrize("text", ["", "nonsense", "é" * 44, keys.encode(bytes(32)), keys.encode(key(1)), keys.encode(key(2))])
def test_an_invalid_or_taken_key_costs_only_its_node(text):
    first, second = tunnel_peers(node(1, keys.encode(key(1))), [node(2, keys.encode(key(2))), node(3, text)])
    assert (first.public_key, first.problem) == (key(2), "")
    assert second.public_key is None
    assert "node n3 has" in second.problem


@pytest.mark.parametrize(("text", "port"), [("7", 7), ("0", 51820), ("65536", 51820), ("7\nremove=true", 51820), ("²", 51820)])
def test_only_a_port_number_is_taken_from_a_node(text, port):
    (peer,) = tunnel_peers(node(1, ""), [node(2, keys.encode(key(2)), **{WIREGUARD_PORT: text})])
    assert peer.endpoint == Endpoint("192.0.2.2", port)


def test_a_key_lasts_until_a_new_request_a_clone_or_damage(tmp_path):
    file = tmp_path / "key"
    first = keys.ensure(file, "n1", "")
    assert keys.ensure(file, "n1", "") == first
    rotated = keys.ensure(file, "n1", "a")
    assert keys.ensure(file, "n1", "a") == keys.ensure(file, "n1", "") == rotated
    cloned = keys.ensure(file, "n2", "a")
    file.write_text("[")
    assert len({first.public, rotated.public, cloned.public, keys.ensure(file, "n2", "a").public}) == 4
    file.write_text(json.dumps({"version": 2}))
    with pytest.raises(NetworkError, match="later release"):
        keys.ensure(file, "n2", "a")


@pytest.mark.parametrize(("own_sends", "expected"), [("", "wireguard"), ("wireguard", "wireguard"), ("vxlan", "vxlan")])
def test_only_a_node_that_still_sends_in_the_clear_waits_for_its_peers(own_sends, expected):
    both = frozenset({"vxlan", "wireguard"})
    views = [
        NodeView("own", True, both, frozenset(filter(None, [own_sends]))),
        NodeView("old", True, both - {"wireguard"}, both - {"wireguard"}),
    ]
    assert next_step("wireguard", views, "own", TransportState(set(both)), insists=True).announce_sends == {expected}


def test_the_guard_spares_machines_in_a_pod_cidr_and_a_cidr_that_is_not_in_use():
    cluster = ["10.0.0.0/8", "fd64::/48"]
    exempt = other_machines(cluster, ["10.0.0.0/8", "10.1.0.0/16", "192.0.2.0/24"])
    assert guard_of(["10.64.1.0/24"], cluster, [], exempt) == Guard(("10.64.1.0/24",), (), ("10.0.0.0/8",), ("10.1.0.0/16",))


def test_the_guard_covers_vacant_ranges_and_spares_the_machines_in_them():
    own = ("10.70.1.0/24",)
    vacant = ["10.70.0.0/16", "10.64.0.0/16", "10.65.0.0/16", "10.66.0.0/16"]
    guard = with_vacant_ranges(Guard(own, ("10.70.0.0/16",)), vacant, ["10.65.0.9", "fd77::2"], ["10.0.0.0/8", "10.66.8.0/24"])
    assert guard == Guard(own, ("10.70.0.0/16", "10.64.0.0/16"), ("10.65.0.0/16", "10.66.0.0/16"), ("10.66.8.0/24",))


def test_further_pod_cidrs_count_only_where_they_are_known_to_be_for_pods():
    own = ["10.64.1.0/24"]
    cluster = ["10.64.0.0/16", "10.70.0.0/16"]
    assert further_pod_cidrs(own, cluster, ["10.0.0.0/8"]) == ["10.70.0.0/16"]
    assert further_pod_cidrs(own, cluster, unmasqueraded=cluster) == []
    assert further_pod_cidrs(own, ["10.70.0.0/16"], []) == []


def test_the_port_between_nodes_follows_the_backend():
    parameters = {"port": 4789}
    assert [NetworkConfig(name, parameters=parameters).tunnel_port for name in ("vxlan", "wireguard", "routed")] == [4789, 51820, 0]


def views_beside(other, own):
    return [NodeView("own", True, frozenset(own), frozenset({"wireguard"})), other]


def test_a_dead_node_keeps_no_clear_transport_open():
    dead = NodeView("old", False, frozenset({"vxlan"}), frozenset({"vxlan"}))
    both = {"vxlan", "wireguard"}
    step = next_step("wireguard", views_beside(dead, both), "own", TransportState(both, "wireguard"), insists=True)
    assert step.announce_accepts == {"wireguard"}


def test_no_peer_reopens_a_clear_transport_but_a_swap_does():
    views = views_beside(NodeView("old", True, frozenset({"vxlan"}), frozenset({"vxlan"})), {"wireguard"})
    state = TransportState({"wireguard"}, "wireguard")
    assert next_step("wireguard", views, "own", state, insists=True).announce_accepts == {"wireguard"}
    assert next_step("wireguard", views, "own", state, ["vxlan"], insists=True).accept == {"vxlan"}


def test_a_second_claim_to_an_address_is_reported():
    twin = replace(node(3, keys.encode(key(3))), addresses=("192.0.2.2",))
    first, second = tunnel_peers(node(1, keys.encode(key(1))), [node(2, keys.encode(key(2))), twin])
    assert (first.addresses, first.problem) == (("192.0.2.2",), "")
    assert (second.addresses, second.public_key) == ((), key(3))
    assert second.problem == "node n3 has the InternalIP 192.0.2.2 of node n2"
