"""An invalid Node does not affect the others: results of every part of the network, with and without it."""

from __future__ import annotations

import json
from ipaddress import ip_interface, ip_network

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.examples import examples
from tests.unit.scheme.objects import resource

from moorings_cni import nat_rules
from moorings_cni.pod_cidr_blocks import BlockPool, parse
from moorings_cni.transports import routed, vxlan
from moorings_cni.uplink import Uplink
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kubernetes.apis.validation import validate_create, validate_update
from moorings_core.network.peers import read, resolve_peers, spec_ranges
from moorings_core.ports.network import ACCEPTS, RANGES, VTEP_MAC

CLUSTER = ("10.64.0.0/16", "fd00:64::/48")
NODES = resource("", "nodes")


def node(number: int, **metadata):
    status = {"addresses": [{"type": "InternalIP", "address": f"192.0.2.{number}"}], "conditions": [{"type": "Ready", "status": "True"}]}
    ranges = [f"10.64.{number}.0/24", f"fd00:64:0:{number}::/64"]
    about = {"name": f"good-{number}", "uid": str(number), "creationTimestamp": "2026-01-01T00:00:00Z", "annotations": {ACCEPTS: "vxlan"}}
    return {"metadata": about | metadata, "spec": {"podCIDR": ranges[0], "podCIDRs": ranges}, "status": status}


GOOD = [node(number) for number in (1, 2, 3)]
GOOD_MAC = vxlan.vtep_mac(read(GOOD[1]).peer)
addresses = st.sampled_from([
    "not-an-address", "", "192.0.2.2", "010.0.0.1", "192.0.2.1", "10.64.2.7", "0.0.0.0", "127.0.0.1", "255.255.255.255", "224.0.0.1",
    "::", "fe80::1%x }; flush ruleset; #", "::ffff:192.0.2.2", "169.254.169.254", "2001:db8::7", "192.0.2.0/24", "300.1.1.1", "192.0.2.9",
]) | st.text(max_size=12)  # fmt: skip
cidrs = st.sampled_from([
    "10.64.2.0/24", "10.64.0.0/16", "10.64.2.128/25", "0.0.0.0/0", "192.0.2.0/24", "203.0.113.1/32", "10.64.9.0/24", "10.64.9.7/24",
    "010.64.9.0/24", "fd00:64:0:2::/64", "::/0", "nonsense", "10.64.9.0/33", "fd00:64:0:9::/64",
])  # fmt: skip
macs = st.sampled_from(["nonsense", "", "ff:ff:ff:ff:ff:ff", "01:00:5e:00:00:01", GOOD_MAC, "02:00:00:00:00:09", "02:00:00:00:00:09\n"])


@st.composite
def odd(draw):
    """A Node that the API takes in, written later than the good ones."""
    listed = [{"type": "InternalIP", "address": a} for a in draw(st.lists(addresses, max_size=3))]
    ranges = draw(st.lists(cidrs, max_size=2))
    annotations = {VTEP_MAC: draw(macs), RANGES: " ".join(draw(st.lists(cidrs, max_size=3))), ACCEPTS: "vxlan"}
    metadata = {"name": draw(st.sampled_from(["aaa", "good-2x", "zzz"])), "annotations": annotations, "uid": "x", "resourceVersion": "1"}
    metadata["creationTimestamp"] = "2026-02-01T00:00:00Z"
    spec = {"podCIDR": ranges[0], "podCIDRs": ranges} if ranges else {}
    ready = draw(st.sampled_from(["True", "False", "Unknown"]))
    found = {"metadata": metadata, "spec": spec, "status": {"conditions": [{"type": "Ready", "status": ready}], "addresses": listed}}
    if validate_create(NODES, found) or validate_update(NODES, found, found):
        found["spec"], metadata["creationTimestamp"] = {}, "2026-02-01T00:00:00Z"
        found["status"]["addresses"] = [a for i, a in enumerate(listed) if a not in listed[:i]]
    assert not validate_create(NODES, found) and not validate_update(NODES, found, found), "the API takes it in"
    return found


def served(nodes):
    """What node good-1 does for the pods of good-2 and good-3."""
    found = resolve_peers(GOOD[0], nodes, ("192.0.2.1",), CLUSTER)
    own, *peers = vxlan.with_own_macs([found.own, *found.peers])
    tunnel = vxlan.desired_state(7, ("192.0.2.1",), peers)
    under = Uplink(Link(2, "eth0"), (ip_interface("192.0.2.1/24"), ip_interface("fd77::1/64")), ("192.0.2.1", "fd77::1"))
    plain = routed.desired_state(under, found.peers)[0]
    zones = nat_rules.zones_of(own.pod_cidrs, CLUSTER, [a for peer in (own, *peers) for a in peer.addresses])
    return own, tunnel, plain, nat_rules.contents(zones)


@examples(300, derandomize=True)
@given(st.lists(odd(), min_size=1, max_size=3, unique_by=lambda one: one["metadata"]["name"]), st.integers(0, 3))
def test_an_invalid_node_never_changes_the_result_for_valid_ones(odd_ones, place):
    own, tunnel, plain, held = served(GOOD)
    with_odd = served([*GOOD[:place], *odd_ones, *GOOD[place:]])
    assert with_odd[0] == own
    for before, after in ((tunnel, with_odd[1]), (plain, with_odd[2])):
        assert set(before.routes) <= set(after.routes) and set(before.neighbours) <= set(after.neighbours)
        for route in set(after.routes) - set(before.routes):
            assert not any(
                route.destination.overlaps(r.destination) for r in before.routes if r.destination.version == route.destination.version
            )
        theirs = {entry.mac for entry in before.forwarding}
        assert [f for f in after.forwarding if f.mac in theirs] == list(before.forwarding)
    assert all(held[name] <= with_odd[3][name] for name in held)
    assert "flush ruleset" not in nat_rules.text(with_odd[3])


def test_ignored_node_data_is_reported():
    wrong = node(4, name="slip", annotations={VTEP_MAC: "nonsense", ACCEPTS: "vxlan"})
    wrong["status"]["addresses"].append({"type": "InternalIP", "address": "not-an-address"})
    wrong["spec"]["podCIDRs"][0] = "10.64.2.0/24"
    found = resolve_peers(GOOD[0], [*GOOD, wrong], (), CLUSTER)
    assert found.wrong == {"slip": (
        "InternalIP 'not-an-address' is not an IP address",
        "annotation moorings.dev/vtep-mac: 'nonsense' is not the MAC of an interface",
        "pod range 10.64.2.0/24 overlaps one of node good-2",
    )}  # fmt: skip
    assert next(p for p in found.peers if p.name == "slip").pod_cidrs == ("fd00:64:0:4::/64",), "the rest of it is served"


def test_two_nodes_with_one_mac_or_address_are_told_apart():
    one, two = (node(n, name=name, annotations={VTEP_MAC: "02:00:00:00:00:09", ACCEPTS: "vxlan"}) for n, name in ((4, "a"), (5, "b")))
    two["status"]["addresses"][0]["address"] = "192.0.2.4"
    for reader in (one, two, GOOD[0]):
        found = resolve_peers(reader, json.loads(json.dumps([*GOOD, two, one])), (), CLUSTER)
        known = {peer.name: vxlan.vtep_mac(peer) for peer in (found.own, *found.peers)}
        assert known["a"] == "02:00:00:00:00:09" and known["b"] == vxlan.vtep_mac(read(node(5, name="b")).peer), "seen alike by all"


def test_a_cluster_whose_ranges_are_not_known_goes_by_what_nodes_have():
    nodes = [node(n) | {"spec": {"podCIDRs": [f"10.244.{n}.0/24"]}} for n in (1, 2, 3)]
    wide = node(4, name="wide") | {"spec": {"podCIDRs": ["0.0.0.0/0"]}}
    found = resolve_peers(nodes[0], [*nodes, wide], (), CLUSTER)
    assert [peer.pod_cidrs for peer in found.peers] == [("10.244.2.0/24",), ("10.244.3.0/24",)]


@pytest.mark.parametrize("text", ["nonsense", "10.64.0.0/26,", "10.64.0.1/26", "010.64.0.0/26"])
def test_a_claim_that_was_edited_to_nonsense_is_no_block(text):
    assert parse(f"{text} 10.64.1.0/26") == [("10.64.1.0/26",)]
    elsewhere = spec_ranges({"metadata": {"name": "n"}, "spec": {"podCIDRs": [text, "10.64.0.0/26"]}})
    assert next(BlockPool(["10.64.0.0/16"], 26).free((), elsewhere)) == ("10.64.0.64/26",) and ip_network(elsewhere[-1])
