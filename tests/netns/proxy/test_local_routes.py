"""The local routes of the ipvs backend on a host that has routes of its own."""

import pytest

from moorings_core.ports.proxy import ProxySettings
from moorings_proxy.ipvs import routes

pytestmark = pytest.mark.netns


def test_routes_of_others_survive(lab) -> None:
    def table() -> str:
        return lab.run("node", "sh", "-ec", "ip route; ip -6 route show root fd96::/16")

    lab.ip("node", "route add fd96::/112 via fd30::1", "route add 198.51.100.0/24 via 172.30.0.1 proto 79")
    before = table()
    wanted = routes.wanted(["fd96:1::1"], ProxySettings(service_cidrs=("10.96.0.0/16", "fd96::/112")))
    routes.apply(wanted, lab.node)
    assert [route.metric for route in routes.installed(lab.node)] == [routes.METRIC] * 3
    assert routes.apply(wanted, lab.node) == 0
    routes.apply((), lab.node)
    assert table() == before
