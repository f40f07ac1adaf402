"""Validation of objects of any kind, with upstream's field paths, reasons and messages. Pure; every violation is reported.

What all kinds have is validated by `scheme.validation`, the rest by the kind's Strategy.
"""

from moorings_core.base.scheme.facts import is_built_in
from moorings_core.base.scheme.field_errors import FieldError
from moorings_core.base.scheme.validation import declarative, legacy_ips, metadata
from moorings_core.ports.objects import Object, Resource

from .registry import strategy_of


def validate_create(resource: Resource, obj: Object) -> list[FieldError]:
    """Validate a new object."""
    strategy = strategy_of(resource)
    found = metadata.check(resource, obj, strategy.validate_name)
    return declarative.in_upstream_order(found + (strategy.validate(obj) if strategy.validate else []))


def validate_update(resource: Resource, new: Object, old: Object) -> list[FieldError]:
    """Validate an object that replaces another."""
    strategy = strategy_of(resource)
    validate = strategy.validate if strategy.update_validation != "alone" else None
    found = metadata.check(resource, new, strategy.validate_name) + metadata.check_update(new, old)
    wrong = legacy_ips.tolerated(validate(new), lambda: validate(old)) if validate else []
    if strategy.create_only_errors:
        wrong = [error for error in wrong if not str(error).startswith(strategy.create_only_errors)]
    changed = strategy.validate_update(new, old)
    first = strategy.update_validation == "first"
    return declarative.in_upstream_order(found + (changed + wrong if first else wrong + changed))


def validate_status(resource: Resource, new: Object, old: Object) -> list[FieldError]:
    """Validate an object whose status is written."""
    strategy = strategy_of(resource)
    found = metadata.check(resource, new, strategy.validate_name) + metadata.check_update(new, old) if is_built_in(resource) else []
    return declarative.in_upstream_order(found + strategy.validate_status_update(new, old))
