"""What the plans of a file with `machines` say about access."""

import pytest

from moorings_core.clusters.lifecycle.infrastructure_steps import access_steps


@pytest.mark.parametrize(
    ("wanted", "closed"),
    [(["192.0.0.0/16", "::/0"], []), (["0.0.0.0/0"], ["2001:db8::/32"]), (["192.0.2.0/25", "::/0"], ["192.0.2.0/24"])],
)
def test_a_range_loses_access_unless_a_new_one_contains_it(wanted, closed):
    (step,) = access_steps(["192.0.2.0/24", "2001:db8::/32"], wanted)
    assert [name.name for loss in step.losses for name in loss.objects] == closed


def test_the_order_of_ranges_is_no_change():
    assert not access_steps(["192.0.2.0/24", "::/0"], ["::/0", "192.0.2.0/24"])
