"""Reads the conditions in the status of any object."""

from moorings_core.ports.objects import Object, condition_of


def is_true(obj: Object, kind: str) -> bool:
    """Whether an object has a condition with the status True."""
    condition = condition_of(obj, kind)
    return condition is not None and condition.get("status") == "True"


def is_ready(obj: Object) -> bool:
    """Whether a Pod or a Node is Ready."""
    return is_true(obj, "Ready")
