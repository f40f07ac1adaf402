"""Work estimates: the seats (width) of a request. Lists and watches with initial events take seats by the size of their response,
writes by the number of watchers to notify, for a while after the write.

Source: apiserver pkg/util/flowcontrol/request/list_work_estimator.go, mutating_work_estimator.go.
"""

from collections.abc import Mapping

from moorings_core.kubernetes.api.cache.collection import Collection
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

BYTES_PER_SEAT = 100_000
MAX_CACHED_LIST_BYTES = 1_000_000
"""A list from the cache counts as this many bytes at most"""
MAX_SEATS = 100
MAX_LEVEL_SHARE = 0.15
SAMPLES = 8
WATCHES_PER_SEAT = 10
WATCH_EVENT_SECONDS = 0.005
"""How long one seat takes to notify its watchers"""
MAX_WRITE_SEATS = 10
WRITES = ("create", "update", "patch", "delete")


def seats(verb: str, target: RequestInfo, query: Mapping[str, str], collection: Collection, most: int) -> int:
    """Return the seats of a request; most: what one request may take of its level."""
    if verb not in ("list", "watch") or target.subresource:
        return 1
    initial = query.get("sendInitialEvents", "").lower() in ("true", "1")
    if verb == "watch" and not initial and query.get("resourceVersion", "") not in ("", "0"):
        return 1
    count = 1 if target.name or "metadata.name=" in query.get("fieldSelector", "") else len(collection.items)
    limit = query.get("limit", "")
    if limit.isdecimal() and len(limit) < 19 and 0 < int(limit) < count:
        count = int(limit)
    size = count * average(collection)
    if verb == "watch" or not (query.get("continue") or query.get("resourceVersionMatch") == "Exact"):
        size = min(size, MAX_CACHED_LIST_BYTES)
    return max(1, min(-(-size // BYTES_PER_SEAT), most))


def write_seats(target: RequestInfo, watches: int, most: int) -> tuple[int, float]:
    """Return the seats of a write that notifies so many watches, and for how many seconds it keeps them after its end.

    Few watches cost nothing. A write that would need more seats than most keeps those for longer.
    """
    if watches < WATCHES_PER_SEAT or (target.plural, target.subresource) == ("serviceaccounts", "token"):
        return 1, 0.0
    needed = -(-watches // WATCHES_PER_SEAT)
    taken = max(1, min(needed, most, MAX_WRITE_SEATS))
    return taken, WATCH_EVENT_SECONDS * needed / taken


def max_seats(nominal: int, hand: int) -> int:
    """Return what one request may take of a level with queues."""
    return max(1, min(-(-nominal * int(MAX_LEVEL_SHARE * 100) // 100), nominal // hand, MAX_SEATS))


def average(collection: Collection) -> int:
    """Return how many bytes an object of a collection has, by a few of them."""
    values, count = collection.items.values(), len(collection.items)
    step = max(1, count // SAMPLES)
    taken = [len(values[place].value) for place in range(0, count, step)]
    return sum(taken) // len(taken) if taken else 0
