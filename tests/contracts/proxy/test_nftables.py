"""The proxy `nftables` keeps the contract of proxies."""

import pytest
from tests.contracts.proxy.with_tables import ProxyWithTables

from moorings_core.config.backends import installed

pytestmark = pytest.mark.netns


class TestNftables(ProxyWithTables):
    backend = "nftables"


def test_every_installed_proxy_is_under_contract():
    assert set(installed("proxy")) - {"external", "none"} == {"nftables", "ipvs", "ebpf"}, (
        "the contract runs in a file for each, so that they run side by side"
    )
