"""Create, update and delete, as far as it is the same for all kinds: status against spec, generation, server-owned metadata.

What a kind does beside it, its Strategy says. Functions change the object they are given, which the caller owns.

Source: apiserver pkg/registry/rest (BeforeCreate, BeforeUpdate, BeforeDelete).
"""

from collections.abc import Sequence

from moorings_core.base.component_helpers.annotations import TEMPLATE_GENERATION
from moorings_core.base.scheme import disabled_fields
from moorings_core.base.scheme.facts import definition, definition_of
from moorings_core.ports.objects import Object, Resource

from .registry import strategy_of
from .strategy import Strategy

OWNED = ("uid", "creationTimestamp", "generation", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink")
"""Metadata that only the server writes."""


def set_defaults(resource: Resource, obj: Object) -> None:
    """Set the defaults of an object, and drop the fields of features that are off by default. May be called again."""
    strategy = strategy_of(resource)
    for path in strategy.dropped_fields:
        disabled_fields.remove_path(obj, path)
    change = strategy.version_defaults.get(resource.version, strategy.set_defaults)
    if change is not None:
        change(obj)


def has_status(resource: Resource) -> bool:
    """Whether the kind has a status that only its subresource writes."""
    name = definition_of(resource.group, resource.version, resource.kind)
    return bool(name) and "status" in definition(name).get("p", {}) and resource.plural != "events"


def prepare_create(resource: Resource, obj: Object) -> None:
    """Reset what a client may not set on a new object."""
    strategy = strategy_of(resource)
    disabled_fields.drop_disabled_fields(strategy.disabled_fields, obj)
    if strategy.has_generation:
        obj["metadata"]["generation"] = 1
    if strategy.prepare is not None:
        strategy.prepare(obj, None)
    if strategy.prepare_for_create is not None:
        strategy.prepare_for_create(obj)
    if has_status(resource):
        obj["status"] = strategy.initial_status(obj)
    if strategy.canonicalize is not None:
        strategy.canonicalize(obj)


def prepare_update(resource: Resource, new: Object, old: Object, subresource: str = "") -> None:
    """Restore what this update may not change: a status write changes only the status, a main write everything else."""
    strategy = strategy_of(resource)
    _restore(new["metadata"], old["metadata"], OWNED)
    if strategy.replace_update is not None:
        status = new.get("status")
        _only_status(strategy, new, old)
        strategy.replace_update(new, old, subresource, status)
    elif subresource == "status":
        disabled_fields.drop_disabled_fields(strategy.disabled_fields, new, old)
        _only_status(strategy, new, old)
        if strategy.prepare_for_status_update is not None:
            strategy.prepare_for_status_update(new, old)
    else:
        _prepare_content(resource, strategy, new, old, subresource)


def _prepare_content(resource: Resource, strategy: Strategy, new: Object, old: Object, subresource: str) -> None:
    """Prepare the update of anything but the status."""
    if strategy.prepare is not None:
        strategy.prepare(new, old)
    if has_status(resource):
        _restore(new, old, ("status",))
    if strategy.prepare_for_update is not None:
        strategy.prepare_for_update(new, old, subresource)
    if _makes_generation(strategy, new, old):
        new["metadata"]["generation"] = old["metadata"].get("generation", 0) + 1
    if strategy.canonicalize is not None:
        strategy.canonicalize(new)
    disabled_fields.drop_disabled_fields(strategy.disabled_fields, new, old)  # which upstream, too, does after it has counted


def _makes_generation(strategy: Strategy, new: Object, old: Object) -> bool:
    if strategy.makes_generation is not None and strategy.makes_generation(new, old):
        return True
    return strategy.has_generation and strategy.updates_make_generations and _content(new) != _content(old)


def _content(obj: Object) -> Object:
    return {k: v for k, v in obj.items() if k not in ("metadata", "status", "apiVersion", "kind")}


def _only_status(strategy: Strategy, new: Object, old: Object) -> None:
    """Restore all but the status, and the metadata that an update of the status may not change."""
    for field in [f for f in new if f not in ("status", "metadata") and f not in old]:
        del new[field]
    new.update({k: v for k, v in old.items() if k not in ("status", "metadata")})
    metadata, known = new["metadata"], old["metadata"]
    _restore(metadata, known, strategy.kept_on_status_update)
    counted = (known.get("annotations") or {}).get(TEMPLATE_GENERATION)
    if counted is not None:
        metadata["annotations"] = {**(metadata.get("annotations") or {}), TEMPLATE_GENERATION: counted}


def _restore(new: Object, old: Object, fields: Sequence[str]) -> None:
    for field in fields:
        if field in old:
            new[field] = old[field]
        else:
            new.pop(field, None)
