"""Merges the field sets of managers into metadata.managedFields: which manager owns which fields of an object.

The creator of an object owns all its fields, each updater those that it changes.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from moorings_core.base.scheme.schema import Schema
from moorings_core.kubernetes.api.formats.json_body import equal
from moorings_core.ports.objects import Object

from .fields_v1 import NONE, Tree, changes, difference, is_tree, union

APPLY = "Apply"
UPDATE = "Update"
ANCIENT = "ancient-changes"
MAX_UPDATE_MANAGERS = 10


@dataclass(frozen=True, slots=True)
class Manager:
    """The key of an entry."""

    name: str
    operation: str
    version: str
    subresource: str = ""

    def shown(self) -> str:
        """Return the manager as conflicts name it."""
        where = f' with subresource "{self.subresource}"' if self.subresource else ""
        return f'"{self.name}"{where}' + (f" using {self.version}" if self.operation == UPDATE else "")


Trees = dict[Manager, tuple[Tree, str]]
"""The fields of managers as FieldsV1, and the times"""


def track_create(obj: Object, empty: Object, schema: Schema | None, manager: Manager, now: str) -> list[Object]:
    """Return the managedFields of a new object: its creator owns all that an empty object of the kind does not have."""
    given = obj["metadata"].get("managedFields")
    if given and all(map(_is_sound, given)):
        return track_update(empty, obj, schema, manager, now) or []
    tree = changes(empty, obj, schema).set
    return [_entry(manager, tree, now)] if tree else []


def track_update(old: Object, new: Object, schema: Schema | None, manager: Manager, now: str) -> list[Object] | None:
    """Return the managedFields after an update, None for none: the updater owns what changed, removed fields have no owner."""
    given = None if manager.subresource else new["metadata"].get("managedFields")
    if given in ([], [{}]):
        return None
    stored = old["metadata"].get("managedFields") or []
    held = given if given and not equal(given, stored) and all(map(_is_sound, given)) else stored
    differing = changes(old, new, schema)
    if differing == (None, None):
        return list(held)
    trees = trees_of(held)
    mine, since = trees.pop(manager, (NONE, now))
    left: Trees = {m: (difference(difference(tree, differing.set), differing.gone), time) for m, (tree, time) in trees.items()}
    tree = union(difference(mine, differing.gone), differing.set)
    return managed_fields(_capped(left | {manager: (tree, now if differing.set else since)}))


def _is_sound(raw: Object) -> bool:
    """Whether an entry that a client sends is valid; if one is not, all are ignored. Source: DecodeManagedFields."""
    known = raw.get("operation") in (APPLY, UPDATE) and bool(raw.get("apiVersion")) and raw.get("fieldsType") == "FieldsV1"
    return known and is_tree(raw.get("fieldsV1"))


def _capped(trees: Trees) -> Trees:
    """Return the managers with the oldest of too many updaters merged into one for each version. Source: upstream's capmanagers.go."""
    if len(trees) <= MAX_UPDATE_MANAGERS:
        return trees
    updates = sorted((m for m in trees if m.operation == UPDATE and trees[m][0]), key=lambda m: (trees[m][1], m.name))
    if len(updates) <= MAX_UPDATE_MANAGERS:
        return trees
    capped, first = dict(trees), dict[str, Manager]()
    length = len(updates)
    for manager in updates:
        if length <= MAX_UPDATE_MANAGERS:
            break
        bucket = Manager(ANCIENT, UPDATE, manager.version)
        other = first.setdefault(manager.version, manager)
        if other is manager:
            continue
        tree, time = capped.pop(manager)
        old = capped.pop(bucket, None) or capped.pop(other)
        capped[bucket] = (union(old[0], tree), time)
        length -= 1
    return capped


def trees_of(entries: Iterable[Object]) -> Trees:
    """Return the managers and their fields in managedFields."""
    return {_manager(raw): (raw.get("fieldsV1") or {}, raw.get("time") or "") for raw in entries}


def _manager(raw: Object) -> Manager:
    return Manager(raw.get("manager", ""), raw.get("operation", ""), raw.get("apiVersion", ""), raw.get("subresource", ""))


def managed_fields(trees: Trees) -> list[Object]:
    """Return entries in upstream's order, without empty ones."""
    ordered = sorted(trees.items(), key=lambda e: (e[0].operation != APPLY, e[1][1], e[0].name, e[0].version, e[0].subresource))
    return [_entry(manager, tree, time) for manager, (tree, time) in ordered if tree]


def _entry(manager: Manager, tree: Tree, time: str) -> Object:
    made: Object = {"manager": manager.name, "operation": manager.operation, "apiVersion": manager.version, "fieldsType": "FieldsV1"}
    made |= {"time": time, "fieldsV1": tree}
    return made | ({"subresource": manager.subresource} if manager.subresource else {})
