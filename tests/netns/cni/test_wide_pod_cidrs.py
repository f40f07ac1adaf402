"""Nodes whose own addresses lie in podCIDRs, as on a network that gives a cluster 192.168.0.0/16 and has its machines there, too."""

from contextlib import closing

import pytest
from tests.support.traffic import Echo, ask_tcp

pytestmark = pytest.mark.netns


@pytest.mark.parametrize("backend", ["vxlan", "routed"])
def test_pods_and_nodes_reach_each_other(fabric, backend):
    net = fabric(backend=backend, start=False)
    net.with_config(pod_cidrs=("192.168.0.0/16",))
    for node in net.nodes:
        node.cidrs = [f"192.168.{node.index}.0/24"]
        node.register()
        node.start(wait=False)
    net.settled(backend)
    net.await_routes()
    one, two = net.nodes
    a, b = one.pod().add(), two.pod().add()
    with closing(Echo(b.path)), closing(Echo(two.path)):
        assert ask_tcp(a.path, b.ip) == a.ip
        assert ask_tcp(one.path, two.address) == one.address
