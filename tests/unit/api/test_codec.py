"""Decoding of bodies and encoding of lists, with upstream's messages and formats."""

from __future__ import annotations

import orjson
import pytest

from moorings_core.base.http.message import Request
from moorings_core.kubernetes.api.cache import watch_cache
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.encoding import codec
from moorings_core.kubernetes.api.requests.context import Context, WriteOptions
from moorings_core.kubernetes.api.requests.list_options import list_errors, watch_errors
from moorings_core.ports.errors import BadRequest, UnsupportedMediaType
from moorings_core.ports.objects import Resource

MAPS = Resource("", "v1", "configmaps", "ConfigMap", True)


def request(body, kind="application/json"):
    return Request("POST", "/", {"content-type": kind}, body, {})


@pytest.mark.parametrize(
    ("body", "said"),
    [
        (b"", "must be of type ConfigMap): couldn't get version/kind; json parse error: unexpected end of JSON input (<empty>)"),
        (b"{", "unexpected end of JSON input ({)"),
        (b"[1", "unexpected end of JSON input (5b31)"),
        (b'{"data": ' + b"x" * 60, '({"data": xxxxxxxxxxxxxxxxxxxxx ...)'),
    ],
)
def test_the_error_for_invalid_json_quotes_its_beginning(body, said):
    with pytest.raises(BadRequest) as refused:
        codec.decode(request(body), Context(), "ConfigMap")
    assert said in str(refused.value)


@pytest.mark.parametrize("kind", ["text/plain", "application/x-www-form-urlencoded", "text/html"])
def test_an_unsupported_media_type_is_refused_with_the_supported_ones(kind):
    with pytest.raises(UnsupportedMediaType, match=r"application/json, application/yaml, application/vnd\.kubernetes\.protobuf"):
        codec.decode(request(b"{}", kind), Context())


def test_duplicate_keys_are_reported_by_path_as_errors_or_warnings():
    body = b'{"kind":"Deployment","spec":{"a":1,"a":2,"b":[{"c":1,"c":2}]},"spec":{}}'
    found = ['duplicate field "spec.a"', 'duplicate field "spec.b[0].c"', 'duplicate field "spec"']
    for level, kept, warned in (("Strict", found, []), ("Warn", [], found), ("Ignore", [], [])):
        context = Context(options=WriteOptions(field_validation=level))
        codec.decode(request(body), context)
        assert (context.duplicates, context.warnings) == (kept, warned)


@pytest.mark.parametrize("body", [b'{"a" :1,"b":1,"b":2}', b'{"a":"x\\u003ay","b":1,"b":2}', b'{"a":"x\\u003Ay","b":"\\":","b":2}'])
def test_duplicate_keys_are_found_in_any_formatting(body):
    context = Context(options=WriteOptions(field_validation="Strict"))
    codec.decode(request(body), context)
    assert context.duplicates == ['duplicate field "b"']


def test_duplicate_yaml_keys_are_reported_by_line():
    strict = Context(options=WriteOptions(field_validation="Strict"))
    with pytest.raises(BadRequest, match='line 3: key "a" already set in map'):
        codec.decode(request(b"kind: X\na: 1\na: 2\n", "application/yaml"), strict)


@pytest.mark.parametrize(
    "obj",
    [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"a": "1"}},
        {"metadata": {"name": "c"}, "kind": "ConfigMap", "apiVersion": "v1"},
        {"metadata": {"name": "c"}, "data": {"kind": "ConfigMap"}, "kind": "Other", "apiVersion": "v9"},
    ],
)
def test_list_items_have_no_kind(obj):
    stored = watch_cache.stored(watch_cache.put_record("", obj, 0).value, 7)
    whole, item = orjson.loads(stored.body), orjson.loads(b"".join(stored.item(watch_cache.tail(MAPS))))
    assert whole == {**obj, "metadata": {"name": "c", "resourceVersion": "7"}}
    assert item == {k: v for k, v in whole.items() if k not in ("apiVersion", "kind")}


def test_list_items_stored_by_an_earlier_release_have_no_kind():
    stored = watch_cache.stored(b'{"metadata":{"name":"c"},"apiVersion":"v1","kind":"ConfigMap","data":{"a":"1"}}', 7)
    assert orjson.loads(b"".join(stored.item(watch_cache.tail(MAPS)))) == {
        "metadata": {"name": "c", "resourceVersion": "7"},
        "data": {"a": "1"},
    }


MATCH = "resourceVersionMatch"


@pytest.mark.parametrize(
    ("query", "said"),
    [
        ({}, []),
        ({MATCH: "Exact", "resourceVersion": "5"}, []),
        ({MATCH: "Exact"}, ["is forbidden unless resourceVersion is provided"]),
        ({MATCH: "Exact", "resourceVersion": "0"}, ['"exact" is forbidden for resourceVersion "0"']),
        ({MATCH: "Exact", "resourceVersion": "5", "continue": "x"}, ["is forbidden when continue is provided"]),
        ({MATCH: "Nearly", "resourceVersion": "5"}, ['Unsupported value: "Nearly"']),
        ({"sendInitialEvents": "true"}, ["sendInitialEvents is forbidden for list"]),
    ],
    ids=str,
)
def test_invalid_combinations_of_list_options_are_refused(query, said):
    found = [e.message for e in list_errors(query)]
    assert len(found) == len(said)
    assert all(text in message for text, message in zip(said, found, strict=True))


@pytest.mark.parametrize(
    ("query", "said"),
    [
        ({}, []),
        ({MATCH: "NotOlderThan", "sendInitialEvents": "true"}, []),
        ({"sendInitialEvents": "true"}, ["sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"]),
        ({MATCH: "NotOlderThan"}, ["is forbidden for watch unless sendInitialEvents is provided"]),
    ],
    ids=str,
)
def test_invalid_combinations_of_watch_options_are_refused(query, said):
    found = [e.message for e in watch_errors(query)]
    assert len(found) == len(said)
    assert all(text in message for text, message in zip(said, found, strict=True))


MAP = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "resourceVersion": "7"}, "data": {"a": "b"}}
BOOKMARK = {
    "apiVersion": "v1",
    "kind": "ConfigMap",
    "metadata": {"resourceVersion": "8", "annotations": {"k8s.io/initial-events-end": "true"}},
}


def seen(kind, obj, accept, *, first=True):
    how = codec.output_options(Request("GET", "/api/v1/configmaps?watch=1", {"accept": accept}, b"", {}))
    return orjson.loads(codec.encode_event(MAPS, kind, obj, None, how, first=first))["object"]


@pytest.mark.parametrize("version", ["v1", "v1beta1"])
def test_watch_events_and_bookmarks_have_the_requested_format(version):
    """Informers of metadata wait for a bookmark that they can read as metadata."""
    metadata = f"application/json;as=PartialObjectMetadata;g=meta.k8s.io;v={version}"
    api = f"meta.k8s.io/{version}"
    for kind, obj in (("ADDED", MAP), ("BOOKMARK", BOOKMARK)):
        only = {"kind": "PartialObjectMetadata", "apiVersion": api, "metadata": obj["metadata"]}
        assert seen(kind, obj, metadata) == only
        for first in (True, False):
            table = seen(kind, obj, f"application/json;as=Table;g=meta.k8s.io;v={version}", first=first)
            assert (table["kind"], table["apiVersion"], table["metadata"]) == (
                "Table",
                api,
                {"resourceVersion": obj["metadata"]["resourceVersion"]},
            )
            assert [row["object"] for row in table["rows"]] == [only]
            assert (table["columnDefinitions"] is not None) is first, "a watch describes its columns once"


async def test_list_items_have_a_kind_unless_the_client_prefers_protobuf():
    items = [Stored(MAP, 7, b"")]
    forms = [f"application/{form};as=PartialObjectMetadataList;g=meta.k8s.io;v=v1" for form in ("vnd.kubernetes.protobuf", "json")]
    for accept, keys in ((",".join(forms), {"metadata"}), (forms[1], {"metadata", "kind", "apiVersion"})):
        how = codec.output_options(Request("GET", "/api/v1/configmaps", {"accept": accept}, b"", {}))
        assert orjson.loads(await codec.encode_list(MAPS, items, {}, how))["items"][0].keys() == keys
