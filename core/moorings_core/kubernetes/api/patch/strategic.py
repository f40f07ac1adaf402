"""Strategic merge patch: lists of objects merge by key, as the schema says, and directives control the rest.

Directives: `$patch: replace|delete|merge` in an object or list item, `$retainKeys` in an object, `$setElementOrder/FIELD` and
`$deleteFromPrimitiveList/FIELD` alongside a list. Source: kubernetes/community sig-api-machinery/strategic-merge-patch.md.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import Any, Protocol

import orjson

from .errors import KeyMissing, PatchError

PATCH = "$patch"
RETAIN = "$retainKeys"
ORDER = "$setElementOrder/"
DELETE_FROM = "$deleteFromPrimitiveList/"


class Node(Protocol):
    """The part of a schema that a strategic merge uses (`scheme.schema.Schema` has it)."""

    merge_key: str
    patch_strategy: frozenset[str]

    @property
    def properties(self) -> Mapping[str, Any]:
        """The fields of an object."""

    @property
    def items(self) -> Any:
        """The node of a list's items."""

    @property
    def values(self) -> Any:
        """The node of a map's values."""


def apply(document: Any, patch: Any, schema: Node | None) -> Any:
    """Return document with patch merged in as schema says. Raises PatchError."""
    if not isinstance(patch, dict):
        raise PatchError("a strategic merge patch is an object")
    return _object(document if isinstance(document, dict) else {}, patch, schema)


def _object(document: Mapping[str, Any], patch: Mapping[str, Any], schema: Node | None) -> dict[str, Any]:
    match patch.get(PATCH):
        case "replace":
            return {k: v for k, v in patch.items() if k != PATCH}
        case "delete":
            return {}
        case None | "merge":
            pass
        case other:
            raise PatchError(f"unknown patch directive {other!r}")
    result = _retained(document, patch)
    before = dict(result)
    for name, value in patch.items():
        if name in (PATCH, RETAIN) or name.startswith((ORDER, DELETE_FROM)):
            continue
        node = _child(schema, name)
        if value is None:
            result.pop(name, None)
        elif isinstance(value, dict):
            result[name] = _field(result.get(name), value, node)
        elif isinstance(value, list):
            result[name] = _list(result.get(name), value, node)
        else:
            result[name] = value
    _primitive_deletions(result, patch)
    _element_order(result, patch, before, schema)
    return result


def _field(present: Any, value: dict[str, Any], node: Node | None) -> dict[str, Any]:
    replace = node is not None and "replace" in node.patch_strategy
    return _object(present if isinstance(present, dict) and not replace else {}, value, node)


def _retained(document: Mapping[str, Any], patch: Mapping[str, Any]) -> dict[str, Any]:
    keep = patch.get(RETAIN)
    if keep is None:
        return dict(document)
    if not isinstance(keep, list):
        raise PatchError("$retainKeys is a list of field names")
    return {name: value for name, value in document.items() if name in keep}


def _child(schema: Node | None, name: str) -> Any:
    if schema is None:
        return None
    return schema.properties.get(name) or schema.values


def _list(present: Any, patch: Sequence[Any], node: Node | None) -> list[Any]:
    old = list(present) if isinstance(present, list) else []
    if node is None or "merge" not in node.patch_strategy:
        return _without_directives(patch)
    if not node.merge_key:
        present_before = set(map(_identity, old))
        merged = [*old, *(item for item in patch if _identity(item) not in present_before)]
        return _ordered(merged, patch, old, "")
    return _keyed(old, patch, node)


def _keyed(old: list[Any], patch: Sequence[Any], node: Node) -> list[Any]:
    key = node.merge_key
    if any(isinstance(item, dict) and item.get(PATCH) == "replace" for item in patch):
        return _without_directives(patch)
    for item in patch:
        if not isinstance(item, dict):
            raise PatchError(f"an item of a list merged by {key!r} is not an object: {item!r}")
        if key not in item:
            raise KeyMissing(key, item)
    gone = {_identity(item[key]) for item in patch if item.get(PATCH) == "delete"}
    given = [item for item in patch if item.get(PATCH) != "delete"]
    old = [o for o in old if _identity(o.get(key)) not in gone]
    merged, places = list(old), _places(o.get(key) for o in old)
    for item in given:
        at = places.setdefault(_identity(item[key]), len(merged))
        if at == len(merged):
            merged.append(_object({}, item, node.items))
        else:
            merged[at] = _object(merged[at], item, node.items)
    return _ordered(merged, given, old, key)


def _without_directives(patch: Sequence[Any]) -> list[Any]:
    return [item for item in patch if not (isinstance(item, dict) and PATCH in item)]


def _primitive_deletions(result: dict[str, Any], patch: Mapping[str, Any]) -> None:
    for name, gone in patch.items():
        field = name.removeprefix(DELETE_FROM)
        if field != name and isinstance(result.get(field), list):
            _refuse_no_list(name, gone)
            values = set(map(_identity, gone))
            result[field] = [item for item in result[field] if _identity(item) not in values]


def _refuse_no_list(name: str, value: Any) -> None:
    if not isinstance(value, list):
        raise PatchError(f"{name} is not a list")


def _element_order(result: dict[str, Any], patch: Mapping[str, Any], before: Mapping[str, Any], schema: Node | None) -> None:
    for name, order in patch.items():
        field = name.removeprefix(ORDER)
        if field == name or not isinstance(result.get(field), list):
            continue
        _refuse_no_list(name, order)
        node = _child(schema, field)
        key = node.merge_key if node is not None else ""
        present = before.get(field)
        result[field] = _ordered(result[field], order, present if isinstance(present, list) else [], key)


def _ordered(items: list[Any], wanted: Sequence[Any], before: Sequence[Any], key: str) -> list[Any]:
    """Sort the wanted items into that order, and put each other one before the first wanted item that it preceded before.

    So what a patch adds to a list comes first, as upstream has it.
    """

    def name(item: Any) -> Hashable:
        return _identity(item.get(key) if key and isinstance(item, dict) else item)

    order, known = _places(map(name, wanted)), _places(map(name, before))
    named = deque(sorted((i for i in items if name(i) in order), key=lambda i: order[name(i)]))
    others = deque(i for i in items if name(i) not in order)
    result: list[Any] = []
    while named and others:
        left, right = known.get(name(others[0])), known.get(name(named[0]))
        first = left is not None and right is not None and left < right
        result.append((others if first else named).popleft())
    return [*result, *named, *others]


def _identity(value: Any) -> Hashable:
    """Return what is equal for equal values: objects and lists, which are no keys of a dict, by their text."""
    return orjson.dumps(value, option=orjson.OPT_SORT_KEYS) if isinstance(value, dict | list) else value


def _places(values: Iterable[Any]) -> dict[Hashable, int]:
    """Return where each value stands first."""
    found: dict[Hashable, int] = {}
    for place, value in enumerate(values):
        found.setdefault(_identity(value), place)
    return found
