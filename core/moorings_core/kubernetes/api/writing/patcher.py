"""Patching of stored objects: applies a patch of any type, checks the result, and reports errors as upstream does."""

from __future__ import annotations

from typing import Any

import orjson

from moorings_core.base.scheme.field_errors import invalid
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.schema import Schema, check_types, find_unknown, is_clean
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.base.values.merge_patch import merge_patch
from moorings_core.kubernetes.api.formats.json_body import TOO_DEEP, deep_copy
from moorings_core.kubernetes.api.patch import (
    KeyMissing,
    PatchDoesNotFit,
    PatchError,
    PatchTooLarge,
    json_patch,
    strategic_patch,
)
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.ports.client import PatchType
from moorings_core.ports.errors import ApiError, BadRequest, Invalid, RequestEntityTooLarge
from moorings_core.ports.objects import Key, Object, Resource, resource_version_of, uid_of

ANY_VERSION = "0"
"""A resourceVersion that a write names to replace whatever is stored. Source: upstream's generic registry, doUnconditionalUpdate"""
NO_KIND = Resource("", "", "", "", False)
"""What upstream names in the error for a patch that can't be applied"""


def patch_object(kind: Kind, key: Key, old: Object, patch: Any, patch_type: PatchType, strict: bool) -> Object:
    """Return an object with a patch applied, of the kind and name that it had. Raises ApiError."""
    new = apply_patch(old, patch, patch_type, kind.schema)
    if not isinstance(new, dict) or not isinstance(new.get("metadata"), dict):
        raise BadRequest("the result of the patch is not an object")
    _check_kind(kind, new, strict)
    if new["metadata"].get("resourceVersion") == ANY_VERSION:
        new["metadata"]["resourceVersion"] = resource_version_of(old)
    if new["metadata"].get("resourceVersion") not in (None, "", resource_version_of(old)):
        raise status_errors.conflict(kind.resource, key.name)
    if new["metadata"].get("uid") not in (None, "", uid_of(old)):
        raise to_invalid(kind.resource, key.name, [invalid("metadata.uid", uid_of(new), "field is immutable")])
    if new["metadata"].get("name") != key.name:
        raise BadRequest(f"the name of the object ({new['metadata'].get('name')}) does not match the name on the URL ({key.name})")
    return new


def apply_patch(document: Object, patch: Any, patch_type: PatchType, schema: Schema | None) -> Any:
    """Return a new document with a patch applied. Raises BadRequest for a malformed patch, Invalid for one that can't be applied."""
    try:
        match patch_type:
            case "json":
                result = json_patch(document, patch)
            case "merge":
                result = merge_patch(document, patch)
            case _:
                result = strategic_patch(document, patch, schema)
        return _own(result)
    except PatchDoesNotFit as error:
        raise Invalid(f"the server rejected our request due to an error in our request: {error}", details={}) from error
    except KeyMissing as error:
        raise ApiError(str(error), reason="") from error
    except PatchTooLarge as error:
        raise RequestEntityTooLarge(str(error)) from error
    except PatchError as error:
        raise BadRequest(str(error)) from error


def _own(result: Any) -> Any:
    """Return the result of a patch without the parts that it shares with the stored object. Raises BadRequest."""
    try:
        return deep_copy(result)
    except TypeError as error:  # the only error that JSON made of JSON can have
        raise BadRequest(f"the result of the patch is nested too deeply: {TOO_DEEP}") from error


def _check_kind(kind: Kind, new: Object, strict: bool) -> None:
    """Refuse a patch whose result is not a valid object of the kind: the error is about the patch, not the request."""
    if kind.schema is None or kind.custom is not None or is_clean(new, kind.schema, []):
        return
    wrong = [text for _, text in check_types(new, kind.schema)]
    if strict and not wrong and (unknown := find_unknown(new, kind.schema)):
        wrong = ["strict decoding error: " + ", ".join(f'unknown field "{name}"' for name in unknown)]
    if wrong:
        raise to_invalid(NO_KIND, "", [invalid("patch", orjson.dumps(new).decode(), wrong[0])])
