"""A pod's own node serves it the NodePorts of other nodes."""

import socket
from contextlib import closing

import pytest
from cni_support import sh
from service_world import ADDRESSES, FAR, LONG, NODE, NODE_PORT, PROXIES, VIPS, world_with
from tests.support.traffic import Echo, ask_tcp

from moorings_core.kernel.conntrack import Conntrack
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, NodeEndpoints, ServiceEntry, ServicePort

pytestmark = pytest.mark.netns
WEB = Key("default", "web")


@pytest.fixture(params=PROXIES)
def world(request):
    yield from world_with(request.param)


def endpoints_of(pods):
    return tuple(Endpoint(address, 7777, True) for pod in pods for address in ADDRESSES[pod])


def serve(world, pods, there="", **fields):
    """there: the pods that stand for the other node's endpoints."""
    nodes = (NodeEndpoints("far", endpoints_of(there), FAR),) if there else ()
    ports = tuple(ServicePort(protocol, 80, NODE_PORT, endpoints_of(pods), node_endpoints=nodes) for protocol in ("TCP", "UDP"))
    delta = {WEB: ServiceEntry(ports, VIPS, **fields)}
    for step in (world.proxy.set_nodes(frozenset(FAR)), world.proxy.change(delta), world.proxy.flush_conntrack(delta)):
        world.loop.run_until_complete(step)


def answering(world, protocol):
    """Return the endpoints of the flows to the other node's NodePort."""
    with closing(Conntrack(world.paths["node"])) as conntrack:
        return {flow.reply.source for flow in conntrack.flows(socket.AF_INET, protocol, FAR[0], NODE_PORT)}


def test_other_node_ports_behave_like_the_service(world):
    world.loop.run_until_complete(world.proxy.sync({}))
    serve(world, "bc", there="bc", affinity=60, external_local=True)
    assert {ask_tcp(world.paths["a"], FAR[0], NODE_PORT, timeout=LONG) for _ in range(12)} == {f"::ffff:{ADDRESSES['a'][0]}"}
    assert len(answering(world, socket.IPPROTO_TCP)) == 1
    with call_in(world.paths["a"], lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
        client.settimeout(LONG)
        for pod in "bc":
            serve(world, pod, there=pod, external_local=True)
            client.sendto(b"?", (FAR[0], NODE_PORT))
            assert client.recvfrom(99)[1] == (FAR[0], NODE_PORT)
            assert answering(world, socket.IPPROTO_UDP) == {ADDRESSES[pod][0]}
    assert ask_tcp(world.paths["a"], FAR[1], NODE_PORT, timeout=LONG) == ADDRESSES["a"][1]
    assert ask_tcp(world.paths["c"], FAR[1], NODE_PORT, timeout=LONG) != ADDRESSES["c"][1], "a hairpin needs another source"
    world.loop.run_until_complete(world.proxy.set_nodes(frozenset()))
    with pytest.raises(ConnectionRefusedError):
        ask_tcp(world.paths["a"], FAR[0], NODE_PORT, timeout=LONG)


@pytest.mark.parametrize("affinity", [0, 60])
def test_with_the_policy_local_a_pod_reaches_only_the_endpoints_of_the_node_that_it_asks(world, affinity):
    def ask(address, seconds=LONG):
        return ask_tcp(world.paths["a"], address, NODE_PORT, timeout=seconds).removeprefix("::ffff:")

    world.loop.run_until_complete(world.proxy.sync({}))
    serve(world, "b", there="c", affinity=affinity, external_local=True)
    assert tuple(map(ask, FAR)) == ADDRESSES["a"]
    assert answering(world, socket.IPPROTO_TCP) == {ADDRESSES["c"][0]}
    serve(world, "b", affinity=affinity, external_local=True, own_addresses=FAR)
    assert ask(FAR[0]) == ADDRESSES["a"][0]
    assert answering(world, socket.IPPROTO_TCP) == {ADDRESSES["b"][0], ADDRESSES["c"][0]}
    serve(world, "b", affinity=affinity, external_local=True)
    for address in FAR:
        with pytest.raises(TimeoutError):
            ask(address, world.patience)
    serve(world, "b", affinity=affinity)
    assert tuple(map(ask, FAR)) == ADDRESSES["a"]


def test_after_a_flush_nothing_reaches_the_other_node_untranslated(world):
    def answer(port, seconds=LONG):
        return ask_tcp(world.paths["a"], FAR[0], port, timeout=seconds).removeprefix("::ffff:")

    world.loop.run_until_complete(world.proxy.sync({}))
    serve(world, "b")
    own = ADDRESSES["a"][0]
    with closing(Echo(world.paths["far"], NODE_PORT, name="far")):
        assert (answer(NODE_PORT), answer(7777)) == (own, NODE[0])
        sh("nsenter", f"--net={world.paths['node']}", "nft", "flush ruleset")
        with pytest.raises(TimeoutError):
            answer(NODE_PORT, world.patience)
        assert world.loop.run_until_complete(world.proxy.verify()) > 0
        assert (answer(NODE_PORT), answer(7777)) == (own, own)
        assert world.loop.run_until_complete(world.proxy.verify()) == 0
        world.loop.run_until_complete(world.proxy.handover())
        assert answer(NODE_PORT) == f"{own}/far"
