"""A network between nodes that drops every packet whose source is not the sending machine's, as clouds do by default."""

import pytest
from cni_support import until
from tests.support.traffic import Echo, ask_tcp, ask_udp

pytestmark = pytest.mark.netns


def test_pods_and_nodes_reach_one_another_where_sources_are_checked(fabric):
    net = fabric(six=True)
    one, two = net.nodes
    net.check_sources()
    a, b = one.pod().add(), two.pod().add()
    servers = [Echo(path, 7777, 10) for path in (b.path, two.path, net.outside)]
    plain = lambda found: found.removeprefix("::ffff:")  # noqa: E731
    try:
        for ask in (ask_udp, ask_tcp):
            assert plain(ask(a.path, two.address)) == a.ip, "a node's servers see the pod's address"
            assert plain(ask(one.path, b.ip)) == one.address, "and pods see the node's, by which policies may know it"
            assert plain(ask(a.path, b.ip)) == a.ip
            assert plain(ask(a.path, "192.168.77.200")) == one.address
            assert ask(a.path, "fd77::2") == "fd77::1", "an address that is no end of the tunnel is reached under the node's own"
    finally:
        for server in servers:
            server.close()
    one.sh("ip", "rule", "delete", "pref", "20077")
    until(lambda: "lookup 77" in one.sh("ip", "rule"), what="the rule is put back")
    net.swap("routed")
    until(lambda: "moorings.vx" not in one.sh("ip", "link") or "network-error" in str(one.annotations()), what="the swap or its error")
