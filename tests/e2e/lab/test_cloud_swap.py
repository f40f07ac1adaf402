"""`moorings swap cloud` and `moorings cloud` on a lab that runs."""

import pytest

from . import places
from .test_load_balancer import SERVICE, addresses, answers, given

pytestmark = pytest.mark.lab


def test_a_lab_moves_to_another_cloud_and_back(lab, namespace):
    lab.apply(SERVICE.format(name="web", more="") + places.web("echo", one="node-1"), namespace)
    with places.outside(lab) as outside, places.echoing(places.pods(lab, namespace, "one")):
        lab.wait_for("an answer", lambda: answers(outside, given(lab, namespace, "web")))
        assert "the cloud is none" in lab.moorings("swap", "cloud", "none").stdout
        assert addresses(lab, namespace, "web") == []
        leases = lab.get("lease", "-n", "kube-system")["items"]
        assert not [each for each in leases if each["metadata"]["name"].startswith("metal-")], "nothing is left of metal"
        lab.moorings("swap", "cloud", "metal")
        address = given(lab, namespace, "web")
        assert address.startswith(places.layout(lab).address(2)[:-1])
        lab.wait_for("an answer again", lambda: answers(outside, address))
    refused = lab.moorings("cloud", "plan", check=False)
    assert (refused.returncode, "'metal' has no resources outside of the cluster" in refused.stderr) == (2, True), refused
