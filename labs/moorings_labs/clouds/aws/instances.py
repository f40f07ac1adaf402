"""Instances: what a launch is refused for, starting, stopping and terminating, and the console.

Sources: RunInstances, StopInstances, StartInstances, TerminateInstances and GetConsoleOutput in botocore's model of EC2; the EC2 User
Guide, "Amazon EC2 instance state changes", "Troubleshoot instance launch issues" and "Spot Instance interruptions"; the EC2 Developer
Guide, "Ensuring idempotency" and "Error codes".
"""

from __future__ import annotations

import base64
from datetime import UTC, datetime
from typing import Any

from moto.core.responses import ActionResult
from moto.core.types import Base64EncodedString
from moto.ec2 import utils
from moto.ec2.models.instance_types import INSTANCE_TYPES
from moto.ec2.responses import EC2Response

from . import spot
from .account import Account
from .lifecycle import begin
from .rules import Call, patch, refuse, rule

USER_DATA_BYTES = 16384
CONSOLE_BYTES = 65536

patch(utils, "filter_dict_attribute_mapping")({**utils.filter_dict_attribute_mapping, "client-token": "client_token"})
patch(EC2Response, "RESPONSE_KEY_PATH_TO_TRANSFORMER")(  # moto answers "pending" also to a repeated launch
    {path: change for path, change in EC2Response.RESPONSE_KEY_PATH_TO_TRANSFORMER.items() if not path.startswith("RunInstances.")}
)


@rule("ec2.RunInstances")
def run_instances(call: Call) -> ActionResult:
    """Refuse what EC2 can't launch. An instance is pending at first, and gets a public address as it asks or its subnet says."""
    double = call.double
    interfaces = call.get("NetworkInterfaces", [])
    interface = interfaces[0] if interfaces else {}
    subnet_id = interface.get("SubnetId") or call.get("SubnetId")
    zone = call.get("Placement", {}).get("AvailabilityZone", f"{double.region}a")
    subnet = double.ec2.get_subnet(subnet_id) if subnet_id else double.ec2.get_default_subnets()[zone]
    groups = [_group(double, name, subnet) for name in interface.get("Groups", []) + call.get("SecurityGroupIds", [])]
    _check_launch(call)
    _check_profile(double, call.get("InstanceType", "m1.small"))
    _check_room(double, subnet.availability_zone, call.get("InstanceType", "m1.small"), call.get("MinCount", 1))
    persistent = spot.is_persistent(call)
    answer = call.proceed()
    reservation: Any = answer.result
    tags = call.tags
    for instance in reservation.instances:
        instance.launched = True
        double.spread(instance.id)
        instance.security_groups = groups or instance.security_groups
        port = instance.nics[0]
        port.add_tags(tags.get("network-interface", {}))
        port.delete_on_termination = interface.get("DeleteOnTermination", True)
        port.public_ip_auto_assign = interface.get("AssociatePublicIpAddress", subnet.map_public_ip_on_launch)
        port.public_ip = None
        if instance.lifecycle:
            spot.add_request(double, instance, tags.get("spot-instances-request", {}), persistent=persistent)
        instance.instance_state.name = "stopped"  # moto's run at once
        begin(double, instance, "pending")
    return answer


def _group(double: Account, name: str, subnet: Any) -> Any:
    group = double.ec2.get_security_group_from_id(name)
    refuse(group is None, "InvalidGroup.NotFound", f"The security group '{name}' does not exist")
    refuse(group.vpc_id != subnet.vpc_id, "InvalidParameter", f"Security group {name} and subnet {subnet.id} belong to different networks.")
    return group


def _check_launch(call: Call) -> None:
    image = call.double.resource(call.get("ImageId", ""))
    refuse(image is None, "InvalidAMIID.NotFound", f"The image id '[{call.get('ImageId')}]' does not exist")
    kind = call.get("InstanceType", "m1.small")
    refuse(kind not in INSTANCE_TYPES, "InvalidParameterValue", f"Invalid value '{kind}' for InstanceType.")
    fits = image.architecture in INSTANCE_TYPES[kind]["ProcessorInfo"]["SupportedArchitectures"]
    refuse(
        not fits, "InvalidParameterValue", f"The architecture of {kind} does not match the architecture '{image.architecture}' of the AMI"
    )
    large = len(base64.b64decode(call.get("UserData", ""))) > USER_DATA_BYTES
    refuse(large, "InvalidParameterValue", f"User data is limited to {USER_DATA_BYTES} bytes")
    for mapping in call.get("BlockDeviceMappings", []):
        small = mapping["DeviceName"] == image.root_device_name and mapping["Ebs"].get("VolumeSize", 8) < image.ebs_snapshot.size
        refuse(small, "InvalidBlockDeviceMapping", f"Volume is smaller than the snapshot, expect size >= {image.ebs_snapshot.size}GB")
    if name := call.get("IamInstanceProfile", {}).get("Name"):
        unknown = name not in call.double.iam.instance_profiles or name in call.double.spreading
        text = f"Value ({name}) for parameter iamInstanceProfile.name is invalid. Invalid IAM Instance Profile name"
        refuse(unknown, "InvalidParameterValue", text)
        profile = call.double.iam.instance_profiles[name]
        empty = not profile.roles or f"role of {name}" in call.double.spreading
        refuse(empty, "InvalidParameterValue", f'IAM Instance Profile "{profile.arn}" has no associated IAM Roles')


def _check_profile(double: Account, kind: str) -> None:
    """Source of PendingVerification: openshift/installer#1709."""
    is_too_large = double.profile.has_free_plan and not INSTANCE_TYPES[kind]["FreeTierEligible"]
    refuse(is_too_large, "InvalidParameterCombination", "The specified instance type is not eligible for Free Tier.")
    refuse(not double.profile.is_verified, "PendingVerification", "Your request for this region is being validated.")


def _check_room(double: Account, zone: str, kind: str, count: int) -> None:
    refuse((kind, zone) in double.unoffered, "Unsupported", f"Your requested instance type ({kind}) is not supported in {zone}.")
    if zone in double.zones_down:
        text = f"We currently do not have sufficient {kind} capacity in the Availability Zone you requested ({zone})."
        double.refuse("zones_down", "InsufficientInstanceCapacity", text)
    used = sum(_vcpus(instance.instance_type) for instance in double.instances() if instance.state in ("pending", "running"))
    if used + count * _vcpus(kind) > double.limits["vcpus"]:
        text = f"You have requested more vCPU capacity than your current vCPU limit of {double.limits['vcpus']} allows"
        double.refuse("limits", "VcpuLimitExceeded", text)


def _vcpus(kind: str) -> int:
    return int(INSTANCE_TYPES[kind]["VCpuInfo"]["DefaultVCpus"])


@rule("ec2.DescribeInstanceTypeOfferings")
def describe_instance_type_offerings(call: Call) -> ActionResult:
    """Every zone offers every type, apart from those that a test has taken away."""
    if call.get("LocationType") != "availability-zone":
        return call.proceed()
    filters = {given["Name"]: given["Values"] for given in call.get("Filters", [])}
    kinds = [kind for kind in filters.get("instance-type", INSTANCE_TYPES) if kind in INSTANCE_TYPES]
    zones = filters.get("location") or [zone.name for zone in call.double.ec2.describe_availability_zones()]
    offers = [(kind, zone) for kind in kinds for zone in zones if (kind, zone) not in call.double.unoffered]
    return ActionResult(
        {"InstanceTypeOfferings": [{"InstanceType": kind, "LocationType": "availability-zone", "Location": zone} for kind, zone in offers]}
    )


@rule("iam.CreateInstanceProfile")
def create_instance_profile(call: Call) -> ActionResult:
    """EC2 learns of a new profile only after a while."""
    answer = call.proceed()
    call.double.spread(call.get("InstanceProfileName"))
    return answer


@rule("iam.AddRoleToInstanceProfile")
def add_role_to_instance_profile(call: Call) -> ActionResult:
    """EC2 may know a profile before it knows its role: hashicorp/terraform#2660."""
    answer = call.proceed()
    call.double.spread(f"role of {call.get('InstanceProfileName')}")
    return answer


@rule("ec2.StartInstances")
def start_instances(call: Call) -> ActionResult:
    """Only stopped instances start, and only if their zone has room."""
    instances = _named(call)
    for instance in instances:
        refuse(instance.state not in ("stopped", "pending", "running"), "IncorrectInstanceState", f"{instance.id} can't be started now")
        waits = instance.spot and instance.spot.resumes_at is not None
        refuse(waits, "IncorrectSpotRequestState", f"You can't start the Spot Instance '{instance.id}' while its request is interrupted")
        if instance.state == "stopped":
            _check_room(call.double, instance.availability_zone, instance.instance_type, 1)
    return ActionResult({"StartingInstances": [begin(call.double, instance, "pending") for instance in instances]})


@rule("ec2.StopInstances")
def stop_instances(call: Call) -> ActionResult:
    """Instances of one-time Spot requests can't be stopped."""
    instances = _named(call)
    for instance in instances:
        refuse(instance.spot and not instance.spot.persistent, "UnsupportedOperation", f"You can't stop the Spot Instance '{instance.id}'")
        refuse(instance.state not in ("running", "stopping", "stopped"), "IncorrectInstanceState", f"{instance.id} can't be stopped now")
    return ActionResult({"StoppingInstances": [begin(call.double, instance, "stopping") for instance in instances]})


@rule("ec2.ModifyInstanceAttribute")
def modify_instance_attribute(call: Call) -> ActionResult:
    """Only a stopped instance that is no Spot Instance gets another type, and only one of its architecture."""
    if kind := call.get("InstanceType", {}).get("Value"):
        instance = call.double.ec2.get_instance(call.get("InstanceId"))
        refuse(instance.state != "stopped", "IncorrectInstanceState", f"The instance '{instance.id}' is not in the 'stopped' state.")
        refuse(instance.spot, "UnsupportedOperation", "The instance type of a Spot Instance can't be changed")
        architectures = INSTANCE_TYPES[kind]["ProcessorInfo"]["SupportedArchitectures"] if kind in INSTANCE_TYPES else ()
        fits = call.double.resource(instance.image_id).architecture in architectures
        refuse(not fits, "InvalidInstanceAttributeValue", f"'{kind}' is not a valid instance type for instance '{instance.id}'")
        is_too_large = call.double.profile.has_free_plan and not INSTANCE_TYPES[kind]["FreeTierEligible"]
        refuse(is_too_large, "FreeTierRestrictionError", "This operation is not available for free plan accounts.")
    return call.proceed()


@rule("ec2.TerminateInstances")
def terminate_instances(call: Call) -> ActionResult:
    """Terminating twice is no error."""
    instances = _named(call)
    for instance in instances:
        refuse(instance.disable_api_termination, "OperationNotPermitted", f"The instance '{instance.id}' may not be terminated.")
    return ActionResult({"TerminatingInstances": [begin(call.double, instance, "shutting-down") for instance in instances]})


@rule("ec2.GetConsoleOutput")
def get_console_output(call: Call) -> ActionResult:
    """Return the end of what the guest has written since it started. Only instances on Nitro have the latest output."""
    instance = call.double.ec2.get_instance(call.get("InstanceId"))
    refuse(instance.id in call.double.spreading, "InvalidInstanceID.NotFound", f"The instance ID '{instance.id}' does not exist")
    on_xen = INSTANCE_TYPES[instance.instance_type].get("Hypervisor") == "xen"
    refuse(call.get("Latest") and on_xen, "UnsupportedOperation", f"{instance.instance_type} does not support the latest console output")
    output = Base64EncodedString.from_raw_string(instance.console[-CONSOLE_BYTES:]) if instance.console else None
    return ActionResult({"InstanceId": instance.id, "Timestamp": datetime.now(UTC), "Output": output})


def _named(call: Call) -> list[Any]:
    return [call.double.ec2.get_instance(name) for name in call.get("InstanceIds", [])]
