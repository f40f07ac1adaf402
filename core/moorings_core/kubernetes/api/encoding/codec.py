"""Decoding and encoding of bodies: JSON, YAML and protobuf requests; JSON responses as objects, lists, tables or metadata only.

Source: upstream's content negotiation; kubectl 1.37 sends protobuf for typed writes and accepts JSON for every answer.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal, TypeVar

import orjson

from moorings_core.base.http.message import Request
from moorings_core.base.limits import LARGE_BYTES, MAX_BODY_DEPTH, MAX_JSON_VALUES, MAX_OBJECT_VALUES
from moorings_core.base.scheme import protobuf_decoding
from moorings_core.base.scheme.custom_resources import served_kinds
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.cache.collection import Pieces, Stored
from moorings_core.kubernetes.api.cache.watch_cache import right_sized, tail
from moorings_core.kubernetes.api.formats import json_body, json_errors, yaml_body
from moorings_core.kubernetes.api.formats.json_encoding import dumps
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.apis import tables
from moorings_core.ports.client import PatchType
from moorings_core.ports.errors import BadRequest, NotAcceptable, RequestEntityTooLarge, UnsupportedMediaType
from moorings_core.ports.objects import Object, Resource, resource_version_of

Value = TypeVar("Value")
Form = Literal["object", "table", "metadata"]
PATCH_TYPES: dict[str, PatchType] = {
    "application/json-patch+json": "json",
    "application/merge-patch+json": "merge",
    "application/strategic-merge-patch+json": "strategic",
    "application/apply-patch+yaml": "apply",
    "application/apply-patch+cbor": "apply",
}
CHUNK = 50
"""How many objects are encoded before other requests may run"""
JSON = "application/json"
PROTOBUF = "application/vnd.kubernetes.protobuf"
PLAIN_ACCEPT = frozenset(("", "*/*", JSON, f"{JSON}, */*", f"{JSON},*/*", f"{PROTOBUF},{JSON}", f"{PROTOBUF}, {JSON}"))
"""The usual Accept headers, client-go's among them, for which the stored JSON is the response"""
CUSTOM_PATCHES = ("application/json-patch+json", "application/merge-patch+json", "application/apply-patch+yaml")
UNKNOWN_FORMAT = "the body of the request was in an unknown format - accepted media types include"
ANSWERS = f"{JSON}, application/yaml, {PROTOBUF}, {JSON};stream=watch, {PROTOBUF};stream=watch"
BODIES = f"{JSON}, application/yaml, application/vnd.kubernetes.protobuf"
INVALID_PATCH = "invalid JSON patch"
UNRECOGNIZED = "the object provided is unrecognized (must be of type"
MAX_PATCH_DOUBLINGS = 20
MAX_SUMMARY_BYTES = 30
"""How many bytes of a body an error message repeats"""


INCLUDED = ("None", "Metadata", "Object")
META_VERSIONS = ("v1", "v1beta1")
"""Versions of meta.k8s.io in which tables and metadata are served. Source: apiserver pkg/endpoints/handlers/rest.go"""


@dataclass(frozen=True, slots=True)
class OutputOptions:
    """The output format that a client accepts (object, Table or PartialObjectMetadata), and the version of meta.k8s.io.

    bare: items of a list do not say their kind. Clients that would rather read protobuf, whose items don't, compare them with others.
    """

    form: Form = "object"
    include: tables.Include = "Metadata"
    version: str = "v1"
    bare: bool = False


DEFAULT_OUTPUT = OutputOptions()


def media_type(request: Request) -> str:
    """Return the body's media type without parameters; JSON where there is none."""
    return request.headers.get("content-type", JSON).partition(";")[0].strip().lower() or JSON


def weight(request: Request) -> int:
    """Return how much work a body is, in bytes of JSON: YAML takes ten times as long, each copy of a JSON patch can double the object."""
    size = len(request.body)
    if size and media_type(request) == "application/json-patch+json":
        return size << min(request.body.count(b"from") + request.body.count(b"\\u"), MAX_PATCH_DOUBLINGS)
    return size * 10 if size and "yaml" in request.headers.get("content-type", "") and request.body[:1] != b"{" else size


def decode(request: Request, context: Context, wanted: str = "") -> Object:
    """Return the object in a body; wanted is the kind that it should be, "" for options.

    Raises BadRequest, UnsupportedMediaType, RequestEntityTooLarge.
    """
    kind = media_type(request)
    if kind == "application/vnd.kubernetes.protobuf":
        try:
            return _bounded(protobuf_decoding.decode(request.body), may_be_more=len(request.body) > MAX_OBJECT_VALUES)
        except protobuf_decoding.ProtobufError as error:
            raise BadRequest(str(error)) from error
    if kind == "application/yaml":
        try:
            return _object(_yaml(request.body, context))
        except yaml_body.YamlError as error:
            text = f"yaml: {error}"
            raise BadRequest(f"{UNRECOGNIZED} {wanted}): {text} ({_summary(request.body)})" if wanted else text) from error
    if kind != JSON:
        raise UnsupportedMediaType(f"the body of the request was in an unknown format - accepted media types include: {BODIES}")
    try:
        return _object(_json(request.body, context))
    except orjson.JSONDecodeError as error:
        text = f"couldn't get version/kind; json parse error: {json_errors.syntax_error(request.body)}"
        if wanted:
            text = f"{UNRECOGNIZED} {wanted}): {text} ({_summary(request.body)})"
        raise BadRequest(text) from error


def decode_patch(request: Request, context: Context) -> tuple[Any, PatchType]:
    """Return a patch and its language. Raises BadRequest, UnsupportedMediaType, RequestEntityTooLarge."""
    kind = PATCH_TYPES.get(media_type(request))
    if kind is None:
        raise UnsupportedMediaType("415: Unsupported Media Type", details={})
    try:
        return (_configuration(request.body, context) if kind == "apply" else _json(request.body, context)), kind
    except orjson.JSONDecodeError as error:
        raise BadRequest(INVALID_PATCH) from error
    except yaml_body.YamlError as error:
        doing = "decoding patch: error converting YAML to JSON" if request.body.lstrip()[:1] == b"{" else "encoding patch"
        raise BadRequest(f"error {doing}: yaml: {error}") from error


def _configuration(body: bytes, context: Context) -> Any:
    """Return a configuration to apply: YAML by its media type, and JSON as nearly everybody sends it."""
    try:
        return _json(body, context) if body.lstrip()[:1] == b"{" else _yaml(body, context)
    except orjson.JSONDecodeError:
        return _yaml(body, context)


def output_options(request: Request, *, whole: bool = False) -> OutputOptions:
    """Return the output format by the Accept header; whole: only the object itself is available. Raises NotAcceptable."""
    given = request.headers.get("accept", "")
    if given in PLAIN_ACCEPT:
        return DEFAULT_OUTPUT
    for part in given.split(","):
        kind, *rest = (p.strip() for p in part.split(";"))
        parameters = dict(p.partition("=")[::2] for p in rest)
        if kind not in (JSON, "application/*", "*/*"):
            continue
        wanted, version = parameters.get("as"), parameters.get("v", "v1")
        if whole and wanted is not None:
            continue
        if wanted == "Table" and version in META_VERSIONS:
            include: Any = request.query.get("includeObject") or "Metadata"
            if include not in INCLUDED:
                text = f"includeObject: Invalid value: \"{include}\": must be 'Metadata', 'Object', 'None', or empty"
                raise BadRequest(f"Unable to convert to Table as requested: {text}")
            return OutputOptions("table", include, version)
        if wanted in ("PartialObjectMetadata", "PartialObjectMetadataList") and version in META_VERSIONS:
            return OutputOptions("metadata", version=version, bare=given.startswith(PROTOBUF))
        if wanted is None:
            return DEFAULT_OUTPUT
    if "protobuf" in given and JSON not in given:
        return DEFAULT_OUTPUT  # clients that ask for protobuf read JSON as well, by the answer's own type
    if not whole and JSON in given:
        raise NotAcceptable(f"only the following media types are accepted: {BODIES}")
    raise NotAcceptable(f"406: Not Acceptable\n\nAvailable representations: {ANSWERS}", details={})


def encode_object(resource: Resource, obj: Object, how: OutputOptions) -> bytes:
    """Return one object as a response body."""
    if how.form == "table":
        version = {"resourceVersion": obj.get("metadata", {}).get("resourceVersion", "")}
        return orjson.dumps(tables.table(resource, [obj], metadata=version, include=how.include, version=how.version))
    return orjson.dumps(tables.metadata_only(obj, how.version) if how.form == "metadata" else obj)


async def encode_list(resource: Resource, items: Sequence[Stored], metadata: Object, how: OutputOptions) -> bytes:
    """Return a list as a response body; it joins the encoded objects of the cache and encodes none again."""
    time_slice = TimeSlice()
    pieces: list[bytes | memoryview] = []
    for start in range(0, len(items), CHUNK):
        for item in _items(resource, items[start : start + CHUNK], how):
            pieces += (b",", *item)
        await time_slice.maybe_yield()
    return b"".join((_beginning(resource, metadata, how), *pieces[1:], b"]}"))


def _beginning(resource: Resource, metadata: Object, how: OutputOptions) -> bytes:
    """Return a list up to its first item."""
    if how.form == "table":
        return orjson.dumps(tables.table(resource, [], metadata=metadata, version=how.version)).removesuffix(b"]}")
    if how.form == "metadata":
        kind, version = "PartialObjectMetadataList", f"meta.k8s.io/{how.version}"
    else:
        kind, version = f"{resource.kind}List", resource.api_version
    return orjson.dumps({"kind": kind, "apiVersion": version, "metadata": metadata})[:-1] + b',"items":['


def _items(resource: Resource, items: Sequence[Stored], how: OutputOptions) -> Iterable[Pieces]:
    """Return the items as they stand in a list; a table's come as one."""
    if how.form == "table":
        rows = tables.rows(resource, [s.object for s in items], include=how.include, version=how.version)
        return [(orjson.dumps(rows)[1:-1],)]
    if how.form == "metadata":
        alone = [tables.metadata_only(s.object, how.version) for s in items]
        return [(right_sized(orjson.dumps({"metadata": obj["metadata"]} if how.bare else obj)),) for obj in alone]
    if served_kinds.of(resource) is not None:
        return [(s.body,) for s in items]  # each has its kind, as upstream has it for custom resources
    end = tail(resource)
    return [s.item(end) for s in items]


def encode_event(resource: Resource, kind: str, obj: Object, body: bytes | None, how: OutputOptions, *, first: bool = True) -> bytes:
    """Return a watch event as one line; of a watch's tables only the first describes its columns."""
    if how.form == "object":
        inner = body if body is not None else orjson.dumps(obj)
    elif how.form == "metadata":
        inner = orjson.dumps(_bookmark(obj, how.version) if kind == "BOOKMARK" else tables.metadata_only(obj, how.version))
    else:
        inner = orjson.dumps(_table_event(resource, kind, obj, how, first=first))
    return b'{"type":"%b","object":%b}\n' % (kind.encode(), inner)


def _table_event(resource: Resource, kind: str, obj: Object, how: OutputOptions, *, first: bool) -> Object:
    """Return the table of one event. Source: apiserver pkg/endpoints/handlers/response.go, watchEmbeddedEncoder."""
    version, shown = {"resourceVersion": resource_version_of(obj)}, [] if kind == "BOOKMARK" else [obj]
    table = tables.table(resource, shown, metadata=version, include=how.include, version=how.version)
    if kind == "BOOKMARK":  # an object without content, of which clients read the annotations
        cells = [0 if column.type in ("integer", "number") else "" for column in tables.columns_of(resource)]
        carried = {"None": None, "Metadata": _bookmark(obj, how.version), "Object": obj}[how.include]
        table["rows"] = [{"cells": cells, "object": carried}]
    return table if first else table | {"columnDefinitions": None}


def _bookmark(obj: Object, version: str) -> Object:
    return {"kind": "PartialObjectMetadata", "apiVersion": f"meta.k8s.io/{version}", "metadata": obj["metadata"]}


def _object(value: Any) -> Object:
    if not isinstance(value, dict):
        raise BadRequest("the body is not an object")
    if value.get("metadata") is None:
        value["metadata"] = {}
    if not isinstance(value["metadata"], dict):
        raise BadRequest("json: cannot unmarshal metadata: it is not an object")
    return value


def too_many_values() -> RequestEntityTooLarge:
    """Return the error for an object whose many values would block other requests."""
    return RequestEntityTooLarge(f"Request entity too large: limit is {MAX_OBJECT_VALUES} fields and list items")


def _bounded(value: Value, *, may_be_more: bool) -> Value:
    """Return a decoded body, unless it has too many values. may_be_more: they have to be counted. Raises RequestEntityTooLarge."""
    if may_be_more and json_body.count_values(value, MAX_OBJECT_VALUES) > MAX_OBJECT_VALUES:
        raise too_many_values()
    return value


def _json(body: bytes, context: Context) -> Any:
    if json_body.has_more_values(body, MAX_JSON_VALUES):
        raise too_many_values()
    value = _bounded(json_body.loads(body), may_be_more=json_body.may_have_more_values(body, MAX_OBJECT_VALUES))
    if _shortened(body, value, context):
        return value
    if context.options.field_validation != "Ignore" and _may_have_doubles(body, value):
        _duplicates(body, context)
    return value


def _may_have_doubles(body: bytes, value: Any) -> bool:
    """Whether a JSON text may have duplicate keys: then what was read of it has fewer colons, unless some are written in code."""
    return body.count(b":") != dumps(value).count(b":") or b"\\u003a" in body or b"\\u003A" in body


def _summary(body: bytes) -> str:
    """Return the beginning of a body, as text where it looks like an object."""
    if not body:
        return "<empty>"
    more = " ..." if len(body) > MAX_SUMMARY_BYTES else ""
    begin = body[:MAX_SUMMARY_BYTES]
    return (begin.decode(errors="replace") if body.startswith(b"{") else begin.hex()) + more


def _duplicates(body: bytes, context: Context) -> None:
    """Report duplicate keys of an object: the decoder above silently keeps the last."""
    decoder = json_body.GradualDecoder if len(body) > LARGE_BYTES else None
    texts = [f'duplicate field "{path}"' for path in _doubles(json.loads(body, object_pairs_hook=_Pairs, cls=decoder), "")]
    if context.options.field_validation == "Strict":
        context.duplicates.extend(dict.fromkeys(texts))
    else:
        context.warnings.extend(dict.fromkeys(texts))


class _Pairs(list[tuple[str, Any]]):
    """An object as its keys stand in the text."""


def _doubles(value: Any, path: str) -> Iterator[str]:
    """Yield the paths of duplicate keys."""
    if isinstance(value, _Pairs):
        seen: set[str] = set()
        for name, child in value:
            where = f"{path}.{name}" if path else name
            if name in seen:
                yield where
            seen.add(name)
            yield from _doubles(child, where)
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _doubles(item, f"{path}[{index}]")


def _shortened(body: bytes, value: Any, context: Context) -> bool:
    """Leave out what is nested too deeply to be kept, and note it; return whether there is any. Most bodies have too few brackets."""
    if isinstance(value, dict | list) and body.count(b"{") + body.count(b"[") > MAX_BODY_DEPTH:
        context.shortened = json_body.truncate_nesting(value) or context.shortened
    return context.shortened


def _yaml(body: bytes, context: Context) -> Any:
    text, duplicates = yaml_body.parse(body)
    if duplicates and context.options.field_validation == "Strict":
        listed = "\n  ".join(duplicates)
        raise BadRequest(f"error decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:\n  {listed}")
    if context.options.field_validation == "Warn":
        context.warnings.extend(duplicates)
    return _bounded(json_body.loads(text), may_be_more=json_body.may_have_more_values(text, MAX_OBJECT_VALUES))
