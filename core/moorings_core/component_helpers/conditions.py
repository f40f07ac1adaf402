"""Reads the conditions in the status of any object."""

from __future__ import annotations

from moorings_core.ports.objects import Object


def is_true(obj: Object, kind: str) -> bool:
    """Whether an object has a condition with the status True."""
    for condition in (obj.get("status") or {}).get("conditions") or ():
        if condition.get("type") == kind:
            return bool(condition.get("status") == "True")
    return False


def is_ready(obj: Object) -> bool:
    """Whether a Pod or a Node is Ready."""
    return is_true(obj, "Ready")
