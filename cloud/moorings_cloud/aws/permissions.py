"""The IAM policies that `moorings cloud permissions aws` prints. The provisioner gives the servers' role the same text.

Sources: the Service Authorization Reference for EC2, Elastic Load Balancing and IAM. AWS authorizes a call once for each resource in it.
The tags of a request are known only for the resource that it creates, so the resources that it starts from have statements of their own.
"""

from __future__ import annotations

import json
import textwrap
from typing import NotRequired, TypedDict

from moorings_cloud import bucket_names
from moorings_cloud.engine.permissions import Role

OWNER = "moorings.dev/cluster"
INFRASTRUCTURE = "moorings.dev/infrastructure"
ROLE_PREFIX = "moorings"
"""Of the names of roles and instance profiles. A path would not do: IAM can't know the path of a role that does not exist yet"""
TAKEN_OVER = ("ebs.csi.aws.com/cluster", "kubernetes.io/created-for/pvc/name")
"""Tags of volumes that the EBS CSI driver and Kubernetes' former built-in driver have made"""
Condition = dict[str, dict[str, str | list[str]]]


class Statement(TypedDict):
    """A statement of IAM's policy language."""

    Sid: str
    Effect: str
    Action: list[str]
    Resource: list[str]
    Condition: NotRequired[Condition]


def _allow(name: str, actions: list[str], resources: list[str] | None = None, condition: Condition | None = None) -> Statement:
    statement = Statement(Sid=name, Effect="Allow", Action=actions, Resource=resources or ["*"])
    if condition:
        statement["Condition"] = condition
    return statement


def _ec2(names: str) -> list[str]:
    return [f"ec2:{name}" for name in names.split()]


def _elb(names: str) -> list[str]:
    return [f"elasticloadbalancing:{name}" for name in names.split()]


def _iam(names: str) -> list[str]:
    return [f"iam:{name}" for name in names.split()]


def _s3(names: str) -> list[str]:
    return [f"s3:{name}" for name in names.split()]


def _arns(paths: str) -> list[str]:
    return [f"arn:*:ec2:*:*:{path}" for path in paths.split()]


def _has(key: str) -> Condition:
    return {"Null": {key: "false"}}


def _equals(key: str, values: str) -> Condition:
    return {"StringEquals": {key: values.split()}}


_READ_NETWORK = _ec2(
    "DescribeAvailabilityZones DescribeInstanceTypes DescribeInstances DescribeInternetGateways DescribeRouteTables"
    " DescribeSecurityGroups DescribeSnapshots DescribeSubnets DescribeVolumes"
)
_READ_BY_CREATOR = _ec2("DescribeAddresses DescribeImages DescribeInstanceTypeOfferings DescribeSpotInstanceRequests DescribeVpcs")
_READ_BALANCERS = _elb(
    "DescribeListenerAttributes DescribeListenerCertificates DescribeListeners DescribeLoadBalancerAttributes DescribeLoadBalancers"
    " DescribeTags DescribeTargetGroupAttributes DescribeTargetGroups DescribeTargetHealth"
)
_ASKED_BY_BALANCERS = _ec2("DescribeAccountAttributes DescribeAddresses DescribeVpcs GetSecurityGroupsForVpc")
"""Elastic Load Balancing reads these with its caller's permissions; aws-load-balancer-controller's policy has them, too"""
_SERVER_CREATES = "CopyVolumes CreateSecurityGroup CreateSnapshot CreateVolume"
_CHANGE_VOLUMES = _ec2("CreateTags DeleteSnapshot DeleteTags DeleteVolume")
_CREATOR_CREATES = "AllocateAddress CreateInternetGateway CreateRouteTable CreateSecurityGroup CreateSubnet CreateVpc RunInstances"

SERVER = (
    _allow(
        "Read",
        [*_READ_NETWORK, *_ASKED_BY_BALANCERS, *_ec2("DescribeVolumesModifications"), *_READ_BALANCERS, *_elb("DescribeAccountLimits")],
    ),
    _allow(
        "CreateWithOwnerTag",
        [*_ec2(_SERVER_CREATES), *_elb("CreateLoadBalancer CreateTargetGroup")],
        condition=_has(f"aws:RequestTag/{OWNER}"),
    ),
    _allow("CreateFromExisting", _ec2(_SERVER_CREATES), _arns("vpc/vpc-* volume/vol-* snapshot/snap-*")),
    _allow("TagOnCreation", _ec2("CreateTags"), condition=_equals("ec2:CreateAction", _SERVER_CREATES)),
    _allow(
        "TagLoadBalancersOnCreation",
        _elb("AddTags"),
        condition=_equals("elasticloadbalancing:CreateAction", "CreateListener CreateLoadBalancer CreateTargetGroup"),
    ),
    _allow(
        "ChangeWithOwnerTag",
        [
            *_CHANGE_VOLUMES,
            *_ec2("DeleteSecurityGroup"),
            *_elb(
                "AddListenerCertificates AddTags CreateListener DeleteListener DeleteLoadBalancer DeleteTargetGroup DeregisterTargets"
                " ModifyListener ModifyListenerAttributes ModifyLoadBalancerAttributes ModifyTargetGroup ModifyTargetGroupAttributes"
                " RegisterTargets RemoveListenerCertificates RemoveTags SetIpAddressType SetSecurityGroups SetSubnets"
            ),
        ],
        condition=_has(f"aws:ResourceTag/{OWNER}"),
    ),
    _allow("ChangeVolumesOfEbsDriver", _CHANGE_VOLUMES, _arns("volume/* snapshot/*"), _has(f"aws:ResourceTag/{TAKEN_OVER[0]}")),
    _allow("ChangeVolumesOfInTreeDriver", _CHANGE_VOLUMES, _arns("volume/*"), _has(f"aws:ResourceTag/{TAKEN_OVER[1]}")),
    _allow(
        "ServeNodes",
        _ec2(
            "AssignIpv6Addresses AssignPrivateIpAddresses AttachVolume AuthorizeSecurityGroupIngress CreateRoute DeleteRoute DetachVolume"
            " ModifyNetworkInterfaceAttribute ModifyVolume ReplaceRoute RevokeSecurityGroupIngress UnassignIpv6Addresses"
            " UnassignPrivateIpAddresses"
        ),
    ),
    _allow("StartSpotInstances", _ec2("StartInstances"), condition=_has(f"aws:ResourceTag/{INFRASTRUCTURE}")),
    _allow(
        "FirstLoadBalancer", _iam("CreateServiceLinkedRole"), condition=_equals("iam:AWSServiceName", "elasticloadbalancing.amazonaws.com")
    ),
)
CREATOR = (
    _allow("Read", [*_READ_NETWORK, *_READ_BY_CREATOR, *_READ_BALANCERS]),
    _allow("CreateWithTag", _ec2(_CREATOR_CREATES), condition=_has(f"aws:RequestTag/{INFRASTRUCTURE}")),
    _allow(
        "CreateFromExisting",
        _ec2("CreateSecurityGroup RunInstances"),
        _arns("vpc/vpc-* subnet/subnet-* image/* snapshot/*"),
    ),
    _allow("TagOnCreation", _ec2("CreateTags"), condition=_equals("ec2:CreateAction", _CREATOR_CREATES)),
    _allow(
        "ChangeWithTag",
        _ec2(
            "AssociateAddress AssociateRouteTable AttachInternetGateway AuthorizeSecurityGroupIngress CancelSpotInstanceRequests"
            " CreateRoute CreateRouteTable CreateSubnet"
            " DeleteInternetGateway DeleteRouteTable DeleteSecurityGroup DeleteSubnet DeleteVpc DetachInternetGateway"
            " DisassociateAddress GetConsoleOutput ReleaseAddress ReplaceRoute RevokeSecurityGroupIngress RunInstances StartInstances"
            " TerminateInstances"
        ),
        condition=_has(f"aws:ResourceTag/{INFRASTRUCTURE}"),
    ),
    _allow(
        "ResizeAndLogIn",
        [*_ec2("ModifyInstanceAttribute StopInstances"), "ec2-instance-connect:SendSSHPublicKey"],
        _arns("instance/*"),
        _has(f"aws:ResourceTag/{INFRASTRUCTURE}"),
    ),
    _allow("SaveHostKeys", _ec2("CreateTags"), _arns("instance/*"), _has(f"aws:ResourceTag/{INFRASTRUCTURE}")),
    _allow(
        "DeleteWhatTheClusterMade",
        [*_ec2("DeleteSecurityGroup DeleteSnapshot DeleteVolume"), *_elb("DeleteLoadBalancer DeleteTargetGroup")],
        condition=_has(f"aws:ResourceTag/{OWNER}"),
    ),
    _allow("MarkKeptVolumes", _ec2("CreateTags"), _arns("volume/* snapshot/*"), _has(f"aws:ResourceTag/{OWNER}")),
    _allow("DeleteRoutesToPods", _ec2("DeleteRoute")),
    _allow(
        "ManageServerRole",
        _iam(
            "AddRoleToInstanceProfile CreateInstanceProfile CreateRole DeleteInstanceProfile DeleteRole DeleteRolePolicy"
            " GetInstanceProfile GetRole GetRolePolicy PutRolePolicy RemoveRoleFromInstanceProfile TagInstanceProfile TagRole"
        ),
        [f"arn:*:iam::*:{kind}/{ROLE_PREFIX}-*" for kind in ("role", "instance-profile")],
    ),
    _allow(
        "PassServerRole",
        _iam("PassRole"),
        [f"arn:*:iam::*:role/{ROLE_PREFIX}-*"],
        _equals("iam:PassedToService", "ec2.amazonaws.com ec2.amazonaws.com.cn"),
    ),
    _allow("FindBackupBucketAndItsUser", [*_s3("ListAllMyBuckets"), *_iam("GetInstanceProfile")]),
    _allow(
        "ManageBackupBucket",
        _s3(
            "CreateBucket DeleteBucket DeleteObject DeleteObjectVersion GetObject ListBucket ListBucketVersions PutBucketPolicy"
            " PutObject TagResource"
        ),
        [f"arn:*:s3:::{bucket_names.PREFIX}-*"],
    ),
    _allow("ReadQuotasAndPlan", ["freetier:GetAccountPlanState", "servicequotas:GetServiceQuota"]),
    _allow("FirstSpotInstance", _iam("CreateServiceLinkedRole"), condition=_equals("iam:AWSServiceName", "spot.amazonaws.com")),
)


def policy(role: Role) -> str:
    """Return a policy document for `aws iam create-policy`, with one wrapped paragraph for each statement."""
    statements = [json.dumps(statement) for statement in (SERVER if role == "server" else CREATOR)]
    paragraphs = [
        textwrap.fill(text, 130, initial_indent="  ", subsequent_indent="    ", break_long_words=False, break_on_hyphens=False)
        for text in statements
    ]
    return '{"Version": "2012-10-17", "Statement": [\n' + ",\n".join(paragraphs) + "\n]}"
