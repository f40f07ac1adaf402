"""The configuration list with chained plugins, and beside other plugins' lists."""

import json

import pytest

from moorings_cni.install import configuration, conflist, shadowing_problem


@pytest.mark.parametrize(
    ("chained", "shaper"), [({"type": "tuning"}, "moorings-cni"), ({"type": "bandwidth", "capabilities": {"bandwidth": True}}, "bandwidth")]
)
def test_one_plugin_shapes_traffic(chained, shaper):
    plugins = json.loads(conflist([chained]))["plugins"]
    assert [plugin["type"] for plugin in plugins if "bandwidth" in plugin.get("capabilities", ())] == [shaper]


OURS = json.loads(conflist())
FLANNEL = {"name": "cbr0", "plugins": [{"type": "flannel"}]}


@pytest.mark.parametrize(
    ("content", "calls_ours"),
    [
        ({"type": "multus", "delegates": [OURS]}, True),
        ({"plugins": [{"type": "multus", "delegates": [OURS]}]}, True),
        ({"type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/10-moorings.conflist"}, True),
        ({"type": "multus", "clusterNetwork": "moorings"}, True),
        ({"type": "multus", "delegates": [FLANNEL, OURS]}, False),
        ({"type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/10-flannel.conflist"}, False),
        ({"type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/00-0-moorings.conflist"}, False),
        ({"type": "multus", "delegates": []}, False),
        ({"type": "bridge", "ipam": {"type": "moorings-ipam"}}, False),
        (["moorings-cni"], False),
        ('{"type": "moorings-cni"', False),
    ],
)
def test_an_earlier_file_is_a_problem_unless_it_delegates_to_ours(tmp_path, content, calls_ours):
    configuration(tmp_path)
    (tmp_path / "00-multus.conf").write_text(content if isinstance(content, str) else json.dumps(content))
    assert ("remove that file" not in shadowing_problem(tmp_path)) == calls_ours
