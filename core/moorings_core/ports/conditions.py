"""The conditions of a status: lists of {type, status, reason, message, times}, one per type."""

from collections.abc import Sequence

from .objects import AnyObject, Object, condition_of


def is_true(obj: AnyObject, kind: str) -> bool:
    """Whether an object has a condition of a type with the status True.

    Args:
        obj: An object with `status.conditions`.
        kind: The condition's type.
    """
    condition = condition_of(obj, kind)
    return condition is not None and condition.get("status") == "True"


def is_ready(obj: AnyObject) -> bool:
    """Whether a Pod or a Node is Ready."""
    return is_true(obj, "Ready")


def dated(condition: Object, previous: Object | None, now: str) -> Object:
    """Return a condition with its lastTransitionTime: that of the previous one while the status stays the same, and otherwise `now`.

    Args:
        condition: The new condition.
        previous: The stored condition of the same type, if there is one.
        now: The present time, as `timestamps.stamp` writes it.
    """
    since = previous.get("lastTransitionTime") if previous and previous.get("status") == condition["status"] else None
    return {**condition, "lastTransitionTime": since or now}


def pick(conditions: Sequence[Object], kind: str) -> Object | None:
    """Return the condition of that type, or None.

    Args:
        conditions: The conditions of a status.
        kind: The condition's type.
    """
    for condition in conditions:
        if condition.get("type") == kind:
            return condition
    return None


def put(conditions: Sequence[Object], new: Object) -> list[Object]:
    """Return the conditions with `new` in them; unchanged when one of its type has its status and reason already.

    The time of transition is kept while the status stays the same.

    Args:
        conditions: The conditions of a status.
        new: The condition to add or replace.
    """
    old = pick(conditions, new["type"])
    if old is None:
        return [*conditions, new]
    if old.get("status") == new["status"] and old.get("reason") == new.get("reason"):
        return list(conditions)
    if old.get("status") == new["status"] and "lastTransitionTime" in old:
        new = {**new, "lastTransitionTime": old["lastTransitionTime"]}
    return [*without(conditions, new["type"]), new]


def without(conditions: Sequence[Object], kind: str) -> list[Object]:
    """Return the conditions but the one of that type.

    Args:
        conditions: The conditions of a status.
        kind: The type to leave out.
    """
    return [condition for condition in conditions if condition.get("type") != kind]
