"""JSON patch. Source: RFC 6902, RFC 6901; upstream's limits of operations and of what `copy` adds (evanphx/json-patch patch.go)."""

from collections.abc import Sequence
from typing import Any

from moorings_core.base.limits import MAX_PATCH_COPY_BYTES, MAX_PATCH_OPERATIONS
from moorings_core.base.values.json_equality import is_same
from moorings_core.kubernetes.api.formats.json_body import TOO_DEEP, deep_copy
from moorings_core.kubernetes.api.formats.json_encoding import dumps

from .errors import PatchDoesNotFit, PatchError, PatchTooLarge

_MISSING = object()
SHOWN = 200
"""Characters of an invalid operation that an error message repeats"""


def apply(document: Any, operations: Sequence[Any]) -> Any:
    """Return document with all operations applied in order. Raises PatchError, PatchDoesNotFit, PatchTooLarge."""
    if not isinstance(operations, list):
        raise PatchError("a JSON patch is a list of operations")
    if len(operations) > MAX_PATCH_OPERATIONS:
        text = f"The allowed maximum operations in a JSON patch is {MAX_PATCH_OPERATIONS}, got {len(operations)}"
        raise PatchTooLarge(f"Request entity too large: {text}")
    result, copied_bytes = deep_copy(document), 0
    for operation in operations:
        if isinstance(operation, dict) and operation.get("op") == "copy":
            result, size = _copy(result, operation, copied_bytes)
            copied_bytes += size
        else:
            result = _apply_one(result, operation)
    return result


def _copy(document: Any, operation: Any, before: int) -> tuple[Any, int]:
    """Return the document with a part of it copied, and the size of that; before: what the patch has copied already."""
    source = _get(document, _pointer(operation.get("from", "")))
    try:
        size = len(dumps(source))
    except TypeError as error:  # each copy of a parent into itself adds a level
        raise PatchError(f"the result of the patch is nested too deeply: {TOO_DEEP}") from error
    if before + size > MAX_PATCH_COPY_BYTES:
        what = f"the accumulated size increase of copy is {before + size}, exceeding the limit {MAX_PATCH_COPY_BYTES}"
        raise PatchDoesNotFit(f"Unable to complete the copy, {what}")
    return _add(document, _path(operation), deep_copy(source)), size


def _apply_one(document: Any, operation: Any) -> Any:
    path = _path(operation)
    match operation["op"]:
        case "add":
            return _add(document, path, _given(operation))
        case "remove":
            return _remove(document, path)[0]
        case "replace":
            return _replace(document, path, _given(operation))
        case "move":
            document, value = _remove(document, _pointer(operation.get("from", "")))
            return _add(document, path, value)
        case "test":
            if not is_same(_get(document, path, missing=None), operation.get("value")):
                raise PatchDoesNotFit(f"testing path {operation['path']} value failed")
            return document
    raise PatchDoesNotFit(f"unknown operation {operation['op']!r}")


def _path(operation: Any) -> list[str]:
    if not isinstance(operation, dict) or "op" not in operation or not isinstance(operation.get("path"), str):
        raise PatchDoesNotFit(f"not an operation with op and path: {operation!r:.{SHOWN}}")
    return _pointer(operation["path"])


def _given(operation: Any) -> Any:
    if "value" not in operation:
        raise PatchDoesNotFit(f"{operation['op']} {operation['path']} has no value")
    value = operation["value"]
    return deep_copy(value) if isinstance(value, dict | list) else value


def _pointer(text: str) -> list[str]:
    if text == "":
        return []
    if not text.startswith("/"):
        raise PatchDoesNotFit(f"a path starts with '/', got {text!r}")
    return [part.replace("~1", "/").replace("~0", "~") for part in text[1:].split("/")]


def _get(document: Any, path: Sequence[str], missing: Any = _MISSING) -> Any:
    for part in path:
        if isinstance(document, dict) and part in document:
            document = document[part]
        elif isinstance(document, list):
            document = document[_index(part, len(document) - 1)]
        elif missing is _MISSING:
            raise PatchDoesNotFit(f"there is nothing at /{'/'.join(path)}")
        else:
            return missing
    return document


def _add(document: Any, path: Sequence[str], value: Any) -> Any:
    if not path:
        return value
    parent = _get(document, path[:-1])
    if isinstance(parent, dict):
        parent[path[-1]] = value
    elif isinstance(parent, list):
        parent.insert(len(parent) if path[-1] == "-" else _index(path[-1], len(parent)), value)
    else:
        raise PatchDoesNotFit(f"/{'/'.join(path)} is inside neither an object nor a list")
    return document


def _replace(document: Any, path: Sequence[str], value: Any) -> Any:
    """A field of an object is set, whether it was there or not: not as the RFC has it, but as upstream's library does."""
    inside = bool(path) and isinstance(_get(document, path[:-1]), dict)
    return _add(document if inside else _remove(document, path)[0], path, value)


def _remove(document: Any, path: Sequence[str]) -> tuple[Any, Any]:
    if not path:
        return None, document
    value, parent = _get(document, path), _get(document, path[:-1])
    if isinstance(parent, list):
        del parent[_index(path[-1], len(parent) - 1)]
    else:
        del parent[path[-1]]
    return document, value


def _index(part: str, most: int) -> int:
    if not part.isdigit() or (part != "0" and part.startswith("0")) or int(part) > most:
        raise PatchDoesNotFit(f"{part!r} is not a valid index of a list with {most + 1} places")
    return int(part)
