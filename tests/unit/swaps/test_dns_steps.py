"""What a swap to an external DNS refuses or points out before it changes anything."""

import pytest
from tests.support.policy_objects import ALL, cluster_policy, rule

from moorings_core.client.resources import (
    BACKEND_SWAPS,
    CLUSTER_NETWORK_POLICIES,
    CUSTOM_RESOURCE_DEFINITIONS,
    NETWORK_POLICIES,
    PODS,
    SERVICES,
)
from moorings_core.ports import dns
from moorings_core.ports.losses import ObjectName, Waiver
from moorings_core.swaps.dns.egress_policies import blocked_pods
from moorings_core.swaps.dns.kube_dns import KubeDns
from moorings_core.swaps.dns.steps import DnsSteps
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.swap_planning import plan_swap
from moorings_testing import pod

from .world import swap_world

SWAP = {"port": "dns", "backend": "external", "dryRun": True}
LABELS = {"k8s-app": "kube-dns"}
SYSTEM = {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}}
UDP = {"protocol": "UDP"}
ALLOWING = [
    {},
    {"ports": [UDP]},
    {"ports": [UDP | {"port": "dns"}]},
    {"ports": [UDP | {"port": 50, "endPort": 60}], "to": [{"namespaceSelector": {}}]},
    {"ports": [UDP | {"port": 53}], "to": [{"namespaceSelector": SYSTEM, "podSelector": {"matchLabels": LABELS}}]},
    {"to": [{"ipBlock": {"cidr": "10.64.0.0/16"}}]},
]
BLOCKING = [
    {"ports": [{"port": 53}]},
    {"ports": [UDP | {"port": 123}, UDP | {"port": "ntp"}]},
    {"to": [{"podSelector": {"matchLabels": LABELS}}]},
    {"to": [{"namespaceSelector": {"matchLabels": {"name": "kube-system"}}}]},
    {"to": [{"ipBlock": {"cidr": "10.96.0.10/32"}}, {"ipBlock": {"cidr": "::/0"}}]},
    {"to": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.0.0.0/8"]}}]},
]


@pytest.fixture
async def world():
    async with swap_world("services: {dns: {upstreams: [192.0.2.53]}}") as world:
        world.steps["dns"] = DnsSteps()
        server = pod("coredns", "kube-system", labels=LABELS, ready=True, ip="10.64.0.2")
        server["spec"]["containers"][0]["ports"] = [UDP | {"name": "dns", "containerPort": 53}]
        await world.api.create(server, pod("shop"), pod("outside", dnsPolicy="Default"), pod("job", phase="Succeeded"))
        await world.client.create(SERVICES, dns.service("10.96.0.0/16"))
        yield world


async def isolate(world, name, *rules):
    spec = {"podSelector": {}, "policyTypes": ["Egress"], "egress": list(rules)}
    await world.client.create(NETWORK_POLICIES, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})


async def test_pods_that_would_lose_dns_refuse_the_swap_unless_it_is_forced(world):
    await isolate(world, "deny")
    with pytest.raises(SwapRefused, match=r"lose DNS in the pods default/shop;.*--allow-dns-loss.*nothing was changed"):
        await run_swap(world.client, SWAP)
    await run_swap(world.client, SWAP | {"options": {"force": True}})


async def test_rules_by_domain_name_refuse_the_swap(world):
    resource = CLUSTER_NETWORK_POLICIES[0]
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": resource.version, "served": True, "storage": True, "schema": schema}]
    spec = {"group": resource.group, "scope": "Cluster", "names": {"plural": resource.plural, "kind": resource.kind}, "versions": versions}
    metadata = {"name": f"{resource.plural}.{resource.group}", "annotations": {"api-approved.kubernetes.io": "unapproved, a test"}}
    await world.client.create(CUSTOM_RESOURCE_DEFINITIONS, {"metadata": metadata, "spec": spec})
    egress = [rule("Accept", "to", {"domainNames": ["example.test"]})]
    await world.client.create(resource, cluster_policy("sites", "Admin", 1, ALL, {"egress": egress}))
    with pytest.raises(SwapRefused, match="domainNames of ClusterNetworkPolicy sites"):
        await run_swap(world.client, SWAP)


async def test_one_rule_has_to_allow_both_port_and_peer(world):
    servers = await KubeDns(world.client).pod_servers()
    await isolate(world, "deny", *BLOCKING)
    assert await blocked_pods(world.client, servers) == [ObjectName("Pod", "default", "shop")]
    for allowing in ALLOWING:
        await isolate(world, "allow", allowing)
        assert await blocked_pods(world.client, servers) == [], allowing
        await world.client.delete(NETWORK_POLICIES, "allow", "default")


async def test_settings_that_lose_their_effect_are_named(world):
    await run_swap(world.client, SWAP)
    (swap,) = (await world.client.list(BACKEND_SWAPS)).items
    assert "ignores services.dns.upstreams:" in swap["status"]["notes"][0]


async def test_a_plan_that_only_reads_names_the_blocked_pods_and_a_missing_server(world):
    await isolate(world, "deny")
    (loss,) = (await plan_swap(world.client, SWAP, "", checked=False)).losses
    assert (loss.objects, loss.waiver) == ([ObjectName("Pod", "default", "shop")], Waiver.ALLOW_DNS_LOSS)
    await world.client.delete(PODS, "coredns", "kube-system")
    (refusal,) = (await plan_swap(world.client, SWAP | {"backend": "none"}, "", checked=False)).refusals
    assert "deploy CoreDNS" in refusal
