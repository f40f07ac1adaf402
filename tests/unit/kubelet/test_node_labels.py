"""Labels of a node whose agent starts again: an administrator's stay, changed options count."""

import pytest

from moorings_core.kubernetes.kubelet.node_labels import annotation, changed


def node(labels, given=None):
    return {"metadata": {"labels": labels, **({"annotations": annotation(given)} if given is not None else {})}}


@pytest.mark.parametrize(
    ("given", "there", "expected"),
    [
        pytest.param({"zone": "a"}, node({"zone": "b"}, {"zone": "a"}), {}, id="kubectl label stays"),
        pytest.param({"zone": "a"}, node({}, {"zone": "a"}), {}, id="a label that was taken off stays off"),
        pytest.param({"zone": "c"}, node({"zone": "b"}, {"zone": "a"}), {"zone": "c"}, id="another option counts"),
        pytest.param({}, node({"zone": "a"}, {"zone": "a"}), {"zone": None}, id="an option that is gone"),
        pytest.param({}, node({"zone": "b"}, {"zone": "a"}), {}, id="an option that is gone, and a label that was changed"),
        pytest.param({"zone": "a"}, node({"zone": "b"}), {"zone": "a"}, id="a node of an earlier release"),
    ],
)
def test_labels_of_a_node_that_is_there(given, there, expected):
    assert changed(given, there) == expected
