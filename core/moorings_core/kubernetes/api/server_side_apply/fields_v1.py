"""FieldsV1 trees: the difference between two states of an object, union and difference. Only changed parts of an object are compared.

A tree is a nested mapping of FieldsV1 elements. Below a name stands what is held there: nothing more (`HELD`) where it is a field
without fields below, "." among the fields below where it is one itself. Trees of stored objects are shared: nothing here changes one.
Source: KEP-555; structured-merge-diff's Updater.Update.
"""

import functools
import heapq
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple, TypeVar

from moorings_core.base.bounded_cache import memoize
from moorings_core.base.scheme.custom_resources.schema import ANYTHING
from moorings_core.base.scheme.schema import Schema
from moorings_core.kubernetes.api.formats.json_body import equal
from moorings_core.ports.objects import Object

from .field_paths import ITSELF, NOT_MANAGED, Path, children, element_of, field_of, item_of

Tree = Mapping[str, Any]
NOT_CONTENT = ("apiVersion", "kind", "metadata")
METADATA = "f:metadata"
KINDS = ("f:", "k:", "v:", "i:")
"""How the elements of a tree begin"""
HELD: Tree = {}
NONE: Tree = {}
"""The tree that holds nothing: empty as well, but only ever a whole tree"""
_GONE = object()
"""Stands for a value that is not there; None is one that is"""
_PARENTS = (dict, list)
_PARENT_TYPES = frozenset(_PARENTS)
Part = tuple[str, Any, Schema | None]
T = TypeVar("T", bound=Any)
AT_ONCE = 5_000


class Changes(NamedTuple):
    """The fields that a write has set, and those that it has removed; None within a tree: none there."""

    set: Tree | None
    gone: Tree | None


_Changes = tuple[Tree | None, Tree | None]
"""The same within a comparison, which makes one for each field: a named tuple is slow to make"""
_UNCHANGED = (None, None)


def content(obj: Object) -> Object:
    """Return the managed part of an object: without the fields that identify it."""
    made = {k: v for k, v in obj.items() if k not in NOT_CONTENT}
    metadata = {k: v for k, v in (obj.get("metadata") or HELD).items() if k not in NOT_MANAGED}
    return made | {"metadata": metadata} if metadata else made


def changes(old: Object, new: Object, schema: Schema | None) -> Changes:
    """Return what differs between the contents of two states of an object."""
    set_, gone = _changes(content(old), content(new), schema, "", within=False)
    return Changes(_without_metadata(set_), _without_metadata(gone))


def union(tree: Tree, more: Tree | None) -> Tree:
    """Return the union of two whole trees."""
    return tree if not more else _union(tree, more) if tree else more


def difference(tree: Tree, less: Tree | None) -> Tree:
    """Return a whole tree without the fields of another one."""
    return tree if not less or not tree else _difference(tree, less) or NONE


def intersection(tree: Tree, other: Tree) -> Tree:
    """Return the fields that are in both of two whole trees."""
    return difference(tree, difference(tree, other))


def in_order(tree: Tree) -> Tree:
    """Return a whole tree as this module writes it: sorted. One that a client has sent may be in any order."""
    return _in_order({name: below for name, below in tree.items() if name != ITSELF} if ITSELF in tree else tree)


def tree_of(path: Path) -> Tree:
    """Return the tree of a single field."""
    return functools.reduce(lambda below, element: {element: below}, reversed(path), HELD)


def holds(tree: Tree, path: Path) -> bool:
    """Whether a field is in a whole tree."""
    for element in path:
        if element not in tree:
            return False
        tree = tree[element]
    return not tree or ITSELF in tree


def paths(tree: Tree, above: Path = ()) -> Iterator[Path]:
    """Yield the fields of a tree in the order of upstream's lists: a field comes before those below its siblings."""
    names = [name for name in chunked_sorted(tree) if name != ITSELF]
    yield from ((*above, name) for name in names if not tree[name] or ITSELF in tree[name])
    for name in names:
        yield from paths(tree[name], (*above, name))


def is_tree(value: Any) -> bool:
    """Whether a value is a tree of FieldsV1 elements."""
    if not isinstance(value, dict):
        return False
    return all((name == ITSELF or name[:2] in KINDS) and is_tree(below) for name, below in value.items())


def has_parts(value: Any, schema: Schema | None) -> bool:
    """Whether anything within a value is managed apart."""
    if not value or schema is None or not schema.granular:
        return False
    if isinstance(value, dict):
        return True
    return isinstance(value, list) and (schema.list_type == "set" or any(element_of(item, schema) is not None for item in value))


def sorted_parts(value: Any, schema: Schema) -> Iterator[Part]:
    """Yield (element, value, schema) of the parts of a value in order."""
    if isinstance(value, dict):
        for name in chunked_sorted(value):
            yield f"f:{name}", value[name], field_of(schema, name)
        return
    parts = {part[0]: part for part in children(value, schema)}
    for name in chunked_sorted(parts):
        yield parts[name]


def _changes(old: Any, new: Any, schema: Schema | None, element: str, *, within: bool) -> _Changes:
    """Compare what stands at an element; within: it is an object that no schema describes, in another one."""
    if old is new:
        return _UNCHANGED
    if old is _GONE:
        return _all(new, schema, element, within=within), None
    if new is _GONE:
        return None, _all(old, schema, element, within=within)
    if type(old) is type(new) and not (type(old) is dict and len(old) != len(new)) and equal(old, new):
        return _UNCHANGED
    set_: dict[str, Tree] = {}
    gone: dict[str, Tree] = {}
    for name, was, is_, below in _pairs(old, new, schema):
        added, removed = _changes(was, is_, below, name, within=below is ANYTHING)
        if added is not None:
            set_[name] = added
        if removed is not None:
            gone[name] = removed
    if not element:
        return set_ or None, gone or None
    itself, had, has = _has_itself(schema, element, within=within), has_parts(old, schema), has_parts(new, schema)
    if had and has and not itself:
        return set_ or None, gone or None
    was_field, is_field = itself or not had, (itself or not has) and not (new is None and _is_list(schema))
    is_set = is_field and not (was_field and _same_field((old, had), (new, has)))
    return _node(set_, itself=is_set), _node(gone, itself=was_field and not is_field)


def _pairs(old: Any, new: Any, schema: Schema | None) -> Iterator[tuple[str, Any, Any, Schema | None]]:
    """Yield (element, old, new, schema) of the parts of two sides in order, without those that are one and the same."""
    if schema is None or not schema.granular:
        return
    if schema.type != "array":
        before, after = old if isinstance(old, dict) else HELD, new if isinstance(new, dict) else HELD
        for name in chunked_sorted(before.keys() | after.keys()):
            was, is_ = before.get(name, _GONE), after.get(name, _GONE)
            if was is not is_:
                yield f"f:{name}", was, is_, field_of(schema, name)
        return
    items_before, items_after = ({name: (child, node) for name, child, node in children(side, schema)} for side in (old, new))
    absent = (_GONE, item_of(schema))
    for name in chunked_sorted(items_before.keys() | items_after.keys()):
        (was, node), (is_, below) = items_before.get(name, absent), items_after.get(name, absent)
        if node is below or _GONE in (was, is_):
            yield name, was, is_, node if is_ is _GONE else below
        else:  # an item that came to be there twice, or is not any more, is another one
            yield name, was, _GONE, node
            yield name, _GONE, is_, below


def _without_metadata(tree: Tree | None) -> Tree | None:
    """Return a whole tree without the metadata itself, which every object has: with the fields in it alone."""
    below = tree.get(METADATA) if tree else None
    if tree is None or below is None or (below and ITSELF not in below):
        return tree
    fields = {name: tree_below for name, tree_below in below.items() if name != ITSELF}
    return {**tree, METADATA: fields} if fields else {name: other for name, other in tree.items() if name != METADATA} or None


def _all(value: Any, schema: Schema | None, element: str, *, within: bool) -> Tree:
    """Return all fields of a value that is there on one side only."""
    if not has_parts(value, schema):
        return HELD
    assert schema is not None
    itself = _has_itself(schema, element, within=within)
    if schema.name and type(value) is dict and len(value) <= len(schema.properties) and _PARENT_TYPES.isdisjoint(map(type, value.values())):
        return _scalars(tuple(value), itself=itself)
    made: dict[str, Tree] = {ITSELF: HELD} if itself else {}
    for name, child, node in sorted_parts(value, schema):
        made[name] = _all(child, node, name, within=node is ANYTHING) if isinstance(child, _PARENTS) else HELD
    return made


@memoize(1024)
def _scalars(names: tuple[str, ...], *, itself: bool) -> Tree:
    """Return the fields of a built-in object without others in it: conditions and the like come in few shapes."""
    return dict.fromkeys([*([ITSELF] if itself else []), *(f"f:{name}" for name in sorted(names))], HELD)


def _node(below: dict[str, Tree], *, itself: bool) -> Tree | None:
    if not itself:
        return below or None
    return {ITSELF: HELD, **below} if below else HELD


def _has_itself(schema: Schema | None, element: str, *, within: bool) -> bool:
    """Whether a value with fields below is owned itself, too: a new map or list, a list's item, an object without a schema."""
    granular = schema is not None and schema.granular
    return bool(element) and (granular or element.startswith("k:") or (schema is ANYTHING and within))


def _is_list(schema: Schema | None) -> bool:
    """Whether null is as good as nothing here: it is in a list or map that merges, and in one that Go leaves out when it is empty."""
    return schema is not None and schema.type in ("array", "map") and (schema.granular or schema.shape != "n")


def _same_field(before: tuple[Any, bool], after: tuple[Any, bool]) -> bool:
    """Whether a field is unchanged; of a value with parts (the second of each pair) only its presence counts."""
    (old, had), (new, has) = before, after
    if had and has:
        return True
    if has:
        return old in (None, {}, [])
    return new in ({}, []) if had else bool(old == new)


def _union(tree: Tree, more: Tree) -> Tree:
    if not more:
        return tree if not tree or ITSELF in tree else {ITSELF: HELD, **tree}
    if not tree:
        return more if ITSELF in more else {ITSELF: HELD, **more}
    changed, new = {}, []
    for name, below in more.items():
        known = tree.get(name)
        merged = below if known is None else _union(known, below)
        if merged is not known:
            changed[name] = merged
        if known is None:
            new.append(name)
    if not changed:
        return tree
    names = chunked_sorted((*tree, *new)) if new else tree
    return {name: changed[name] if name in changed else tree[name] for name in names}


def _difference(tree: Tree, less: Tree) -> Tree | None:
    """Return what is left below a name, None for nothing."""
    if not less or (not tree and ITSELF in less):
        left = {name: below for name, below in tree.items() if name != ITSELF}
        return (left or None) if len(left) < len(tree) or not tree else tree
    changed: dict[str, Tree | None] = {}
    for name, below in less.items():
        known = tree.get(name)
        if known is not None and (rest := None if name == ITSELF else _difference(known, below)) is not known:
            changed[name] = rest
    if not changed:
        return tree
    made = {name: kept for name, below in tree.items() if (kept := changed.get(name, below)) is not None}
    return (HELD if made.keys() == {ITSELF} else made) if made else None


def _in_order(tree: Tree) -> Tree:
    names = chunked_sorted(tree)
    below = {name: HELD if name == ITSELF or not tree[name] else _in_order(tree[name]) for name in names}
    return HELD if names == [ITSELF] else below


def chunked_sorted(values: Iterable[T]) -> list[T]:
    """Return values sorted: long lists in chunks, which are merged step by step.

    This lets other threads run: one call of `sorted` on 100,000 names blocks them for 90 ms.
    """
    given = list(values)
    if len(given) <= AT_ONCE:
        given.sort()
        return given
    return list(heapq.merge(*(sorted(given[start : start + AT_ONCE]) for start in range(0, len(given), AT_ONCE))))
