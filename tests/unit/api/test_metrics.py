"""Requests are counted and timed under upstream's names, as Prometheus reads them."""

import asyncio

import pytest
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base.limits import MAX_METRIC_SERIES
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.kubernetes.api.endpoints import metrics_endpoint
from moorings_core.kubernetes.api.endpoints.metrics_endpoint import Metrics
from moorings_core.kubernetes.api.requests.request_info import parse

POD = parse("/api/v1/namespaces/d/pods/p")


def samples(told: Metrics) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
    """Return what a scraper reads of requests."""
    families = text_string_to_metric_families(asyncio.run(told.text()).decode())
    return {(s.name, tuple(sorted(s.labels.items()))): s.value for f in families for s in f.samples if "request" in s.name}


def test_requests_are_counted_by_code_and_timed_over_all_codes(monkeypatch):
    told = Metrics()
    monkeypatch.setattr(metrics_endpoint.time, "perf_counter", lambda: 10.0)
    for start, code in ((9.99, 200), (9.7, 200), (-100.0, 404)):
        told.answered(start, "get", POD, code)
    told.answered(0.0, "watch", POD, 200)
    found = samples(told)
    where = {"group": "", "version": "v1", "resource": "pods", "subresource": "", "scope": "resource"}

    def value(name, **labels):
        return found[name, tuple(sorted({**where, **labels}.items()))]

    assert value("apiserver_request_total", verb="GET", code="200") == 2
    assert value("apiserver_request_total", verb="GET", code="404") == 1
    assert value("apiserver_request_total", verb="WATCH", code="200") == 1
    seconds = "apiserver_request_duration_seconds"
    assert [value(f"{seconds}_bucket", verb="GET", le=le) for le in ("0.005", "0.025", "0.4", "60.0", "+Inf")] == [0, 1, 2, 2, 3]
    assert value(f"{seconds}_count", verb="GET") == 3 and round(value(f"{seconds}_sum", verb="GET"), 2) == 110.31
    indicator = "apiserver_request_sli_duration_seconds_bucket"
    assert [value(indicator, verb="GET", le=le) for le in ("0.2", "1.0", "5.0", "30.0", "+Inf")] == [1, 2, 2, 2, 3]
    assert not [k for k in found if k[0].startswith(seconds) and ("verb", "WATCH") in k[1]]


@pytest.mark.slow
def test_the_rarest_series_go_when_clients_make_up_names_without_end():
    told = Metrics()
    for number in range(2 * MAX_METRIC_SERIES):
        told.answered(0.0, "get", POD, 200)
        told.answered(0.0, "get", parse(f"/apis/g{number}.example.com/v1/foos"), 404)
    assert len(told._requests._series) <= MAX_METRIC_SERIES
    found = samples(told).items()
    pods = [value for (name, labels), value in found if name == "apiserver_request_total" and ("resource", "pods") in labels]
    assert pods == [2 * MAX_METRIC_SERIES]


def test_histograms_keep_the_series_that_are_observed_most():
    histogram = LabelledHistogram("name", "text", ("webhook",), (1.0,))
    for number in range(2 * MAX_METRIC_SERIES):
        histogram.observe(("often",), 0.5)
        histogram.observe((f"w{number}",), 0.5)
    assert len(histogram._series) <= MAX_METRIC_SERIES
    assert sum(histogram.of(("often",)).buckets) == 2 * MAX_METRIC_SERIES
