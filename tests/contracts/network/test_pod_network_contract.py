"""Applications see the same with every transport of moorings."""

import pytest

from moorings_testing.contracts.network_pods import PodNetworkContract

pytestmark = pytest.mark.netns


class TestRouted(PodNetworkContract):
    backend = "routed"


class TestUnderlay(PodNetworkContract):
    backend = "underlay"


class TestVxlan(PodNetworkContract):
    backend = "vxlan"


class TestWireguard(PodNetworkContract):
    backend = "wireguard"
