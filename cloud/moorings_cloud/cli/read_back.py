"""Confirms deletions by the cloud's own lists, which may lag behind."""

from collections.abc import Callable, Iterable

from moorings_cloud.engine.inventory import GRACE
from moorings_core.base.polling import Attempts

POLL_SECONDS = 1.0
STILL_LISTED = "the cloud accepted its deletion but still lists it: run the command again"


def still_listed(keys: set[str], list_keys: Callable[[], Iterable[str]]) -> set[str]:
    """Block until a list has none of the keys; return those that it still has after GRACE seconds."""
    for _ in Attempts(GRACE, POLL_SECONDS):
        if not keys or not (keys := keys.intersection(list_keys())):
            break
    return keys
