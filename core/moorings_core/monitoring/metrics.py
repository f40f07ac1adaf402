"""Prometheus metrics: components register sources, which are read only when a client scrapes /metrics.

The library that writes them costs an agent memory, so it is imported at the first scrape.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Literal, NamedTuple


class Metric(NamedTuple):
    """One sample of a metric; a counter's name is without "_total". A bucket is one of a histogram, and has the label `le`."""

    name: str
    help: str
    labels: tuple[tuple[str, str], ...]
    value: float
    kind: Literal["counter", "gauge", "bucket"] = "counter"
    at: float | None = None
    """Timestamp in seconds since 1970; None: now"""


Source = Callable[[], Iterable[Metric]]
_sources: list[Source] = []


@contextmanager
def register_source(source: Source) -> Iterator[None]:
    """Register a source of metrics, which may block for milliseconds, while this is open."""
    _sources.append(source)
    try:
        yield
    finally:
        _sources.remove(source)


def render_all() -> bytes:
    """Return all metrics, and the process's own, in Prometheus' text format. Blocking."""
    return render((measure for source in list(_sources) for measure in source()), process=True)


def render(measures: Iterable[Metric], *, process: bool = False) -> bytes:
    """Return metrics in Prometheus' text format; process: with the process's own. Blocking."""
    from prometheus_client import CollectorRegistry, generate_latest, process_collector
    from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily

    registry = CollectorRegistry()
    if process:
        process_collector.ProcessCollector(registry=registry)
    families: dict[str, Any] = {}
    kinds = {"counter": CounterMetricFamily, "gauge": GaugeMetricFamily, "bucket": HistogramMetricFamily}
    for measure in measures:
        names = [name for name, _ in measure.labels]
        family = families.setdefault(measure.name, kinds[measure.kind](measure.name, measure.help, labels=names))
        if measure.kind == "bucket":
            family.add_sample(f"{measure.name}_bucket", dict(measure.labels), measure.value, measure.at)
        else:
            family.add_metric([value for _, value in measure.labels], measure.value, timestamp=measure.at)

    class Told:
        def collect(self) -> Iterable[Any]:
            return families.values()

    registry.register(Told())
    return generate_latest(registry)
