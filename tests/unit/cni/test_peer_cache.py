"""The peers that are kept as Nodes change are those that all Nodes resolve to."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from tests.support.examples import examples

from moorings_cni.transports.vxlan import Vxlan
from moorings_core.network.announcements import Announcements, FirstLiveNode, TransportState, joined, next_step, view_of
from moorings_core.network.peer_cache import PeerCache
from moorings_core.network.peers import resolve_peers
from moorings_core.ports.network import ACCEPTS, RANGES, SENDS, VTEP_MAC

OWN, ADDRESSES, CLUSTER = "b", ("192.0.2.1",), ("10.64.0.0/16", "fd00:64::/48")
HOSTS = ["192.0.2.1", "192.0.2.2", "10.64.1.9", "10.64.2.7", "10.64.3.255", "fd00:64:0:2::9", "2001:db8::7", "nonsense"]
CIDRS = [*(f"10.64.{n}.0/24" for n in range(6)), "10.64.2.0/23", "10.64.2.128/25", "10.64.2.7/32", "192.0.2.0/30", "fd00:64:0:2::/64"]


def node(name, hosts, cidrs, in_spec=True, annotations=None, ready="True", day=1):
    metadata = {"name": name, "creationTimestamp": f"2026-01-0{day}T00:00:00Z", "annotations": {RANGES: " ".join(cidrs)}}
    metadata["annotations"] |= annotations or {}
    status = {"addresses": [{"type": "InternalIP", "address": each} for each in hosts], "conditions": [{"type": "Ready", "status": ready}]}
    return {"metadata": metadata, "spec": {"podCIDRs": cidrs} if in_spec else {}, "status": status}


NAMES = st.sampled_from("abcdef")
NODES = st.builds(
    node,
    NAMES,
    st.lists(st.sampled_from(HOSTS), max_size=2),
    st.lists(st.sampled_from([*CIDRS, "0.0.0.0/0"]), max_size=2),
    st.booleans(),
    st.fixed_dictionaries({}, optional={ACCEPTS: st.just("vxlan"), VTEP_MAC: st.sampled_from(["02:00:00:00:00:01", "02:00:00:00:00:02"])}),
    st.sampled_from(["True", "False", "Unknown"]),
    st.integers(1, 3),
)
STEP = st.tuples(st.lists(NODES | NAMES.filter(OWN.__ne__), min_size=1, max_size=3), st.sampled_from([CLUSTER] * 9 + [()]))


async def view(cache, *arguments):
    await cache.update(*arguments)
    return cache.view()


def first_nodes():
    return {name: node(name, [f"192.0.2.{n + 10}"], [CIDRS[n]]) for n, name in enumerate("abcd")}


@pytest.mark.slow
@examples(200)
@given(st.lists(STEP, min_size=2, max_size=8))
@example([(["a"], CLUSTER), ([node("e", ["10.64.3.255"], ["10.64.2.128/25"], day=2)], CLUSTER), (["c"], CLUSTER), (["d"], CLUSTER)])
def test_kept_peers_are_those_of_all_nodes(steps):
    async def views():
        cache, nodes = PeerCache(OWN, ADDRESSES), first_nodes()
        for changes, cluster in steps:
            for change in changes:
                name, new = (change, None) if isinstance(change, str) else (change["metadata"]["name"], change)
                cache.notes(nodes.pop(name, None), new)
                nodes |= {name: new} if new else {}
            yield await view(cache, nodes[OWN], nodes.values(), cluster), resolve_peers(nodes[OWN], [*nodes.values()], ADDRESSES, cluster)

    async def collect():
        return [pair async for pair in views()]

    for kept, full in asyncio.run(collect()):
        assert kept == full


async def test_a_change_is_not_lost_with_a_cancelled_call():
    cache, nodes = PeerCache(OWN, ADDRESSES), first_nodes()
    await view(cache, nodes[OWN], nodes.values(), CLUSTER)
    cache.notes(nodes.pop("a"), None)
    call = asyncio.create_task(view(cache, nodes[OWN], nodes.values(), CLUSTER))
    await asyncio.sleep(0)
    call.cancel()
    await asyncio.wait([call])
    assert [peer.name for peer in (await view(cache, nodes[OWN], nodes.values(), CLUSTER)).peers] == ["c", "d"]


async def test_a_node_that_went_without_notice_is_no_peer():
    cache, nodes = PeerCache(OWN, ADDRESSES), first_nodes()
    await view(cache, nodes[OWN], nodes.values(), CLUSTER)
    del nodes["c"]
    assert [peer.name for peer in (await view(cache, nodes[OWN], nodes.values(), CLUSTER)).peers] == ["a", "d"]


TRANSPORTS = st.frozensets(st.sampled_from(["vxlan", "routed"]))
ANNOUNCED = st.fixed_dictionaries({}, optional={ACCEPTS: TRANSPORTS.map(joined), SENDS: TRANSPORTS.map(joined)})


@given(st.lists(st.tuples(NAMES, st.none() | ANNOUNCED, st.sampled_from(["True", "False", "Unknown"])), max_size=10), TRANSPORTS)
def test_the_distinct_announcements_give_the_step_that_all_nodes_give(steps, accepts):
    announcements, nodes, actual = Announcements(), {}, TransportState(set(accepts), min(accepts, default=""))
    for name, announced, ready in steps:
        new = None if announced is None else node(name, [], [], annotations=announced, ready=ready)
        announcements.note(nodes.pop(name, None), new)
        nodes |= {name: new} if new else {}
        every = [view_of(each) for each in nodes.values()]
        assert next_step("routed", announcements.views(nodes.get(OWN)), OWN, actual) == next_step("routed", every, OWN, actual)


@given(st.lists(st.tuples(NAMES, st.sampled_from([None, "True", "Unknown"])), max_size=10))
def test_the_first_live_node_is_that_of_all_nodes(steps):
    first, nodes = FirstLiveNode(OWN), {}
    for name, ready in steps:
        old, nodes[name] = nodes.get(name), ready and node(name, [], [], ready=ready)
        first.note(old, nodes[name])
        assert first.is_own() == (min((name for name, each in nodes.items() if each and view_of(each).live), default=OWN) == OWN)


@pytest.mark.parametrize(
    ("reader", "key", "compares"),
    [
        (Vxlan({}), "note", False),
        (Vxlan({}), VTEP_MAC, True),
        (Vxlan({}), SENDS, True),
        (SimpleNamespace(own_annotations=None), "note", True),
    ],
)
async def test_an_own_annotation_takes_all_peers_only_if_a_transport_may_read_it(reader, key, compares):
    cache, nodes = PeerCache(OWN, ADDRESSES), first_nodes()
    await cache.update(nodes[OWN], nodes.values(), CLUSTER)
    old, nodes[OWN] = nodes[OWN], node(OWN, ["192.0.2.11"], [CIDRS[1]], annotations={key: "02:00:00:00:00:01"})
    cache.notes(old, nodes[OWN])
    assert (await cache.update(nodes[OWN], nodes.values(), CLUSTER, [reader]) is None) == compares
