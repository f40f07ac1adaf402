"""Prometheus metrics: components register sources, which are read only when a client scrapes /metrics.

The library that writes them costs an agent memory, so it is imported at the first scrape.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import accumulate
from typing import Any, Literal, NamedTuple

from .histogram import DEFAULT_BUCKETS, ClassicHistogram

HISTOGRAM_PARTS = ("bucket", "sum", "count")


class Metric(NamedTuple):
    """One sample. Its name is without "_total", or the suffix of a histogram's part. A bucket has the label `le`."""

    name: str
    help: str
    labels: tuple[tuple[str, str], ...]
    value: float
    kind: Literal["counter", "gauge", "bucket", "sum", "count"] = "counter"
    at: float | None = None
    """Timestamp in seconds since 1970; None: now"""


class HistogramFamily:
    """A histogram for each set of label values, of which there must be few."""

    def __init__(self, name: str, help: str, bounds: Sequence[float] = DEFAULT_BUCKETS, labels: Sequence[str] = ()) -> None:
        self._name = name
        self._help = help
        self._bounds = bounds
        self._labels = labels
        self._series: dict[tuple[str, ...], ClassicHistogram] = {}

    def observe(self, value: float, *labels: str) -> None:
        """Count a value."""
        if labels not in self._series:
            self._series[labels] = ClassicHistogram(self._bounds)
        self._series[labels].observe(value)

    def samples(self) -> Iterator[Metric]:
        """Yield all parts. Another thread may observe meanwhile."""
        bounds = [*(str(float(bound)) for bound in self._bounds), "+Inf"]
        for values, histogram in list(self._series.items()):
            labels = tuple(zip(self._labels, values, strict=True))
            counts = list(accumulate(histogram.buckets))
            for bound, count in zip(bounds, counts, strict=True):
                yield Metric(self._name, self._help, (*labels, ("le", bound)), count, "bucket")
            yield Metric(self._name, self._help, labels, histogram.total, "sum")
            yield Metric(self._name, self._help, labels, counts[-1], "count")


Source = Callable[[], Iterable[Metric]]
_sources: list[Source] = []


@contextmanager
def register_source(source: Source) -> Iterator[None]:
    """Register a source of metrics, which may block for milliseconds, while this is open. Equal sources count once."""
    _sources.append(source)
    try:
        yield
    finally:
        _sources.remove(source)


def registered() -> Iterator[Metric]:
    """Yield the samples of all sources."""
    for source in dict.fromkeys(_sources.copy()):
        yield from source()


class SourceCollector:
    """A source as a collector of prometheus_client."""

    def __init__(self, source: Source) -> None:
        self._source = source

    def collect(self) -> Iterable[Any]:
        """Return the families."""
        from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily

        families: dict[str, Any] = {}
        kinds = {"counter": CounterMetricFamily, "gauge": GaugeMetricFamily, **dict.fromkeys(HISTOGRAM_PARTS, HistogramMetricFamily)}
        for sample in self._source():
            labels = dict(sample.labels)
            if sample.name not in families:
                families[sample.name] = kinds[sample.kind](sample.name, sample.help, labels=list(labels))
            if sample.kind in HISTOGRAM_PARTS:
                families[sample.name].add_sample(f"{sample.name}_{sample.kind}", labels, sample.value, sample.at)
            else:
                families[sample.name].add_metric(list(labels.values()), sample.value, timestamp=sample.at)
        return families.values()


def render_all() -> bytes:
    """Return all metrics, and the process's own, in Prometheus' text format. Blocking."""
    return render(registered(), process=True)


def render(measures: Iterable[Metric], *, process: bool = False) -> bytes:
    """Return metrics in Prometheus' text format; process: with the process's own. Blocking."""
    from prometheus_client import CollectorRegistry, generate_latest, process_collector

    registry = CollectorRegistry()
    if process:
        process_collector.ProcessCollector(registry=registry)
    registry.register(SourceCollector(lambda: measures))
    return generate_latest(registry)
