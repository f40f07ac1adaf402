"""Limits of stored objects: size, number of values and depth; large ones are handled in threads."""

from __future__ import annotations

import threading

import orjson
import pytest

from moorings_core.base.http.message import Request
from moorings_core.base.limits import LARGE_BYTES, MAX_OBJECT_BYTES, MAX_OBJECT_VALUES
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.encoding import body_validation, codec
from moorings_core.kubernetes.api.formats import json_body
from moorings_core.kubernetes.api.formats.json_body import count_values
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import SYSTEM, Context
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.errors import BadRequest, RequestEntityTooLarge


def thing(**fields):
    return {"apiVersion": "v1", "kind": "Thing", "metadata": {"name": "t", "managedFields": [{"manager": "m" * 1000}]}, **fields}


def test_an_object_that_is_too_large_loses_its_managed_fields_first():
    most = MAX_OBJECT_BYTES - 500
    assert "managedFields" in body_validation.record("", thing(a="x" * (most - 2000)), Context()).content["metadata"]
    assert "managedFields" not in body_validation.record("", thing(a="x" * most), Context()).content["metadata"]
    with pytest.raises(RequestEntityTooLarge, match="limit is 3145728"):
        body_validation.record("", thing(a="x" * MAX_OBJECT_BYTES), Context())


def test_lists_grown_too_long_by_defaults_are_refused_before_encoding():
    with pytest.raises(RequestEntityTooLarge, match="at least 31"):
        body_validation.record("", thing(a={"b": [{"c": "x" * 100}] * 1_000_000}), Context(size=LARGE_BYTES + 1))


def test_the_number_of_values_is_limited_unless_the_old_object_had_as_many():
    large = Context(size=LARGE_BYTES + 1)
    older, newer = thing(a=[0] * (MAX_OBJECT_VALUES + 10)), thing(a=[1] * (MAX_OBJECT_VALUES + 10))
    with pytest.raises(RequestEntityTooLarge, match="limit is 60000 fields and list items"):
        body_validation.record("", older, large)
    stored = Stored(older, 1, b"")
    assert body_validation.record("", newer, large, stored).content == newer
    with pytest.raises(RequestEntityTooLarge):
        body_validation.record("", thing(a=[1] * (MAX_OBJECT_VALUES + 11)), large, stored)


@pytest.mark.parametrize("managed", [False, True])
def test_the_values_of_a_created_object_are_counted_once_at_most(monkeypatch, managed):
    """Its managed fields, which are not counted, make the text look as if it had too many."""
    counted = []
    for module in (json_body, body_validation):
        monkeypatch.setattr(module, "count_values", lambda obj, most: counted.append(obj) or count_values(obj, most))
    body = orjson.dumps(thing(a={f"k{number}": "" for number in range(MAX_OBJECT_VALUES - 100)}) | {"metadata": {"name": "t"}})
    context = Context(size=len(body))
    obj = codec.decode(Request("POST", "/", {}, body, {}), context)
    if managed:
        obj["metadata"]["managedFields"] = [{"fieldsV1": {"f:a": {f"f:{name}": {} for name in obj["a"]}}}]
    body_validation.record("", obj, context)
    assert len(counted) == int(managed)


def test_an_object_that_is_nested_too_deeply_is_refused():
    deep = {}
    for _ in range(300):
        deep = {"a": deep}
    with pytest.raises(BadRequest, match="nested too deeply"):
        body_validation.record("", thing(a=deep), Context())


async def test_large_objects_of_in_process_components_are_handled_in_threads(api, monkeypatch):
    client, places, plan = LocalClient(api.core, SYSTEM), [], api.core.writer.planner.prepare_body
    monkeypatch.setattr(api.core.writer.planner, "prepare_body", lambda *a, **o: (places.append(threading.get_ident()), plan(*a, **o)))
    small, large = ({"metadata": {"name": name, "namespace": "kube-system"}, "data": {"a": name * 20_000}} for name in ("", "b"))
    small["metadata"]["name"] = "a"
    writes = [Create(CONFIG_MAPS, small), Create(CONFIG_MAPS, large)]
    assert [answer["metadata"]["name"] for answer in await client.commit(writes)] == ["a", "b"]
    assert [place == threading.get_ident() for place in places] == [True, False]
    patch = {"metadata": {"labels": {"a": "b"}}}
    (patched,) = await client.commit([Patch(CONFIG_MAPS, "kube-system", "b", patch)])
    assert patched["metadata"]["labels"] == {"a": "b"}
    assert places[-1] != threading.get_ident()
