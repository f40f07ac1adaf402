"""Borrowing between priority levels: pure functions of demand and configuration."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.api.cache.collection import Collection, Stored
from moorings_core.kubernetes.api.flowcontrol.borrowing import (
    SMOOTHING,
    Bounds,
    Demand,
    DemandSummary,
    SeatClaim,
    bounds,
    initial_limit,
    limits,
    share,
)
from moorings_core.kubernetes.api.flowcontrol.work_estimates import max_seats, seats
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports.objects import Key

QUIET = DemandSummary()


@pytest.mark.parametrize(
    ("lendable", "borrowing", "found"),
    [
        pytest.param(None, None, Bounds(50, 50, 650), id="lends nothing, borrows all"),
        pytest.param(50, 20, Bounds(50, 25, 60), id="half, and a fifth"),
        pytest.param(33, 0, Bounds(50, 33, 50), id="rounded up: 16.5"),
    ],
)
def test_bounds_follow_lendable_and_borrowing_percentages(lendable, borrowing, found):
    assert bounds(50, lendable, borrowing, 600) == found


def test_a_new_level_starts_with_half_of_its_lendable_seats():
    assert initial_limit(Bounds(50, 25, 60)) == 38


SHARES = st.lists(
    st.tuples(st.floats(0, 100), st.floats(0, 100), st.floats(0, 100)).map(lambda t: SeatClaim(t[0] + t[1], t[1], t[1] + t[2])),
    min_size=1,
    max_size=8,
)


@given(SHARES, st.floats(0, 1))
def test_shares_sum_up_within_bounds_and_are_proportional_otherwise(shares, place):
    low, high = sum(s.low for s in shares), sum(s.high for s in shares)
    total = low + place * (high - low)
    given = share(total, shares)
    assert sum(given) == pytest.approx(total, abs=1e-4)
    assert all(s.low - 1e-9 <= part <= s.high + 1e-9 for s, part in zip(shares, given, strict=True))
    free = [part / s.target for s, part in zip(shares, given, strict=True) if s.low + 1e-3 < part < s.high - 1e-3 and s.target > 0.01]
    assert not free or max(free) == pytest.approx(min(free), rel=1e-3)


def test_an_impossible_total_has_no_shares():
    assert share(5, [SeatClaim(10, 10, 20)]) is None and share(25, [SeatClaim(10, 10, 20)]) is None


LEVELS = {"busy": Bounds(50, 25, 100), "idle": Bounds(50, 25, 60)}


def test_a_busy_level_borrows_from_an_idle_one():
    found = limits(LEVELS, {"busy": DemandSummary(90, 90.0), "idle": QUIET}, {})
    assert found == {"busy": 75, "idle": 25}


def test_levels_with_equal_demand_get_equal_seats_and_keep_their_own_in_use():
    assert limits(LEVELS, {"busy": DemandSummary(50, 50.0), "idle": DemandSummary(50, 50.0)}, {}) == {"busy": 50, "idle": 50}
    found = limits(LEVELS, {"busy": DemandSummary(100, 100.0), "idle": DemandSummary(40, 1.0)}, {})
    assert found["idle"] == 40 and found["busy"] == 60


def test_an_exempt_level_gets_its_demand_first():
    levels = {**LEVELS, "exempt": Bounds(0, 0, 600, exempt=True)}
    wanted = {"busy": DemandSummary(50, 50.0), "idle": DemandSummary(50, 50.0), "exempt": DemandSummary(30, 30.0)}
    assert limits(levels, wanted, {}) == {"exempt": 30, "busy": 35, "idle": 35}
    wanted["exempt"] = DemandSummary(80, 80.0)
    assert limits(levels, wanted, {}) == {"exempt": 80, "busy": 25, "idle": 25}


def test_demand_is_mean_plus_deviation_and_peaks_decay_slowly():
    demand = Demand(0.0)
    demand.set(10, 0.0)
    demand.set(0, 5.0)
    found = demand.take(10.0)
    assert (found.peak, found.smoothed) == (10, pytest.approx(10.0))  # mean 5, deviation 5
    later = demand.take(20.0)
    assert (later.peak, later.smoothed) == (0, pytest.approx(10.0 * SMOOTHING))


def collection(count, size):
    made = Collection()
    for number in range(count):
        made.items[Key("d", str(number))] = Stored({}, number, b"x" * size)
    return made


PODS, POD = RequestInfo("", "v1", "pods", "d"), RequestInfo("", "v1", "pods", "d", "p")


@pytest.mark.parametrize(
    ("verb", "target", "query", "found"),
    [
        ("list", PODS, {}, 5),
        ("list", PODS, {"limit": "10"}, 1),
        ("list", PODS, {"fieldSelector": "metadata.name=a"}, 1),
        ("list", POD, {}, 1),
        ("watch", PODS, {"resourceVersion": "7"}, 1),
        ("watch", PODS, {"resourceVersion": "7", "sendInitialEvents": "true"}, 5),
        ("watch", PODS, {}, 5),
        ("get", POD, {}, 1),
        ("list", PODS, {"limit": "many"}, 5),
    ],
)
@pytest.mark.security(15)
def test_a_list_takes_seats_by_its_size(verb, target, query, found):
    assert seats(verb, target, query, collection(250, 2000), 10) == found


def test_a_request_s_seats_are_limited_by_its_level():
    assert seats("list", PODS, {}, collection(1000, 10_000), 4) == 4
    assert seats("list", PODS, {}, collection(1000, 10_000), 100) == 10  # from memory
    assert seats("list", PODS, {}, collection(0, 0), 4) == 1
    assert max_seats(245, 6) == 37 and max_seats(13, 1) == 2 and max_seats(3, 8) == 1
