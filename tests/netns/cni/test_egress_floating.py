"""Floating egress addresses on metal: the Lease has to name the node that answers on the link."""

import asyncio

import pytest
from cni_support import sh, until
from test_egress import EGRESS, annotate, hold

from moorings_cloud import metal
from moorings_core.base.component_helpers.egress_addresses import lease_metadata
from moorings_core.client.resources import CONFIG_MAPS, LEASES, NODES

pytestmark = [pytest.mark.netns, pytest.mark.slow]
FLOATING = {"egressAddresses": [EGRESS], "egressNodeSelector": {"egress": "yes"}}
NO_HEARTBEATS = "add table bridge wall; add chain bridge wall forward { type filter hook forward priority 0; udp dport 7948 drop; }"


@pytest.fixture
def net(fabric):
    made = fabric()
    cluster_file = made.client.read(CONFIG_MAPS, "moorings", "kube-system")
    made.client.put(CONFIG_MAPS, cluster_file | {"metadata": cluster_file["metadata"] | {"uid": "cluster"}})
    return made


def label(node, value="yes"):
    node.submit(node.fabric.client.patch(NODES, node.name, "", {"metadata": {"labels": {"egress": value}}}))


def speak(node, parameters=FLOATING):
    return asyncio.run_coroutine_threadsafe(metal.create(node.context(), parameters).run(), node.loop)


def lease(net):
    return net.client.read(LEASES, f"metal-egress-{EGRESS}", "kube-system") if net.client.versions(LEASES) else None


def holder(net):
    return lease(net) and lease(net)["spec"]["holderIdentity"]


def put_lease(net, node):
    net.client.put(LEASES, {"metadata": lease_metadata("metal-", EGRESS, annotate(net, EGRESS)), "spec": {"holderIdentity": node.name}})


def test_the_lease_belongs_to_every_namespace_that_lists_its_address(net):
    """With one owner, deleting that Namespace would delete the Lease and reset the connections of the others."""

    def owners():
        return lease(net) and [owner["name"] for owner in lease(net)["metadata"]["ownerReferences"]]

    label(net.nodes[0])
    speak(net.nodes[0])
    annotate(net, EGRESS, "first")
    until(lambda: owners() == ["first"])
    annotate(net, EGRESS, "second")
    until(lambda: owners() == ["first", "second"], 20)
    annotate(net, "", "first")
    until(lambda: owners() == ["second"], 20)


def test_the_lease_is_released_when_no_address_floats_any_more(net):
    put_lease(net, net.nodes[0])
    speak(net.nodes[0], {})
    until(lambda: holder(net) == "", 20)


def test_a_silent_holder_is_replaced_once_its_label_is_removed(net):
    one, two = net.nodes
    put_lease(net, one)
    label(one, "no"), label(two)
    speak(two)
    until(lambda: holder(net) == two.name, 20)


def test_an_address_does_not_float_while_it_is_on_an_interface(net):
    one, two = net.nodes
    label(two)
    speak(two)
    annotate(net, EGRESS)
    until(lambda: holder(net) == two.name)
    hold(one, EGRESS)
    until(lambda: holder(net) == "", 20, "two nodes would answer ARP, and one of them drop the replies")
    one.sh("ip", "address", "del", f"{EGRESS}/32", "dev", "eth0")
    until(lambda: holder(net) == two.name)


def test_the_lease_follows_the_link_where_a_firewall_drops_heartbeats(net):
    sh("nsenter", f"--net=/run/netns/{net.switch}", "nft", NO_HEARTBEATS)
    winner, loser = sorted(net.nodes, key=lambda node: node.sh("ip", "-brief", "link", "show", "eth0").split()[2])
    annotate(net, EGRESS)
    label(loser), label(winner)
    speak(loser)
    until(lambda: holder(net) == loser.name)
    speak(winner)
    until(lambda: holder(net) == winner.name, 20, "the lower hardware address keeps the address")
