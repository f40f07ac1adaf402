"""Pruning and defaulting of custom resources: what an object is stored as.

Source: apiextensions-apiserver pkg/apiserver/schema/pruning, defaulting.
"""

import copy
from typing import Any

from moorings_core.base.scheme.schema import find_unknown, named
from moorings_core.base.scheme.schema import prune as prune_built_in
from moorings_core.ports.objects import Object

from .schema import METADATA

_OPEN = "x-kubernetes-preserve-unknown-fields"
_ALWAYS = ("apiVersion", "kind", "metadata")


def prune(value: Any, schema: Object, *, path: str = "", resource: bool = False) -> list[str]:
    """Remove fields that the schema does not specify, in place; return their paths. resource: it is a whole object."""
    found: list[str] = []
    embedded = bool(schema.get("x-kubernetes-embedded-resource"))
    if embedded and isinstance(value, dict) and isinstance(value.get("metadata"), dict):
        found += find_unknown(value["metadata"], named(METADATA), f"{path}.metadata")
        value["metadata"] = prune_built_in(value["metadata"], named(METADATA))
    resource = resource or embedded
    if isinstance(value, dict):
        _prune_fields(value, schema, path, resource, found)
    elif isinstance(value, list):
        items = schema.get("items")
        for index, item in enumerate(value):
            found += prune(item, items or {"x-kubernetes-preserve-unknown-fields": _is_open(schema)}, path=f"{path}[{index}]")
    return found


def _is_open(schema: Object) -> bool:
    return bool(schema.get("x-kubernetes-preserve-unknown-fields"))


def _prune_fields(value: Object, schema: Object, path: str, resource: bool, found: list[str]) -> None:
    fields, values = schema.get("properties") or {}, schema.get("additionalProperties")
    for name in list(value):
        if resource and name in _ALWAYS:
            continue
        where = f"{path}.{name}" if path else name
        if name in fields:
            found += prune(value[name], fields[name], path=where)
        elif isinstance(values, dict):
            found += prune(value[name], values, path=where)
        elif not values and not _is_open(schema):
            found.append(where)
            del value[name]


def set_defaults(value: Any, schema: Object, *, nulls: bool = False) -> None:
    """Set the defaults of a value, in place; a null in a field that is not nullable counts as absent.

    nulls: only where there is a default for it.
    """
    if isinstance(value, dict):
        if not nulls:
            _drop_nulls(value, schema)
        for name, child in (schema.get("properties") or {}).items():
            missing = name not in value or (value[name] is None and not child.get("nullable"))
            if missing and "default" in child:
                value[name] = copy.deepcopy(child["default"])
            if value.get(name) is not None:
                set_defaults(value[name], child, nulls=nulls)
        values = schema.get("additionalProperties")
        if isinstance(values, dict):
            for name, child_value in value.items():
                if child_value is None and not values.get("nullable") and "default" in values:
                    value[name] = copy.deepcopy(values["default"])
                if name not in (schema.get("properties") or {}):
                    set_defaults(value[name], values, nulls=nulls)
    elif isinstance(value, list) and isinstance(schema.get("items"), dict):
        for index, item in enumerate(value):
            if item is None and not schema["items"].get("nullable") and "default" in schema["items"]:
                value[index] = copy.deepcopy(schema["items"]["default"])
            set_defaults(value[index], schema["items"], nulls=nulls)


def _drop_nulls(value: Object, schema: Object) -> None:
    """Remove nulls of fields that are not nullable and have no default."""
    fields, values = schema.get("properties") or {}, schema.get("additionalProperties")
    for name in [n for n, v in value.items() if v is None]:
        node = fields.get(name) if name in fields else values
        if isinstance(node, dict) and not node.get("nullable") and "default" not in node and not node.get(_OPEN):
            del value[name]


def has_defaults(schema: Any) -> bool:
    """Whether anything in a schema has a default."""
    left = [schema]
    while left:
        node = left.pop()
        if not isinstance(node, dict):
            continue
        if "default" in node:
            return True
        if "properties" in node:
            left += (node["properties"] or {}).values()
        left += [node[name] for name in ("items", "additionalProperties") if name in node]
    return False
