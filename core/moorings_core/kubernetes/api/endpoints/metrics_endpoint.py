"""Prometheus metrics of the API server under upstream's names, so that existing dashboards work."""

from __future__ import annotations

import asyncio
import time
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from prometheus_client import CollectorRegistry, Gauge, ProcessCollector, generate_latest
from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from moorings_core.base.monitoring.native_histogram import NativeHistogram
from moorings_core.kubernetes.api.audit.audit_log import AuditLog
from moorings_core.kubernetes.api.collectors import NativeHistogramFamily, cumulative, make_room
from moorings_core.kubernetes.api.requests.request_info import RequestInfo

BUCKETS = (0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1.0, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60)
SLI_BOUNDS = ("0.05", "0.2", "1.0", "5.0", "30.0", "+Inf")
"""kube-prometheus' objectives need 1, 5 and 30 seconds. All of upstream's buckets would double the size of a scrape"""
SLI_VERBS = {"CREATE": "POST", "UPDATE": "PUT"}
"""Upstream's labels. The other families keep those of earlier releases"""
ENDLESS = ("watch", "connect")
READS = ("get", "list")
SIZES = tuple(10**exponent for exponent in range(3, 10))
CODES = {code: str(code) for code in (200, 201, 404, 409)}
LABELS = ("verb", "group", "version", "resource", "subresource", "scope")
MAX_LABEL_LENGTH = 253
"""The longest name of an API group. Labels are parts of a path, which any client can choose."""


class Requests(Collector):
    """Counts and times requests in plain numbers: a library's counters, each with its lock, take longer than many requests.

    Everything happens on the event loop, the reading, too.
    """

    def __init__(self) -> None:
        self._series: dict[tuple[str, ...], _Series] = {}

    def count(self, labels: tuple[str, ...], seconds: float | None, size: int | None) -> None:
        """Count a request; labels: LABELS and the status. None: its duration, or its size in bytes, is not observed."""
        found = self._series.get(labels)
        if found is None:
            labels = tuple(label[:MAX_LABEL_LENGTH] for label in labels)
            found = self._series.get(labels)
        if found is None:
            make_room(self._series, lambda known: known.count)
            found = self._series[labels] = _Series()
        found.count += 1
        if seconds is not None:
            found.seconds += seconds
            found.buckets[bisect_left(BUCKETS, seconds)] += 1
            found.native.observe(seconds)
        if size is not None:
            found.bytes += size
            found.sizes[bisect_left(SIZES, size)] += 1

    def collect(self) -> Iterator[Metric]:
        """Yield the families."""
        total = CounterMetricFamily("apiserver_request", "Requests", labels=[*LABELS, "code"])
        durations = NativeHistogramFamily("apiserver_request_duration_seconds", "Request durations", LABELS)
        indicators = HistogramMetricFamily("apiserver_request_sli_duration_seconds", "Request durations in fewer buckets", labels=LABELS)
        sizes = HistogramMetricFamily("apiserver_response_sizes", "Response sizes in bytes", labels=[*LABELS, "component"])
        by_code: dict[tuple[str, ...], list[_Series]] = defaultdict(list)
        for labels, series in self._series.items():
            total.add_metric(labels, series.count)
            by_code[labels[:-1]].append(series)
        for labels, codes in by_code.items():
            if any(buckets := _summed([each.buckets for each in codes])):
                seconds = sum(each.seconds for each in codes)
                counts = cumulative(BUCKETS, buckets)
                durations.add_native(labels, counts, seconds, *(each.native for each in codes))
                verb, group, version, resource, *rest = labels
                if resource:  # else a POST would be there twice: other paths have their method as the verb
                    coarse = [(bound, count) for bound, count in counts if bound in SLI_BOUNDS]
                    indicators.add_metric([SLI_VERBS.get(verb, verb), group, version, resource, *rest], coarse, seconds)
            if any(buckets := _summed([each.sizes for each in codes])):
                sizes.add_metric([*labels, "apiserver"], cumulative(SIZES, buckets), sum(each.bytes for each in codes))
        yield from (total, durations, indicators, sizes)


class _Series:
    __slots__ = ("buckets", "bytes", "count", "native", "seconds", "sizes")

    def __init__(self) -> None:
        self.count, self.seconds, self.buckets, self.native = 0, 0.0, [0] * (len(BUCKETS) + 1), NativeHistogram()
        self.bytes, self.sizes = 0, [0] * (len(SIZES) + 1)


def _summed(histograms: Sequence[Sequence[int]]) -> list[int]:
    """Return the sum of histograms, bucket by bucket."""
    return [sum(counts) for counts in zip(*histograms, strict=True)]


class Metrics:
    """The API server's registry of metrics."""

    def __init__(self) -> None:
        self.registry = self._registry = CollectorRegistry()
        self.before_collect: list[Callable[[], None]] = []
        """Callbacks that update gauges before the metrics are read"""
        self._requests = Requests()
        self._registry.register(self._requests)
        ProcessCollector(registry=self._registry)
        names = ("group", "version", "resource", "subresource", "removed_release")
        self._deprecated = Gauge("apiserver_requested_deprecated_apis", "Deprecated APIs in use", names, registry=self._registry)
        self.loop_lag = Gauge("moorings_event_loop_lag_seconds", "Longest recent stall of the event loop", registry=self._registry)

    def answered(self, start: float, verb: str, target: RequestInfo | None, status: int, size: int = 0) -> None:
        """Count a request that began at `start` (perf_counter), and the bytes of its response."""
        code = CODES.get(status) or str(status)
        if target is None:
            labels = (verb.upper(), "", "", "", "", "", code)
        else:
            labels = (verb.upper(), target.group, target.version, target.plural, target.subresource, target.scope, code)
        self._requests.count(labels, None if verb in ENDLESS else time.perf_counter() - start, size if verb in READS else None)

    def deprecated(self, target: RequestInfo) -> None:
        """Count a request to a deprecated API."""
        self._deprecated.labels(target.group, target.version, target.plural, target.subresource, "").set(1)

    def count_audit(self, audit: AuditLog) -> None:
        """Export how many audit events were written and lost."""
        self._registry.register(_AuditCounts(audit))

    async def text(self) -> bytes:
        """Return everything in Prometheus' text format. Formatting takes most of the time, and needs no event loop."""
        for look in self.before_collect:
            look()
        return await asyncio.to_thread(generate_latest, _Collected(list(self._registry.collect())))

    def protobuf(self) -> bytes:
        """Return everything in Prometheus' protobuf format, which has native histograms."""
        for look in self.before_collect:
            look()
        from moorings_core.base.monitoring import metrics_protobuf

        return metrics_protobuf.encode(self._registry.collect())


class _Collected(Collector):
    def __init__(self, families: Sequence[Metric]) -> None:
        self._families = families

    def collect(self) -> Sequence[Metric]:
        return self._families


class _AuditCounts(Collector):
    """The log counts by itself, in the thread that writes."""

    def __init__(self, audit: AuditLog) -> None:
        self._audit = audit

    def collect(self) -> Iterator[CounterMetricFamily]:
        """Yield the counters."""
        yield CounterMetricFamily("apiserver_audit_event", "Audit events written", value=self._audit.written)
        lost = CounterMetricFamily("apiserver_audit_error", "Audit events lost", labels=["plugin"])
        lost.add_metric(["log"], self._audit.lost)
        yield lost
