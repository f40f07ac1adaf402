"""Resources that other cloud controllers have wrongly deleted or left behind, by their public bug reports."""

import pytest
from tests.unit.cloud.aws_objects import port, service

from moorings_cloud.controller.component import delete_stacks
from moorings_cloud.engine.intents import NoIntents
from moorings_cloud.engine.provider import ClusterView
from moorings_cloud.engine.stacks import StackError, Stacks
from moorings_cloud.gce import create_provider
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.gce import GceDouble
from moorings_testing import node

from .aws_account import Account, Cluster, clients_for

REGION = "europe-west4"


@pytest.fixture(scope="module")
def aws():
    with AwsDouble() as double:
        yield double, clients_for(double)


@pytest.fixture
def account(aws):
    return Account(*aws)


@pytest.fixture
async def start(account):
    clusters = []

    async def started(*uid, **parameters):
        clusters.append(await Cluster(account, *uid, **parameters).start())
        return clusters[-1]

    yield started
    for cluster in clusters:
        cluster.close()


async def delete_all(stacks):
    await stacks.refresh()
    assert await delete_stacks(stacks, stacks.inventory.stacks) == {}


async def test_a_load_balancer_named_in_two_clusters_stays_with_the_first(account, start):
    """Source: kubernetes-sigs/aws-load-balancer-controller, issue 2638."""
    named = service(annotations={"aws-load-balancer-name": "shop"})
    await (await start()).serve(named)
    before = account.double.state()
    second = await start("uid-2")
    with pytest.raises(StackError):
        await second.serve(named)
    await delete_all(second.stacks)
    assert account.double.state() == before


async def test_a_renamed_cluster_still_finds_its_load_balancer(account, start):
    """Source: kubernetes-sigs/aws-load-balancer-controller, issue 2733."""
    await (await start()).serve(service())
    await delete_all((await start(clusterName="corrected")).stacks)
    assert account.left() == []


async def test_a_users_security_group_serves_the_remaining_service_and_outlives_it(account, start):
    """Source: kubernetes/kubernetes, issue 62793."""
    group = account.ec2.create_security_group(GroupName="edge", Description="edge", VpcId=account.parameters["vpc"])["GroupId"]
    without_services = account.double.state()
    annotations = {"aws-load-balancer-security-groups": group, "aws-load-balancer-manage-backend-security-group-rules": "true"}
    web = service(annotations=annotations)
    cluster = await start()
    await cluster.serve(web)
    with_web = account.double.state()
    await cluster.serve(web, service(port(81), name="mail", annotations=annotations))
    await cluster.stacks.apply("shop/mail", [])
    await cluster.serve(web)
    assert account.double.state() == with_web
    await delete_all(cluster.stacks)
    assert account.double.state() == without_services


async def test_a_users_routes_route_table_and_nat_gateway_stay(account, start):
    """Source: kubernetes/cloud-provider-aws, issue 627; kubernetes/kops, issues 1428 and 3828."""
    ec2 = account.ec2
    table = ec2.describe_route_tables()["RouteTables"][0]["RouteTableId"]
    ec2.create_tags(Resources=[table], Tags=[{"Key": "kubernetes.io/cluster/test", "Value": "shared"}])
    subnet = ec2.describe_subnets()["Subnets"][0]["SubnetId"]
    gateway = ec2.create_nat_gateway(SubnetId=subnet, AllocationId=ec2.allocate_address()["AllocationId"])["NatGateway"]
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.64.200.0/24", NatGatewayId=gateway["NatGatewayId"])
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.0.0.0/8", InstanceId=account.double.add_instances(["vpn"])[0])
    before = ec2.describe_route_tables()["RouteTables"]
    cluster = await start()
    await cluster.stacks.apply("routes", cluster.provider.routes(account.nodes(), cluster.view()))
    await delete_all(cluster.stacks)
    assert ec2.describe_route_tables()["RouteTables"] == before
    assert set(cluster.writes) == {"modify_network_interface_attribute", "create_route", "delete_route"}


@pytest.mark.parametrize("routes", ["auto", "prefixes"])
@pytest.mark.parametrize("tagged", ["instance", "group"])
async def test_another_clusters_machine_keeps_its_share_of_the_pod_range(account, start, routes, tagged):
    ec2 = account.ec2
    subnet = ec2.describe_subnets()["Subnets"][0]
    group = ec2.create_security_group(GroupName="other", Description="other", VpcId=subnet["VpcId"])["GroupId"]
    (instance,) = account.double.add_instances(["other"])
    ec2.modify_instance_attribute(InstanceId=instance, Groups=[group])
    ec2.create_tags(Resources=[group if tagged == "group" else instance], Tags=[{"Key": "kubernetes.io/cluster/other", "Value": "owned"}])
    nodes = account.nodes([instance])
    if routes == "prefixes":
        nodes[0]["spec"]["podCIDRs"] = ["172.31.8.0/27"]
    common = {"routes": routes, "podRanges": nodes[0]["spec"]["podCIDRs"], "vpc": subnet["VpcId"]}
    other = await start("uid-2", clusterName="other", **common)
    await other.stacks.apply("routes", other.provider.routes(nodes, other.view()))
    cluster = await start(**common)
    await delete_all(cluster.stacks)
    assert cluster.writes == []
    await delete_all((await start("uid-2", clusterName="other", **common)).stacks)
    assert (await start("uid-2", clusterName="other", **common)).stacks.plan("routes", other.provider.routes(nodes, other.view()))


@pytest.fixture
def gce():
    with GceDouble() as double:
        yield double


@pytest.fixture
async def connect(gce):
    opened = []

    def connected(uid, machine, **parameters):
        provider = create_provider({"project": gce.project, "region": REGION, "endpoint": gce.url, **parameters}, cluster=uid)
        opened.append(Stacks(provider, NoIntents()))
        return provider, opened[-1], ClusterView(uid, "test", [machine], provider.read_facts())

    yield connected
    for stacks in opened:
        stacks.close()


async def test_a_reserved_address_outlives_its_service(gce, connect):
    """Source: kubernetes/kubernetes, issue 43174."""
    gce.add_instance("n")
    web = service(loadBalancerIP=gce.add(f"regions/{REGION}/addresses", name="shop")["address"])
    before = gce.state()
    provider, stacks, view = connect("uid-1", node("n", providerID=f"gce://{gce.project}/{REGION}-a/n"))
    await stacks.apply("cluster", provider.shared([web], view))
    await stacks.apply("shop/web", provider.load_balancer(web, view))
    await delete_all(stacks)
    assert gce.state() == before


@pytest.mark.parametrize("networks", [("one", "two"), ("one", "one")])
async def test_secondary_ranges_of_one_name_in_two_subnetworks_belong_to_two_clusters(gce, connect, networks):
    """Source: kubernetes/cloud-provider-openstack, issue 3128, where clusters delete each other's routes."""

    def ranges():
        return [
            alias["ipCidrRange"] for machine in gce.list("instances") for alias in machine["networkInterfaces"][0].get("aliasIpRanges", ())
        ]

    for network in set(networks):
        gce.add("global/networks", name=network, autoCreateSubnetworks=False)
    for number, network in enumerate(networks):
        name = f"n{number}"
        pods = [{"rangeName": "pods", "ipCidrRange": f"10.6{number}.0.0/16"}]
        fields = {"network": f"global/networks/{network}", "ipCidrRange": f"10.1.{number}.0/24", "secondaryIpRanges": pods}
        gce.add_instance(name, subnetwork=gce.add(f"regions/{REGION}/subnetworks", name=name, **fields)["selfLink"])
        machine = node(name, providerID=f"gce://{gce.project}/{REGION}-a/{name}", podCIDRs=[f"10.6{number}.0.0/24"])
        subnetwork = name if len(set(networks)) == 1 else ""
        provider, stacks, view = connect(f"uid-{number}", machine, network=network, subnetwork=subnetwork, podRange="pods")
        await stacks.refresh()
        await stacks.apply("routes", provider.routes([machine], view))
    assert ranges() == ["10.60.0.0/24", "10.61.0.0/24"]
    await delete_all(stacks)
    assert ranges() == ["10.60.0.0/24"]
