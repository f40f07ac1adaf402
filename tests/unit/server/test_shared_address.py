"""The rules for server.address."""

import pytest

from moorings_core.clusters.keys.serving_names import wanted_names
from moorings_core.config import load_text
from moorings_core.config.errors import ConfigError
from moorings_core.config.validation import validate


def test_it_is_in_the_certificate_in_its_normal_form():
    assert "2001:db8::9" in wanted_names(load_text("server: {address: '2001:DB8:0::9'}"), "192.0.2.1")


@pytest.mark.parametrize(
    ("address", "rest", "said"),
    [
        *((text, "", "without a prefix length or a port") for text in ("192.0.2.9/24", "192.0.2.9:6443", "api", "127.0.0.1", "fe80::1")),
        ("10.64.0.9", "", "is in network.podCIDRs"),
        ("192.0.2.9", "cloud: {backend: metal, parameters: {pools: [192.0.2.8-192.0.2.20]}}", "addresses of load balancers"),
        ("192.0.2.9", "machines: {hosts: [{address: 192.0.2.9, roles: [server]}]}", "belongs to one of machines.hosts"),
        ("192.0.2.9", "cloud: {backend: aws, parameters: {region: eu-west-1}}", "can't claim an address"),
    ],
)
def test_an_address_that_the_servers_cant_hold_is_refused(address, rest, said):
    with pytest.raises(ConfigError) as refusal:
        validate(f"server: {{address: '{address}'}}\n{rest}", "cluster.yaml")
    assert any("server.address" in str(error) and said in str(error) for error in refusal.value.all)
