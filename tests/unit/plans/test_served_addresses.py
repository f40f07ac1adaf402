"""A plan asks the target which addresses, certificates and sessions in use it would not serve. All of this only reads."""

import json

import pytest
from tests.unit.swaps.world import swap_world

from moorings_core.ports.gateway import CONTROLLER, INGRESS_SERVICE, NAMESPACE
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.swaps.node_needs import placement_with_needs
from moorings_core.swaps.swap_planning import plan_swap
from moorings_gateway.controller.ownership import OWNER
from moorings_testing import node, pod, service

NETWORKING = "networking.k8s.io/v1"
METAL = {"pools": [{"name": "front", "addresses": ["192.0.2.0/28"]}], "egressAddresses": ["192.0.2.40-192.0.2.43"]}
CLUSTER = json.dumps(
    {"cloud": {"backend": "metal", "parameters": METAL}, "gateway": {"backend": "haproxy", "parameters": {"issuer": "local"}}}
)
ROUTER = {"address": "192.0.2.254", "asn": 64513}
ALL_BALANCED = ["default/shop (192.0.2.7)", "moorings-gateway/ingress (192.0.2.8)", "default/front (Ingress)"]
INGRESSES = ALL_BALANCED[1:]
EGRESS = ["billing (192.0.2.40)"]


def at(address):
    return {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}


def balanced(name, namespace, address, **annotations):
    metadata = {"annotations": {"moorings.dev/allocated-from-pool": "front", **annotations}}
    return service(name, namespace, type="LoadBalancer", metadata=metadata) | at(address)


def namespace(name, **annotations):
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "annotations": annotations}}


INGRESS = {
    "ingressClassName": "moorings",
    "defaultBackend": {"service": {"name": "shop", "port": {"number": 80}}},
    "tls": [{"hosts": ["shop.example"], "secretName": "tls"}],
}
OBJECTS = [
    namespace(NAMESPACE),
    namespace("billing", **{EGRESS_ADDRESSES: "192.0.2.40"}),
    balanced("shop", "default", "192.0.2.7", **{"moorings.dev/address-pool": "front"}),
    balanced(INGRESS_SERVICE, NAMESPACE, "192.0.2.8"),
    service("sticky", sessionAffinity="ClientIP"),
    pod("edge", "kube-system", container={"ports": [{"containerPort": 80, "hostPort": 8080}]}),
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tls", "annotations": {OWNER: "LocalCertificate/default/tls"}}},
    {"apiVersion": NETWORKING, "kind": "IngressClass", "metadata": {"name": "moorings"}, "spec": {"controller": CONTROLLER}},
    {"apiVersion": NETWORKING, "kind": "Ingress", "metadata": {"name": "front"}, "spec": INGRESS} | at("192.0.2.8"),
]


@pytest.mark.parametrize(
    ("port", "change", "lost"),
    [
        ("cloud", {"layer2": False, "egressAddresses": None}, [ALL_BALANCED, EGRESS]),
        (
            "cloud",
            {"layer2": False, "egressAddresses": None, "bgp": {"peers": [ROUTER | {"nodeSelector": {"a": "b"}}]}},
            [ALL_BALANCED, EGRESS],
        ),
        ("cloud", {"bgp": {"peers": [ROUTER]}}, []),
        ("cloud", {"egressAddresses": ["192.0.2.50-192.0.2.53"]}, [EGRESS]),
        ("cloud", {"egressAddresses": ["192.0.2.40-192.0.2.53"]}, []),
        ("cloud", {"egressNodeSelector": {"egress": "ture"}}, [EGRESS]),
        ("cloud", {"pools": [{"name": "renamed", "addresses": ["192.0.2.0/28"]}]}, [ALL_BALANCED[:1]]),
        ("cloud", {"pools": [{"name": "front", "addresses": ["192.0.2.16/28"]}]}, []),
        ("cloud", {"pools": [{"name": "front", "addresses": ["192.0.2.16/28"]}], "metallb": True}, [ALL_BALANCED]),
        ("gateway", {"address": "192.0.2.9"}, [INGRESSES]),
        ("gateway", {"address": "192.0.2.8"}, []),
        ("gateway", {"serviceAnnotations": {"metallb.io/loadBalancerIPs": "192.0.2.9"}}, [INGRESSES]),
        ("gateway", {"serviceAnnotations": {"metallb.io/loadBalancerIPs": "192.0.2.8", "team": "web"}}, []),
        ("gateway", {"issuer": "none"}, [["default/front"]]),
    ],
)
async def test_parameters_name_what_they_would_not_serve(port, change, lost):
    assert await losses({"port": port, "parameters": change}) == lost


@pytest.mark.parametrize(
    ("port", "backend", "lost"),
    [
        ("services", "ebpf", []),
        ("services", "external", [["default/sticky"]]),
        ("network", "external", [EGRESS, ["kube-system/edge (8080)"], ["n1", "n2"]]),
        ("cloud", "none", [ALL_BALANCED, EGRESS]),
    ],
)
async def test_backends_name_sessions_host_ports_and_ingresses(port, backend, lost):
    assert await losses({"port": port, "backend": backend}) == lost


async def losses(spec):
    async with swap_world(CLUSTER) as world:
        await world.api.create(*OBJECTS)
        step = await plan_swap(world.client, spec, CLUSTER, checked=False)
        assert not step.obstacles
        return [list(map(str, loss.objects)) for loss in step.losses]


async def test_a_gateway_address_that_a_service_has_names_that_service():
    async with swap_world(CLUSTER) as world:
        await world.api.create(*OBJECTS)
        step = await plan_swap(world.client, {"port": "gateway", "parameters": {"address": "192.0.2.7"}}, CLUSTER, checked=False)
    assert step.losses[0].advice.startswith("default/shop (192.0.2.7) has the new address")


async def test_nodes_that_no_bgp_peer_of_the_pod_network_would_select_are_named():
    cluster = json.dumps({"network": {"backend": "routed", "parameters": {"bgp": {"peers": [ROUTER]}}}})
    spec = {"port": "network", "parameters": {"bgp": {"peers": [ROUTER | {"nodeSelector": {"rack": "a"}}]}}}
    async with swap_world(cluster, nodes=()) as world:
        await world.api.create(node("a1", labels={"rack": "a"}), node("b1", labels={"rack": "b"}))
        assert named((await plan_swap(world.client, spec, cluster, checked=False)).losses) == [["b1"]]


SELECTING = {
    "cloud": {"backend": "metal", "parameters": METAL | {"egressNodeSelector": {"egress": "yes"}}},
    "gateway": {"backend": "haproxy", "parameters": {"nodeSelector": {"edge": "yes"}}},
}
ONLY_BGP = {"layer2": False, "egressAddresses": [], "bgp": {"peers": [ROUTER | {"nodeSelector": {"rack": "a"}}]}}


async def placement_of(cluster, **labels):
    async with swap_world(json.dumps(cluster)) as world:
        await world.api.create(*OBJECTS, *(node(name, labels=own) for name, own in labels.items()))
        return await placement_with_needs(world.client)


def named(found):
    return [list(map(str, loss.objects)) for loss in found]


async def test_the_last_selected_node_is_named_with_what_it_serves():
    placement = await placement_of(SELECTING, edge={"edge": "yes"}, a={"egress": "yes"}, b={"egress": "yes"})
    assert named(placement.losses(["edge"])) == named(placement.relabelling_losses("edge", {"edge": "ja"})) == [INGRESSES[1:]]
    assert not placement.losses(["a"])
    assert named(placement.losses(["a"], ["b"])) == [EGRESS]
    placement.expect_labels("b", {"egress": None, "edge": "yes"})
    assert named(placement.relabelling_losses("a", {"egress": None})) == [EGRESS]
    assert not placement.relabelling_losses("edge", {"edge": None})


async def test_the_last_node_with_a_router_is_named_with_all_addresses():
    placement = await placement_of({"cloud": {"backend": "metal", "parameters": METAL | ONLY_BGP}}, a={"rack": "a"}, b={"rack": "b"})
    assert named(placement.losses(["a"])) == [ALL_BALANCED]
    assert not placement.losses(["b"])
