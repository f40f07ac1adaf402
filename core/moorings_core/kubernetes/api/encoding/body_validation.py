"""Validation of request bodies: types, unknown and duplicate fields, kind, namespace and size, with upstream's error messages."""

from __future__ import annotations

from dataclasses import replace

import orjson

from moorings_core.base.limits import LARGE_BYTES, MAX_OBJECT_BYTES, MAX_OBJECT_VALUES
from moorings_core.base.scheme.custom_resources.custom_version import CustomVersion
from moorings_core.base.scheme.field_errors import invalid
from moorings_core.base.scheme.kinds import Subresource
from moorings_core.base.scheme.schema import check_types, find_unknown, named
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.cache.watch_cache import put_record
from moorings_core.kubernetes.api.formats.json_body import TOO_DEEP, count_values, may_have_more_values
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.ports.errors import BadRequest, RequestEntityTooLarge
from moorings_core.ports.objects import Key, Object, Resource
from moorings_core.ports.store import PutRecord

from . import codec

ITEMS_AT_ONCE = 1000
"""Items of a list that are encoded at once"""


def decode_error(obj: Object, resource: Resource) -> str:
    """Return the beginning of the error message for a body that is not a valid object of a kind."""
    version = str(obj["apiVersion"]).rpartition("/")[2]
    return f'{obj["kind"]} in version "{version}" cannot be handled as a {resource.kind}'


def check_subresource_body(obj: Object, subresource: Subresource, context: Context, key: Key) -> Object:
    """Return the body of a subresource of an object. Raises BadRequest if its kind, namespace, name or types are wrong."""
    group, kind = subresource.group.partition(".")[0] or "core", subresource.kind
    if (given := obj.get("kind") or kind) != kind:
        version = str(obj.get("apiVersion", "")).rpartition("/")[2]
        text = f"converting ({version}.{given}) to ({group}.{kind}): unknown conversion"
        raise BadRequest(f'{given} in version "{version}" cannot be handled as a {kind}: {text}')
    definition = f"api.{group}.{subresource.version}.{kind}"
    check_types_of(obj, definition)
    if unknown := find_unknown(obj, named(f"io.k8s.{definition}")):
        report_field_errors(unknown, f'{kind} in version "{subresource.version}" cannot be handled as a {kind}', context)
    if (obj.get("metadata") or {}).get("namespace") not in (None, "", key.namespace):
        raise BadRequest("the namespace of the provided object does not match the namespace sent on the request")
    return obj


def check_types_of(obj: Object, definition: str) -> None:
    """Refuse values of wrong types in bodies that are not stored: of subresources, options. Raises BadRequest.

    definition: upstream's name, "api.policy.v1.Eviction".
    """
    wrong = check_types(obj, named(f"io.k8s.{definition}"))
    if wrong:
        version, kind = definition.split(".")[-2:]
        raise BadRequest(f'{kind} in version "{version}" cannot be handled as a {kind}: {wrong[0][1]}')


def report_field_errors(unknown: list[str], who: str, context: Context) -> None:
    """Refuse unknown and duplicate fields, or warn of them, as fieldValidation says. Raises BadRequest."""
    texts = [f'unknown field "{path}"' for path in unknown] + context.duplicates
    context.duplicates = []
    if context.options.field_validation == "Strict":
        raise BadRequest(f"{who}: strict decoding error: {', '.join(texts)}")
    if context.options.field_validation == "Warn":
        context.warnings.extend(texts)


def match_custom(resource: Resource, obj: Object) -> None:
    """Refuse a body of another kind with the error message of custom resources. Raises BadRequest, Invalid."""
    if obj["apiVersion"] != resource.api_version:
        text = f"the API version in the data ({obj['apiVersion']}) does not match the expected API version ({resource.api_version})"
        raise BadRequest(text)
    if obj["kind"] != resource.kind:
        name = (obj.get("metadata") or {}).get("name", "")
        raise to_invalid(replace(resource, kind=obj["kind"]), name, [invalid("kind", obj["kind"], f"must be {resource.kind}")])


def prepare_custom(custom: CustomVersion, resource: Resource, obj: Object, context: Context, *, partial: bool, applied: bool) -> None:
    """Prune and default a custom resource; partial: it is a configuration to apply, applied: the result of one. Raises BadRequest."""
    wrong, unknown = custom.decode(obj, fill=not partial, nulls=applied)
    if wrong:
        raise BadRequest(f"{decode_error(obj, resource)}: {wrong[0]}")
    if not partial and (unknown or context.duplicates):
        report_field_errors(unknown, decode_error(obj, resource), context)


def record(place: str, obj: Object, context: Context, before: Stored | None = None) -> PutRecord:
    """Return how an object is stored; one that is too large loses its managed fields first. Raises BadRequest, RequestEntityTooLarge.

    before: what it replaces, which may be as large as it is. Source: apiserver pkg/endpoints/handlers/create.go, isTooLargeError.
    """
    expect, most = (0, MAX_OBJECT_BYTES) if before is None else (before.revision, max(MAX_OBJECT_BYTES, len(before.value)))
    if context.size > LARGE_BYTES and (grown := _least_size(obj, most)) > most:
        raise _too_large(f"at least {grown}")
    try:
        put = put_record(place, obj, expect)
    except TypeError as error:
        raise BadRequest(f"the object is nested too deeply: {TOO_DEEP}") from error
    if context.size > LARGE_BYTES and may_have_more_values(put.value, MAX_OBJECT_VALUES) and _has_too_many_values(obj, before):
        raise codec.too_many_values()
    if context.shortened and TOO_DEEP.encode() in put.value:
        raise BadRequest(f"the object is nested too deeply: {TOO_DEEP}")
    if len(put.value) > most and "managedFields" in obj["metadata"]:
        return record(place, {**obj, "metadata": {k: v for k, v in obj["metadata"].items() if k != "managedFields"}}, context, before)
    if len(put.value) > most:
        raise _too_large(str(len(put.value)))
    return put


def _has_too_many_values(obj: Object, before: Stored | None) -> bool:
    """Whether an object has more values than the limit and than what it replaces, which may be older than the limit."""
    if count_values(obj, MAX_OBJECT_VALUES) <= MAX_OBJECT_VALUES:
        return False
    most = 0 if before is None else count_values(before.object, MAX_OBJECT_BYTES)
    return most <= MAX_OBJECT_VALUES or count_values(obj, most) > most


def _too_large(size: str) -> RequestEntityTooLarge:
    return RequestEntityTooLarge(f"Request entity too large: the object has {size} bytes, limit is {MAX_OBJECT_BYTES}")


def _least_size(obj: Object, most: int) -> int:
    """Return how long the long lists of an object are in JSON, as far as `most`: defaults may have made 40 MB of a body of 3 MB."""
    size, left = 0, [v for k, v in obj.items() if k != "metadata"]
    while left and size <= most:
        value = left.pop()
        if isinstance(value, list) and len(value) > ITEMS_AT_ONCE:
            for start in range(0, len(value), ITEMS_AT_ONCE):
                size += len(orjson.dumps(value[start : start + ITEMS_AT_ONCE]))
                if size > most:
                    break
        elif isinstance(value, list) or (isinstance(value, dict) and len(value) <= ITEMS_AT_ONCE):
            left += [child for child in (value if isinstance(value, list) else value.values()) if type(child) in (dict, list)]
    return size
