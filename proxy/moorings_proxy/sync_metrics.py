"""kube-proxy's latencies on an agent's /metrics. Source: upstream pkg/proxy/metrics.

They belong to the process, because two proxies run during a swap. A standalone proxy has all of kube-proxy's metrics instead, through
a library for which an idle agent has no memory.
"""

import time
from collections.abc import Collection, Iterator
from contextlib import suppress
from datetime import datetime

from moorings_core.base.monitoring.histogram import exponential_buckets
from moorings_core.base.monitoring.metrics import HistogramFamily, Metric
from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import Delta

from .endpoint_selection import TRIGGERED

SYNC = exponential_buckets(0.001, 2, 15)
PROGRAMMING = [0.25, 0.5, *range(1, 60), *range(60, 120, 5), *range(120, 330, 30)]
_syncs = HistogramFamily("kubeproxy_sync_proxy_rules_duration_seconds", "Time of a sync", SYNC)
_programming = HistogramFamily(
    "kubeproxy_network_programming_duration_seconds", "Time from the change of a pod or Service until it is served", PROGRAMMING
)


class LatencyObserver:
    """The observer of a proxy in an agent."""

    def queued(self, *, services: int, slices: int) -> None:
        """Ignore it."""

    def synced(self, took: float, *, full: bool, delta: Delta, changes: Collection[Object]) -> None:
        """Time a sync that has reached the kernel."""
        if full or delta:
            _syncs.observe(took)
        for seconds in programming_seconds(changes):
            _programming.observe(seconds)

    def failed(self) -> None:
        """Ignore it: the component reports a problem."""


def samples() -> Iterator[Metric]:
    """Yield those of this process."""
    yield from _syncs.samples()
    yield from _programming.samples()


def programming_seconds(slices: Collection[Object]) -> list[float]:
    """Return how long ago the changes of EndpointSlices were triggered, as far as they say so."""
    now = time.time()
    ages = []
    for each in slices:
        with suppress(KeyError, ValueError, OverflowError):
            triggered = datetime.fromisoformat(each["metadata"][TRIGGERED])
            ages.append(max(now - triggered.timestamp(), 0))
    return ages
