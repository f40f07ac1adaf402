"""One Service or EndpointSlice can't open itself by mistake, stop the proxy, or capture the traffic of another namespace."""

import asyncio
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from moorings_core.base.component_helpers.source_ranges import ANNOTATION
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, EVENTS, SERVICES
from moorings_core.kernel.nftables import wire
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, Proxy
from moorings_proxy.component import ProxyComponent
from moorings_proxy.endpoint_selection import SERVICE_NAME, NodeTopology, service_entry, trim_service, trim_slice
from moorings_proxy.nftables.ruleset import Ruleset
from moorings_proxy.nftables.service_elements import render
from moorings_proxy.source_ranges import MAX_ELEMENTS
from moorings_testing import until

NODE = "192.0.2.10"
CLOSED = ("0.0.0.0/32", "::/128")
INTRUDER = Key("default", "intruder")


def balancer(annotation="", slices=(), **spec):
    service = {
        "metadata": {"name": "web", "namespace": "shop", "annotations": {ANNOTATION: annotation}},
        "spec": {"type": "LoadBalancer", "clusterIPs": ["10.96.0.9"], "ports": [{"port": 80}], **spec},
        "status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}, {"ip": "2001:db8::1"}]}},
    }
    return service_entry(trim_service(service), [trim_slice(piece, "n1") for piece in slices], NodeTopology("n1"))


@pytest.mark.parametrize(
    ("ranges", "expected"),
    [
        (["10.0.0.0/8", "office"], CLOSED),
        (["0.0.0.0/0", "10.0.0.0/33"], CLOSED),
        (["10.0.0.0/8"] * (MAX_ELEMENTS + 1), CLOSED),
        ([" 010.0.0.1/8 "], ("10.0.0.0/8", "::/128")),
        (["fd00::/8"], ("fd00::/8", "0.0.0.0/32")),
        (["10.0.0.0/8", "::/0"], ("10.0.0.0/8",)),
        (["0.0.0.0/0"], ()),
        ([], ()),
    ],
)
def test_source_ranges_fail_closed_in_the_field_and_the_annotation(ranges, expected):
    assert balancer(loadBalancerSourceRanges=ranges).source_ranges == expected
    assert balancer(",".join(ranges)).source_ranges == expected


def test_ports_and_addresses_that_an_api_server_accepts_do_not_stop_the_proxy():
    slices = [
        {"metadata": {"name": str(port), "namespace": "shop"}, "ports": [{"port": port}], "endpoints": [{"addresses": ["010.64.0.1"]}]}
        for port in (70000, -1, 8080)
    ]
    entry = balancer(slices=slices, externalIPs=["192.0.02.1", "::ffff:192.0.2.2"])
    assert entry.ports[0].endpoints == (Endpoint("10.64.0.1", 8080),)
    assert entry.external_ips == ("192.0.2.1", "192.0.2.2")
    assert render(Ruleset(wire.IPV4), INTRUDER, entry).items


@pytest.fixture
async def table(api):
    """What a proxy component hands to its backend."""
    entries = {}
    backend = AsyncMock(Proxy, **{"sync.side_effect": entries.update, "change.side_effect": entries.update}, watch=asyncio.Event().wait)
    component = ProxyComponent(NodeContext("n1", (NODE,), api.client, ClusterConfig(), Path(), Path()), lambda settings: backend)
    task = asyncio.create_task(component.run())
    await component.serving.wait()
    yield entries
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


async def create(api, key, port=80, **spec):
    return await api.client.create(SERVICES, {"metadata": key._asdict(), "spec": {"ports": [{"port": port}], **spec}})


async def serves(table, key, *addresses):
    await until(lambda: table.get(key) and table[key].external_ips == addresses, f"{key} has the external IPs {addresses}")


async def test_external_ips_in_the_clusters_ranges_are_not_served(api, table):
    victim = await create(api, Key("kube-public", "web"))
    await create(api, INTRUDER, externalIPs=[victim["spec"]["clusterIP"], "10.64.0.7", "198.51.100.1"])
    await serves(table, INTRUDER, "198.51.100.1")


async def test_a_load_balancer_and_a_node_port_outrank_an_older_external_ip(api, table):
    await create(api, INTRUDER, 30080, externalIPs=[NODE, "203.0.113.1"])
    await serves(table, INTRUDER, NODE, "203.0.113.1")
    await create(api, Key("kube-public", "web"), type="LoadBalancer", ports=[{"port": 80, "nodePort": 30080}])
    await serves(table, INTRUDER, "203.0.113.1")
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}}
    await api.client.patch(SERVICES, "web", "kube-public", status, subresource="status")
    await serves(table, INTRUDER)
    await api.client.delete(SERVICES, "web", "kube-public")
    await serves(table, INTRUDER, NODE, "203.0.113.1")


async def test_the_older_service_keeps_an_external_ip_and_port(api, table):
    first, second, other_port = Key("default", "a"), Key("kube-public", "b"), Key("kube-public", "c")
    for key, port in ((first, 80), (second, 80), (other_port, 81)):
        await create(api, key, port, externalIPs=["198.51.100.1"])
    await serves(table, other_port, "198.51.100.1")
    await serves(table, first, "198.51.100.1")
    await serves(table, second)
    await api.client.delete(SERVICES, first.name, first.namespace)
    await serves(table, second, "198.51.100.1")


async def test_the_api_servers_address_is_not_captured(api, table):
    await create(api, INTRUDER, 6443, externalIPs=["192.0.2.1"])
    await serves(table, INTRUDER, "192.0.2.1")
    metadata = {"name": "servers", "namespace": "default", "labels": {SERVICE_NAME: "kubernetes"}}
    servers = {"addressType": "IPv4", "ports": [{"name": "https", "port": 6443}], "endpoints": [{"addresses": ["192.0.2.1"]}]}
    await api.client.create(ENDPOINT_SLICES, {"metadata": metadata, **servers})
    await serves(table, INTRUDER)


@pytest.mark.parametrize(
    ("spec", "reason", "text"),
    [
        ({"externalIPs": ["10.64.0.7"]}, "ExternalIPNotServed", "10.64.0.7"),
        ({"loadBalancerSourceRanges": ["10.0.0.0/8"] * (MAX_ELEMENTS + 1)}, "LoadBalancerClosed", "exceed the limit"),
        ({"loadBalancerSourceRanges": ["fd00::/8"]}, "LoadBalancerClosed", "closed to IPv4"),
    ],
)
async def test_the_owner_gets_an_event_for_what_is_not_served(api, table, spec, reason, text):
    service = await create(api, Key("default", "web"), type="LoadBalancer", **spec)
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}}
    await api.client.patch(SERVICES, "web", "default", status, subresource="status")
    events = Informer(api.client, EVENTS, fields=f"involvedObject.kind=Service,involvedObject.uid={service['metadata']['uid']}")
    async with asyncio.TaskGroup() as group:
        watch = group.create_task(events.run())
        await until(lambda: len(events.items), "the Service has an Event")
        watch.cancel()
    (event,) = events.items.values()
    assert event["reason"] == reason
    assert text in event["message"]
