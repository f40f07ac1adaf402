"""NetworkPolicies hold for what pods reach by a Service, whichever way the proxy sends it: `make test-vm` has the backend ipvs."""

from contextlib import closing

import pytest
from cni_support import sh, until
from service_world import ADDRESSES, FAR, LONG, NODE, NODE_PORT, OWN, PROXIES, VIPS, reached, world_with

from moorings_cni.flows.kernel_tap import KernelTap

pytestmark = pytest.mark.netns
DENY_IN, DENY_OUT = {"podSelector": {}, "policyTypes": ["Ingress"]}, {"podSelector": {}, "policyTypes": ["Egress"]}
TO_B = {"podSelector": {}, "policyTypes": ["Egress"], "egress": [{"to": [{"namespaceSelector": {"matchLabels": {"ns": "b"}}}]}]}


@pytest.fixture(params=PROXIES)
def world(request):
    yield from world_with(request.param)


def test_policies_apply_to_connections_through_services(world):
    world.lead_to(ADDRESSES["c"])
    world.obey()
    assert world.asks("a", LONG) == {True}, "everything is allowed without a policy"
    for spec in (DENY_OUT, TO_B):
        world.obey("a", spec)
        assert world.asks("a") == {False}, f"{spec} of who asks"
    world.lead_to(ADDRESSES["b"], local=True)
    assert world.asks("a", LONG) == {True}, "who is reached counts, not the Service's address"
    for namespace, spec in (("a", DENY_OUT), ("b", DENY_IN)):
        world.obey(namespace, spec)
        assert world.asks("a") == {False}, f"{spec['policyTypes']} of {namespace}"
    assert not reached(world.paths["far"], NODE[0], NODE_PORT, world.patience), "from outside"
    assert world.asks("node", LONG) == {True}, "a node reaches its own pods, as kubelets' probes do"
    assert reached(world.paths["node"], ADDRESSES["b"][0], 7777, LONG)
    world.obey()
    assert reached(world.paths["far"], NODE[0], NODE_PORT, LONG)


def test_a_server_on_another_node_is_reached_by_its_service_where_sources_are_checked(world):
    """As the API server is, on most clusters. There is no tunnel here, as there is none for what IP virtual servers send."""
    check = "add table inet c; add chain inet c i { type filter hook input priority 0; }; add rule inet c i ip saddr 10.64.0.0/16 drop"
    sh("nsenter", f"--net={world.paths['far']}", "nft", f"{check}; add rule inet c i ip6 saddr fd00:64::/48 drop")
    world.lead_to(FAR)
    assert world.asks("a", LONG) == {True}


@pytest.mark.parametrize("world", PROXIES[:1], indirect=True)
def test_the_flow_log_has_the_pod_behind_a_service_and_the_address_that_was_used(world):
    world.lead_to(ADDRESSES["b"], local=True)
    world.obey("b", DENY_IN)
    with closing(KernelTap(world.paths["node"])) as tap:
        tap.report_connections(OWN)
        for prefixes in ({"dropped in"}, {"allowed out", "allowed in"}):
            for client, server, virtual in zip(ADDRESSES["a"], ADDRESSES["b"], VIPS, strict=True):
                reached(world.paths["a"], virtual, 80, 0.2)
                missing = set(prefixes)
                while missing:
                    for prefix, header in until(tap.receive, LONG, f"{missing} for {virtual}"):
                        if prefix in missing and header.source == client:
                            missing.remove(prefix)
                            assert (header.destination, header.destination_port) == (server, 7777)
                            assert tap.translations()[client, server, header.source_port] == (virtual, 80)
            world.obey()
