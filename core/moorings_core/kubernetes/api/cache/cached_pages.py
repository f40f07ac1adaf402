"""Pages of a list at a recent revision, from the watch cache: its objects, with the changes since then undone. No page reads the rest."""

import heapq
import itertools
from collections.abc import Sequence
from operator import itemgetter
from typing import NamedTuple

from .collection import Collection, Stored, bounds, position


class StoredPage(NamedTuple):
    """last: the position of the last item. remaining: how many follow it."""

    items: Sequence[Stored]
    last: str
    more: bool
    remaining: int | None


def cached_page(collection: Collection, namespace: str, at: int, after: str, limit: int) -> StoredPage:
    """Return the objects behind a position, as of a revision that the collection's history reaches back to; limit 0: all."""
    low, high = bounds(namespace)
    low = max(low, after)
    then = {change.key: change.old for change in reversed(collection.since(at)) if low < position(change.key) < high}
    items = collection.items
    unchanged = ((position(key), items[key]) for key in items.irange_key(low, high, inclusive=(False, False)) if key not in then)
    changed = sorted(((position(key), old) for key, old in then.items() if old is not None), key=itemgetter(0))
    page = list(itertools.islice(heapq.merge(unchanged, changed, key=itemgetter(0)) if changed else unchanged, limit or None))
    count = max(items.bisect_key_left(high) - items.bisect_key_right(low), 0) - sum(key in items for key in then) + len(changed)
    return StoredPage([stored for _, stored in page], page[-1][0] if page else after, count > len(page), count - len(page))
