"""The transports of moorings keep the contract of transports."""

import pytest

from moorings_testing.contracts.backends import installed_transports
from moorings_testing.contracts.network import TransportContract

pytestmark = pytest.mark.netns


class TestRouted(TransportContract):
    backend = "routed"


class TestUnderlay(TransportContract):
    backend = "underlay"


class TestVxlan(TransportContract):
    backend = "vxlan"


class TestWireguard(TransportContract):
    backend = "wireguard"


def test_every_installed_transport_is_under_contract():
    assert installed_transports() == [each.backend for each in (TestRouted, TestUnderlay, TestVxlan, TestWireguard)]
