"""The provider of AWS against its double: load balancers, machines and routes, with what goes wrong."""

from __future__ import annotations

from collections import Counter

import boto3
import pytest
from tests.unit.cloud.aws_objects import port, service

from moorings_cloud import aws
from moorings_cloud.engine.errors import ForeignResource, InvalidConfiguration, OutcomeUnknown, QuotaExceeded, ResourceInUse
from moorings_cloud.engine.members import MemberChange
from moorings_cloud.engine.stacks import StackError
from moorings_core.config import load_text
from moorings_core.ports.server import ServerContext
from moorings_labs.clouds.aws import AwsDouble
from moorings_labs.clouds.aws.images import DEBIAN_12

from .aws_account import Account, Cluster, Killed, clients_for


@pytest.fixture(scope="module")
def double():
    with AwsDouble() as found:
        yield found, clients_for(found)


@pytest.fixture
def account(double):
    return Account(*double)


@pytest.fixture
async def cluster(account):
    found = await Cluster(account).start()
    yield found
    found.close()


async def test_a_service_is_made_changed_and_deleted(cluster, account):
    (ingress,) = await cluster.serve(service())
    (made,) = account.elb.describe_load_balancers()["LoadBalancers"]
    assert ingress == {"hostname": made["DNSName"]}
    assert (made["Type"], made["Scheme"], len(made["SecurityGroups"])) == ("network", "internet-facing", 1)
    (listener,) = account.elb.describe_listeners(LoadBalancerArn=made["LoadBalancerArn"])["Listeners"]
    health = account.elb.describe_target_health(TargetGroupArn=listener["DefaultActions"][0]["TargetGroupArn"])["TargetHealthDescriptions"]
    assert sorted(each["Target"]["Id"] for each in health) == sorted(account.machines)

    more = service(
        port(80, node_port=31080),
        port(443),
        port(53, "UDP"),
        externalTrafficPolicy="Local",
        healthCheckNodePort=32000,
        loadBalancerSourceRanges=["10.0.0.0/8"],
        annotations={
            "aws-load-balancer-additional-resource-tags": "team=shop",
            "aws-load-balancer-attributes": "load_balancing.cross_zone.enabled=true",
            "aws-load-balancer-target-group-attributes": "deregistration_delay.timeout_seconds=60",
            "aws-load-balancer-connection-idle-timeout": "400",
        },
    )
    assert await cluster.serve(more, nodes=account.nodes()[:1]) == [ingress], "the same load balancer goes on"
    assert len(account.elb.describe_listeners(LoadBalancerArn=made["LoadBalancerArn"])["Listeners"]) == 3
    assert len(account.elb.describe_target_groups()["TargetGroups"]) == 3, "the old one is gone"

    again = await Cluster(account).start()
    assert again.stacks.plan("shop/web", again.provider.load_balancer(more, again.view(account.nodes()[:1]))) == [], "AWS says the same"
    again.close()
    await cluster.remove(more)
    assert account.left() == []


async def test_few_calls_and_none_that_writes_when_nothing_changes(cluster, account):
    """Upstream's provider makes about 26 calls for one Service that comes and goes, by its source."""
    await cluster.serve(service())
    await cluster.remove(service())
    assert (len(cluster.writes), account.left()) == (13, [])
    await cluster.serve(service())
    cluster.calls.clear()
    await cluster.serve(service(), service(name="api"))
    assert sorted(cluster.calls) == ["create_listener", "create_load_balancer", "create_target_group", "register_targets"]
    cluster.calls.clear()
    await cluster.stacks.refresh()
    await cluster.serve(service(), service(name="api"))
    assert cluster.writes == []
    assert len(cluster.calls) == len(set(cluster.calls)), "one call of each kind, whatever there is"
    cluster.calls.clear()
    await cluster.stacks.apply("shop/api", [])
    assert cluster.calls == ["delete_load_balancer", "delete_target_group"]


async def test_a_listener_changes_its_protocol_in_place(cluster, account):
    """Plain, then TLS with two certificates, then TCP and UDP: each is what AWS says afterwards, and the load balancer stays."""
    certificates = "arn:aws:iam::1:server-certificate/a,arn:aws:iam::1:server-certificate/b"
    tls = {"aws-load-balancer-ssl-cert": certificates, "aws-load-balancer-connection-idle-timeout": "400"}
    both = (port(80, node_port=30080), port(80, "UDP", node_port=30080))
    names = set()
    for state in (
        service(),
        service(annotations=tls),
        service(annotations=tls | {"aws-load-balancer-backend-protocol": "ssl"}),
        service(*both),
    ):
        names.add((await cluster.serve(state))[0]["hostname"])
        again = await Cluster(account).start()
        assert again.stacks.plan("shop/web", again.provider.load_balancer(state, again.view())) == []
        again.close()
    assert len(names) == 1
    await cluster.remove(service())
    assert account.left() == []


async def test_04_a_quota_at_the_listener_keeps_nothing_from_being_deleted(cluster, account):
    def refuse(operation):
        if operation == "create_listener":
            raise QuotaExceeded("50 of 50 listeners")

    cluster.before = refuse
    with pytest.raises(StackError, match="50 of 50 listeners"):
        await cluster.serve(service())
    assert account.elb.describe_load_balancers()["LoadBalancers"]
    await cluster.remove(service())
    assert account.left() == []


async def test_05_a_list_that_misses_a_new_load_balancer_makes_no_second_one(cluster, account):
    await cluster.serve(service())
    types = cluster.provider.types
    found, types["load-balancer"].list = types["load-balancer"].list, list
    await cluster.stacks.refresh()
    types["load-balancer"].list = found
    cluster.calls.clear()
    await cluster.serve(service())
    assert cluster.calls == []


async def test_09_external_traffic_policy_changes_by_one_call(cluster):
    """Target group, targets and listener stay, and the nodes are open for both health checks: there is no gap."""
    local = service(externalTrafficPolicy="Local", healthCheckNodePort=32000)
    await cluster.serve(service())
    for state in (local, service()):
        cluster.calls.clear()
        await cluster.serve(state)
        assert cluster.calls == ["modify_target_group"]


async def test_11_drift_is_repaired_and_what_others_have_set_is_kept(cluster, account):
    await cluster.serve(service(loadBalancerSourceRanges=["10.0.0.0/8"]))
    (made,) = account.elb.describe_load_balancers()["LoadBalancers"]
    groups = account.ec2.describe_security_groups(GroupIds=made["SecurityGroups"])["SecurityGroups"]
    own = next(each["GroupId"] for each in groups if each["IpPermissions"])
    everyone = [{"IpProtocol": "tcp", "FromPort": 80, "ToPort": 80, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}]
    account.ec2.authorize_security_group_ingress(GroupId=own, IpPermissions=everyone)
    account.ec2.authorize_security_group_ingress(GroupId=next(iter(cluster.facts.machines.values())).groups[0], IpPermissions=everyone)
    account.elb.add_tags(ResourceArns=[made["LoadBalancerArn"]], Tags=[{"Key": "audit", "Value": "7"}])
    (listener,) = account.elb.describe_listeners(LoadBalancerArn=made["LoadBalancerArn"])["Listeners"]
    account.elb.delete_listener(ListenerArn=listener["ListenerArn"])
    again = await Cluster(account).start()
    await again.serve(service(loadBalancerSourceRanges=["10.0.0.0/8"]))
    again.close()
    assert sorted(again.writes) == ["create_listener", "revoke_security_group_ingress"]
    (tags,) = account.elb.describe_tags(ResourceArns=[made["LoadBalancerArn"]])["TagDescriptions"]
    assert {"Key": "audit", "Value": "7"} in tags["Tags"]


async def test_12_a_load_balancer_of_somebody_else_with_the_same_name_is_refused(cluster, account):
    account.elb.create_load_balancer(Name="shop", Type="network", Subnets=[cluster.facts.subnets[0].id])
    with pytest.raises(StackError, match="was not created by this cluster") as raised:
        await cluster.serve(service(annotations={"aws-load-balancer-name": "shop"}))
    assert isinstance(raised.value.errors[0], ForeignResource)
    await cluster.remove(service())
    assert account.left() == ["load balancer shop"]


async def test_13_two_clusters_in_one_account_leave_each_other_alone(cluster, account):
    await cluster.serve(service())
    other = await Cluster(account, "uid-2").start()
    assert not other.stacks.inventory.stacks
    await other.serve(service())
    assert len(account.elb.describe_load_balancers()["LoadBalancers"]) == 2
    await other.remove(service())
    other.close()
    assert len(account.elb.describe_load_balancers()["LoadBalancers"]) == 1
    await cluster.remove(service())
    assert account.left() == []


async def test_13_a_cluster_without_routes_leaves_those_of_another_one_alone(cluster, account):
    """Both have the default range of pods, and the VPC has one route table."""
    await cluster.stacks.apply("routes", cluster.provider.routes(account.nodes(), cluster.view()))

    def listed(text):
        config = load_text(text)
        given = {name: value for name, value in account.parameters.items() if name != "podRanges"}
        provider = aws.create(ServerContext(None, config), given).make("uid-2")
        provider.api._clients = account.clients
        return provider.types["route"].list()

    assert len(listed("network: {backend: underlay, parameters: {outside: true}}")) == 2
    assert listed("network: {backend: vxlan}") == []


STATES = [
    service(port(80)),
    service(
        port(80, node_port=31080),
        port(443),
        loadBalancerSourceRanges=["10.0.0.0/8"],
        annotations={"aws-load-balancer-attributes": "load_balancing.cross_zone.enabled=true"},
    ),
]


async def scenario(account, after):
    """Make, change and delete a load balancer. A process that ends is followed by another one."""
    for state in (*STATES, None):
        for _ in range(30):
            cluster = Cluster(account)
            cluster.after = after
            try:
                await cluster.start()
                await (cluster.serve(state) if state else cluster.remove(service()))
                break
            except* (Killed, StackError):
                pass
            finally:
                cluster.close()
        else:
            pytest.fail(f"it does not get there: {cluster.calls}")
        yield account.double.state()


@pytest.mark.parametrize("failure", [Killed, OutcomeUnknown])
async def test_01_02_a_crash_or_a_lost_answer_at_every_call_ends_in_the_same_state(account, failure):
    """AWS does what is asked, and then the process ends, or gets no answer: at every call that changes something."""
    done, failed = [], []
    reference = [state async for state in scenario(account, done.append)]
    assert reference[-1] == account.empty
    left = Counter(operation for operation in done if not operation.startswith("describe"))

    def fail(operation):
        if left[operation] > 0:
            left[operation] -= 1
            failed.append(operation)
            raise failure("lost")

    assert [state async for state in scenario(account, fail)] == reference
    assert len(failed) > 20


async def test_a_deleted_service_does_not_wait_until_aws_lets_go_of_its_security_group(cluster, account):
    await cluster.serve(service(loadBalancerSourceRanges=["10.0.0.0/8"]))
    account.double.settle = 120
    await cluster.stacks.apply("shop/web", [])
    assert not [each for each in account.left() if "shop" in each]
    with pytest.raises(StackError) as raised:
        await cluster.stacks.apply("cluster", [])
    assert isinstance(raised.value.errors[0], ResourceInUse)
    account.double.pass_time(120)
    account.double.settle = 0
    await cluster.stacks.apply("cluster", [])
    assert account.left() == []


async def test_protection_against_deletion_holds_where_the_service_asks_for_it(cluster, account):
    protected = service(
        annotations={"aws-load-balancer-attributes": "deletion_protection.enabled=true"}, loadBalancerSourceRanges=["10.0.0.0/8"]
    )
    await cluster.serve(protected)
    before = account.double.state()
    with pytest.raises(StackError, match="deletion protection"):
        await cluster.stacks.apply("shop/web", [])
    assert account.double.state() == before, "it goes on to serve"
    await cluster.serve(service())
    (made,) = account.elb.describe_load_balancers()["LoadBalancers"]
    by_hand = [{"Key": "deletion_protection.enabled", "Value": "true"}]
    account.elb.modify_load_balancer_attributes(LoadBalancerArn=made["LoadBalancerArn"], Attributes=by_hand)
    await cluster.remove(service())
    assert account.left() == []


async def test_elastic_addresses_stay_with_their_subnets(cluster, account):
    subnets = [each.id for each in cluster.facts.subnets]
    made = [account.ec2.allocate_address(Domain="vpc")["AllocationId"] for _ in subnets]
    notes = {"aws-load-balancer-subnets": ",".join(reversed(subnets)), "aws-load-balancer-eip-allocations": ",".join(made)}
    wanted = service(annotations=notes)
    await cluster.serve(wanted)
    (balancer,) = account.elb.describe_load_balancers()["LoadBalancers"]
    found = {each["SubnetId"]: each["LoadBalancerAddresses"][0]["AllocationId"] for each in balancer["AvailabilityZones"]}
    assert found == dict(zip(reversed(subnets), made, strict=True))
    again = await Cluster(account).start()
    assert again.stacks.plan("shop/web", again.provider.load_balancer(wanted, again.view())) == []
    again.close()


async def test_the_vpc_is_found_by_the_tag_of_its_subnets(cluster, account):
    found = Cluster(account, vpc="")
    with pytest.raises(InvalidConfiguration, match=r"cloud\.parameters\.vpc"):
        found.provider.read_facts()
    subnets = [each.id for each in cluster.facts.subnets]
    account.ec2.create_tags(Resources=subnets, Tags=[{"Key": "kubernetes.io/cluster/test", "Value": "shared"}])
    assert found.provider.read_facts().vpc == cluster.facts.vpc
    found.close()


async def test_routes_lead_to_nodes_which_may_forward(cluster, account):
    desired = cluster.provider.routes(account.nodes(), cluster.view())
    await cluster.stacks.apply("routes", desired)
    assert account.left() == ["route 10.64.0.0/24", "route 10.64.1.0/24"]
    interfaces = account.ec2.describe_network_interfaces()["NetworkInterfaces"]
    assert [each["SourceDestCheck"] for each in interfaces if each.get("Attachment")] == [False, False]
    again = await Cluster(account).start()
    assert again.stacks.plan("routes", desired) == []
    account.ec2.terminate_instances(InstanceIds=account.machines[:1])
    again.provider.network.instances.changed()
    again.provider.network.tables.changed()
    await again.stacks.refresh("route")
    new = account.nodes([*account.double.add_instances(["new"]), account.machines[1]])
    again.provider.network.instances.changed()
    again.calls.clear()
    await again.stacks.apply("routes", again.provider.routes(new, again.view()))
    assert again.writes == ["modify_network_interface_attribute", "replace_route"], "a route that leads nowhere is replaced"
    await again.stacks.apply("routes", [])
    again.close()
    assert account.left() == []


async def test_prefixes_of_interfaces_bring_pods_into_the_vpc(account):
    cluster = await Cluster(account, routes="prefixes", podRanges=["172.31.0.0/16"]).start()
    nodes = account.nodes()[:1]
    nodes[0]["spec"]["podCIDRs"] = ["172.31.8.0/27"]
    desired = cluster.provider.routes(nodes, cluster.view())
    await cluster.stacks.apply("routes", desired)

    def prefixes():
        interfaces = account.ec2.describe_network_interfaces()["NetworkInterfaces"]
        return sorted(one["Ipv4Prefix"] for each in interfaces for one in each.get("Ipv4Prefixes") or ())

    assert prefixes() == ["172.31.8.0/28", "172.31.8.16/28"]
    again = await Cluster(account, routes="prefixes", podRanges=["172.31.0.0/16"]).start()
    assert again.stacks.plan("routes", desired) == []
    await again.stacks.apply("routes", [])
    assert prefixes() == []
    for each in (cluster, again):
        each.close()


async def test_machines_are_nodes_until_they_are_terminated(cluster, account):
    gone, stopped = account.machines
    account.ec2.stop_instances(InstanceIds=[stopped])
    account.ec2.terminate_instances(InstanceIds=[gone])
    cluster.provider.network.instances.changed()
    (found,) = cluster.provider.instances()
    assert (found.provider_id, found.zone, found.region, found.state) == (
        f"aws:///eu-central-1b/{stopped}",
        "eu-central-1b",
        "eu-central-1",
        "stopped",
    )


async def test_a_machine_is_found_alone_by_its_id_and_by_each_of_its_names(cluster, account):
    provider, gone = cluster.provider, "aws:///eu-central-1a/i-0"
    one, _ = provider.instances()
    assert provider.instances_of([one.provider_id, gone], ["unknown"]) == [one]
    assert [provider.instances_of([], [name]) for name in one.names] == [[one]] * 4
    account.ec2.terminate_instances(InstanceIds=account.machines)
    assert provider.instances_of([one.provider_id], list(one.names)) == []


async def test_machines_of_other_vpcs_exist_until_they_are_terminated(cluster, account):
    vpc = account.ec2.create_vpc(CidrBlock="10.9.0.0/16")["Vpc"]["VpcId"]
    subnet = account.ec2.create_subnet(VpcId=vpc, CidrBlock="10.9.0.0/24")["Subnet"]["SubnetId"]
    made = account.ec2.run_instances(ImageId=DEBIAN_12, MinCount=2, MaxCount=2, SubnetId=subnet)["Instances"]
    ids = [f"aws:///eu-central-1a/{each['InstanceId']}" for each in made]
    assert not {each.provider_id for each in cluster.provider.instances()} & set(ids)
    account.ec2.terminate_instances(InstanceIds=[made[0]["InstanceId"]])
    assert cluster.provider.existing([*ids, "aws:///eu-central-1a/i-0"]) == {ids[1]}


async def test_quotas_say_what_is_left(cluster):
    await cluster.serve(service())
    assert {each.name: (each.used, each.scope) for each in cluster.provider.quotas()}["target-groups"] == (1, "eu-central-1")


def test_boto3_is_imported_once_the_backend_is_chosen():
    import subprocess
    import sys

    code = "import sys, moorings_cloud.aws.network_load_balancer; sys.exit('boto3' in sys.modules or 'botocore' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
    assert boto3


async def test_single_members_change_without_a_read_of_the_group(cluster, account):
    await cluster.serve(service(), nodes=account.nodes()[:1])
    groups = cluster.provider.types["target-group"]
    (group,), other = groups.list(), account.machines[1]
    cluster.calls.clear()
    await cluster.stacks.change_members([(group.key, "targets", MemberChange([other], group.spec["targets"]))])
    assert cluster.calls == ["register_targets", "deregister_targets"]
    assert groups.list()[0].spec["targets"] == groups.find(group.name).spec["targets"] == [other]
