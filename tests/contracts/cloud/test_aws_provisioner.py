"""The provisioner of AWS on the double, with the creator's documented policy."""

from __future__ import annotations

import base64
import subprocess
import sys
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest
import yaml
from moto.core.exceptions import ServiceException
from tests.unit.cloud.aws_objects import port, service

from moorings_cloud.aws import create_provider, provisioning
from moorings_cloud.aws.provisioning.authorized_keys import valid_keys
from moorings_cloud.engine import infrastructure
from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration, NoCapacity, QuotaExceeded
from moorings_core.config.cluster_file import load_text
from moorings_core.ports.provisioning import MachineState, ZoneExhausted
from moorings_labs.bundled.cluster_files import by_name
from moorings_labs.clouds.aws import CREATOR_KEY, SERVER_KEY, AwsDouble, metadata
from moorings_labs.clouds.aws.account import NEW_ACCOUNT
from moorings_labs.clouds.aws.images import DEBIAN_12
from moorings_labs.clouds.aws.rules import RULES

from .aws_creator import KEY, POOLS, REGION, ZONE, Server, clients_of, cluster_file, create, delete, provisioner_of, use_clients

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def running():
    with AwsDouble() as double:
        yield double, clients_of(double, CREATOR_KEY), clients_of(double, SERVER_KEY), double.client("ec2")


@pytest.fixture
def aws(running, monkeypatch):
    double, creator, _, _ = running
    double.reset()
    double.settle = 0
    double.limits.update(vcpus=100)
    use_clients(monkeypatch, creator)
    return double


@pytest.fixture
def owner(running):
    return running[3]


def instances(aws):
    return {tags(instance)["Name"]: instance for instance in aws.instances() if instance.state != "terminated"}


def tags(resource):
    return {tag["key"]: tag["value"] for tag in resource.get_tags()}


def rules(aws, group):
    return aws.state()[f"security group moorings-shop-{group}"]["rules"]


def test_an_empty_account_gets_a_cluster_and_is_empty_again(aws, running):
    config = cluster_file(network={"backend": "underlay", "parameters": {"outside": True}, "podCIDRs": ["10.77.0.0/16"]})
    assert len(provisioner_of(config).plan()) == 8
    assert aws.state() == {}
    aws.settle = 0.2  # the profile is unknown at first, instances are pending, and deleted load balancers linger
    create(config)
    server, node = instances(aws)["shop-main-1"], instances(aws)["shop-cheap-1"]
    assert [server.image_id, server.lifecycle, node.lifecycle] == [DEBIAN_12, None, "spot"]
    assert [bool(aws.role_of(server.id)), aws.role_of(node.id)] == [True, ""]
    assert {(each.metadata_options.http_tokens, each.metadata_options.http_put_response_hop_limit) for each in (server, node)} == {
        ("required", 1)
    }
    assert yaml.safe_load(base64.b64decode(str(node.user_data)))["users"][0]["ssh_authorized_keys"] == [KEY]
    assert [rule.split()[-1] for rule in rules(aws, "machines")] == ["10.77.0.0/16", "moorings-shop-machines", "203.0.113.0/24"]
    assert rules(aws, "servers") == ["tcp 6443-6443 203.0.113.0/24"]
    assert [len(server.nics[0].group_set), len(node.nics[0].group_set)] == [2, 1]

    aws.settle = 0
    volume = Server(aws, running[2], config).serve(service(port(80)))
    assert provisioner_of(config).plan() == []
    assert {"load balancer", "volume", "elastic IP", "vpc", "role"} <= {resource.kind for resource in provisioner_of(config).resources()}
    aws.settle = 0.2
    left = delete(config)
    assert [line.split()[0] for line in left] == ["volume", "snapshot"]
    assert left[0] == f"volume {volume} (pvc-1, 5 GiB, {ZONE})"
    assert sorted(name.split()[0] for name in aws.state()) == ["snapshot", "volume"]
    assert delete(config, delete_disks=True) == []
    assert aws.state() == {}
    assert provisioning.find_cluster(config) == ""


def test_the_controllers_see_nothing_of_the_infrastructure(aws):
    config = cluster_file()
    settings = create(config).settings()
    provider = create_provider({**settings.cloud, "clusterName": "shop"}, cluster=provisioning.find_cluster(config))
    assert [resource for kind in provider.types.values() for resource in kind.list()] == []
    assert provisioner_of(cluster_file(cloud=dict(settings.cloud))).plan() == []


def test_an_existing_vpc_and_another_cluster_in_it_stay_as_they_are(aws, running):
    cloud = {"vpc": aws.ec2.default_vpc.id, "routes": True}
    other = cluster_file("other", cloud, network={"podCIDRs": ["10.78.0.0/16"]})
    create(other)
    Server(aws, running[2], other).serve(service(port(80)))
    before = aws.state()
    config = cluster_file(cloud=cloud)
    create(config)
    Server(aws, running[2], config).serve(service(port(80)))
    assert len(aws.ec2.vpcs) == 1
    assert delete(config, delete_disks=True) == []
    assert aws.state() == before


def test_private_machines_with_the_users_own_profile(aws):
    iam = aws.client("iam")
    iam.create_role(RoleName="moorings-mine", AssumeRolePolicyDocument="{}")
    iam.create_instance_profile(InstanceProfileName="mine")
    iam.add_role_to_instance_profile(InstanceProfileName="mine", RoleName="moorings-mine")
    aws.denied.add("iam:[!PC]*")
    subnet = aws.ec2.get_default_subnets()[ZONE].id
    parameters = {"instanceProfile": "mine", "externalAddresses": False, "subnets": [subnet]}
    config = cluster_file(cloud={"vpc": aws.ec2.default_vpc.id}, parameters=parameters)
    assert {(machine.state, machine.external_address) for machine in create(config).machines()} == {("running", "")}
    assert delete(config) == []
    assert sorted(aws.state()) == ["instance profile mine", "role moorings-mine"]


def test_changes_of_the_file_are_applied_and_rules_of_others_stay(aws, owner):
    create(cluster_file())
    group = instances(aws)["shop-cheap-1"].security_groups[0].id
    owner.authorize_security_group_ingress(GroupId=group, IpProtocol="udp", FromPort=9, ToPort=9, CidrIp="192.0.2.0/24")
    create(cluster_file(allow_from=["198.51.100.7/32"], pools=[*POOLS, {"name": "arm", "type": "m6g.large", "zones": [f"{REGION}c"]}]))
    assert rules(aws, "machines")[2:] == ["tcp 22-22 198.51.100.7/32", "udp 9-9 192.0.2.0/24"]
    assert (instances(aws)["shop-arm-1"].architecture, instances(aws)["shop-arm-1"].private_ip) == ("arm64", "172.20.64.4")
    before = aws.state()
    for changed in (cluster_file(parameters={"vpcRange": "172.21.0.0/16"}), cluster_file(cloud={"vpc": aws.ec2.default_vpc.id})):
        with pytest.raises(InvalidConfiguration, match="undo the change"):
            create(changed)
    assert aws.state() == before


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"pools": [{**POOLS[0], "zones": ["us-east-1a"]}]}, "us-east-1a is not among the zones"),
        ({"pools": [{**POOLS[0], "type": "t3.enormous"}]}, "pool main: .*t3.enormous"),
        ({"pools": [{**POOLS[0], "type": "m6g.large", "image": DEBIAN_12}]}, "is for x86_64"),
        ({"pools": [{**POOLS[0], "diskSize": "4Gi"}]}, "needs at least 8Gi"),
        ({"parameters": {"vpcRange": "10.96.0.0/20"}}, "Service range 10.96.0.0/16 overlaps"),
        ({"parameters": {"externalAddresses": False}}, "NAT gateway"),
        ({"allow_from": []}, "allowFrom needs an IPv4 range"),
        ({"allow_from": ["2001:db8::/64"]}, "allowFrom needs an IPv4 range"),
        ({"cloud": {"vpc": "vpc-0123"}}, "has no vpc-0123"),
    ],
)
def test_a_file_that_cannot_work_is_refused_before_anything_is_made(aws, options, message):
    with pytest.raises(InvalidConfiguration, match=message):
        create(cluster_file(**options))
    assert aws.state() == {}


def test_a_foreign_group_of_the_same_name_is_not_adopted(aws, owner):
    owner.create_security_group(GroupName="moorings-shop-machines", Description="theirs")
    config = cluster_file(cloud={"vpc": aws.ec2.default_vpc.id})
    with pytest.raises(CloudError, match="was not created by this cluster"):
        create(config)
    delete(config)
    assert aws.state() == {"security group moorings-shop-machines": {"rules": [], "tags": {}}}


def test_faults_are_told_by_their_kind_and_the_command_can_be_repeated(aws):
    config = cluster_file()
    aws.denied.add("ec2:CreateSubnet")
    with pytest.raises(AccessDenied, match=r"ec2:CreateSubnet.*moorings cloud permissions aws --role creator"):
        create(config)
    aws.denied.clear()
    aws.zones_down.add(ZONE)
    with pytest.raises(ZoneExhausted):
        create(config)
    aws.zones_down.clear()
    aws.limits["vcpus"] = 2
    with pytest.raises(QuotaExceeded, match="vCPU"):
        create(config)
    aws.limits["vcpus"] = 4
    aws.throttled = 0.1
    assert len(create(config).machines()) == 2
    assert aws.refusals["throttled"]


def test_a_stopped_server_keeps_its_addresses_and_publishes_its_keys_again(aws, owner):
    config = cluster_file(pools=POOLS[:1])
    provisioner = create(config)
    (server,) = provisioner.machines()
    assert server.external_address.startswith("198.18.")
    assert provisioner.host_keys(server) == []
    aws.publish_host_keys(instances(aws)[server.name].id, ["ssh-ed25519 AAAAC3Nz root@shop-main-1"])
    assert provisioner.host_keys(server) == ["ssh-ed25519 AAAAC3Nz"]
    owner.stop_instances(InstanceIds=[instances(aws)[server.name].id])
    assert provisioner.machines() == [replace(server, state=MachineState.STOPPED)]
    assert create(config).machines() == [server]


def test_a_name_is_used_again_also_after_ec2_has_forgotten_its_instance(aws):
    config = cluster_file(pools=POOLS[:1])
    ids = set()
    for forgets in (False, True, False):
        provisioner = create(config)
        (machine,) = provisioner.machines()
        ids.add(machine.provider_id)
        provisioner.delete_machine(machine)
        if forgets:
            aws.ec2.reservations.clear()
    assert len(ids) == 3
    assert not aws.ec2.addresses


def test_an_instance_that_no_list_shows_yet_is_not_launched_twice(aws, monkeypatch):
    config = cluster_file()
    provisioner = create(config)
    listed = provisioner._machines._describe
    monkeypatch.setattr(provisioner._machines, "_describe", lambda filters: listed(filters) if "client-token" in str(filters) else [])
    assert provisioner.create_machine("shop-cheap-1", config.machines.pools[1], ZONE).state == MachineState.RUNNING
    provisioner.create_machine("shop-cheap-1", replace(config.machines.pools[1], type="m5.large"), ZONE)
    assert len(aws.instances()) == 2


def test_a_second_vpc_and_gateway_from_lost_answers_are_deleted(aws, owner):
    config = cluster_file(pools=POOLS[:1])
    create(config)
    before = aws.state()
    marks = [{"Key": key, "Value": value} for key, value in before["vpc 172.20.0.0/16"].items()]
    for _ in range(3):  # some have lower ids than the one in use
        owner.create_vpc(CidrBlock="172.20.0.0/16", TagSpecifications=[{"ResourceType": "vpc", "Tags": marks}])
        owner.create_internet_gateway(TagSpecifications=[{"ResourceType": "internet-gateway", "Tags": marks}])
    create(config)
    assert aws.state() == before


def test_an_interrupted_spot_instance_stops_until_ec2_has_capacity(aws, running):
    config = cluster_file()
    create(config)
    server = Server(aws, running[2], config)
    provider = create_provider(server.parameters, cluster=server.uid)
    provider.api._clients = running[2]
    node = instances(aws)["shop-cheap-1"]
    aws.preempt(node.id, seconds=600)
    assert [machine.state for machine in provider.instances_of([node.id], [])] == ["stopped"]
    with pytest.raises(NoCapacity):
        provider.start_machine(server.machines[1].provider_id)
    aws.pass_time(600)
    provider.start_machine(server.machines[1].provider_id)
    assert node.state == "running"


def test_an_instance_that_a_spot_request_launched_by_itself_is_named(aws, owner):
    config = cluster_file()
    create(config)
    owner.terminate_instances(InstanceIds=[instances(aws)["shop-cheap-1"].id])
    (stray,) = [instance.id for instance in aws.instances() if not instance.get_tags()]
    with pytest.raises(CloudError, match=f"terminate-instances --instance-ids {stray}"):
        delete(config)
    owner.terminate_instances(InstanceIds=[stray])
    assert delete(config) == []
    assert aws.state() == {}


@pytest.fixture
def clock(aws, monkeypatch):
    """The provisioner's pauses pass on the double's clock."""
    monkeypatch.setattr("moorings_core.base.polling.time", SimpleNamespace(monotonic=lambda: aws.now, sleep=aws.pass_time))


def refuse_for(seconds, aws, monkeypatch, operation, code, text):
    """Refuse an operation for some time from its first call."""
    rule = RULES.get(operation, lambda call: call.proceed())
    times = []

    def refusing(call):
        times.append(aws.now)
        if aws.now < times[0] + seconds:
            raise ServiceException(code, text)
        return rule(call)

    monkeypatch.setitem(RULES, operation, refusing)
    return times


@pytest.mark.parametrize(
    ("operation", "code", "text"),
    [
        ("ec2.RunInstances", "InvalidParameterValue", "Invalid IAM Instance Profile name"),
        ("ec2.RunInstances", "InvalidParameterValue", 'IAM Instance Profile "arn" has no associated IAM Roles'),
        ("ec2.AssociateAddress", "InvalidInstanceID", "The pending instance 'i-1' is not in a valid state for this operation."),
        ("ec2.AssociateAddress", "IncorrectInstanceState", "The pending-instance-creation instance to which 'eni-1' is attached"),
        ("ec2.CreateRoute", "InvalidGatewayID.NotFound", "The gateway ID 'igw-1' does not exist"),
    ],
)
def test_news_may_take_two_minutes_to_spread(aws, clock, monkeypatch, operation, code, text):
    times = refuse_for(120, aws, monkeypatch, operation, code, text)
    (server,) = create(cluster_file(pools=POOLS[:1])).machines()
    assert server.state == MachineState.RUNNING
    assert times[-1] - times[0] >= 120


def test_an_instance_whose_console_is_not_known_yet_has_no_keys_yet(aws):
    provisioner = create(cluster_file(pools=POOLS[:1]))
    aws.spreading.add(instances(aws)["shop-main-1"].id)
    assert provisioner.host_keys(provisioner.machines()[0]) == []


def test_a_new_account_is_told_what_to_do_about_each_refusal(aws, running):
    aws.profile = NEW_ACCOUNT
    with pytest.raises(InvalidConfiguration, match=r"`type`.*m7i-flex.large"):
        create(cluster_file())
    config = load_text(by_name()["aws"].read_text())
    with pytest.raises(AccessDenied, match=r"wait for AWS' email.*PendingVerification"):
        create(config)
    aws.profile = replace(NEW_ACCOUNT, is_verified=True)
    create(config)
    server = Server(aws, running[2], config)
    with pytest.raises(CloudError, match="ask AWS Support"):
        server.serve(service(port(80)))


def test_a_server_that_got_no_elastic_address_is_completed_later(aws, monkeypatch):
    config = cluster_file(pools=POOLS[:1])
    monkeypatch.setitem(aws.limits, "elastic-addresses", 0)
    with pytest.raises(QuotaExceeded, match="AddressLimitExceeded"):
        create(config)
    aws.limits["elastic-addresses"] = 1
    assert [bool(machine.external_address) for machine in create(config).machines()] == [True]
    assert len(aws.instances()) == 1


def test_the_request_of_a_spot_instance_that_ec2_has_forgotten_is_cancelled(aws, owner):
    config = cluster_file()
    create(config)
    first = instances(aws)["shop-cheap-1"]
    owner.terminate_instances(InstanceIds=[first.id])
    first.ec2_backend.delete_tags([first.id], dict.fromkeys(tags(first)))  # no list finds it, as after an hour
    create(config)
    assert [request.state for request in aws.spot_requests.values()] == ["cancelled", "active"]


def test_what_keeps_the_vpc_from_being_deleted_is_named(aws, owner, monkeypatch):
    monkeypatch.setattr("moorings_cloud.aws.provisioning.provisioner.converge", partial(infrastructure.converge, patience=0))
    config = cluster_file(pools=POOLS[:1])
    vpc = create(config).settings().cloud["vpc"]
    group = owner.create_security_group(GroupName="GuardDutyManaged", Description="theirs", VpcId=vpc)["GroupId"]
    with pytest.raises(CloudError, match=rf"(?s){group} \(GuardDutyManaged\).*describe-network-interfaces .*{vpc}"):
        delete(config)
    owner.delete_security_group(GroupId=group)
    assert delete(config) == []


@pytest.mark.timeout(100)
def test_a_role_with_a_policy_of_the_user_is_explained(aws, clock):
    config = cluster_file(pools=POOLS[:1])
    create(config)
    policy = {"RoleName": aws.role_of(instances(aws)["shop-main-1"].id), "PolicyName": "backups"}
    document = '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}'
    aws.client("iam").put_role_policy(**policy, PolicyDocument=document)
    with pytest.raises(CloudError, match="remove the policies that were added to it"):
        delete(config)
    aws.client("iam").delete_role_policy(**policy)
    assert delete(config) == []
    assert aws.state() == {}


def test_machines_are_compared_with_their_pool(aws):
    config = cluster_file()
    provisioner = create(config)
    assert [provisioner.deviations(pool) for pool in config.machines.pools] == [{"shop-main-1": []}, {"shop-cheap-1": []}]
    changed = replace(config.machines.pools[1], type="t3.large", spot=False, disk_size=50 << 30, image="ami-1")
    assert provisioner.deviations(changed) == {
        "shop-cheap-1": ["the type t3.medium", f"the image {DEBIAN_12}", "a disk of 30Gi", "spot: true"]
    }


def server_of(provisioner):
    return next(machine for machine in provisioner.machines() if "server" in machine.roles)


def test_a_resized_server_keeps_its_instance_and_a_lost_one_its_elastic_address(aws, owner):
    config = cluster_file()
    provisioner = create(config)
    server = server_of(provisioner)
    pool = replace(config.machines.pools[0], type="m5.xlarge")
    assert not provisioner.can_resize(server, replace(pool, type="t4g.large"))
    assert not provisioner.can_resize(server, replace(pool, disk_size=50 << 30))
    assert provisioner.can_resize(server, pool)
    for _ in range(2):
        provisioner.resize_machine(server, pool)
    assert provisioner.create_machine(server.name, pool, ZONE) == server
    assert provisioner.deviations(pool) == {server.name: []}

    owner.terminate_instances(InstanceIds=[instances(aws)[server.name].id])
    successor = provisioner.create_machine(server.name, pool, ZONE)
    assert successor.provider_id != server.provider_id
    assert successor.external_address == server.external_address


def test_the_command_in_the_user_data_prints_a_sent_key_for_a_minute(aws, monkeypatch):
    provisioner = create(cluster_file())
    server = server_of(provisioner)
    files = yaml.safe_load(base64.b64decode(str(instances(aws)[server.name].user_data)))["write_files"]
    (source,) = (file["content"] for file in files if file["path"].endswith(".py"))
    answer = metadata.answer

    def from_the_instance(double, request):
        request.remote_addr = server.internal_address
        return answer(double, request)

    def keys_of(user):
        return subprocess.check_output([sys.executable, "-ISc", source, aws.url.removeprefix("http://"), user], text=True)

    monkeypatch.setattr(metadata, "answer", from_the_instance)
    key = f"ssh-ed25519 {'A' * 68}"
    provisioner.authorize_key(server, key)
    assert (keys_of("moorings"), keys_of("root")) == (f"{key}\n", "")
    aws.pass_time(61)
    assert keys_of("moorings") == ""
    for instance, now in (("i-2", 0), ("i-1", 10)):
        assert not list(valid_keys(f"#Timestamp=9\n#Instance=i-1\n{key}\n", instance, now))
    with pytest.raises(AccessDenied, match="SendSSHPublicKey"):
        provisioner.authorize_key(replace(server, provider_id=aws.add_instances(["theirs"])[0]), key)
