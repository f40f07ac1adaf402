"""The configuration list with chained plugins."""

import json

import pytest

from moorings_cni.install import conflist


@pytest.mark.parametrize(
    ("chained", "shaper"), [({"type": "tuning"}, "moorings-cni"), ({"type": "bandwidth", "capabilities": {"bandwidth": True}}, "bandwidth")]
)
def test_one_plugin_shapes_traffic(chained, shaper):
    plugins = json.loads(conflist([chained]))["plugins"]
    assert [plugin["type"] for plugin in plugins if "bandwidth" in plugin.get("capabilities", ())] == [shaper]
