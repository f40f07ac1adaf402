"""Assertions on a reachability matrix fail when they should."""

import pytest

from moorings_labs.tracing.matrix import Cell, Matrix

MATRIX = Matrix(
    (
        Cell("default/pod/web", "default/svc/db", "tcp/80", "10.96.0.5", "reached"),
        Cell("default/pod/old-web", "default/svc/db", "tcp/80", "10.96.0.5", "dropped"),
    ),
    {"app=web": {"default/pod/web", "default/pod/old-web"}},
)


def test_cells_are_found_by_short_names_and_selectors():
    assert MATRIX["web", "db"] == MATRIX["pod/web", "svc/db", 80] == MATRIX["web", "svc/db:80"] == "reached"
    assert MATRIX["app=web", "*", "tcp"] == "dropped+reached"
    assert not MATRIX


def test_a_failed_assertion_lists_the_differences():
    MATRIX.assert_all("dropped", but={("web", "db"): "reached"})
    with pytest.raises(
        AssertionError, match="1 of 2 probes differ\ndefault/pod/old-web -> default/svc/db tcp/80: dropped, expected reached"
    ):
        MATRIX.assert_all("reached")


@pytest.mark.parametrize("key", [("wbe", "db"), ("web", "db", 8), ("web", "db", "udp/80")])
def test_what_was_not_probed_is_an_error(key):
    with pytest.raises(KeyError, match="was not probed"):
        MATRIX.assert_all("reached", but={key: "dropped"})
