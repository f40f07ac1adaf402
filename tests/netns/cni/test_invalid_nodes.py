"""An invalid Node: other nodes' pods are not affected, new ones start, and the error is reported."""

import copy

import pytest
from cni_support import until
from tests.support.traffic import Echo, ask_tcp

from moorings_core.client.resources import EVENTS, NODES
from moorings_core.ports.network import ACCEPTS, ERROR, SENDS, VTEP_MAC

pytestmark = pytest.mark.netns


def test_an_invalid_node_does_not_affect_the_network_of_others(fabric):
    net = fabric(nodes=3)
    one, two, three = net.nodes
    a, b = one.pod().add(), two.pod().add()
    odd = copy.deepcopy(net.client.read(NODES, three.name))
    odd["status"]["addresses"] = [{"type": "InternalIP", "address": text} for text in ("not-an-address", "fe80::1%x }; flush ruleset")]
    odd["metadata"]["annotations"][VTEP_MAC] = "nonsense"
    net.client.put(NODES, odd)

    def events():
        return [e["message"] for (kind, _), e in list(net.client._objects.items()) if kind == EVENTS.plural]

    said = until(events, what="an event")
    assert len(said) == 1 and "'not-an-address' is not an IP address" in said[0] and "moorings.dev/vtep-mac" in said[0]
    until(lambda: "10.64.3.0" not in one.sh("ip", "route"), what="the node without an address has no route")
    c = one.pod().add()
    server = Echo(b.path)
    try:
        assert ask_tcp(a.path, b.ip) == a.ip and ask_tcp(c.path, b.ip) == c.ip
    finally:
        server.close()
    assert all(node.thread.is_alive() and node.failure is None for node in net.nodes)


@pytest.mark.parametrize("backend", ["routed", "underlay"])
def test_nodes_start_although_one_peer_is_unreachable(fabric, backend):
    net = fabric(start=False, backend=backend)
    status = {"addresses": [{"type": "InternalIP", "address": "203.0.113.9"}], "conditions": [{"type": "Ready", "status": "True"}]}
    metadata = {"name": "far", "annotations": {ACCEPTS: backend, SENDS: backend}}
    net.client.put(NODES, {"metadata": metadata, "spec": {"podCIDRs": ["10.64.9.0/24"]}, "status": status})
    for node in net.nodes:
        node.register()
        node.start(wait=False)
    until(lambda: all(node.annotations().get(SENDS) == backend and node.serves() for node in net.nodes), what="they send")
    until(lambda: "node far (203.0.113.9) is not on the link" in net.nodes[0].annotations().get(ERROR, ""), what="the error")
    net.await_routes()
    a, b = (node.pod().add() for node in net.nodes)
    server = Echo(b.path)
    try:
        assert until(lambda: ask_tcp(a.path, b.ip) == a.ip)
    finally:
        server.close()
