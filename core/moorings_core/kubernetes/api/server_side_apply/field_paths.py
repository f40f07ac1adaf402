"""Paths of fields: tuples of FieldsV1 elements, which are "f:NAME", "k:{KEYS}" of a list's item, "v:VALUE" of a set.

In FieldsV1 a path that is owned itself, and has owned paths below it, has an element "."; a path without any below is owned.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import orjson

from moorings_core.base.scheme.schema import Schema

Path = tuple[str, ...]
ITSELF = "."
NOT_MANAGED = {
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "generation",
    "managedFields",
    "name",
    "namespace",
    "resourceVersion",
    "selfLink",
    "uid",
}
KEY_DEFAULTS = {"string": "", "integer": 0}
"""Defaults of required keys that an item leaves out, by the key's type"""
REFERENCE = "io.k8s.api.core.v1.LocalObjectReference"


def item_key(item: Any, schema: Schema) -> str | None:
    """Return the element of an item of a keyed list, with the defaults of keys that it leaves out; None without any key."""
    if not isinstance(item, dict):
        return None
    if len(schema.list_map_keys) == 1 and type(text := item.get(name := schema.list_map_keys[0])) is str:
        return "k:" + orjson.dumps({name: text}).decode()
    keys = {k: v for k in schema.list_map_keys if (v := item[k] if k in item else _key_default(k, schema.items)) is not None}
    return f"k:{orjson.dumps(keys, option=orjson.OPT_SORT_KEYS).decode()}" if keys else None


def _key_default(key: str, items: Schema | None) -> Any:
    """Return the default of a key, None without one."""
    node = items.properties.get(key) if items is not None else None
    if items is None or node is None or not items.name:
        return node.default if node is not None else None
    if key == "protocol":
        return "TCP"
    return KEY_DEFAULTS.get(node.type) if key in items.required or items.name == REFERENCE else None


def value_key(value: Any) -> str:
    """Return the element of a value in a set."""
    return f"v:{orjson.dumps(value).decode()}"


def shown(path: Path) -> str:
    """Return a path as people read it: .spec.containers[name="main"].image."""
    parts = []
    for element in path:
        kind, _, text = element.partition(":")
        if kind == "f":
            parts.append(f".{text}")
        elif kind == "k":
            parts.append("[" + ",".join(f"{k}={orjson.dumps(v).decode()}" for k, v in sorted(orjson.loads(text).items())) + "]")
        elif kind == "v":
            parts.append(f"[={text}]")
    return "".join(parts)


def children(value: Any, schema: Schema | None) -> Iterator[tuple[str, Any, Schema | None]]:
    """Yield (element, value, schema) of the parts of a value that are managed apart.

    Items of a list that have one key are one part, of which no schema says more: their list.
    """
    if schema is None or not schema.granular:
        return
    if isinstance(value, dict):
        for name, child in value.items():
            yield f"f:{name}", child, field_of(schema, name)
    elif isinstance(value, list):
        below = item_of(schema)
        parts = [(key, item) for item in value if (key := element_of(item, schema)) is not None]
        if len({key for key, _ in parts}) == len(parts):
            for key, item in parts:
                yield key, item, below
            return
        same: dict[str, list[Any]] = {}
        for key, item in parts:
            same.setdefault(key, []).append(item)
        for key, items in same.items():
            yield (key, items[0], below) if len(items) == 1 else (key, items, None)


def element_of(item: Any, schema: Schema) -> str | None:
    """Return the element of a list's item."""
    return value_key(item) if schema.list_type == "set" else item_key(item, schema)


def field_of(schema: Schema, name: str) -> Schema | None:
    """Return the schema of a field of an object, or of a value of a map."""
    return schema.properties.get(name) if schema.type == "object" else schema.values


def item_of(schema: Schema) -> Schema | None:
    """Return the schema of the items of a list; those of a set have no parts."""
    return None if schema.list_type == "set" else schema.items
