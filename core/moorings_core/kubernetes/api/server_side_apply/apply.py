"""Server-side apply of a configuration to an object: what it owns, what others own, and what goes.

An object without managedFields is older than them: at its first apply its fields belong to "before-first-apply", and those in the
last-applied annotation of kubectl's client-side apply to "kubectl-client-side-apply", as upstream has it.
Source: structured-merge-diff's Updater.Apply.
"""

from __future__ import annotations

import functools
from typing import Any

import orjson

from moorings_core.base.scheme.schema import Schema
from moorings_core.ports.errors import BadRequest, Conflict
from moorings_core.ports.objects import Object, annotations_of

from .configuration_fields import ABSENT, fields_of, select
from .field_paths import shown
from .fields_v1 import NONE, Tree, difference, in_order, intersection, paths, tree_of, union
from .managed_fields import UPDATE, Manager, Trees, managed_fields, trees_of
from .object_merge import merge, remove

KUBECTL = "kubectl"
BEFORE = "before-first-apply"
CLIENT_SIDE = "kubectl-client-side-apply"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def apply_configuration(
    live: Object, config: Object, schema: Schema | None, manager: Manager, *, force: bool, now: str, given: Object | None = None
) -> Object:
    """Return live with a configuration applied. Raises Conflict if other managers own fields with other values, BadRequest.

    given: the configuration as it was sent, whose nulls the manager owns, too: they assert that a field is unset.
    """
    if config.get("metadata", {}).get("managedFields"):
        raise BadRequest("metadata.managedFields must be nil")
    held = {m: (in_order(tree), time) for m, (tree, time) in trees_of(live["metadata"].get("managedFields") or ()).items()}
    held = held or _first(live, schema, manager)
    wanted = fields_of(given or config, schema)
    before, since = held.pop(manager, (NONE, now))
    differing = select(wanted, live, config, schema, _differ)
    if not force and differing:
        _refuse(held, difference(differing, _unchanged_since_kubectl(live, schema, manager)))
    held = {m: (difference(tree, differing), time) for m, (tree, time) in held.items()}
    others = functools.reduce(union, (tree for tree, _ in held.values()), NONE)
    unset = select(wanted, live, config, schema, _is_unset) if given is not None and given != config else NONE
    lost = difference(before, wanted)
    merged = merge(live, {k: v for k, v in config.items() if k != "metadata"}, schema)
    merged["metadata"] = _metadata(live, config, schema)
    result: Object = remove(merged, schema, union(difference(lost, others), unset), difference(union(wanted, others), unset))
    held[manager] = (wanted, now if lost or difference(wanted, before) else since)
    result["metadata"] = {**result["metadata"], "managedFields": managed_fields(held)}
    if manager.name == KUBECTL and annotations_of(result).get(LAST_APPLIED):
        result["metadata"]["annotations"] = {**result["metadata"]["annotations"], LAST_APPLIED: _as_kubectl_notes(config)}
    return result


def _differ(live: Any, applied: Any) -> bool:
    """Whether a configuration changes the value of a field; null is as good as none."""
    return applied is not ABSENT if live is ABSENT else bool(live != (None if applied is ABSENT else applied))


def _is_unset(live: Any, applied: Any) -> bool:
    """Whether a configuration takes a value away: what was sent names the field, and what is left of it does not."""
    return applied is ABSENT and live is not ABSENT


def _metadata(live: Object, config: Object, schema: Schema | None) -> Object:
    node = schema.properties.get("metadata") if schema is not None else None
    given = {k: v for k, v in config.get("metadata", {}).items() if k not in ("managedFields", "resourceVersion")}
    merged: Object = merge(live["metadata"], given, node)
    return merged


def _refuse(held: Trees, differing: Tree) -> None:
    causes, texts = [], []
    for manager, (tree, _) in sorted(held.items(), key=lambda e: (e[0].name, e[0].operation)):
        found = [shown(path) for path in paths(intersection(tree, differing))]
        if not found:
            continue
        who = manager.shown()
        causes += [{"reason": "FieldManagerConflict", "message": f"conflict with {who}", "field": path} for path in found]
        texts.append(f"conflicts with {who}:\n" + "\n".join(f"- {path}" for path in found))
    if len(causes) == 1:
        texts = [f"{causes[0]['message']}: {causes[0]['field']}"]
    if causes:
        count = f"{len(causes)} conflict" + ("s" if len(causes) > 1 else "")
        raise Conflict(f"Apply failed with {count}: " + "\n".join(texts), details={"causes": causes})


def _first(live: Object, schema: Schema | None, applying: Manager) -> Trees:
    """Return who owns what of an object without managedFields."""
    time = live["metadata"].get("creationTimestamp") or ""
    fields = {name: below for name, below in fields_of(live, schema).items() if name != "f:status"}
    noted = intersection(_last_applied(live, schema), fields)
    found = {Manager(BEFORE, UPDATE, applying.version): (difference(fields, noted), time)}
    return found | ({Manager(CLIENT_SIDE, UPDATE, applying.version): (noted, time)} if noted else {})


def _unchanged_since_kubectl(live: Object, schema: Schema | None, manager: Manager) -> Tree:
    """Return what kubectl can take over without a conflict: what its client-side apply has set and no client has changed since.

    Source: upstream's lastappliedmanager.go.
    """
    noted = _noted(live) if manager.name == KUBECTL else None
    if noted is None:
        return NONE
    return select(fields_of(noted, schema), noted, live, schema, lambda was, is_: not _differ(was, is_))


def _as_kubectl_notes(config: Object) -> str:
    """Return the last-applied annotation for a configuration, so that a return to client-side apply continues from here.

    Source: upstream's lastappliedupdater.go.
    """
    metadata = dict(config["metadata"])
    annotations = {k: v for k, v in (metadata.pop("annotations", None) or {}).items() if k != LAST_APPLIED}
    noted = {**config, "metadata": metadata | ({"annotations": annotations} if annotations else {})}
    return orjson.dumps(noted, option=orjson.OPT_SORT_KEYS | orjson.OPT_APPEND_NEWLINE).decode()


def _last_applied(live: Object, schema: Schema | None) -> Tree:
    noted = _noted(live)
    return NONE if noted is None else union(fields_of(noted, schema), tree_of(("f:metadata", "f:annotations", f"f:{LAST_APPLIED}")))


def _noted(live: Object) -> Object | None:
    """Return the configuration in kubectl's last-applied annotation, None if it is missing or invalid."""
    text = annotations_of(live).get(LAST_APPLIED)
    try:
        noted = orjson.loads(text) if text else None
    except ValueError:
        return None
    return noted if isinstance(noted, dict) else None


__all__ = ["apply_configuration"]
