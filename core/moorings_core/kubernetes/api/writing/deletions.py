"""Graceful deletion: deletionTimestamp, grace periods, propagation policies and finalizers."""

import datetime

from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, finalizers_of

DEPENDENTS = {"Foreground": "foregroundDeletion", "Orphan": "orphan"}


def finalizers(obj: Object, propagation: str, default: str) -> list[str]:
    """Return an object's finalizers with those of the propagation policy of the client, an earlier deletion or the kind."""
    given = finalizers_of(obj)
    found = [f for f in given if f not in DEPENDENTS.values()]
    earlier = [f for f in given if f in DEPENDENTS.values()]
    if propagation or not earlier:
        earlier = [DEPENDENTS[word] for word in (propagation or default,) if word in DEPENDENTS]
    return [*found, *earlier]


def is_held(strategy: Strategy, obj: Object) -> bool:
    """Whether an object stays until more than its finalizers is done: a namespace has to be emptied."""
    return strategy.holds_deletion is not None and strategy.holds_deletion(obj)


def grace(strategy: Strategy, obj: Object, asked: int | None) -> int | None:
    """Return the grace period of a deletion; None if the object is being deleted and has no more time than that anyway.

    Source: apiserver registry/rest BeforeDelete.
    """
    metadata = obj["metadata"]
    if "deletionTimestamp" not in metadata:
        return strategy.grace_period(obj, asked)
    left = metadata.get("deletionGracePeriodSeconds")
    if not left:
        return 0
    wanted = left if asked is None else asked if asked >= 0 else 1
    return wanted if wanted < left else None


def mark_deleted(strategy: Strategy, obj: Object, finalizers: list[str], grace: int) -> Object:
    """Return the object as one that is being deleted; a later deletion may only shorten the time it has."""
    metadata = dict(obj["metadata"])
    if finalizers:
        metadata["finalizers"] = finalizers
    known = metadata.get("deletionGracePeriodSeconds")
    if "deletionTimestamp" not in metadata or (known is not None and grace < known):
        now = datetime.datetime.now(datetime.UTC)
        begun = now if known is None else datetime.datetime.fromisoformat(metadata["deletionTimestamp"]) - datetime.timedelta(seconds=known)
        moment = begun + datetime.timedelta(seconds=grace)
        if moment < now:
            moment, grace = now, min(grace, 1)
        metadata["deletionTimestamp"] = timestamps.stamp(moment)
        metadata["deletionGracePeriodSeconds"] = grace
        if "generation" in metadata and known is None:
            metadata["generation"] += 1
    marked = {**obj, "metadata": metadata}
    return marked if strategy.mark_terminating is None else strategy.mark_terminating(marked)


def is_deletion_complete(strategy: Strategy, obj: Object) -> bool:
    """Whether the last finalizer of an object that is being deleted is gone, and its grace period has ended."""
    metadata = obj["metadata"]
    if "deletionTimestamp" not in metadata or metadata.get("finalizers") or metadata.get("deletionGracePeriodSeconds"):
        return False
    return not is_held(strategy, obj)
