"""Prometheus collectors: histograms and counters for /metrics. They are read on the event loop; worker threads add to them, too."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import accumulate
from typing import TypeVar

from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector
from prometheus_client.utils import floatToGoString

from moorings_core.base.limits import MAX_METRIC_SERIES
from moorings_core.base.monitoring.histogram import Histogram
from moorings_core.base.monitoring.native_histogram import NativeHistogram

Series = TypeVar("Series")


def make_room(series: dict[tuple[str, ...], Series], count: Callable[[Series], int]) -> None:
    """Drop the half with the fewest observations if there are MAX_METRIC_SERIES: labels are names that clients choose.

    To Prometheus a series that comes back is a counter that was reset.
    """
    if len(series) >= MAX_METRIC_SERIES:
        for labels, _ in sorted(list(series.items()), key=lambda item: count(item[1]))[: MAX_METRIC_SERIES // 2]:  # noqa: C414 (threads add)
            series.pop(labels, None)


class NativeHistogramFamily(HistogramMetricFamily):
    """A family of histograms that have native buckets, too. The text format shows the classic ones alone."""

    def __init__(self, name: str, text: str, labels: Sequence[str] = ()) -> None:
        super().__init__(name, text, labels=labels)
        self._natives: dict[tuple[str, ...], Sequence[NativeHistogram]] = {}

    def add_native(self, labels: tuple[str, ...], buckets: list[tuple[str, float]], total: float, *natives: NativeHistogram) -> None:
        """Add the histogram of a set of labels. buckets: the classic ones, each with all that is below it. natives: count together."""
        self.add_metric(labels, buckets, total)
        self._natives[labels] = natives

    def native(self, labels: tuple[str, ...]) -> NativeHistogram:
        """Return the native histogram of a set of labels. Summed only here: most scrapes are in the text format."""
        first, *others = self._natives[labels]
        if not others:
            return first
        found = NativeHistogram()
        for each in (first, *others):
            found.add(each)
        return found


class LabelledHistogram(Collector):
    """A histogram for each set of labels. counter: the name of a counter with the same labels, if there is one."""

    def __init__(self, name: str, text: str, labels: Sequence[str], bounds: Sequence[float], counter: str = "") -> None:
        self._name, self._text, self._labels, self._bounds, self._counter = name, text, labels, bounds, counter
        self._series: dict[tuple[str, ...], Histogram] = {}

    def of(self, labels: tuple[str, ...]) -> Histogram:
        """Return the histogram of a set of labels."""
        found = self._series.get(labels)
        if found is None:
            make_room(self._series, lambda known: sum(known.buckets))
            found = self._series[labels] = Histogram(self._bounds)
        return found

    def observe(self, labels: tuple[str, ...], value: float) -> None:
        """Observe a value."""
        self.of(labels).observe(value)

    def collect(self) -> Iterator[Metric]:
        """Yield the families."""
        family = NativeHistogramFamily(self._name, self._text, self._labels)
        for labels, spread in list(self._series.items()):
            family.add_native(labels, cumulative(self._bounds, spread.buckets), spread.total, spread.native)
        yield family
        if self._counter:
            counter = CounterMetricFamily(self._counter, self._text, labels=self._labels)
            for labels, spread in list(self._series.items()):
                counter.add_metric(labels, sum(spread.buckets))
            yield counter


class HistogramCollector(Collector):
    """Exports histograms that other modules fill, by metric name."""

    def __init__(self, spreads: Mapping[str, Histogram]) -> None:
        self._spreads = spreads

    def collect(self) -> Iterator[Metric]:
        """Yield the families."""
        for name, spread in self._spreads.items():
            family = NativeHistogramFamily(name, "Duration in seconds")
            family.add_native((), cumulative(spread.bounds, spread.buckets), spread.total, spread.native)
            yield family


class CounterCollector(Collector):
    """Counters without labels: callers add to `counts`. texts: the help text of each."""

    def __init__(self, texts: Mapping[str, str]) -> None:
        self._texts, self.counts = texts, dict.fromkeys(texts, 0)

    def collect(self) -> Iterator[Metric]:
        """Yield the counters."""
        for name, text in self._texts.items():
            yield CounterMetricFamily(name, text, value=self.counts[name])


def cumulative(bounds: Sequence[float], buckets: Sequence[int]) -> list[tuple[str, float]]:
    """Return cumulative buckets, as Prometheus has them."""
    return list(zip([*map(floatToGoString, bounds), "+Inf"], accumulate(buckets), strict=True))
