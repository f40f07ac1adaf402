"""Native histograms, and the protobuf format that has them."""

import asyncio
import time
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as some
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base.monitoring.native_histogram import MAX_BUCKETS, ZERO_THRESHOLD, NativeHistogram
from moorings_core.base.protos import prometheus_pb2 as prometheus
from moorings_core.kubernetes.api.endpoints.metrics_endpoint import Metrics
from moorings_core.kubernetes.api.endpoints.non_resource_urls import prefers_protobuf
from moorings_core.kubernetes.api.requests.request_info import parse

POD = parse("/api/v1/namespaces/d/pods/p")
VALUES = some.lists(some.floats(0, 1e30), max_size=300)
PROMETHEUS = (
    "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited;q=0.6,"
    "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2"
)


def expanded(histogram):
    """Return the count of each bucket, read from spans and deltas as Prometheus does."""
    runs, deltas = histogram.spans()
    found, index, count, left = {}, 0, 0, iter(deltas)
    for offset, length in runs:
        index += offset
        for _ in range(length):
            count += next(left)
            found[index] = count
            index += 1
    assert next(left, None) is None
    return found


@given(VALUES, VALUES)
def test_every_value_is_between_the_bounds_of_its_bucket(one, other):
    histogram, added = NativeHistogram(), NativeHistogram()
    for value in one:
        histogram.observe(value)
    for value in other:
        added.observe(value)
    histogram.add(added)
    growth = 2.0 ** (2.0**-histogram.schema)
    buckets = expanded(histogram)
    assert sum(buckets.values()) + histogram.zeros == len(one) + len(other) and len(buckets) <= MAX_BUCKETS
    for value in (each for each in [*one, *other] if each > ZERO_THRESHOLD):
        assert any(growth ** (index - 1) * (1 - 1e-9) <= value <= growth**index * (1 + 1e-9) for index in buckets), value


def test_buckets_grow_by_less_than_a_tenth():
    histogram = NativeHistogram()
    for value in (1.0, 1.05, 1.2, 0.0, 0.0):
        histogram.observe(value)
    assert expanded(histogram) == Counter({0: 1, 1: 1, 3: 1}) and histogram.zeros == 2 and 2 ** (2**-histogram.schema) < 1.1


def read(body):
    """Return the families of an answer, each of which stands after its length."""
    families = {}
    while body:
        length = shift = 0
        while True:
            byte, body = body[0], body[1:]
            length, shift = length | (byte & 0x7F) << shift, shift + 7
            if byte < 0x80:
                break
        family = prometheus.MetricFamily.FromString(body[:length])
        families[family.name], body = family, body[length:]
    return families


def test_protobuf_says_what_the_text_says_and_has_native_buckets():
    metrics = Metrics()
    for _ in range(3):
        metrics.answered(0.0, "get", POD, 200, 100)
    families = read(metrics.protobuf())
    texts = {sample.name for family in text_string_to_metric_families(asyncio.run(metrics.text()).decode()) for sample in family.samples}
    assert {name for name in texts if "_bucket" not in name and "_sum" not in name and "_count" not in name} <= set(families)
    durations = families["apiserver_request_duration_seconds"].metric[0]
    assert {label.name: label.value for label in durations.label}["resource"] == "pods"
    histogram = durations.histogram
    assert histogram.sample_count == 3 and histogram.bucket[-1].upper_bound == float("inf") and histogram.bucket[-1].cumulative_count == 3
    assert histogram.schema == 3 and sum(span.length for span in histogram.positive_span) == len(histogram.positive_delta) > 0
    assert families["apiserver_request_total"].metric[0].counter.value == 3


def test_native_histograms_of_all_codes_are_summed_for_protobuf_alone(monkeypatch):
    metrics, summed, add = Metrics(), [], NativeHistogram.add
    monkeypatch.setattr(time, "perf_counter", lambda: 100.0)
    monkeypatch.setattr(NativeHistogram, "add", lambda self, other: (summed.append(other), add(self, other)))
    for seconds, code in ((1.0, 200), (1.0, 404), (4.0, 409)):
        metrics.answered(100.0 - seconds, "get", POD, code)
    name = "apiserver_request_duration_seconds"
    found = {f.name: f for f in text_string_to_metric_families(asyncio.run(metrics.text()).decode())}[name].samples
    assert [s.value for s in found if s.name == f"{name}_count" or s.labels.get("le") in ("0.8", "1.0", "4.0")] == [0, 2, 3, 3]
    assert [s.value for s in found if s.name == f"{name}_sum"] == [6.0]
    assert summed == []
    (series,) = read(metrics.protobuf())[name].metric
    spans = [(span.offset, span.length) for span in series.histogram.positive_span]
    assert (spans, list(series.histogram.positive_delta)) == ([(0, 1), (15, 1)], [2, -1]), "2 in the bucket up to 1, 1 in that up to 4"
    assert series.histogram.sample_count == 3 and series.histogram.sample_sum == 6.0


@pytest.mark.parametrize(
    ("accept", "wanted"),
    [
        (PROMETHEUS, True),
        ("application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited", True),
        ("application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=text", False),
        ("application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2", False),
        ("application/vnd.google.protobuf;q=x", False),
        ("application/vnd.kubernetes.protobuf,application/json", False),
        ("", False),
    ],
)
def test_protobuf_is_for_clients_that_prefer_it(accept, wanted):
    assert prefers_protobuf(accept) is wanted
