"""What the controllers do, or say, where Compute Engine would drop the packets of pods."""

from __future__ import annotations

import pytest
from tests.unit.cloud.controlled import controlled
from tests.unit.cloud.gce_objects import PROJECT, REGION, ZONE

from moorings_cloud.gce import create_provider
from moorings_core.client.resources import EVENTS, NODES
from moorings_labs.clouds.gce import SERVER, GceDouble
from moorings_testing import node, until

pytestmark = pytest.mark.slow
PODS = {"podRanges": ["10.64.0.0/16", "172.20.0.0/16"]}


@pytest.fixture
def double():
    with GceDouble() as running:
        running.add_instance("n1", canIpForward=True, tags={"items": ["nodes"]})
        running.add_instance("n2", tags={"items": ["nodes"]})
        yield running


def provider_of(double, **parameters):
    return create_provider({"project": PROJECT, "region": REGION, "endpoint": double.url} | parameters, cluster="uid-1")


def machine_node(number):
    cidr = f"10.64.{number}.0/24"
    return node(f"n{number}", providerID=f"gce://{PROJECT}/{ZONE}/n{number}", podCIDR=cidr, podCIDRs=[cidr])


async def condition(api, name, status):
    async def read():
        conditions = (await api.client.get(NODES, name))["status"].get("conditions", ())
        return next((entry for entry in conditions if (entry["type"], entry["status"]) == ("NetworkUnavailable", status)), None)

    return await until(read, f"NetworkUnavailable of {name} is {status}")


async def warning(api, name, text):
    async def read():
        return any(event["involvedObject"]["name"] == name and text in event["message"] for event in (await api.client.list(EVENTS)).items)

    await until(read, f"an event of {name} says {text}")


async def test_a_machine_that_cannot_forward_is_not_reported_as_routed(api, double):
    async with controlled(api, provider_of(double), routes=True):
        await api.create(machine_node(1), machine_node(2))
        assert (await condition(api, "n1", "False"))["reason"] == "RouteCreated"
        assert "canIpForward" in (await condition(api, "n2", "True"))["message"]
        await warning(api, "n2", "canIpForward")


@pytest.mark.parametrize(
    ("parameters", "limit"), [({}, {"destinationRanges": ["10.64.0.0/16"]}), ({"nodeTags": ["nodes"]}, {"targetTags": ["nodes"]})]
)
async def test_routed_pods_get_one_firewall_rule_that_opens_no_other_machines(api, double, parameters, limit):
    async with controlled(api, provider_of(double, **PODS, **parameters), routes=True):
        for number in (1, 2):
            await api.create(machine_node(number))
            await until(lambda count=number: len(double.list("routes")) == count and double.list("firewalls"), "the node is routed")
        await api.client.delete(NODES, "n2")
        await until(lambda: len(double.list("routes")) == 1, "a route is gone")
    (rule,) = double.list("firewalls")
    assert rule.items() >= ({"sourceRanges": ["10.64.0.0/16"], "allowed": [{"IPProtocol": "all"}]} | limit).items()
    assert [call.method for call in double.writes() if call.collection == "firewalls"] == ["firewalls.insert"]


async def test_a_refused_rule_is_an_event_and_takes_no_node_out_of_service(api, double):
    double.faults.denied.add("compute.firewalls.create")
    async with controlled(api, provider_of(double, **PODS), routes=True):
        await api.create(machine_node(1))
        await warning(api, "n1", "compute.firewalls.create")
        await condition(api, "n1", "False")


async def test_a_closed_port_of_the_tunnels_is_an_event(api, double):
    async with controlled(api, provider_of(double, tunnelPort=8472)):
        await api.create(machine_node(1), machine_node(2))
        await warning(api, "n2", "UDP 8472")


def rule(name="open", protocol="udp", ports=("8000-9000",), action="allowed", **fields):
    return {"name": name, action: [{"IPProtocol": protocol} | ({"ports": list(ports)} if ports else {})], **fields}


@pytest.mark.parametrize(
    ("rules", "is_open"),
    [
        ([rule(sourceRanges=["10.128.0.0/9"])], True),
        ([rule(protocol="all", ports=(), sourceTags=["nodes"], targetTags=["nodes"])], True),
        ([rule(protocol="17", ports=("8472",))], True),
        ([rule(), rule("closed", action="denied", priority=2000)], True),
        ([rule(), rule("closed", action="denied")], False),
        ([rule(protocol="tcp")], False),
        ([rule(ports=("53",))], False),
        ([rule(sourceRanges=["192.168.0.0/16"])], False),
        ([rule(targetTags=["others"])], False),
        ([rule(disabled=True)], False),
        ([rule(direction="EGRESS")], False),
    ],
)
def test_which_rules_admit_the_tunnels(double, rules, is_open):
    for fields in rules:
        double.add("global/firewalls", **fields)
    nodes = [machine_node(1), machine_node(2)]
    assert sorted(provider_of(double, tunnelPort=8472).network_warnings(nodes, nodes)) == ([] if is_open else ["n1", "n2"])


@pytest.mark.parametrize(
    ("parameters", "rules", "closed"),
    [
        ({}, [], ["n1", "n2"]),
        ({}, [rule(protocol="all", ports=(), sourceRanges=["10.64.0.0/16"], destinationRanges=["10.64.0.0/16"])], ["n1", "n2"]),
        ({}, [rule(protocol="all", ports=(), sourceTags=["nodes"])], ["n1", "n2"]),
        ({}, [rule(protocol="all", ports=(), sourceRanges=["10.64.0.0/16"], destinationRanges=["10.128.0.0/9"])], []),
        ({}, [rule(protocol="tcp", ports=("30000-32767",), sourceRanges=["10.0.0.0/8"])], []),
        ({"nodeTags": ["nodes"]}, [], []),
        ({"nodeTags": ["nodes"], "firewalls": False}, [], ["n1", "n2"]),
        ({"routes": "none"}, [], []),
    ],
)
def test_which_rules_admit_routed_pods_to_the_nodes_themselves(double, parameters, rules, closed):
    for fields in rules:
        double.add("global/firewalls", **fields)
    nodes = [machine_node(1), machine_node(2)]
    assert sorted(provider_of(double, **PODS, **parameters).network_warnings(nodes, nodes)) == closed


async def test_nodes_that_routed_pods_cannot_reach_get_an_event(api, double):
    await api.create(machine_node(1))
    async with controlled(api, provider_of(double, **PODS), routes=True):
        await warning(api, "n1", "set cloud.parameters.nodeTags, or add a rule from 10.64.0.0/16")


def test_a_shared_vpc_may_refuse_all_but_its_use(double):
    with double.other_project("host-project") as host:
        host.cloud.iam.grants[SERVER.member] = ["compute.subnetworks.list", "compute.subnetworks.use", "compute.networks.use"]
        provider = provider_of(double, network="projects/host-project/global/networks/default", firewalls=False, tunnelPort=8472)
        provider.settle([])
        assert [kind.list() for kind in provider.types.values()] == [[]] * len(provider.types)
        assert provider.network_warnings([machine_node(1)], [machine_node(2)]) == {}


def test_regular_subnetworks_have_either_of_two_purposes(double):
    fields = {"network": "global/networks/default"}
    double.add(f"regions/{REGION}/subnetworks", name="old", ipCidrRange="10.1.0.0/24", purpose="PRIVATE_RFC_1918", **fields)
    double.add(f"regions/{REGION}/subnetworks", name="proxies", ipCidrRange="10.2.0.0/24", purpose="REGIONAL_MANAGED_PROXY", **fields)
    assert sorted(provider_of(double).read_facts().subnetworks) == ["default", "old"]
