"""Watch tracker: counts the open watches by resource, to estimate how many a write has to notify.

Selectors are evaluated at each change, so they don't matter here, except for those that name one object, or one node for pods: most
of these watches skip a change early. Source: apiserver pkg/util/flowcontrol/watch_tracker.go.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from moorings_core.base.limits import MAX_METRIC_SERIES
from moorings_core.base.scheme.selectors import FieldSelector, parse_fields
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

NODE = "spec.nodeName"
Place = tuple[str, str, str, str]
"""group, plural, namespace, name; the last two "" for all"""
Sent = Callable[[str, int], None]
"""Called with the type and the size of each sent event"""
EVENT_BYTES = tuple(1024 * 2**i for i in range(8))
LIST_SECONDS = (0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1.0, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60, 90, 120, 180, 300)


class WatchTracker:
    """Counts watches."""

    def __init__(self) -> None:
        self._counts: Counter[Place] = Counter()
        self.served: Counter[tuple[str, str, str, str]] = Counter()
        """All of them, by group, version, plural and scope (upstream's label)"""
        labels = ("group", "version", "resource")
        self.events = LabelledHistogram("apiserver_watch_events_sizes", "Events sent", labels, EVENT_BYTES, "apiserver_watch_events")
        self.lists = LabelledHistogram("apiserver_watch_list_duration_seconds", "Lists sent as events", (*labels, "scope"), LIST_SECONDS)

    @contextmanager
    def track(self, target: RequestInfo, query: Mapping[str, str]) -> Iterator[Sent]:
        """Count a watch while it is served, and its events."""
        place = _place(target, query.get("fieldSelector", ""))
        kind = (target.group, target.version, target.plural, target.scope)
        self.served[kind] += 1
        if place is not None:
            self._counts[place] += 1
        try:
            yield self._counting(kind, listing=query.get("sendInitialEvents") == "true")
        finally:
            self.served[kind] -= 1
            if not self.served[kind] and len(self.served) > MAX_METRIC_SERIES:
                del self.served[kind]
            if place is not None:
                self._counts[place] -= 1
                if not self._counts[place]:
                    del self._counts[place]

    def _counting(self, kind: tuple[str, str, str, str], *, listing: bool) -> Sent:
        sizes, begun = self.events.of(kind[:3]), time.perf_counter()

        def sent(event: str, size: int) -> None:
            nonlocal listing
            sizes.observe(size)
            if listing and event == "BOOKMARK":  # which ends the list
                listing = False
                self.lists.observe(kind, time.perf_counter() - begun)

        return sent

    def interested_watches(self, target: RequestInfo) -> int:
        """Return how many watches a write has to notify."""
        kind = (target.group, target.plural)
        places = {(*kind, "", ""), (*kind, target.namespace, "")}
        if target.name:
            places.add((*kind, target.namespace, target.name))
        return sum([self._counts.get(place, 0) for place in places])


def _place(target: RequestInfo, fields: str) -> Place | None:
    """Return the key of a watch, or None if it skips nearly all changes."""
    try:
        selector = parse_fields(fields)
    except ValueError:
        selector = FieldSelector()
    if target.plural == "pods" and selector.requires(NODE):
        return None
    return target.group, target.plural, target.namespace, target.name or selector.requires("metadata.name") or ""
