"""Metrics in Prometheus' protobuf format, which alone can hold native histograms.

Source: github.com/prometheus/common, expfmt/encode.go: messages of type MetricFamily, each after its length.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from prometheus_client.core import Metric
from prometheus_client.samples import Sample

from moorings_core.base.protos import prometheus_pb2 as prometheus

from .native_histogram import ZERO_THRESHOLD, NativeHistogram

TYPES = {
    "counter": prometheus.COUNTER,
    "gauge": prometheus.GAUGE,
    "histogram": prometheus.HISTOGRAM,
}


def encode(families: Iterable[Metric]) -> bytes:
    """Return families as a client reads them that asked for protobuf."""
    return b"".join(_delimited(message.SerializeToString()) for family in families if (message := _family(family)).metric)


def _delimited(message: bytes) -> bytes:
    """Return a message after its length as a varint."""
    length, head = len(message), bytearray()
    while length > 0x7F:
        head.append(length & 0x7F | 0x80)
        length >>= 7
    head.append(length)
    return bytes(head) + message


def _family(family: Metric) -> prometheus.MetricFamily:
    """Return a family; a counter has the name that it has in the text format, with _total."""
    name = f"{family.name}_total" if family.type == "counter" else family.name
    message = prometheus.MetricFamily(name=name, help=family.documentation, type=TYPES.get(family.type, prometheus.UNTYPED))
    for labels, samples in _series(family):
        metric = message.metric.add(label=[prometheus.LabelPair(name=key, value=value) for key, value in labels])
        if family.type == "histogram":
            native = getattr(family, "native", None)  # a NativeHistogramFamily has it
            _fill(metric.histogram, samples, native and native(tuple(value for _, value in labels)))
        else:
            value = prometheus.Value(value=samples[0].value)
            field = metric.counter if family.type == "counter" else metric.gauge if family.type == "gauge" else metric.untyped
            field.CopyFrom(value)
    return message


def _series(family: Metric) -> Iterator[tuple[tuple[tuple[str, str], ...], list[Sample]]]:
    """Yield the samples of each set of labels; those of one set follow each other."""
    series: dict[tuple[tuple[str, str], ...], list[Sample]] = {}
    for sample in family.samples:
        if sample.name.endswith("_created"):
            continue
        labels = tuple((key, value) for key, value in sample.labels.items() if not (family.type == "histogram" and key == "le"))
        series.setdefault(labels, []).append(sample)
    yield from series.items()


def _fill(histogram: prometheus.Histogram, samples: Iterable[Sample], native: NativeHistogram | None) -> None:
    """Write the classic buckets, and the native ones where there are some."""
    for sample in samples:
        if sample.name.endswith("_bucket"):
            histogram.bucket.add(cumulative_count=int(sample.value), upper_bound=float(sample.labels["le"]))
        elif sample.name.endswith("_sum"):
            histogram.sample_sum = sample.value
        else:
            histogram.sample_count = int(sample.value)
    if native is not None:
        runs, deltas = native.spans()
        histogram.schema, histogram.zero_threshold, histogram.zero_count = native.schema, ZERO_THRESHOLD, native.zeros
        for offset, length in runs or [(0, 0)]:  # an empty one tells a native histogram without observations from a classic one
            histogram.positive_span.add(offset=offset, length=length)
        histogram.positive_delta.extend(deltas)
