"""Cloud, proxy and gateway read a Service's source ranges alike, as upstream's GetLoadBalancerSourceRanges does."""

from types import SimpleNamespace

import pytest

from moorings_cloud.engine import access
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.objects import key_of
from moorings_gateway.controller.load_balancer import restrict_sources
from moorings_proxy.source_ranges import NOBODY, source_ranges
from moorings_testing import service

CLOSED = None


def in_cloud(balancer):
    try:
        return access.source_ranges(balancer)
    except InvalidConfiguration:
        return CLOSED


def in_proxy(balancer):
    ranges = list(source_ranges(balancer, (), ()))
    return CLOSED if ranges == list(NOBODY.values()) else ranges


def in_gateway(balancer):
    frontend = {}
    restrict_sources(SimpleNamespace(get=lambda *_: balancer), key_of(balancer), [frontend])
    return (frontend["sourceRanges"] or CLOSED) if frontend else []


@pytest.mark.parametrize(
    ("field", "annotation", "expected"),
    [
        ([], " ", []),
        ([], " 10.0.0.0/8 , fd00::/8", ["10.0.0.0/8", "fd00::/8"]),
        ([" 192.0.2.0/24 "], "ignored", ["192.0.2.0/24"]),
        (["010.1.2.3/8"], "", ["10.0.0.0/8"]),
        ([], "10.0.0.0/8,", CLOSED),
        ([], ",", CLOSED),
        (["10.0.0.1"], "", CLOSED),
        (["10.0.0.0/255.0.0.0"], "", CLOSED),
    ],
)
def test_all_components_agree(field, annotation, expected):
    balancer = service("web", type="LoadBalancer", loadBalancerSourceRanges=field)
    balancer["metadata"]["annotations"] = {"service.beta.kubernetes.io/load-balancer-source-ranges": annotation}
    assert [read(balancer) for read in (in_cloud, in_proxy, in_gateway)] == [expected] * 3
