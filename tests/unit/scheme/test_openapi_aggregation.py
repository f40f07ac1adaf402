"""Parts of other servers' OpenAPI v2 documents in ours."""

import pytest

from moorings_core.base.scheme.kinds import built_in
from moorings_core.base.scheme.openapi_aggregation import GVK, REFERENCE, OpenApiPart, group_version_part, merge_parts
from moorings_core.base.scheme.openapi_v2 import OpenApiV2

META = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"


def kind(group, name, **properties):
    return {"type": "object", "properties": properties, GVK: [{"group": group, "version": "v1", "kind": name}]}


def to(name):
    return {"$ref": REFERENCE + name}


DOCUMENT = {
    "paths": {"/apis/a.example/v1/as": {"get": {"schema": to("A")}}, "/apis/a.example/v1beta1/as": {}, "/apis/b.example/v1/bs": {}},
    "definitions": {
        "A": kind("a.example", "A", metadata=to(META), more={"type": "array", "items": to("More")}),
        "B": kind("b.example", "B"),
        "More": {"type": "object", "properties": {"again": to("More")}},
        META: {"type": "object"},
    },
}


def test_a_part_has_what_its_group_version_references_without_upstream_s_own():
    part = group_version_part(DOCUMENT, "a.example", "v1")
    assert list(part.paths) == ["/apis/a.example/v1/as"]
    assert part.definitions.keys() == {"A", "More"}


@pytest.mark.parametrize("document", [None, [], {}, {"paths": 3, "definitions": []}, {"definitions": {"A": None, "B": {GVK: "x"}}}])
def test_an_invalid_document_has_an_empty_part(document):
    assert group_version_part(document, "a.example", "v1") == OpenApiPart()


def test_conflicting_definitions_are_renamed_with_their_references():
    parts = {
        ("a", "v1"): OpenApiPart({"/a": to("X")}, {"X": {"type": "string"}}),
        ("b", "v1"): OpenApiPart({"/b": to("X")}, {"X": {"type": "integer"}}),
    }
    whole = merge_parts({"Own": {"type": "object"}}, parts)
    assert whole.definitions == {"Own": {"type": "object"}, "X": {"type": "string"}, "X_v2": {"type": "integer"}}
    assert whole.paths == {"/a": to("X"), "/b": to("X_v2")}


def test_the_same_definition_of_two_servers_is_one():
    part = OpenApiPart({}, {"X": {"type": "string"}})
    assert merge_parts({}, {("a", "v1"): part, ("b", "v1"): part}).definitions == part.definitions


def test_the_document_has_what_other_servers_serve_in_both_forms():
    scheme = built_in()
    scheme.remote_schemas["a.example", "v1"] = group_version_part(DOCUMENT, "a.example", "v1")
    document = OpenApiV2(scheme)
    assert b'"/apis/a.example/v1/as"' in document.document(protobuf=False).body
    assert b"a.example" in document.document(protobuf=True).body
    assert b"a.example" not in OpenApiV2(built_in()).document(protobuf=True).body
