"""The OpenAPI v2 document: definitions only, with those of aggregated servers, in JSON and in the protobuf form that kubectl requests.

kubectl 1.37 checks objects in a `kind: List` (what `kubectl get -o yaml` writes) against it, and nothing else any more.
Source: OpenAPI 2.0; field numbers of gnostic-models openapiv2/OpenAPIv2.proto.
"""

from __future__ import annotations

import functools
import hashlib
from collections.abc import Iterable, Mapping, Sequence

import orjson

from moorings_core.ports.objects import Object

from .custom_resources import openapi
from .discovery import Document
from .facts import Definition, facts
from .kinds import Kind, Scheme
from .openapi_aggregation import OpenApiPart, merge_parts
from .protobuf_encoding import delimited
from .schema import INT_OR_STRING, QUANTITY

PROTOBUF = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"
_ANSWERED = PROTOBUF.replace("@", ".")
"""The response's media type: "@" is not allowed in one (RFC 6838), and clients parse the response's"""
_REFERENCE = "#/definitions/"
_GVK = "x-kubernetes-group-version-kind"
_SWAGGER = 1
_INFO = 2
_DEFINITIONS = 9
_REF = 1
_FORMAT = 2
_DESCRIPTION = 4
_REQUIRED = 19
_ADDITIONAL = 21
_TYPE = 22
_ITEMS = 23
_PROPERTIES = 25
_EXTENSION = 31


class OpenApiV2:
    """The document of one scheme; `forget` after it changed."""

    def __init__(self, scheme: Scheme) -> None:
        self._scheme = scheme
        self._made: dict[bool, Document] = {}

    def forget(self) -> None:
        """Rebuild it at its next request."""
        self._made = {}

    def document(self, *, protobuf: bool) -> Document:
        """/openapi/v2"""
        made = self._made  # a thread may be at it when it is forgotten: what that has made is forgotten, too
        if protobuf not in made:
            custom = [kind for kind in self._scheme.kinds() if kind.custom is not None]
            remote = dict(self._scheme.remote_schemas)
            added = _gated(self._scheme) | _custom(custom)
            made[protobuf] = _document(added, remote, protobuf=protobuf) if added or remote else _built_in(protobuf=protobuf)
        return made[protobuf]


def _gated(scheme: Scheme) -> dict[str, Object]:
    served = {kind.definition for kind in scheme.kinds()}
    on = (gate["definitions"] for gate in facts()["gates"].values() if not served.isdisjoint(gate["definitions"]))
    return {name: _definition(name, facts()["definitions"][name]) for names in on for name in names}


def _custom(kinds: Sequence[Kind]) -> dict[str, Object]:
    found: dict[str, Object] = {}
    for kind in kinds:
        resource, custom = kind.resource, kind.custom
        assert custom is not None
        name = openapi.name_of(resource.group, resource.version, resource.kind)
        gvk = {"group": resource.group, "kind": resource.kind, "version": resource.version}
        found[name] = openapi.published(custom.raw, gvk, _REFERENCE, old=True)
        found[f"{name}List"] = openapi.published_list(_REFERENCE + name, gvk, custom.list_kind, _REFERENCE, old=True)
    return found


@functools.cache
def _built_in(*, protobuf: bool) -> Document:
    return _document({}, {}, protobuf=protobuf)


def _document(custom: Mapping[str, Object], remote: Mapping[tuple[str, str], OpenApiPart], *, protobuf: bool) -> Document:
    gated = {name for gate in facts()["gates"].values() for name in gate["definitions"]}
    own = {name: _definition(name, raw) for name, raw in sorted(facts()["definitions"].items()) if name not in gated} | dict(custom)
    whole = merge_parts(own, remote)
    if protobuf:
        body, kind = _encode(whole.definitions), _ANSWERED
    else:
        info = {"title": "Kubernetes", "version": "v1.37.2"}
        document = {"swagger": "2.0", "info": info, "paths": whole.paths, "definitions": whole.definitions}
        body, kind = orjson.dumps(document), "application/json"
    return Document(body, kind, f'"{hashlib.sha256(body).hexdigest().upper()}"')


def _definition(name: str, raw: Definition) -> Object:
    if name in (QUANTITY, INT_OR_STRING):
        return {"type": "string"} | ({"format": "int-or-string"} if name == INT_OR_STRING else {})
    made = _schema(raw)
    if "x" in raw:
        group, version, kind = raw["x"]
        made[_GVK] = [{"group": group, "kind": kind, "version": version}]
    return made


def _schema(raw: Definition) -> Object:
    if "r" in raw:
        return {"$ref": _REFERENCE + raw["r"]}
    made: Object = {"type": raw["t"]} if "t" in raw else {}
    for short, key in (("f", "format"), ("q", "required")):
        if short in raw:
            made[key] = raw[short]
    if "p" in raw:
        made["properties"] = {name: _schema(child) for name, child in raw["p"].items()}
    if "i" in raw:
        made["items"] = _schema(raw["i"])
    if "v" in raw:
        made["additionalProperties"] = _schema(raw["v"])
    return made


def _encode(definitions: Mapping[str, Object]) -> bytes:
    info = _text(1, "Kubernetes") + _text(2, "v1.37.2")
    return _text(_SWAGGER, "2.0") + delimited(_INFO, info) + delimited(_DEFINITIONS, _named(definitions))


def _named(schemas: Mapping[str, Object]) -> bytes:
    return b"".join(delimited(1, _text(1, name) + delimited(2, _message(schema))) for name, schema in schemas.items())


def _message(schema: Object) -> bytes:
    texts = ((_REF, "$ref"), (_FORMAT, "format"), (_DESCRIPTION, "description"))
    parts = [_text(number, schema[key]) for number, key in texts if key in schema]
    parts += [_text(_REQUIRED, name) for name in schema.get("required", ())]
    if isinstance(schema.get("additionalProperties"), dict):
        parts.append(delimited(_ADDITIONAL, delimited(1, _message(schema["additionalProperties"]))))
    if "type" in schema:
        parts.append(delimited(_TYPE, _text(1, schema["type"])))
    if "items" in schema:
        parts.append(delimited(_ITEMS, delimited(1, _message(schema["items"]))))
    if "properties" in schema:
        parts.append(delimited(_PROPERTIES, _named(schema["properties"])))
    if _GVK in schema:
        parts.append(delimited(_EXTENSION, _text(1, _GVK) + delimited(2, _text(2, _yaml(schema[_GVK])))))
    return b"".join(parts)


def _yaml(kinds: Iterable[Mapping[str, str]]) -> str:
    return orjson.dumps(list(kinds)).decode()  # JSON is YAML


def _text(number: int, text: str) -> bytes:
    return delimited(number, text.encode())
