"""Pools, allocation, election and frames of the metal backend: scapy builds the frames that it reads, and reads those that it builds."""

import socket

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_cloud.metal import arp, ndp_responder
from moorings_cloud.metal.allocate import ORIGINS, age, balancer_of, ingress, is_ours, plan, wants_address
from moorings_cloud.metal.allocator import assign
from moorings_cloud.metal.arp import Request, parse_request
from moorings_cloud.metal.pools import PoolError, parse_pools

POOLS = parse_pools(
    {
        "pools": [
            "192.0.2.1-192.0.2.3",
            {"name": "six", "addresses": ["2001:db8::/126"]},
            {"name": "rare", "addresses": ["192.0.2.64/30"], "autoAssign": False},
        ]
    }
)


def present(services):
    """Return what the Services' statuses say, oldest Service first."""
    return [balancer_of(each) for each in sorted(services, key=age) if is_ours(each)]


def service(name: str, *, age: int = 0, addresses: tuple = (), annotations: dict | None = None, **spec) -> dict:
    metadata = {
        "name": name,
        "namespace": "d",
        "uid": name,
        "creationTimestamp": f"2026-01-01T00:00:{age:02}Z",
        "resourceVersion": "7",
    }
    metadata["annotations"] = annotations or {}
    status = {"loadBalancer": {"ingress": [{"ip": a} for a in addresses]}}
    return {"metadata": metadata, "spec": {"type": "LoadBalancer", **spec}, "status": status}


def given_out(*services: dict) -> dict:
    return {one.service.name: one.addresses or one.reason for one in assign(present(services), POOLS)}


def test_pools_are_ranges_and_cidrs_without_the_networks_own_addresses() -> None:
    assert list(POOLS[0].addresses("IPv4")) == ["192.0.2.1", "192.0.2.2", "192.0.2.3"]
    assert list(POOLS[2].addresses("IPv4")) == ["192.0.2.65", "192.0.2.66"]
    assert len(list(POOLS[1].addresses("IPv6"))) == 4
    assert POOLS[0].holds("192.0.2.2") and not POOLS[0].holds("192.0.2.4") and not POOLS[0].holds("2001:db8::1")


@pytest.mark.parametrize(
    ("pools", "message"),
    [
        ("10.0.0.0/8", "cloud.parameters.pools: expected a list"),
        (["10.0.0.9-10.0.0.1"], r"pools\[0\]: expected"),
        (["10.0.0.1/24"], r"pools\[0\]: expected .* host bits"),
        ([{"adresses": []}], r"pools\[0\].adresses: unknown field"),
        ([{"name": "x"}], r"pools\[0\].addresses: expected"),
        ([{"addresses": ["10.0.0.0/30", "x"]}], r"pools\[0\].addresses\[1\]: expected"),
        ([7], r"pools\[0\]: expected"),
    ],
)
def test_a_wrong_pool_is_named(pools, message) -> None:
    with pytest.raises(PoolError, match=message):
        parse_pools({"pools": pools})


def test_every_service_has_its_own_address_and_the_last_stays_pending() -> None:
    out = given_out(*(service(f"s{n}", age=n) for n in range(4)))
    assert out == {"s0": ("192.0.2.1",), "s1": ("192.0.2.2",), "s2": ("192.0.2.3",), "s3": "no free IPv4 address in pool-0, six"}


def test_a_service_keeps_its_address_and_the_older_claim_wins() -> None:
    out = given_out(service("new", age=9, addresses=("192.0.2.1",)), service("old", age=1, addresses=("192.0.2.1",)), service("x", age=5))
    assert out == {"old": ("192.0.2.1",), "x": ("192.0.2.2",), "new": ("192.0.2.3",)}


def test_wishes() -> None:
    out = given_out(
        service("spec", loadBalancerIP="192.0.2.3"),
        service("note", age=1, annotations={"moorings.dev/load-balancer-ips": "192.0.2.65"}),
        service("pool", age=2, annotations={"moorings.dev/address-pool": "rare"}),
        service("taken", age=3, loadBalancerIP="192.0.2.3"),
        service("outside", age=4, loadBalancerIP="198.51.100.1"),
        service("rubbish", age=5, loadBalancerIP="x"),
        service("nopool", age=6, annotations={"moorings.dev/address-pool": "nosuch"}),
        service("both", age=7, ipFamilies=["IPv4", "IPv6"]),
    )
    assert out == {
        "spec": ("192.0.2.3",), "note": ("192.0.2.65",), "pool": ("192.0.2.66",), "taken": "192.0.2.3 is in use",
        "outside": "198.51.100.1 is in no address pool", "rubbish": "x is not an IP address", "nopool": "no pool named nosuch",
        "both": ("192.0.2.1", "2001:db8::"),
    }  # fmt: skip


def test_an_address_has_no_zone_which_could_be_any_text() -> None:
    """Behind a percent sign Python takes everything: it was another address to the pool, and became part of bird's configuration."""
    zoned = "2001:db8::1%x unreachable; } protocol static other { ipv6"
    first = service("a", annotations={"moorings.dev/load-balancer-ips": "2001:db8::1"}, ipFamilies=["IPv6"])
    second = service("b", age=1, annotations={"moorings.dev/load-balancer-ips": zoned}, ipFamilies=["IPv6"])
    assert given_out(first, second) == {"a": ("2001:db8::1",), "b": f"{zoned} is not an IP address"}
    assert ingress(service("c", addresses=(zoned, "2001:db8::2"))) == ("2001:db8::2",)


def test_a_service_that_prefers_two_families_takes_what_there_is() -> None:
    one_family, both = parse_pools({"pools": ["192.0.2.1-192.0.2.4"]}), {"ipFamilies": ["IPv4", "IPv6"]}
    prefers, requires = {**both, "ipFamilyPolicy": "PreferDualStack"}, {**both, "ipFamilyPolicy": "RequireDualStack"}
    services = [
        service("new", **prefers),
        service("had", age=1, addresses=("192.0.2.3",), **prefers),
        service("strict", age=2, **requires),
        service("became", age=3, addresses=("192.0.2.2",), **requires),
    ]
    out = {one.service.name: (one.addresses, one.reason) for one in assign(present(services), one_family)}
    assert out["new"] == (("192.0.2.1",), "")
    assert out["had"] == (("192.0.2.3",), "")
    assert out["strict"] == ((), "no free IPv6 address in pool-0")
    assert out["became"] == (("192.0.2.2",), "no free IPv6 address in pool-0"), "what answers goes on answering"
    assert given_out(*services[1:2]) == {"had": ("192.0.2.3", "2001:db8::")}, "the second family comes beside the first"


def shared(name: str, port: int, protocol: str = "TCP", key: str = "names", **more) -> dict:
    return service(name, annotations={"metallb.io/allow-shared-ip": key}, ports=[{"port": port, "protocol": protocol}], **more)


def test_services_of_different_ports_share_an_address_when_both_say_so() -> None:
    asked = {"loadBalancerIP": "192.0.2.2"}
    assert given_out(shared("udp", 53, "UDP", **asked), shared("tcp", 53, age=1, **asked), shared("again", 53, age=2, **asked)) == {
        "udp": ("192.0.2.2",), "tcp": ("192.0.2.2",), "again": "192.0.2.2 is in use",
    }  # fmt: skip
    assert given_out(shared("a", 80), shared("b", 443, age=1)) == {"a": ("192.0.2.1",), "b": ("192.0.2.1",)}
    assert given_out(shared("a", 80), shared("b", 443, key="else", age=1))["b"] == ("192.0.2.2",)
    assert given_out(shared("a", 80), service("b", age=1, ports=[{"port": 443}]))["b"] == ("192.0.2.2",)
    had = {"addresses": ("192.0.2.1",)}
    assert given_out(shared("old", 80, **had), shared("new", 80, age=1, **had))["new"] == ("192.0.2.2",), "its port has changed"


def test_with_a_local_policy_only_services_of_the_same_pods_share() -> None:
    local = {"externalTrafficPolicy": "Local"}
    web, other = {"selector": {"app": "web"}, **local}, {"selector": {"app": "other"}, **local}
    assert given_out(shared("a", 80, **web), shared("b", 443, age=1, **web))["b"] == ("192.0.2.1",)
    assert given_out(shared("a", 80, **web), shared("b", 443, age=1, **other))["b"] == ("192.0.2.2",)


def test_other_classes_are_ignored_and_a_changed_type_releases_the_address() -> None:
    other = service("other", addresses=("203.0.113.9",), loadBalancerClass="example.org/lb")
    assert not wants_address(other) and wants_address(service("x", loadBalancerClass="moorings.dev/metal"))
    changed = service("changed", addresses=("192.0.2.1",), type="ClusterIP")
    actual = present([other, changed, service("wish", age=1, loadBalancerIP="192.0.2.1")])
    operations = plan(assign(actual, POOLS), actual)
    assert [(o.verb, o.item.service.name, o.item.addresses) for o in operations] == [
        ("delete", "changed", ()), ("create", "wish", ("192.0.2.1",)),
    ]  # fmt: skip


wishes = st.sampled_from(
    [{}, {"loadBalancerIP": "192.0.2.2"}, {"ipFamilies": ["IPv6"]}, {"type": "ClusterIP"}, {"loadBalancerClass": "x/y"}]
)
had = st.sampled_from([(), ("192.0.2.1",), ("192.0.2.2",), ("203.0.113.1",), ("2001:db8::1",)])


@given(st.lists(st.tuples(st.integers(0, 50), wishes, had), max_size=8))
def test_the_plan_is_done_once_it_is_applied_and_nobody_shares(raw) -> None:
    services = {f"s{i}": service(f"s{i}", age=age, addresses=addresses, **spec) for i, (age, spec, addresses) in enumerate(raw)}
    actual = present(services.values())
    for operation in plan(assign(actual, POOLS), actual):
        ingress = [{"ip": a} for a in operation.item.addresses]
        changed = services[operation.item.service.name]
        changed["status"]["loadBalancer"]["ingress"] = ingress
        changed["metadata"]["annotations"][ORIGINS] = ",".join(operation.item.origins)
    after = present(services.values())
    assert plan(assign(after, POOLS), after) == []
    held = [a for one in after for a in one.addresses]
    assert len(held) == len(set(held))


@pytest.mark.slow
def test_arp_frames_are_well_formed() -> None:
    from scapy.layers.l2 import ARP, Ether

    mac, address = bytes.fromhex("02aabbccddee"), socket.inet_aton("203.0.113.2")
    ops = []
    for frame in arp.announcements(mac, address):
        ether = Ether(frame)
        packet = ether[ARP]
        ops.append(packet.op)
        assert (ether.dst, ether.src) == ("ff:ff:ff:ff:ff:ff", "02:aa:bb:cc:dd:ee")
        assert (packet.hwsrc, packet.psrc, packet.pdst) == ("02:aa:bb:cc:dd:ee", "203.0.113.2", "203.0.113.2")
    assert ops == [1, 2]
    asked = bytes(
        Ether(src="02:00:00:00:00:07", dst="ff:ff:ff:ff:ff:ff") / ARP(op=1, hwsrc="02:00:00:00:00:07", psrc="192.0.2.7", pdst="203.0.113.2")
    )
    request = parse_request(asked)
    assert request == Request(bytes.fromhex("020000000007"), socket.inet_aton("192.0.2.7"), address)
    packet = Ether(arp.answer(mac, request))[ARP]
    assert (packet.op, packet.hwsrc, packet.psrc, packet.hwdst, packet.pdst) == (
        2,
        "02:aa:bb:cc:dd:ee",
        "203.0.113.2",
        "02:00:00:00:00:07",
        "192.0.2.7",
    )
    assert parse_request(bytes(Ether() / ARP(op=2, psrc="192.0.2.7", pdst="192.0.2.8", hwsrc="02:00:00:00:00:01"))) is None
    assert parse_request(b"short") is None


@pytest.mark.slow
def test_neighbour_advertisements_are_well_formed() -> None:
    from scapy.layers.inet6 import ICMPv6ND_NA, ICMPv6ND_NS, ICMPv6NDOptDstLLAddr, IPv6
    from scapy.layers.l2 import Ether

    mac, asker = "02:aa:bb:cc:dd:ee", "02:00:00:00:00:07"
    packed = bytes.fromhex(mac.replace(":", ""))
    mine, group = socket.inet_pton(socket.AF_INET6, "2001:db8::12:3456"), "ff02::1:ff12:3456"
    assert ndp_responder.solicited_node(mine) == socket.inet_pton(socket.AF_INET6, group)
    responder = ndp_responder.NdpResponder.__new__(ndp_responder.NdpResponder)
    responder._mac = packed

    def asked(source: str, target: str = "2001:db8::12:3456", hops: int = 255):
        solicitation = Ether(src=asker, dst="33:33:ff:12:34:56") / IPv6(src=source, dst=group, hlim=hops) / ICMPv6ND_NS(tgt=target)
        answer = responder.answer(bytes(solicitation), {mine})
        return answer and Ether(answer)

    (unasked,) = map(Ether, responder.announcements(mine))
    for frame, to_mac, to, solicited in (
        (asked("2001:db8::7"), asker, "2001:db8::7", 1),
        (asked("::"), "33:33:00:00:00:01", "ff02::1", 0),  # a probe for duplicates
        (unasked, "33:33:00:00:00:01", "ff02::1", 0),
    ):
        said = frame[ICMPv6ND_NA]
        assert (frame.src, frame.dst, frame[IPv6].dst, frame[IPv6].hlim) == (mac, to_mac, to, 255)
        assert (said.tgt, said.S, said.O, said.R, said[ICMPv6NDOptDstLLAddr].lladdr) == ("2001:db8::12:3456", solicited, 1, 0, mac)
        checksum = said.cksum
        del said.cksum
        assert Ether(bytes(frame))[ICMPv6ND_NA].cksum == checksum
    assert asked("2001:db8::7", "2001:db8::12:3457") is None  # another's address
    assert asked("2001:db8::7", hops=254) is None  # from beyond a router: forged
