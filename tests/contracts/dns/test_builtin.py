"""The DNS server of moorings keeps the contract of DNS."""

import pytest

from moorings_core.config.backends import installed
from moorings_testing.contracts.dns import DnsContract

pytestmark = pytest.mark.netns


class TestBuiltin(DnsContract):
    backend = "builtin"


def test_every_installed_dns_server_is_under_contract():
    assert set(installed("dns")) == {TestBuiltin.backend, "external", "none"}
