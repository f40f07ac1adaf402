"""What a reader of flows may see, its filters, and the merged stream of several nodes."""

import asyncio
import json
from contextlib import aclosing

import pytest

from moorings_cni.flows.flow_log import MAX_WAITING_RECORDS, Reader
from moorings_core.base import patience
from moorings_core.base.http.message import Request
from moorings_core.client.flows import relay
from moorings_core.client.flows.reader import encode
from moorings_core.client.flows.selection import Selection
from moorings_core.ports.errors import BadRequest, MethodNotAllowed, TooManyRequests


def flow(direction="Ingress", verdict="dropped"):
    return {
        "kind": "Flow",
        "time": "2026-01-01T00:00:00.000Z",
        "node": "one",
        "direction": direction,
        "verdict": verdict,
        "protocol": "TCP",
        "source": {"address": "10.0.0.1", "port": 40000, "namespace": "shop", "pod": "front"},
        "destination": {"address": "10.0.1.1", "port": 5432, "namespace": "data", "pod": "postgres", "services": ["data/primary"]},
        "policies": ["data/guard" if direction == "Ingress" else "shop/leash"],
        "reason": "isolated by data/guard" if direction == "Ingress" else "isolated by shop/leash",
    }


@pytest.mark.parametrize(
    ("direction", "verdict", "readers"),
    [
        ("Ingress", "dropped", {"data", "shop"}),
        ("Ingress", "allowed", {"data"}),
        ("Ingress", "audit", {"data"}),
        ("Egress", "dropped", {"shop"}),
        ("Egress", "allowed", {"shop"}),
    ],
)
def test_a_namespace_sees_its_own_flows_without_the_names_of_others(direction, verdict, readers):
    secrets = {"shop": ("postgres", "primary", "guard"), "data": ("front", "leash"), "third": ()}
    views = {scope: Selection(scope).apply(flow(direction, verdict)) for scope in secrets}
    assert {scope for scope, view in views.items() if view} == readers
    assert not [secret for scope in readers for secret in secrets[scope] if secret in json.dumps(views[scope])]


@pytest.mark.parametrize("query", [{"pod": "postgres"}, {"service": "data/primary"}, {"policy": "guard"}])
def test_filters_do_not_reveal_hidden_names(query):
    assert Selection.parse("", query).apply(flow())
    assert not Selection.parse("shop", query).apply(flow())


@pytest.mark.parametrize("direction", ["Egress", "Ingress"])
def test_sending_to_an_address_does_not_reveal_its_namespace(direction):
    assert Selection("shop").apply(flow(direction))["destination"] == {"address": "10.0.1.1", "port": 5432}
    assert not Selection("shop", namespace="data").apply(flow(direction))
    assert Selection("data").apply(flow())["source"] == {"address": "10.0.0.1", "port": 40000, "namespace": "shop"}


def test_a_query_cannot_widen_the_scope():
    for query in ({"scope": "data"}, {"scope": ""}, {"namespace": "data"}):
        assert not Selection.parse("third", query).apply(flow())


def test_counts_of_left_out_flows_stay_in_their_namespace():
    gap = {"kind": "LeftOut", "count": 3, "namespace": "data", "pod": "postgres", "verdict": "allowed"}
    assert Selection("data", verdict="audit").apply(gap)
    assert not Selection("data", verdict="dropped").apply(gap)
    assert not Selection("shop", namespace="data").apply(gap)


@pytest.mark.parametrize(
    ("name", "matching", "other"),
    [
        ("namespace", "shop", "sho"),
        ("pod", "shop/front", "data/front"),
        ("verdict", "audit,dropped", "allowed"),
        ("port", "5432", "40000"),
        ("protocol", "tcp", "UDP"),
        ("address", "10.0.1.0/24", "fd00::/8"),
    ],
)
def test_filters(name, matching, other):
    assert Selection.parse("", {name: matching}).apply(flow())
    assert not Selection.parse("", {name: other}).apply(flow())


@pytest.mark.parametrize(
    ("name", "value"), [("namespace", "a/b"), ("port", "0"), ("port", "http"), ("verdict", "drop"), ("address", "db"), ("pod", "x" * 513)]
)
def test_an_invalid_filter_is_named(name, value):
    with pytest.raises(BadRequest, match=f"^{name}: expected"):
        Selection.parse("", {name: value})


async def test_a_slow_reader_is_told_what_it_missed():
    reader = Reader(Selection())
    for _ in range(MAX_WAITING_RECORDS + 7):
        reader.offer(flow())
    *records, gap = map(json.loads, (await reader.take("one")).splitlines())
    assert (len(records), gap["count"], gap["cause"]) == (MAX_WAITING_RECORDS, 7, "slow reader")


def watch(query="watch=true"):
    return Request("GET", f"/flows?{query}", {}, b"", {})


async def test_a_failing_node_is_named_and_retried_while_the_others_report(monkeypatch):
    monkeypatch.setattr(relay, "RETRY", relay.Backoff(0.01, 0.01))
    is_up = {"one": True, "two": False}

    async def open_node(node, selection):
        if not is_up[node]:
            raise ConnectionRefusedError("refused")
        data = encode({"kind": "NodeStatus", "node": node, "problem": ""}) + encode(flow() | {"node": node})
        for start in range(0, len(data), 50):
            yield data[start : start + 50]
        await asyncio.Event().wait()

    records = []
    async with patience.timeout(30), aclosing(relay.FlowRelay(is_up.keys, open_node).answer("", watch()).stream) as stream:
        while flow() | {"node": "two"} not in records:
            records += map(json.loads, (await anext(stream)).splitlines())
            is_up["two"] = {"kind": "Ready", "nodes": 1} in records
    assert flow() in records
    assert [record["problem"] for record in records if record["kind"] == "NodeStatus" and record["node"] == "two"] == ["refused", ""]


async def test_streams_are_limited_for_each_namespace():
    flows = relay.FlowRelay(list, None)
    streams = [flows.answer("shop", watch()).stream for _ in range(relay.MAX_STREAMS)]
    for stream in streams:
        await anext(stream)
    with pytest.raises(TooManyRequests):
        flows.answer("shop", watch())
    assert flows.answer("data", watch()).status == 200
    for stream in streams:
        await stream.aclose()
    assert flows.answer("shop", watch()).status == 200
    with pytest.raises(MethodNotAllowed):
        flows.answer("shop", watch(""))
