"""The work at one change does not grow with the cluster: the rows of `make bench-growth`, in counted steps, at two small sizes."""

from __future__ import annotations

import asyncio
import importlib
import inspect
import pkgutil
import time
from types import SimpleNamespace

import pytest

from moorings_core.client.resources import PODS
from moorings_core.kubernetes import controllers
from moorings_core.kubernetes.controllers.framework import Controller, Result, Watch
from moorings_core.volumes import controllers as volume_controllers
from tests.bench.growth import controllers as controller_rows
from tests.bench.growth import table
from tests.bench.growth.cluster import Size
from tests.bench.growth.meter import LineMeter, WorkMeter

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]  # tracing is much slower once a cloud test has added its audit hook
SIZES = (Size(25, 250), Size(100, 1000))
FLOOR, MOST = 300, 1.5
SCHEDULER_SIZES = (Size(100, 1000), Size(2000, 4000))
"""A column of all nodes shows beside the rest of a decision only with so many of them"""
GROWING = {
    "scheduler: seldom pod": "so many nodes have changed since the last pod of its class that a pass over all is quicker",
    "scheduler: new-class pod": "nothing is known yet of any node for its class",
    "scheduler: new-requests pod": "each node's score depends on the requests",
    "scheduler: device pod": "the allocator's answers are columns of all nodes",
    "scheduler: preemption pod": "a pass over all nodes selects those on which victims are searched",
    "scheduler: local-volume pod": "each node's score depends on the size of the claim",
    "scheduler: storage-capacity pod": "each node's score depends on the size of the claim",
}
"""Rows that are known to grow, and why"""
DECISIONS = table.rows("^scheduler: .* pod$")


class Counting:
    """A controller that copies all pods at each change of one."""

    name = "counting"

    def watches(self):
        return (Watch(PODS, lambda view, old, new: [("d", "all")]),)

    def reconcile(self, key, view, now):
        view.within(PODS, "d")
        return Result()


@pytest.fixture(autouse=True)
def endless_time_slices(monkeypatch):
    """Where a slice ends depends on the machine's load, and so would the steps that a change is charged with."""
    monkeypatch.setattr("moorings_core.base.time_slice.time", SimpleNamespace(monotonic=lambda: 0.0))


@pytest.fixture
def stopped_clock(monkeypatch):
    """The pods of an earlier row come back when their back-off ends, and the row that runs just then would be charged with them."""
    now = time.monotonic()
    monkeypatch.setattr(time, "monotonic", lambda: now)


def growing(rows, meter=WorkMeter, sizes=SIZES):
    """Return the worst change of each row that grows."""
    measured = [asyncio.run(table.measure(size, rows, meter)) for size in sizes]
    worst = (max(table.lines(row, measured), key=lambda line: line.growth(FLOOR)) for row in rows)
    return {line.row: line for line in worst if line.growth(FLOOR) > MOST}


def test_no_work_at_a_change_grows_with_the_cluster(monkeypatch):
    monkeypatch.setattr("moorings_core.kubernetes.controllers.endpoints.MAX_ADDRESSES", 50)  # reached at both sizes
    monkeypatch.setattr("moorings_core.kubernetes.controllers.endpointslice_plan.MAX_ENDPOINTS", 10)
    monkeypatch.setattr("moorings_gateway.controller.shards.MAX_NODES", 5)
    monkeypatch.setattr("moorings_proxy.service_entries.LARGE", 2)
    monkeypatch.setattr("moorings_proxy.endpoint_slots.PAGE", 16)
    monkeypatch.setattr("tests.bench.growth.proxies.PODS_A_SERVICE", 2)
    rows = [row for row in table.rows() if row not in GROWING and row not in DECISIONS]
    assert growing(rows) == {}


def test_no_decision_for_a_pod_of_a_recent_class_grows_with_the_nodes(stopped_clock):
    assert growing([row for row in DECISIONS if row not in GROWING], sizes=SCHEDULER_SIZES) == {}


def test_a_pass_over_all_nodes_has_no_loop_of_python_over_nodes_or_volumes(stopped_clock):
    assert growing([row for row in DECISIONS if row in GROWING], LineMeter, (Size(100, 1000), Size(1000, 10_000))) == {}


def test_a_new_controller_has_a_row_that_shows_a_copy_of_a_collection(monkeypatch):
    monkeypatch.setattr(controller_rows, "of_a_server", lambda: [Counting()])
    rows = table.rows("counting")
    assert len(rows) == 1 and list(growing(rows)) == rows


def test_every_controller_has_a_row_of_its_own():
    packages = (controllers, volume_controllers)
    names = [each.name for package in packages for each in pkgutil.walk_packages(package.__path__, f"{package.__name__}.")]
    modules = map(importlib.import_module, names)
    classes = {each for module in modules for _, each in inspect.getmembers(module, inspect.isclass)}
    written = {each for each in classes if hasattr(each, "watches") and hasattr(each, "reconcile")} - {Controller}
    assert written == {type(each) for each in controller_rows.of_a_server()}
    assert len(set(table.rows())) == len(table.rows()) and set(GROWING) <= set(table.rows())
