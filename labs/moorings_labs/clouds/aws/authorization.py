"""What IAM is asked for a call: an action for each resource that the call names or creates, and the actions that depend on it.

Sources: the Service Authorization Reference for EC2, Elastic Load Balancing and IAM; the EC2 User Guide, "Grant permission to tag
resources during creation"; the IAM User Guide, "Grant a user permissions to pass a role". CreateVolume is authorized for its snapshot,
too (kubernetes-sigs/aws-ebs-csi-driver#2190). An assumption: a resource that does not exist is reported as missing, not as denied.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from .account import ACCOUNT, Account, tags_of
from .policy import Access
from .rules import Call

PREFIXES = {"ec2": "ec2", "elbv2": "elasticloadbalancing", "iam": "iam", "ec2-instance-connect": "ec2-instance-connect"}
CREATED = {
    "AllocateAddress": ("elastic-ip",), "CopyVolumes": ("volume",), "CreateInternetGateway": ("internet-gateway",),
    "CreateRouteTable": ("route-table",), "CreateSecurityGroup": ("security-group",), "CreateSnapshot": ("snapshot",),
    "CreateSubnet": ("subnet",), "CreateVolume": ("volume",), "CreateVpc": ("vpc",),
    "RunInstances": ("instance", "volume", "network-interface"),
}  # fmt: skip
KINDS = {
    "ami": "image", "eipalloc": "elastic-ip", "eni": "network-interface", "i": "instance", "igw": "internet-gateway",
    "rtb": "route-table", "sg": "security-group", "snap": "snapshot", "subnet": "subnet", "vol": "volume", "vpc": "vpc",
    "sir": "spot-instances-request",
}  # fmt: skip
"""Types of resources by the prefix of their ids"""
NAMING = (
    "AllocationId GroupId Groups ImageId InstanceId InstanceIds InternetGatewayId NetworkInterfaceId Resources RouteTableId"
    " SecurityGroupIds SnapshotId SourceVolumeId SpotInstanceRequestIds SubnetId VolumeId VpcId"
)
"""The parameters that name resources of EC2"""
ELB_CREATED = {"CreateLoadBalancer": "loadbalancer/net", "CreateTargetGroup": "targetgroup", "CreateListener": "listener/net"}


def accesses(call: Call) -> list[Access]:
    """Return all that the caller must be allowed."""
    service, _, operation = call.operation.partition(".")
    action = f"{PREFIXES[service]}:{operation}"
    if operation.startswith(("Describe", "List")):
        return [Access(action)]
    return list({"ec2": _of_ec2, "ec2-instance-connect": _of_ec2, "elbv2": _of_elb, "iam": _of_iam}[service](call, action, operation))


def _of_ec2(call: Call, action: str, operation: str) -> Iterator[Access]:
    double = call.double
    named = list(_named(call, operation))
    if not named and operation not in CREATED:
        yield Access(action)
    tags = call.tags
    for kind in (*CREATED.get(operation, ()), *tags):  # a refusal names the first resource, which for a launch is the instance
        yield Access(action, _arn(double, kind, "*"), _context("RequestTag", tags.get(kind, {})))
    for name in named:
        if (resource := double.resource(name)) is not None:
            kind = KINDS[name.partition("-")[0]]
            yield Access(action, _arn(double, kind, name), _context("ResourceTag", tags_of(resource)))
    for kind, requested in tags.items():
        yield Access("ec2:CreateTags", _arn(double, kind, "*"), {**_context("RequestTag", requested), "ec2:CreateAction": operation})
    profile = call.get("IamInstanceProfile", {})
    if known := double.iam.instance_profiles.get(profile.get("Name") or profile.get("Arn", "").rpartition("/")[2]):
        yield from (_passing(role.arn) for role in known.roles)
    if operation == "RunInstances" and not any(name.startswith("sg-") for name in named):
        yield Access(action, _arn(double, "security-group", "sg-default"))  # the instance would get its VPC's default group


def _named(call: Call, operation: str) -> Iterator[str]:
    """Yield the ids of the existing resources for which a call is authorized."""
    ec2 = call.double.ec2
    if operation in ("CreateRoute", "ReplaceRoute"):
        yield call.get("RouteTableId")
        return
    for parameters in (call.parameters, *call.get("NetworkInterfaces", [])):
        for value in filter(None, map(parameters.get, NAMING.split())):
            yield from value if isinstance(value, list) else [value]
    if operation == "AssociateAddress" and (instance := call.double.resource(call.get("InstanceId", ""))):
        yield instance.nics[0].id
    if operation == "DisassociateAddress":
        for address in ec2.addresses:
            if address.eni and address.association_id == call.get("AssociationId"):
                yield from (address.id, address.eni.id)


def _of_elb(call: Call, action: str, operation: str) -> Iterator[Access]:
    double = call.double
    requested = _context("RequestTag", _pairs(call.get("Tags", [])))
    named = [call.get(name) for name in ("LoadBalancerArn", "TargetGroupArn", "ListenerArn")] + call.get("ResourceArns", [])
    balancers = double.elb.load_balancers
    existing = {*balancers, *double.elb.target_groups, *(arn for balancer in balancers.values() for arn in balancer.listeners)}
    for arn in existing.intersection(named):
        yield Access(action, arn, requested | _context("ResourceTag", double.elb.tagging_service.get_tag_dict_for_resource(arn)))
    if operation in ELB_CREATED:
        new = f"arn:aws:elasticloadbalancing:{double.region}:{ACCOUNT}:{ELB_CREATED[operation]}/{call.get('Name', '*')}/*"
        if operation != "CreateListener":
            yield Access(action, new, requested)
        if requested:
            yield Access("elasticloadbalancing:AddTags", new, {**requested, "elasticloadbalancing:CreateAction": operation})


def _of_iam(call: Call, action: str, operation: str) -> Iterator[Access]:
    role = f"arn:aws:iam::{ACCOUNT}:role/{call.get('RoleName')}"
    profile = f"arn:aws:iam::{ACCOUNT}:instance-profile/{call.get('InstanceProfileName')}"
    resource = profile if call.get("InstanceProfileName") else role if call.get("RoleName") else "*"
    yield Access(action, resource)
    if operation in ("CreateRole", "CreateInstanceProfile") and call.get("Tags"):
        yield Access(action.replace("Create", "Tag"), resource)
    if operation == "AddRoleToInstanceProfile":
        yield _passing(role)


def _passing(role: str) -> Access:
    return Access("iam:PassRole", role, {"iam:PassedToService": "ec2.amazonaws.com"})


def _arn(double: Account, kind: str, name: str) -> str:
    return f"arn:aws:ec2:{double.region}:{'' if kind in ('image', 'snapshot') else ACCOUNT}:{kind}/{name}"


def _pairs(tags: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    return {tag["Key"]: tag.get("Value", "") for tag in tags}


def _context(kind: str, tags: Mapping[str, str]) -> dict[str, str]:
    return {f"aws:{kind}/{key}": value for key, value in tags.items()}
