"""Registered sources of metrics, as a scraper reads them, and the page that lists all metrics."""

import runpy
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base.monitoring.metrics import HistogramFamily, register_source, render_all
from moorings_core.kubernetes.controllers.framework.workqueue import WorkQueue

ROOT = Path(__file__).parents[2]


def scraped(prefix):
    families = text_string_to_metric_families(render_all().decode())
    samples = [sample for family in families for sample in family.samples if sample.name.startswith(prefix)]
    return [(sample.name.removeprefix(prefix), *sample.labels.values(), sample.value) for sample in samples]


def test_a_histogram_that_two_components_register_appears_once_until_both_have_ended():
    family = HistogramFamily("shop_seconds", "Time of an order", (1, 2), ("kind",))
    for seconds in (0.5, 2, 7):
        family.observe(seconds, "big")
    buckets = [("bucket", "big", "1.0", 1), ("bucket", "big", "2.0", 2), ("bucket", "big", "+Inf", 3)]
    expected = [*buckets, ("sum", "big", 9.5), ("count", "big", 3)]
    with register_source(family.samples):
        with register_source(family.samples):
            assert scraped("shop_seconds_") == expected
        assert scraped("shop_seconds_") == expected
    assert scraped("shop_seconds_") == []


def test_a_key_waits_from_its_first_addition():
    now = 0
    queue = WorkQueue(lambda: now, "shop")
    queue.add(("d", "a"))
    now = 2
    queue.add(("d", "a"))
    queue.add(("d", "b"))
    now = 5
    queue.retry(*queue.take(1))
    with register_source(queue.samples):
        found = {name: value for name, *labels, value in scraped("workqueue_") if labels == ["shop"]}
    assert found == {"depth": 1, "adds_total": 2, "retries_total": 1, "queue_duration_seconds_sum": 5, "queue_duration_seconds_count": 1}


@pytest.mark.slow
def test_the_page_is_current():
    generated = runpy.run_path(str(ROOT / "scripts/metrics_reference.py"))["page"]()
    page = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
    assert page.splitlines() == generated.splitlines(), "docs/reference/metrics.md is stale: run `make cli-reference`"
