"""Server-side apply on sets of paths: slow and plain, what the trees of FieldsV1 are compared with."""

from __future__ import annotations

from moorings_core.kubernetes.api.server_side_apply.field_paths import ITSELF, NOT_MANAGED, children, element_of, field_of, item_of
from moorings_core.kubernetes.api.server_side_apply.object_merge import merge


def decode(tree, path=()):
    """Return the paths of a FieldsV1 tree."""
    found = set()
    for element, child in tree.items():
        found |= decode(child, (*path, element)) if child else {path if element == ITSELF else (*path, element)}
    return frozenset(found)


def fields_of(obj, schema):
    """Return the paths of all fields of an object, without those that identify it."""
    metadata = {k: v for k, v in (obj.get("metadata") or {}).items() if k not in NOT_MANAGED}
    content = {k: v for k, v in obj.items() if k not in ("apiVersion", "kind", "metadata")} | ({"metadata": metadata} if metadata else {})
    return frozenset(path for path, _ in leaves(content, schema))


def leaves(value, schema, path=(), entry=False):
    """Yield (path, value) of every leaf: scalars, atomic and empty values, and entries themselves."""
    parts = list(children(value, schema))
    if not parts:
        if path and not (value == [] and schema is not None and schema.granular):
            yield path, value
        return
    if entry:
        yield path, {}
    for element, child, node in parts:
        known = schema.type == "object" and element.removeprefix("f:") in schema.properties
        yield from leaves(child, node, (*path, element), not known)


def applied(live, config, schema, held, manager, given=None):
    """Return an object with a configuration applied by force, and the paths of each manager; held: those before."""
    held, wanted = dict(held), fields_of(given or config, schema)
    before, values, said = held.pop(manager, frozenset()), dict(leaves(live, schema)), dict(leaves(config, schema))
    differing = {path for path in wanted if (values[path] != said.get(path) if path in values else path in said)}
    held = {name: paths - differing for name, paths in held.items()}
    others, unset = frozenset().union(*held.values()), {path for path in wanted if path not in said and path in values}
    merged = merge({**live, "metadata": {**live["metadata"], "managedFields": None}}, config, schema)
    result = _without(merged, schema, (), (before - wanted - others) | unset, _prefixes((wanted | others) - unset))
    return result, {name: paths for name, paths in (held | {manager: wanted}).items() if paths}


def _without(value, schema, path, gone, kept):
    if schema is None or not schema.granular or not isinstance(value, dict | list):
        return value

    def stays(place):
        emptied = place[-1].startswith("f:") and place in _prefixes(gone) and place != ("f:metadata",)
        return place in kept or not (place in gone or emptied)

    if isinstance(value, dict):
        places = {name: (*path, f"f:{name}") for name in value}
        return {name: _without(value[name], field_of(schema, name), place, gone, kept) for name, place in places.items() if stays(place)}
    placed = [(item, (*path, element_of(item, schema) or "")) for item in value]
    return [_without(item, item_of(schema), place, gone, kept) for item, place in placed if stays(place)]


def _prefixes(paths):
    return {path[:length] for path in paths for length in range(1, len(path) + 1)}
