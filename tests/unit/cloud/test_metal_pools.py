"""Pools of the metal backend that change while Services have addresses of them, and what one change costs."""

import datetime
import sys
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from moorings_cloud.metal.allocate import balancer_of, plan
from moorings_cloud.metal.allocator import Allocator, assign
from moorings_cloud.metal.pool_objects import choose_pools, parse_pool, reserved_ranges, status_of
from moorings_cloud.metal.pools import Pool, PoolError, parse_pools
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Key

from .test_metal import service

WRONG = {"matchExpressions": [{"key": "a", "operator": "Is"}]}
CHOSEN = {"priority": 5, "namespaces": ["d"], "serviceSelectors": [{"matchLabels": {"x": "y"}}]}
NOW = datetime.datetime(2026, 1, 2, tzinfo=datetime.UTC)


def pool(name: str, *addresses: str, **spec) -> dict:
    return {"metadata": {"name": name, "generation": 3}, "spec": {"addresses": list(addresses), **spec}}


def pools(*objects: dict) -> tuple[Pool, ...]:
    return tuple(map(parse_pool, objects))


def key(name: str) -> Key:
    return Key("d", name)


def given_out(allocator: Allocator) -> dict:
    return {one.service.name: one.addresses or one.reason for one in allocator.desired.values()}


def test_an_object_means_what_it_means_to_metallb() -> None:
    (found,) = pools(pool("p", "192.0.2.0/24", "198.51.100.250-198.51.101.3", "2001:db8::/64", avoidBuggyIPs=True, autoAssign=False))
    assert (found.size("IPv4"), found.size("IPv6"), found.auto) == (254 + 8, 1 << 64, False)
    assert list(found.addresses("IPv4"))[254:] == [
        *(f"198.51.100.{n}" for n in range(250, 255)), "198.51.101.1", "198.51.101.2", "198.51.101.3",
    ]  # fmt: skip
    assert not found.holds("192.0.2.255") and found.holds("192.0.2.254")
    (whole,) = pools(pool("p", "192.0.2.7/30"))
    assert list(whole.addresses("IPv4")) == ["192.0.2.4", "192.0.2.5", "192.0.2.6", "192.0.2.7"]
    for wrong, message in (
        ({"addresses": []}, r"spec\.addresses: expected a list"),
        ({"addresses": ["x"]}, r"spec\.addresses\[0\]"),
        ({"addresses": ["192.0.2.1/32"], "serviceAllocation": {"serviceSelectors": [WRONG]}},
         r"spec\.serviceAllocation\.serviceSelectors"),
    ):  # fmt: skip
        with pytest.raises(PoolError, match=message):
            parse_pool({"metadata": {"name": "p"}, "spec": wrong})


def test_of_pools_that_overlap_the_older_is_used_and_the_others_say_why() -> None:
    fixed = parse_pools({"pools": [{"name": "file", "addresses": ["192.0.2.1-192.0.2.9"]}]})
    objects = [pool("b", "198.51.100.0/24"), pool("a", "198.51.100.9/32"), pool("file", "203.0.113.1/32"), pool("c", "192.0.2.0/24")]
    objects += [pool("pods", "10.64.3.0/24"), pool("wrong", "192.0.2")]
    for number, obj in enumerate(objects):
        obj["metadata"]["creationTimestamp"] = f"2026-01-01T00:00:{number:02}Z"
    used, problems = choose_pools(fixed, reversed(objects), reserved_ranges(ClusterConfig()))
    assert [each.name for each in used] == ["file", "b"]
    assert problems["a"] == "its addresses overlap those of the pool b"
    assert problems["file"] == "the cluster file or another API group has a pool file"
    assert problems["c"] == "its addresses overlap those of the pool file"
    assert problems["pods"] == "its addresses overlap 10.64.0.0/16, the range of pods"
    assert problems["wrong"].startswith("spec.addresses[0]: expected")


def test_a_service_keeps_its_address_when_its_pool_changes_or_goes_until_it_is_told_otherwise() -> None:
    allocator = Allocator(pools(pool("old", "192.0.2.1-192.0.2.4")))
    allocator.load(balancer_of(service(name, age=n)) for n, name in enumerate("abc"))
    assert given_out(allocator) == {"a": ("192.0.2.1",), "b": ("192.0.2.2",), "c": ("192.0.2.3",)}
    allocator.set_pools(pools(pool("old", "192.0.2.3-192.0.2.4"), pool("new", "198.51.100.1-198.51.100.9")))
    assert given_out(allocator) == {"a": ("192.0.2.1",), "b": ("192.0.2.2",), "c": ("192.0.2.3",)}
    use = allocator.use_of("old")
    assert (use.assigned["IPv4"], use.available["IPv4"], use.outside) == (1, 1, {"192.0.2.1": "d/a", "192.0.2.2": "d/b"})
    status = status_of(pool("old", "192.0.2.3-192.0.2.4"), use, "", NOW)
    assert {name: status[name] for name in ("assignedIPv4", "availableIPv4", "availableIPv6")} == {
        "assignedIPv4": 1, "availableIPv4": 1, "availableIPv6": 0,
    }  # fmt: skip
    kept = {each["type"]: each for each in status["conditions"]}["AddressesOutside"]
    assert kept["status"] == "True" and "192.0.2.1 (d/a), 192.0.2.2 (d/b)" in kept["message"]
    again = replace(allocator.desired[key("a")], pool="new")
    allocator.put(again)
    assert allocator.desired[key("a")].addresses == ("198.51.100.1",)
    allocator.set_pools(pools(pool("new", "198.51.100.1-198.51.100.9")))
    assert allocator.desired[key("c")].addresses == ("192.0.2.3",), "the pool has gone, and the Service serves on"
    restarted = assign(list(allocator.desired.values()), allocator.pools)
    assert plan(restarted, allocator.desired.values()) == [], "a controller that starts again leaves all as it is"
    allocator.remove(key("b"))
    assert allocator.use_of("old").outside == {"192.0.2.3": "d/c"}
    allocator.put(balancer_of(service("d", age=9)))
    assert allocator.desired[key("d")].addresses == ("198.51.100.2",), "what is outside of all pools is given to nobody"


def test_a_pool_for_some_services_is_theirs_alone_and_comes_first() -> None:
    labels = {"prod": {"stage": "prod"}}
    allocator = Allocator(
        pools(
            pool("all", "192.0.2.1-192.0.2.9"),
            pool("late", "198.51.100.1/32", serviceAllocation={"namespaces": ["d"]}),
            pool("early", "203.0.113.1/32", serviceAllocation=CHOSEN),
            pool("stage", "203.0.113.9/32", serviceAllocation={"namespaceSelectors": [{"matchLabels": {"stage": "prod"}}]}),
        ),
        lambda namespace: labels.get(namespace, {}),
    )  # fmt: skip

    def put(name: str, namespace: str = "d", **more) -> tuple | str:
        made = service(name, **more)
        made["metadata"] |= {"namespace": namespace, "labels": {"x": "y"} if name.startswith("x") else {}}
        allocator.put(balancer_of(made))
        one = allocator.desired[Key(namespace, name)]
        return one.addresses or one.reason

    assert put("x1") == ("203.0.113.1",)
    assert put("x2") == ("198.51.100.1",)
    assert put("x3") == put("x3") == ("192.0.2.1",)
    assert put("web", "prod") == ("203.0.113.9",)
    assert put("other", "else") == ("192.0.2.2",)
    assert put("thief", "else", loadBalancerIP="198.51.100.1") == "198.51.100.1 is in the pool late, which is for other Services"


def test_users_of_metallb_keep_their_annotations() -> None:
    for prefix in ("metallb.io", "metallb.universe.tf", "moorings.dev"):
        wish = f"{prefix}/load-balancer-ips" if prefix == "moorings.dev" else f"{prefix}/loadBalancerIPs"
        one = balancer_of(service("a", annotations={wish: "192.0.2.1, 2001:DB8::1", f"{prefix}/address-pool": "p"}))
        assert (one.wanted, one.pool) == (("192.0.2.1", "2001:db8::1"), "p")


def test_a_freed_address_goes_to_the_first_that_waits_and_can_have_it() -> None:
    allocator = Allocator(pools(pool("p", "192.0.2.1-192.0.2.2")))
    for name in ("a", "b", "c", "d"):
        allocator.put(balancer_of(service(name)))
    allocator.put(balancer_of(service("wish", loadBalancerIP="192.0.2.2")))
    allocator.changes()
    allocator.remove(key("a"))
    assert [(one.service.name, one.addresses) for one in allocator.changes()] == [("c", ("192.0.2.1",))]
    allocator.remove(key("b"))
    assert allocator.desired[key("wish")].addresses == ("192.0.2.2",)
    assert allocator.desired[key("d")].reason == "no free IPv4 address in p"
    allocator.put(balancer_of(service("d", ipFamilies=["IPv6"])))
    allocator.remove(key("c"))
    assert allocator.desired[key("d")].addresses == (), "it waits for another family"


steps = st.lists(
    st.tuples(
        st.sampled_from("abcdef"),
        st.sampled_from(
            [
                "",
                {},
                {"loadBalancerIP": "192.0.2.2"},
                {"type": "ClusterIP"},
                {"ipFamilies": ["IPv4", "IPv6"]},
                {"shared": 80},
                {"shared": 443},
            ]
        ),
    ),
    max_size=25,
)


@settings(max_examples=200)
@given(steps)
def test_after_any_changes_nothing_is_left_to_do_and_none_share_by_accident(changes) -> None:
    """As a controller that starts with the same Services would have it."""
    allocator = Allocator(parse_pools({"pools": ["192.0.2.1-192.0.2.3", "2001:db8::1/128"]}))
    for name, spec in changes:
        if spec == "":
            allocator.remove(key(name))
            continue
        made = dict(spec)
        port = made.pop("shared", None)
        note = {"annotations": {"metallb.io/allow-shared-ip": "k"}} if port else {}
        allocator.put(balancer_of(service(name, ports=[{"port": port or 1}], **note, **made)))
    actual = [one for one in allocator.desired.values() if one.families]
    assert plan(assign(actual, allocator.pools), actual) == []
    holders: dict = {}
    for one in actual:
        for address in one.addresses:
            holders.setdefault(address, []).append(one)
    for held in holders.values():
        assert len(held) == 1 or (all(one.sharing for one in held) and len({port for one in held for port in one.ports}) == len(held))
    assert sum(allocator.use_of(each.name).assigned["IPv4"] for each in allocator.pools) == sum("." in address for address in holders)


def lines_of(work) -> int:
    """Return how many lines of Python run while work() does."""
    count = 0

    def trace(frame, event, argument):
        nonlocal count
        count += event == "line"
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        work()
    finally:
        sys.settrace(before)
    return count


@pytest.mark.parametrize("waiting", [0, 500])
def test_one_change_costs_the_same_among_many_services(waiting) -> None:
    def cost(services: int) -> int:
        allocator = Allocator(pools(pool("p", "10.1.0.0/16"), pool("q", "10.2.0.1/32", autoAssign=False)))
        allocator.load(balancer_of(service(f"s{n}")) for n in range(services))
        for n in range(waiting * services // 1000):
            allocator.put(balancer_of(service(f"w{n}", annotations={"metallb.io/address-pool": "q"})))
        allocator.changes()

        def change() -> None:
            allocator.put(balancer_of(service("new")))
            allocator.remove(key("s3"))
            allocator.put(balancer_of(service("newer")))
            allocator.put(balancer_of(service("s5", type="ClusterIP")))
            assert len(allocator.changes()) == 3

        change()
        allocator.put(balancer_of(service("s3")))
        allocator.put(balancer_of(service("s5")))
        allocator.remove(key("new"))
        allocator.remove(key("newer"))
        allocator.changes()
        return lines_of(change)

    few, many = cost(20), cost(4000)
    assert many <= few * 1.1
