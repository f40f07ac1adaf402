"""read -> plan -> apply: the plan against a model of the kernel."""

from ipaddress import ip_address, ip_interface

from hypothesis import given
from hypothesis import strategies as st

from moorings_cni import nat_rules, routes
from moorings_cni.routes import State
from moorings_cni.transports import routed, vxlan
from moorings_cni.uplink import Uplink
from moorings_core.kernel.rtnetlink import Link, monitor, wire
from moorings_core.ports.network import VTEP_MAC, Peer, PeerChange

peers = st.lists(
    st.builds(
        lambda i, j, mac: Peer(f"n{i}", (f"10.0.0.{j}",), (f"10.64.{i}.0/24", f"fd00:{i}::/64"), {VTEP_MAC: mac} if mac else {}),
        st.integers(1, 6), st.integers(1, 6), st.sampled_from(["", "02:00:00:00:00:07"]),
    ),
    max_size=6, unique_by=lambda peer: peer.name,
)  # fmt: skip


KEYS = {
    "route": lambda r: (r.destination, r.metric, r.table),
    "neighbour": lambda n: (n.link, n.address),
    "forwarding": lambda f: (f.link, f.mac),
    "rule": lambda r: r,
}


def parts(state: State):
    return {"route": state.routes, "neighbour": state.neighbours, "forwarding": state.forwarding, "rule": state.rules}


def named(kind: str, item) -> str:
    """How a request's label names an item."""
    return str({"route": item, "neighbour": getattr(item, "address", 0), "forwarding": getattr(item, "mac", 0), "rule": item}[kind])


def apply(state: State, requests, desired: State) -> State:
    """What the kernel makes of the requests, found by their labels."""
    tables = {kind: {KEYS[kind](item): item for item in items} for kind, items in parts(state).items()}
    for request in requests:
        verb, kind, name = request.label.split(" ", 2)
        for item in parts(desired if verb == "put" else state)[kind]:
            if named(kind, item) == name and verb == "put":
                tables[kind][KEYS[kind](item)] = item
            elif named(kind, item) == name:
                tables[kind].pop(KEYS[kind](item), None)
    return State(*(tuple(tables[kind].values()) for kind in KEYS))


def same(one: State, other: State) -> bool:
    def bag(state: State):
        return {routes.identity(r) for r in state.routes}, set(state.neighbours), {(f.link, f.mac) for f in state.forwarding}

    return bag(one) == bag(other)


@given(peers, peers)
def test_vxlan_plan_leads_there_and_then_does_nothing(before, after):
    actual = vxlan.desired_state(7, ("10.0.0.9",), before)
    desired = vxlan.desired_state(7, ("10.0.0.9",), after)
    assert routes.plan(desired, desired) == []
    assert same(apply(actual, routes.plan(desired, actual), desired), desired)


@given(peers, peers)
def test_taking_routes_over_leaves_no_gap(before, after):
    under = Uplink(Link(2, "eth0"), (ip_interface("10.0.0.9/24"), ip_interface("fd77::9/64")), ("10.0.0.9",))
    mine, problems = routed.desired_state(under, after)
    assert all("no address of the family" in words for words in problems) and len(problems) == len(after)
    theirs = vxlan.desired_state(7, ("10.0.0.9",), before)
    requests = routes.plan(State(mine.routes), State(theirs.routes))
    kept = {r.destination for r in mine.routes} & {r.destination for r in theirs.routes}
    assert not [r for r in requests if r.label.startswith("delete") and any(str(d) in r.label for d in kept)]


def test_a_peer_that_is_not_on_the_link_is_named():
    under = Uplink(Link(2, "eth0"), (ip_interface("10.0.0.9/24"),), ("10.0.0.9",))
    state, problems = routed.desired_state(under, [Peer("far", ("10.1.0.1",), ("10.64.1.0/24",))])
    assert state == State() and "node far (10.1.0.1) is not on the link of eth0 (10.0.0.0/24)" in problems[0]


def test_the_tunnel_end_is_known_without_asking():
    a, b = (vxlan.vtep_mac(Peer(name, (), ())) for name in "ab")
    assert a != b and int(a[:2], 16) & 3 == 2, "locally administered, unicast"
    assert vxlan.vtep_mac(Peer("a", (), (), {"moorings.dev/vtep-mac": "02:aa:00:00:00:01"})) == "02:aa:00:00:00:01"
    six = vxlan.desired_state(7, ("fd77::1",), [Peer("b", ("10.0.0.2", "fd77::2"), ("fd00:2::/64",))])
    assert six.forwarding[0].destination == ip_address("fd77::2")


def test_zones_in_the_rules():
    zones = nat_rules.zones_of(["10.64.1.0/24"], ["10.64.0.0/16"], ["10.0.0.1", "fd77::1"])
    now = nat_rules.contents(zones)
    assert now["inside4"] == {"10.0.0.1/32", "10.64.0.0/16"}, "a range within another would overlap it"
    assert now["inside6"] == {"fd77::1/128"} and now["own4"] == {"10.64.1.0/24"} and not now["own6"]
    more = nat_rules.contents(nat_rules.zones_of(["10.64.1.0/24"], ["10.64.0.0/16"], ["10.0.0.2", "fd77::1"]))
    assert nat_rules.changes(now, now) == "", "what stays is not touched"
    assert nat_rules.changes(now, more).splitlines() == [
        "delete element inet moorings_net inside4 { 10.0.0.1/32 }",
        "add element inet moorings_net inside4 { 10.0.0.2/32 }",
    ]


def is_change(kind, body):
    return monitor.is_change(next(wire.messages(wire.message(kind, 0, 1, body))))


def test_learned_neighbours_are_not_reported_as_changes():
    def told(kind, state):
        return is_change(kind, wire.NEIGH.pack(2, 3, state, 0, 1))

    stale, reachable, permanent = 0x04, 0x02, 0x80
    assert not told(wire.NEWNEIGH, stale)
    assert not told(wire.NEWNEIGH, reachable)
    assert told(wire.NEWNEIGH, permanent)
    assert told(wire.DELNEIGH, stale), "one that somebody made is not told from others when it goes"


def test_only_removals_on_pod_links_are_reported_as_changes():
    pod, other, up, new = monitor.POD_LINKS + 7, 7, 1, monitor.ALL_FLAGS
    for kind, body in (
        (wire.NEWLINK, lambda link: wire.IFINFO.pack(0, 0, link, 0, new)),
        (wire.NEWLINK, lambda link: wire.IFINFO.pack(0, 0, link, up, up)),
        (wire.NEWADDR, lambda link: wire.IFADDR.pack(2, 32, 0, 0, link)),
        (wire.NEWROUTE, lambda link: wire.ROUTE.pack(2, 32, 0, 0, 254, 78, 0, 1, 0) + wire.u32(4, link)),
        (wire.NEWNEIGH, lambda link: wire.NEIGH.pack(2, link, 0x80, 0, 1)),
    ):
        assert is_change(kind, body(other)) and not is_change(kind, body(pod))
    assert is_change(wire.NEWLINK, wire.IFINFO.pack(0, 0, pod, 0, up)), "somebody has shut it"
    assert is_change(wire.DELLINK, wire.IFINFO.pack(0, 0, pod, 0, new))
    assert is_change(wire.DELROUTE, wire.ROUTE.pack(2, 32, 0, 0, 254, 78, 0, 1, 0) + wire.u32(4, pod))
    assert is_change(wire.NEWROUTE, wire.ROUTE.pack(2, 32, 0, 0, 254, 78, 0, 7, 0)), "a route into nowhere has no link"
    for kind in (wire.NEWROUTE, wire.DELROUTE):
        assert not is_change(kind, wire.ROUTE.pack(2, 24, 0, 0, 254, 12, 0, 1, 0) + wire.u32(4, other)), "bird's"


def test_notifications_of_pods_and_of_peers_are_told_apart():
    def concerns(kind, body):
        message = next(wire.messages(wire.message(kind, 0, 1, body)))
        return monitor.is_of_pod(message), monitor.is_of_peer(routes.PROTOCOL, message)

    pod, other = monitor.POD_LINKS + 7, 7
    for kind, body, of_peer in (
        (wire.DELLINK, lambda link: wire.IFINFO.pack(0, 0, link, 0, 0), False),
        (wire.DELADDR, lambda link: wire.IFADDR.pack(2, 32, 0, 0, link), False),
        (wire.DELROUTE, lambda link: wire.ROUTE.pack(2, 32, 0, 0, 254, 78, 0, 1, 0) + wire.u32(4, link), False),
        (wire.DELNEIGH, lambda link: wire.NEIGH.pack(2, link, 0x80, 0, 1), True),
    ):
        assert (concerns(kind, body(pod)), concerns(kind, body(other))) == ((True, False), (False, of_peer))
    assert concerns(wire.NEWROUTE, wire.ROUTE.pack(2, 24, 0, 0, 254, 77, 0, 1, 0) + wire.u32(4, other)) == (False, True)


def test_a_peer_loses_the_mac_of_a_new_node_without_taking_the_route_to_a_shared_address(monkeypatch):
    own, first, new = (Peer(name, (f"fd77::{n}",), (f"fd00:{n}::/64",)) for n, name in enumerate(("own", "first", "new"), 1))
    asker = Peer("asker", first.addresses, ("fd00:9::/64",), {VTEP_MAC: vxlan.vtep_mac(new)})
    states = [vxlan.desired_state(7, own.addresses, vxlan.with_own_macs([first, asker, *more])) for more in ([], [new])]
    carried, requests = vxlan._Carried(7, own.addresses, own, [first, asker]), []
    monkeypatch.setattr(routes, "change", lambda before, after: requests.append(set(routes.plan(after, before))))
    assert carried.change(PeerChange([], [new])) and carried.change(PeerChange([new], []))
    assert requests == [set(routes.plan(*reversed(states))), set(routes.plan(*states))]
    assert not vxlan._Carried(7, asker.addresses, asker, []).change(PeerChange([], [new])), "the own MAC takes a new device"
