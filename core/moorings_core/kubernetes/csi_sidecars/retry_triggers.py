"""Which changes of an object make a retry after a failure worthwhile."""

from moorings_core.ports.objects import Object


def is_retry_triggered(old: Object | None, new: Object) -> bool:
    """Whether a change is what users and controllers ask for: another object, another spec, its deletion.

    Status, finalizers and annotations are also written by the work itself when it fails: they must not end its back-off.
    """
    if old is None or old["metadata"].get("uid") != new["metadata"].get("uid") or old.get("spec") != new.get("spec"):
        return True
    return ("deletionTimestamp" in old["metadata"]) != ("deletionTimestamp" in new["metadata"])
