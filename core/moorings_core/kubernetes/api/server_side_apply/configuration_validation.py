"""Validation of an applied configuration by its schema: an invalid one cannot be merged, and its fields would have no owner.

Upstream returns 500 with these messages. Source: structured-merge-diff's typed/validate.go.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import orjson

from moorings_core.base.scheme.schema import Schema
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object

from .field_paths import element_of, field_of, item_of, shown

_SCALARS: dict[str, tuple[str, tuple[type, ...]]] = {
    "string": ("string", (str,)),
    "integer": ("numeric (int or float)", (int, float)),
    "number": ("numeric (int or float)", (int, float)),
    "boolean": ("boolean", (bool,)),
    "quantity": ("any scalar", (str, int, float)),
    "int-or-string": ("any scalar", (str, int, float)),
}

NO_KEY = "associative list with keys has an element that omits all key fields [{}] (and doesn't have default values for any key fields)"


def check(config: Object, schema: Schema | None) -> None:
    """Refuse a configuration with unknown fields, values of wrong types, or duplicate items. Raises ApiError."""
    found = list(_complaints(config, schema, ""))
    if not found:
        return
    texts = found[0] if len(found) == 1 else "\n  ".join(["errors:", *found])
    metadata, (group, _, version) = config.get("metadata") or {}, str(config["apiVersion"]).rpartition("/")
    about = f"{metadata.get('namespace', '')}/{metadata.get('name', '')}; {group}/{version}, Kind={config['kind']}"
    raise ApiError(f"failed to create typed patch object ({about}): {texts}", reason="")


def _complaints(value: Any, schema: Schema | None, path: str) -> Iterator[str]:
    """Yield "PATH: what is wrong there" for every place."""
    if schema is None or value is None or schema.untyped or schema.type == "any":
        return
    if schema.type in ("object", "map"):
        yield from _of_fields(value, schema, path) if isinstance(value, dict) else [_wanted("map", value, path)]
    elif schema.type == "array":
        yield from _of_items(value, schema, path) if isinstance(value, list) else [_wanted("list", value, path)]
    else:
        name, types = _SCALARS[schema.type]
        if type(value) not in types:
            yield _wanted(name, value, path)


def _of_fields(value: Object, schema: Schema, path: str) -> Iterator[str]:
    for name, child in value.items():
        if schema.type == "object" and schema.properties.get(name) is None:
            yield f"{path}.{name}: field not declared in schema"
            return
        else:
            yield from _complaints(child, field_of(schema, name), f"{path}.{name}")


def _of_items(value: list[Any], schema: Schema, path: str) -> Iterator[str]:
    seen = set[str]()
    for index, item in enumerate(value):
        place = f"[{index}]"
        if schema.granular:
            element = element_of(item, schema)
            if element is None:
                yield f"{path}: element {index}: {_without_key(item, schema)}"
                return
            place = shown((element,))
            if element in seen:
                yield f"{path}: duplicate entries for key {place}"
            seen.add(element)
        yield from _complaints(item, item_of(schema), f"{path}{place}")


def _without_key(item: Any, schema: Schema) -> str:
    if not isinstance(item, dict):
        return f"associative list with keys may not have {'a null element' if item is None else 'non-map elements'}"
    keys = " ".join(f'"{key}"' for key in schema.list_map_keys)
    return NO_KEY.format(keys)


def _wanted(what: str, value: Any, path: str) -> str:
    return f"{path}: expected {what}, got {orjson.dumps(value).decode()}"
