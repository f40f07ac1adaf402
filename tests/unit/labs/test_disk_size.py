"""`disk` in the cluster file."""

import pytest

from moorings_core.clusters.apply.change_plan import plan
from moorings_core.config import ConfigError, load_text

CLUSTER = "lab:\n  nodes: [{name: one, disk: %s}]"


@pytest.mark.parametrize("size", ["10", "127Mi", "2Ti", "-1Gi", "2GB", "true", "{size: 1Gi}"])
def test_a_wrong_size_is_refused_with_the_limits(size):
    with pytest.raises(ConfigError, match=r"disk.*from 128Mi to 1Ti"):
        load_text(CLUSTER % size)


def test_a_node_keeps_its_disk():
    (change,) = plan(load_text(CLUSTER % "1Gi"), load_text(CLUSTER % "2Gi"), "lab", ["one"])
    assert "disk can't be changed" in str(change)
