"""Confirms deletions by the cloud's own lists, which may lag behind."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable

from moorings_cloud.engine.inventory import GRACE

POLL_SECONDS = 1.0
STILL_LISTED = "the cloud accepted its deletion but still lists it: run the command again"


def still_listed(keys: set[str], list_keys: Callable[[], Iterable[str]]) -> set[str]:
    """Block until a list has none of the keys; return those that it still has after GRACE seconds."""
    deadline = time.monotonic() + GRACE
    while keys and (keys := keys.intersection(list_keys())) and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
    return keys
