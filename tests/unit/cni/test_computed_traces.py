"""Computed traces over the real API, proxy's endpoint selection and policy evaluation, for each kind of client and address."""

import pytest

from moorings_core.client.resources import ENDPOINT_SLICES, NAMESPACES, NETWORK_POLICIES, NODES, PODS, SERVICE_CIDRS, SERVICES
from moorings_core.client.tracing import explanation, names
from moorings_core.client.tracing.connections import trace_connection
from moorings_core.client.tracing.inventory import Untraceable
from moorings_core.client.tracing.snapshot import read_cluster
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.gateway import RECOGNIZED, SERVED_PORTS, SOURCE_ADDRESSES
from moorings_core.ports.network import ACCEPTS

NODE = {"a": "192.0.2.1", "b": "192.0.2.2"}
CLIENT, SERVER, SECOND = "10.244.1.2", "10.244.2.2", "10.244.1.3"
BALANCER, EXTERNAL, OUTSIDE = "198.51.100.1", "198.51.100.2", "203.0.113.9"
GATEWAY = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "moorings-gateway"}}}


def app(name):
    return {"podSelector": {"matchLabels": {"app": name}}}


def host(address):
    return {"ipBlock": {"cidr": f"{address}/32"}}


class World:
    def __init__(self, client):
        self.client = client

    async def add(self, resource, name, metadata=None, status=None, **fields):
        metadata = {"name": name, **({"namespace": "default"} if resource.namespaced else {}), **(metadata or {})}
        obj = await self.client.create(resource, {"metadata": metadata, **fields})
        return await self.client.update(resource, obj | {"status": status}, subresource="status") if status else obj

    async def pod(self, name, node, address, ports=(), **spec):
        spec |= {"nodeName": node, "containers": [{"name": "c", "image": "i", "ports": list(ports)}]}
        await self.add(PODS, name, {"labels": {"app": name}}, {"podIP": address, "podIPs": [{"ip": address}]}, spec=spec)

    async def service(self, endpoints=((SERVER, "b"),), **spec):
        spec |= {"type": "LoadBalancer", "externalIPs": [EXTERNAL], "ports": [{"port": 80, "targetPort": 8080, "nodePort": 30080}]}
        service = await self.add(SERVICES, "shop", spec=spec, status={"loadBalancer": {"ingress": [{"ip": BALANCER}]}})
        listed = [{"addresses": [address], "nodeName": node} for address, node in endpoints]
        labels = {"kubernetes.io/service-name": "shop"}
        await self.add(ENDPOINT_SLICES, "shop", {"labels": labels}, addressType="IPv4", ports=[{"port": 8080}], endpoints=listed)
        return service["spec"]["clusterIP"]

    async def admit(self, *peers):
        rules = [{"from": list(peers), "ports": [{"port": 8080}]}] if peers else []
        await self.add(NETWORK_POLICIES, "in", spec={**app("server"), "ingress": rules})

    async def confine(self, *peers):
        rules = [{"to": list(peers)}] if peers else []
        await self.add(NETWORK_POLICIES, "out", spec={**app("client"), "policyTypes": ["Egress"], "egress": rules})

    async def trace(self, source, address, port, arrival=None):
        return trace_connection(await read_cluster(self.client), source, address, "TCP", port, arrival)

    async def allows(self, *question):
        return (await self.trace(*question)).allowed

    async def text(self, *question):
        return "\n".join(explanation.of_connections([await self.trace(*question)]))


@pytest.fixture
async def world(api):
    world = World(api.client)
    namespace = await api.client.get(NAMESPACES, "default")
    namespace["metadata"]["labels"]["pod-security.kubernetes.io/enforce"] = "privileged"
    await api.client.update(NAMESPACES, namespace)
    await world.add(NAMESPACES, "moorings-gateway")
    for number, (name, address) in enumerate(NODE.items(), 1):
        status = {"addresses": [{"type": "InternalIP", "address": address}]}
        cidr = f"10.244.{number}.0/24"
        annotations = {SERVED_PORTS: "28000", SOURCE_ADDRESSES: f"10.244.{number}.254", ACCEPTS: "vxlan", RECOGNIZED: "true"}
        await world.add(NODES, name, {"annotations": annotations}, status, spec={"podCIDR": cidr, "podCIDRs": [cidr]})
    await world.pod("client", "a", CLIENT)
    await world.pod("second", "a", SECOND)
    await world.pod("server", "b", SERVER, [{"name": "web", "containerPort": 8080, "hostPort": 81}])
    await world.pod("agent", "b", NODE["b"], hostNetwork=True)
    return world


@pytest.mark.parametrize("traffic_policy", ["Cluster", "Local"])
async def test_a_pod_is_judged_as_itself_at_every_address_of_a_service(world, traffic_policy):
    cluster_ip = await world.service(externalTrafficPolicy=traffic_policy)
    await world.admit(app("client"))
    await world.confine(app("server"))
    for destination in ((cluster_ip, 80), (BALANCER, 80), (EXTERNAL, 80), (NODE["a"], 30080), (NODE["b"], 30080)):
        assert await world.allows("client", *destination)
        assert "entering default/server: denied" in await world.text("second", *destination)


async def test_one_denied_endpoint_denies_the_connection(world):
    cluster_ip = await world.service([(SERVER, "b"), (SECOND, "a")])
    await world.admit()
    assert "TCP 80: denied on 1 of 2 paths" in await world.text("client", cluster_ip, 80)


async def test_an_outside_client_is_masqueraded_only_towards_another_node(world):
    await world.service()
    await world.admit(host(OUTSIDE))
    assert [await world.allows(OUTSIDE, BALANCER, 80, node) for node in ("a", "b", None)] == [False, True, False]
    assert f"and the source to {NODE['a']}" in await world.text(OUTSIDE, NODE["a"], 30080)


async def test_local_traffic_policies(world):
    cluster_ip = await world.service(externalTrafficPolicy="Local", internalTrafficPolicy="Local")
    assert await world.allows(OUTSIDE, BALANCER, 80), "health checks keep it from node a"
    assert await world.allows("node/a", NODE["a"], 30080)
    for question in ((OUTSIDE, BALANCER, 80, "a"), (OUTSIDE, EXTERNAL, 80), ("node/b", NODE["a"], 30080)):
        assert "no ready endpoint on a, and its externalTrafficPolicy is Local" in await world.text(*question)
    assert "internalTrafficPolicy is Local" in await world.text("client", cluster_ip, 80)


async def test_dead_ends(world):
    cluster_ip = await world.service([], loadBalancerSourceRanges=["10.0.0.0/8"])
    assert "denied\n  Service default/shop has no ready endpoint" in await world.text("client", BALANCER, 80)
    assert f"don't admit {OUTSIDE}" in await world.text(OUTSIDE, BALANCER, 80)
    assert "has no TCP port 8080" in await world.text("client", cluster_ip, 8080)
    await world.add(SERVICE_CIDRS, "range", spec={"cidrs": ["10.96.0.0/12"]})
    await world.client.delete(SERVICES, "shop", "default")
    assert "no Service has the ClusterIP" in await world.text("client", cluster_ip, 80)


async def test_only_the_own_node_is_exempt_and_its_gateway_is_not(world):
    await world.admit(app("agent"))
    await world.confine()
    sources = ("node/b", "agent", NODE["b"], "node/a", "gateway/b")
    assert [await world.allows(source, SERVER, 8080) for source in sources] == [True, True, True, False, False]
    targets = ((NODE["a"], 22), (NODE["b"], 22), (NODE["a"], 28000))
    assert [await world.allows("client", *target) for target in targets] == [True, False, False]


@pytest.mark.parametrize(("peer", "verdicts"), [(GATEWAY, [True, True, False]), (host(NODE["a"]), [True, False, True])])
async def test_the_gateway_is_selected_by_its_namespace_or_its_nodes_address(world, peer, verdicts):
    await world.admit(peer)
    await world.confine(peer)
    assert [await world.allows(source, SERVER, 8080) for source in ("gateway/a", "gateway/b", "node/a")] == verdicts
    assert [await world.allows("client", address, 28000) for address in NODE.values()] == verdicts[:2]


@pytest.mark.parametrize(("peer", "allowed"), [(app("server"), False), (host(NODE["b"]), True)])
async def test_egress_to_another_nodes_host_port_sees_that_node(world, peer, allowed):
    await world.admit(app("client"))
    await world.confine(peer)
    (path,) = (await world.trace("client", NODE["b"], 81)).paths
    assert (path.endpoint.name, path.port, path.ingress.allowed, path.egress.allowed) == ("default/server", 8080, True, allowed)


async def test_names(world):
    cluster_ip = await world.service()
    inventory = (await read_cluster(world.client)).inventory

    def destination(source, target, port=""):
        return names.destinations(inventory, names.sources(inventory, source)[0], target, "", port, "default")[0]

    assert {destination("pod/client", name) for name in ("shop", "svc/shop", "default/svc/shop")} == {(cluster_ip, "TCP", 80)}
    assert destination(OUTSIDE, "svc/shop").address == BALANCER
    assert destination("gateway", "default/pod/server", "web") == (SERVER, "TCP", 8080)
    assert destination("default/client", "agent") == (NODE["b"], "ICMP", 0)
    for question in (("nobody", "shop"), ("a", "svc/none"), ("a", "shop", "0"), ("a", "shop", "web"), ("a", "server", "x")):
        with pytest.raises(Untraceable):
            destination(*question)


async def test_without_the_right_to_list_services_only_pods_are_judged(world, monkeypatch):
    cluster_ip = await world.service()
    unrestricted = world.client.list

    async def restricted(resource, *arguments, **options):
        if resource in (SERVICES, NODES):
            raise Forbidden("forbidden")
        return await unrestricted(resource, *arguments, **options)

    monkeypatch.setattr(world.client, "list", restricted)
    assert await world.allows("client", SERVER, 8080)
    with pytest.raises(Untraceable, match="right to list nodes, services"):
        await world.trace("client", cluster_ip, 80)
