"""Structured merge: merges an applied configuration into an object, and removes fields from it. Source: structured-merge-diff, merge."""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from moorings_core.base.scheme.schema import Schema

from .field_paths import ITSELF, element_of, field_of, item_of
from .fields_v1 import HELD, METADATA, Tree


def merge(live: Any, applied: Any, schema: Schema | None) -> Any:
    """Return live merged with the applied configuration; neither is changed."""
    if schema is None or not schema.granular:
        return applied
    if isinstance(live, dict) and isinstance(applied, dict):
        child = schema.properties.get if schema.type == "object" else lambda _: schema.values
        made = {name: merge(value, applied[name], child(name)) if name in applied else value for name, value in live.items()}
        for name, value in applied.items():
            if name not in live:
                made[name] = merge(None, value, child(name))
        return made
    if schema.type != "array" or not isinstance(live, list) or not isinstance(applied, list):
        return applied
    return _lists(live, applied, schema)


def _lists(live: Sequence[Any], applied: Sequence[Any], schema: Schema) -> list[Any]:
    """Return the items of two lists: the applied ones in their order, those that only live has where they stood among the others.

    An item that live has twice gives way to the applied one. Source: structured-merge-diff's mergingWalker.visitListItems.
    """
    wanted, known = {element_of(item, schema) or "": item for item in applied}, [element_of(item, schema) or "" for item in live]
    counted, order = Counter(known), list(wanted)
    made = {
        key: merge(item, wanted[key], schema.items) if schema.list_type == "map" and counted[key] == 1 else wanted[key]
        for key, item in zip(known, live, strict=True)
        if key in wanted
    }
    shared = iter([key for key in order if key in counted])
    following, merged = next(shared, None), set[str]()
    result: list[Any] = []
    left = right = 0
    while left < len(known) or right < len(order):
        next_wanted = order[right] if right < len(order) else None
        if left < len(known):
            key = known[left]
            left += 1
            if key not in wanted:
                result.append(live[left - 1])
                continue
            if next_wanted not in (None, key):
                if following not in (None, key):
                    continue
                left -= key not in merged
        if next_wanted is not None:
            result.append(made.get(next_wanted, wanted[next_wanted]))
            merged.add(next_wanted)
            right += 1
            if next_wanted == following:
                following = next(shared, None)
    return result


def remove(value: Any, schema: Schema | None, gone: Tree, kept: Tree) -> Any:
    """Return an object without the fields of a tree; an item goes with its own path, unless it contains a kept one.

    Fields that became empty are removed, too, except metadata: an object's name has no manager. Source: structured-merge-diff's
    EnsureNamedFieldsAreMembers.
    """
    return _without(value, schema, gone, {METADATA: HELD, **kept})


def _without(value: Any, schema: Schema | None, gone: Tree, kept: Tree) -> Any:
    if not gone or schema is None or not schema.granular:
        return value
    if isinstance(value, dict):
        left = dict(value)
        for element, below in gone.items():
            name = element.removeprefix("f:")
            if name == element or name not in left:
                continue
            if element in kept:
                left[name] = _without(left[name], field_of(schema, name), below, kept[element])
            else:
                del left[name]
        return left
    if schema.type != "array" or not isinstance(value, list):
        return value
    result = []
    for item in value:
        element = element_of(item, schema) or ""
        below = gone.get(element)
        if below is None:
            result.append(item)
        elif element in kept or (below and ITSELF not in below):
            result.append(_without(item, item_of(schema), below, kept.get(element, HELD)))
    return result
