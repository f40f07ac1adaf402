"""The fields of a configuration as a FieldsV1 tree, and those of them whose values differ between two objects.

Source: structured-merge-diff's typed.ToFieldSet and typed.Compare.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from moorings_core.base.scheme.schema import Schema
from moorings_core.ports.objects import Object

from .field_paths import ITSELF, children, field_of
from .fields_v1 import HELD, NONE, Tree, content, has_parts, sorted_parts

ABSENT: Any = object()
"""Stands for the value of a field that an object does not have"""
Comparison = Callable[[Any, Any], bool]
Place = tuple[Any, Schema | None, bool]
"""A value, its schema, and whether it is an entry: an item of a keyed list, or a field whose name no schema knows"""
NOTHING: Place = (ABSENT, None, False)


def fields_of(obj: Object, schema: Schema | None) -> Tree:
    """Return all fields of an object, without those that identify it: its values, and the entries that hold them."""
    return _fields((content(obj), schema, False)) or NONE


def select(fields: Tree, one: Object, two: Object, schema: Schema | None, comparison: Comparison) -> Tree:
    """Return those of the fields for whose values in two objects a comparison is true."""
    return (_selected(fields, (one, schema, False), (two, schema, False), comparison) or NONE) if fields else NONE


def _fields(place: Place) -> Tree | None:
    value, schema, entry = place
    if not has_parts(value, schema):
        return None if _value(place) is ABSENT else HELD
    assert schema is not None
    made: dict[str, Tree] = {ITSELF: HELD} if entry else {}
    for name, child, node in sorted_parts(value, schema):
        below = _fields((child, node, _is_entry(name, schema))) if isinstance(child, dict | list) else HELD
        if below is not None:
            made[name] = below
    return HELD if made.keys() == {ITSELF} else made or None


def _selected(fields: Tree, one: Place, two: Place, comparison: Comparison) -> Tree | None:
    """Return what is selected of the fields below a name, and of the name itself where it is a field; None for nothing."""
    itself = (not fields or ITSELF in fields) and comparison(_value(one), _value(two))
    if not fields:
        return HELD if itself else None
    made: dict[str, Tree] = {ITSELF: HELD} if itself else {}
    first, second = _parts(one), _parts(two)
    for name, below in fields.items():
        if name != ITSELF and (found := _selected(below, first(name), second(name), comparison)) is not None:
            made[name] = found
    return HELD if made.keys() == {ITSELF} else made or None


def _value(place: Place) -> Any:
    """Return the value of a field; what has fields below is one itself only as an entry, and then has no value of its own."""
    value, schema, entry = place
    if type(value) not in (dict, list):
        return value
    if has_parts(value, schema):
        return {} if entry else ABSENT
    return ABSENT if value == [] and schema is not None and schema.granular else value


def _parts(place: Place) -> Callable[[str], Place]:
    """Return a function that returns the part of a value at an element."""
    value, schema, _ = place
    if schema is None or not has_parts(value, schema):
        return lambda _: NOTHING
    if isinstance(value, list):
        items: dict[str, Place] = {element: (item, node, True) for element, item, node in children(value, schema)}
        return lambda element: items.get(element, NOTHING)

    def field(element: str) -> Place:
        name = element[2:]
        return (value[name], field_of(schema, name), _is_entry(element, schema)) if name in value and element[:2] == "f:" else NOTHING

    return field


def _is_entry(element: str, schema: Schema) -> bool:
    return schema.type != "object" or element.removeprefix("f:") not in schema.properties
