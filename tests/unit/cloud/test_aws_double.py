"""What AWS refuses and moto allows, as boto3 sees it."""

from __future__ import annotations

import pytest
from botocore.exceptions import ClientError

from moorings_labs.clouds.aws import AwsDouble

ZONE = "eu-central-1a"


@pytest.fixture(scope="module")
def double():
    with AwsDouble() as found:
        yield found


@pytest.fixture
def aws(double):
    """A new account of the double."""
    double.reset()
    double.settle, double.page_size = 0.0, 1000
    return double


@pytest.fixture
def ec2(aws):
    return aws.client("ec2")


@pytest.fixture
def elb(aws):
    return aws.client("elbv2")


@pytest.fixture
def network(ec2):
    """Subnets of two zones, and the VPC."""
    subnets = sorted(ec2.describe_subnets()["Subnets"], key=lambda each: each["AvailabilityZone"])
    return [each["SubnetId"] for each in subnets[:2]], subnets[0]["VpcId"]


def refused(code, call, **parameters):
    with pytest.raises(ClientError) as error:
        call(**parameters)
    assert error.value.response["Error"]["Code"] == code


def balancer(elb, network, name="web", **parameters):
    found = elb.create_load_balancer(Name=name, Type="network", Subnets=network[0], **parameters)
    return found["LoadBalancers"][0]


def target_group(elb, network, name="tg", protocol="TCP"):
    return elb.create_target_group(Name=name, Protocol=protocol, Port=80, VpcId=network[1])["TargetGroups"][0]["TargetGroupArn"]


def forward(group):
    return [{"Type": "forward", "TargetGroupArn": group}]


def test_a_client_token_makes_one_volume(ec2):
    tags = [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]
    request = {"AvailabilityZone": ZONE, "Size": 10, "ClientToken": "t"}
    first, second = (
        ec2.create_volume(**request, TagSpecifications=[{"ResourceType": "volume", "Tags": each}]) for each in (tags, tags[::-1])
    )
    assert first["VolumeId"] == second["VolumeId"]
    assert len(ec2.describe_volumes()["Volumes"]) == 1
    refused("IdempotentParameterMismatch", ec2.create_volume, AvailabilityZone=ZONE, Size=11, ClientToken="t")


@pytest.mark.parametrize(
    ("parameters", "code"),
    [
        ({"AvailabilityZone": "us-west-9z"}, "InvalidZone.NotFound"),
        ({"VolumeType": "gp3", "Size": 70000}, "InvalidParameterValue"),
        ({"VolumeType": "gp3", "Iops": 100}, "InvalidParameterValue"),
    ],
)
def test_volumes_that_ebs_has_not(ec2, parameters, code):
    refused(code, ec2.create_volume, **{"AvailabilityZone": ZONE, "Size": 10, **parameters})


def test_a_volume_is_attached_to_one_instance_of_its_zone(aws, ec2):
    names = aws.add_instances(["a", "b", "c", "d"])  # the region has three zones
    volume = ec2.create_volume(AvailabilityZone=ZONE, Size=10)["VolumeId"]
    refused("InvalidVolume.ZoneMismatch", ec2.attach_volume, VolumeId=volume, InstanceId=names[1], Device="/dev/xvdba")
    ec2.attach_volume(VolumeId=volume, InstanceId=names[0], Device="/dev/xvdba")
    refused("VolumeInUse", ec2.attach_volume, VolumeId=volume, InstanceId=names[3], Device="/dev/xvdba")
    refused("InvalidAttachment.NotFound", ec2.detach_volume, VolumeId=volume, InstanceId=names[3])
    other = ec2.create_volume(AvailabilityZone=ZONE, Size=10)["VolumeId"]
    refused("InvalidParameterValue", ec2.attach_volume, VolumeId=other, InstanceId=names[0], Device="/dev/xvdba")
    aws.limits["attachments-per-instance"] = 3  # one network interface, the root volume, and ours
    refused("AttachmentLimitExceeded", ec2.attach_volume, VolumeId=other, InstanceId=names[0], Device="/dev/xvdbb")
    aws.limits["attachments-per-instance"] = 28


def test_a_volume_for_several_instances_is_attached_to_each_once(aws, ec2):
    first, _, _, second = aws.add_instances(["a", "b", "c", "d"])
    made = ec2.create_volume(AvailabilityZone=ZONE, Size=10, VolumeType="io2", Iops=100, MultiAttachEnabled=True)["VolumeId"]
    for instance in (first, second):
        ec2.attach_volume(VolumeId=made, InstanceId=instance, Device="/dev/xvdba")
        refused("VolumeInUse", ec2.attach_volume, VolumeId=made, InstanceId=instance, Device="/dev/xvdbb")
    assert attachments(ec2, made) == {first: "attached", second: "attached"}
    ec2.detach_volume(VolumeId=made, InstanceId=first)
    assert attachments(ec2, made) == {second: "attached"}


def test_changes_of_volumes_take_their_time(aws, ec2):
    aws.settle = 100
    instance = aws.add_instances(["a"])[0]
    made = ec2.create_volume(AvailabilityZone=ZONE, Size=10)["VolumeId"]
    request = {"VolumeId": made, "InstanceId": instance, "Device": "/dev/xvdba"}
    refused("IncorrectState", ec2.attach_volume, **request)
    aws.pass_time(100)
    ec2.attach_volume(**request)
    assert attachments(ec2, made) == {instance: "attaching"}
    aws.pass_time(100)
    assert attachments(ec2, made) == {instance: "attached"}
    ec2.detach_volume(VolumeId=made, InstanceId=instance)
    refused("VolumeInUse", ec2.delete_volume, VolumeId=made)
    aws.pass_time(100)
    ec2.delete_volume(VolumeId=made)


def test_modifications_are_one_after_the_other_and_four_a_day(aws, ec2):
    aws.settle = 100
    made = ec2.create_volume(AvailabilityZone=ZONE, Size=10, VolumeType="gp3")["VolumeId"]
    refused("InvalidVolumeModification.NotFound", ec2.describe_volumes_modifications, VolumeIds=[made])
    refused("InvalidParameterValue", ec2.modify_volume, VolumeId=made, Size=9)
    for size in (11, 12, 13, 14):
        ec2.modify_volume(VolumeId=made, Size=size)
        refused("IncorrectModificationState", ec2.modify_volume, VolumeId=made, Size=20)
        aws.pass_time(200)
    found = ec2.describe_volumes_modifications(VolumeIds=[made])["VolumesModifications"]
    assert [(each["TargetSize"], each["ModificationState"]) for each in found] == [(14, "completed")]
    refused("VolumeModificationRateExceeded", ec2.modify_volume, VolumeId=made, Size=15)
    aws.pass_time(86400)
    ec2.modify_volume(VolumeId=made, Size=15)


def test_a_snapshot_keeps_its_size_and_is_pending_at_first(aws, ec2):
    aws.settle = 100
    made = ec2.create_volume(AvailabilityZone=ZONE, Size=10)["VolumeId"]
    snapshot = ec2.create_snapshot(VolumeId=made)["SnapshotId"]
    refused("IncorrectState", ec2.create_volume, AvailabilityZone=ZONE, SnapshotId=snapshot)
    aws.pass_time(100)
    ec2.modify_volume(VolumeId=made, Size=20)
    assert ec2.describe_snapshots(SnapshotIds=[snapshot])["Snapshots"][0]["VolumeSize"] == 10
    refused("InvalidParameterValue", ec2.create_volume, AvailabilityZone=ZONE, SnapshotId=snapshot, Size=5)
    assert ec2.create_volume(AvailabilityZone=ZONE, SnapshotId=snapshot)["Size"] == 10


def test_a_copy_of_a_volume(ec2):
    made = ec2.create_volume(AvailabilityZone=ZONE, Size=10)["VolumeId"]
    tags = [{"ResourceType": "volume", "Tags": [{"Key": "Name", "Value": "copy"}]}]
    refused("InvalidParameterValue", ec2.copy_volumes, SourceVolumeId=made, Size=5)
    copy = ec2.copy_volumes(SourceVolumeId=made, Size=20, VolumeType="gp3", TagSpecifications=tags)["Volumes"][0]
    found = ec2.describe_volumes(VolumeIds=[copy["VolumeId"]])["Volumes"][0]
    assert (found["Size"], found["VolumeType"], found["AvailabilityZone"], found["State"]) == (20, "gp3", ZONE, "available")
    assert (found["Tags"], found["SourceVolumeId"]) == (tags[0]["Tags"], made)


def test_lists_come_in_pages(aws, ec2, elb, network):
    made = {ec2.create_volume(AvailabilityZone=ZONE, Size=1)["VolumeId"] for _ in range(3)}
    aws.page_size = 2
    first = ec2.describe_volumes()
    assert len(first["Volumes"]) == 2 and first["NextToken"]
    pages = ec2.get_paginator("describe_volumes").paginate(PaginationConfig={"PageSize": 5})
    assert {each["VolumeId"] for page in pages for each in page["Volumes"]} == made
    groups = {target_group(elb, network, f"tg{number}") for number in range(3)}
    pages = list(elb.get_paginator("describe_target_groups").paginate())
    assert len(pages) == 2 and {each["TargetGroupArn"] for page in pages for each in page["TargetGroups"]} == groups


def test_a_load_balancer_of_the_same_name_is_the_same_or_refused(aws, elb, network):
    first = balancer(elb, network)
    assert ":loadbalancer/net/web/" in first["LoadBalancerArn"]
    assert balancer(elb, network)["LoadBalancerArn"] == first["LoadBalancerArn"]
    refused("DuplicateLoadBalancerName", balancer, elb=elb, network=network, Scheme="internal")
    aws.limits["network-load-balancers"] = 1
    refused("TooManyLoadBalancers", balancer, elb=elb, network=network, name="other")
    aws.limits["network-load-balancers"] = 50


@pytest.mark.parametrize("name", ["x" * 33, "internal-web", "-web", "web-", "we_b"])
def test_names_that_load_balancers_cannot_have(elb, network, name):
    refused("ValidationError", balancer, elb=elb, network=network, name=name)


def test_a_port_has_one_listener_and_a_target_group_one_load_balancer(elb, network):
    one, two = balancer(elb, network)["LoadBalancerArn"], balancer(elb, network, "two")["LoadBalancerArn"]
    group, datagrams = target_group(elb, network), target_group(elb, network, "udp", "UDP")
    request = {"LoadBalancerArn": one, "Protocol": "TCP", "Port": 80, "DefaultActions": forward(group)}
    made = elb.create_listener(**request)["Listeners"][0]["ListenerArn"]
    assert elb.create_listener(**request)["Listeners"][0]["ListenerArn"] == made
    refused("DuplicateListener", elb.create_listener, **{**request, "Protocol": "UDP", "DefaultActions": forward(datagrams)})
    refused("TargetGroupAssociationLimit", elb.create_listener, **{**request, "LoadBalancerArn": two})
    refused("IncompatibleProtocols", elb.create_listener, **{**request, "Port": 81, "DefaultActions": forward(datagrams)})
    refused("ResourceInUse", elb.delete_target_group, TargetGroupArn=group)
    elb.delete_load_balancer(LoadBalancerArn=one)
    assert elb.describe_target_groups(TargetGroupArns=[group])["TargetGroups"][0].get("LoadBalancerArns", []) == []
    elb.delete_target_group(TargetGroupArn=group)


def test_targets_become_healthy_and_drain(aws, elb, network):
    aws.settle = 100
    instance = aws.add_instances(["a"])[0]
    group = target_group(elb, network)
    refused("InvalidTarget", elb.register_targets, TargetGroupArn=group, Targets=[{"Id": "i-0123456789abcdef0"}])
    elb.register_targets(TargetGroupArn=group, Targets=[{"Id": instance}])
    assert health(elb, group) == ["unused"]
    arn = balancer(elb, network)["LoadBalancerArn"]
    elb.create_listener(LoadBalancerArn=arn, Protocol="TCP", Port=80, DefaultActions=forward(group))
    assert health(elb, group) == ["initial"]
    assert state(elb, arn) == "provisioning"
    aws.pass_time(100)
    assert health(elb, group) == ["healthy"]
    assert state(elb, arn) == "active"
    aws.healthy = lambda instance, port: False
    assert health(elb, group) == ["unhealthy"]
    aws.healthy = lambda instance, port: True
    elb.deregister_targets(TargetGroupArn=group, Targets=[{"Id": instance}, {"Id": "i-0123456789abcdef0"}])
    assert health(elb, group) == ["draining"]
    aws.pass_time(300)
    assert health(elb, group) == []


def test_security_groups_in_use_stay(aws, ec2, elb, network):
    aws.settle = 100
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
    user = ec2.create_security_group(GroupName="nodes", Description="nodes")["GroupId"]
    source = {"IpProtocol": "tcp", "FromPort": 80, "ToPort": 80, "UserIdGroupPairs": [{"GroupId": group}]}
    ec2.authorize_security_group_ingress(GroupId=user, IpPermissions=[source])
    arn = balancer(elb, network, SecurityGroups=[group])["LoadBalancerArn"]
    refused("DependencyViolation", ec2.delete_security_group, GroupId=group)
    ec2.revoke_security_group_ingress(GroupId=user, IpPermissions=[source])
    elb.delete_load_balancer(LoadBalancerArn=arn)
    refused("DependencyViolation", ec2.delete_security_group, GroupId=group)
    aws.pass_time(100)
    ec2.delete_security_group(GroupId=group)


def test_rules_are_added_together_or_not_at_all(ec2):
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]

    def allow(*ports):
        ranges = [{"CidrIp": "192.0.2.0/24"}]
        rules = [{"IpProtocol": "tcp", "FromPort": port, "ToPort": port, "IpRanges": ranges} for port in ports]
        ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=rules)

    allow(80)
    with pytest.raises(ClientError, match="Duplicate"):
        allow(443, 80)
    assert len(ec2.describe_security_groups(GroupIds=[group])["SecurityGroups"][0]["IpPermissions"]) == 1


def test_a_security_group_has_sixty_rules(ec2):
    group = ec2.create_security_group(GroupName="web", Description="web")["GroupId"]

    def allow(first, count):
        ranges = [{"CidrIp": f"192.0.2.{number}/32"} for number in range(first, first + count)]
        ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[{"IpProtocol": "-1", "IpRanges": ranges}])

    allow(0, 40)
    refused("RulesPerSecurityGroupLimitExceeded", allow, first=40, count=21)
    allow(40, 20)


def test_routes_lose_their_host_bits_and_have_a_limit(aws, ec2):
    instance = aws.add_instances(["a"])[0]
    table = ec2.describe_route_tables()["RouteTables"][0]["RouteTableId"]
    ec2.create_route(RouteTableId=table, DestinationCidrBlock="10.64.0.18/24", InstanceId=instance)
    assert aws.state()["route 10.64.0.0/24"] == "a"
    ec2.terminate_instances(InstanceIds=[instance])
    found = {each["DestinationCidrBlock"]: each["State"] for each in ec2.describe_route_tables()["RouteTables"][0]["Routes"]}
    assert found == {"172.31.0.0/16": "active", "0.0.0.0/0": "active", "10.64.0.0/24": "blackhole"}
    aws.limits["routes-per-route-table"] = 1
    refused("RouteLimitExceeded", ec2.create_route, RouteTableId=table, DestinationCidrBlock="10.64.1.0/24", InstanceId=instance)
    aws.limits["routes-per-route-table"] = 50


def attachments(ec2, volume):
    found = ec2.describe_volumes(VolumeIds=[volume])["Volumes"][0]["Attachments"]
    return {each["InstanceId"]: each["State"] for each in found}


def health(elb, group):
    found = elb.describe_target_health(TargetGroupArn=group)["TargetHealthDescriptions"]
    return [each["TargetHealth"]["State"] for each in found]


def state(elb, arn):
    return elb.describe_load_balancers(LoadBalancerArns=[arn])["LoadBalancers"][0]["State"]["Code"]


def test_interfaces_take_prefixes_of_their_subnet(aws, ec2):
    one, _, _, two = aws.add_instances(["one", "b", "c", "two"])
    ports = [aws.ec2.get_instance(each).nics[0].id for each in (one, two)]
    made = ec2.assign_private_ip_addresses(NetworkInterfaceId=ports[0], Ipv4Prefixes=["172.31.1.0/28"])
    assert made["AssignedIpv4Prefixes"] == [{"Ipv4Prefix": "172.31.1.0/28"}]
    for wrong in ("172.31.1.0/28", "10.64.0.0/28", "172.31.2.0/24"):
        refused("InvalidParameterValue", ec2.assign_private_ip_addresses, NetworkInterfaceId=ports[1], Ipv4Prefixes=[wrong])
    refused("PrivateIpAddressLimitExceeded", ec2.assign_private_ip_addresses, NetworkInterfaceId=ports[1], Ipv4PrefixCount=16)
    found = ec2.describe_instances(InstanceIds=[one])["Reservations"][0]["Instances"][0]["NetworkInterfaces"][0]
    assert found["Ipv4Prefixes"] == [{"Ipv4Prefix": "172.31.1.0/28"}]
    assert aws.state() == {"prefixes one": ["172.31.1.0/28"]}
    ec2.unassign_private_ip_addresses(NetworkInterfaceId=ports[0], Ipv4Prefixes=["172.31.1.0/28"])
    assert aws.state() == {}
