"""VPCs, subnets, gateways and public addresses: nothing is deleted while something depends on it.

Sources: the VPC User Guide, "Delete your VPC", "Subnet CIDR blocks" and "Amazon VPC quotas"; DeleteSubnet, DetachInternetGateway,
AssociateAddress and ReleaseAddress in botocore's model of EC2; "Error codes for the Amazon EC2 API".
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from ipaddress import IPv4Network
from typing import Any

from moto.core.responses import ActionResult
from moto.ec2.models import elastic_ip_addresses, elastic_network_interfaces
from moto.ec2.models.subnets import Subnet

from .account import Account
from .rules import Call, patch, refuse, rule

PUBLIC = IPv4Network("198.18.0.0/16")
"""Set aside for benchmarks by RFC 2544. moto's public addresses belong to real machines"""


@patch(elastic_network_interfaces, "random_public_ip")
@patch(elastic_ip_addresses, "random_ip")
def public_address() -> str:
    """Return a public address that leads to no machine on the internet."""
    return str(PUBLIC[random.randrange(256, PUBLIC.num_addresses - 1)])


@patch(Subnet, "get_available_subnet_ip")
def free_address(subnet: Any, instance: Any) -> str:
    """AWS keeps the first four addresses of a subnet, and the last. moto 5.2.7 never returns for a subnet's second instance."""
    addresses = (str(subnet.cidr[index]) for index in range(4, subnet.cidr.num_addresses - 1))
    address = next((address for address in addresses if address not in subnet._subnet_ips), "")
    refuse(not address, "InsufficientFreeAddressesInSubnet", f"There are not enough free addresses in subnet '{subnet.id}'")
    subnet._subnet_ips[address] = instance
    return address


@rule("ec2.CreateVpc")
def create_vpc(call: Call) -> ActionResult:
    """Refuse one VPC too many."""
    if len(call.double.ec2.vpcs) >= call.double.limits["vpcs"]:
        call.double.refuse("limits", "VpcLimitExceeded", "The maximum number of VPCs has been reached.")
    return call.proceed()


@rule("ec2.DeleteVpc")
def delete_vpc(call: Call) -> ActionResult:
    """moto does not think of gateways and security groups."""
    ec2 = call.double.ec2
    vpc = ec2.get_vpc(call.get("VpcId"))
    gateways = [gateway for gateway in ec2.internet_gateways.values() if gateway.vpc is vpc]
    groups = [group for group in ec2.groups[vpc.id].values() if group.name != "default"]
    refuse(gateways or groups, "DependencyViolation", f"The vpc '{vpc.id}' has dependencies and cannot be deleted.")
    return call.proceed()


@rule("ec2.DeleteSubnet")
def delete_subnet(call: Call) -> ActionResult:
    """Refuse while an instance or a load balancer has an interface in it. Its association with a route table goes with it."""
    name = call.get("SubnetId")
    used = any(subnet.id == name for subnet in _used_subnets(call.double))
    refuse(used, "DependencyViolation", f"The subnet '{name}' has dependencies and cannot be deleted.")
    answer = call.proceed()
    for table in call.double.ec2.route_tables.values():
        table._associations = {key: subnet for key, subnet in table._associations.items() if subnet != name}
    return answer


@rule("ec2.DetachInternetGateway")
def detach_internet_gateway(call: Call) -> ActionResult:
    """Refuse while something in the VPC has a public address."""
    vpc = call.get("VpcId")
    mapped = any(subnet.vpc_id == vpc for subnet in _used_subnets(call.double, public=True))
    refuse(mapped, "DependencyViolation", f"Network {vpc} has some mapped public address(es).")
    return call.proceed()


@rule("ec2.AllocateAddress")
def allocate_address(call: Call) -> ActionResult:
    """Refuse one address too many."""
    if len(call.double.ec2.addresses) >= call.double.limits["elastic-addresses"]:
        call.double.refuse("limits", "AddressLimitExceeded", "The maximum number of addresses has been reached.")
    return call.proceed()


@rule("ec2.AssociateAddress")
def associate_address(call: Call) -> ActionResult:
    """The instance must be known to have started, in a VPC with a gateway. Source: hashicorp/terraform-provider-aws#3072."""
    ec2 = call.double.ec2
    if call.get("InstanceId"):
        instance = ec2.get_instance(call.get("InstanceId"))
        state = "pending" if instance.id in call.double.spreading else instance.state
        text = f"The {state} instance '{instance.id}' is not in a valid state for this operation."
        refuse(state not in ("running", "stopped"), "InvalidInstanceID", text)
        attached = any(gateway.vpc and gateway.vpc.id == instance.vpc_id for gateway in ec2.internet_gateways.values())
        refuse(not attached, "Gateway.NotAttached", f"Network {instance.vpc_id} is not attached to any internet gateway")
    return call.proceed()


@rule("ec2.ReleaseAddress")
def release_address(call: Call) -> ActionResult:
    """An address that is associated stays."""
    address = call.double.resource(call.get("AllocationId", ""))
    refuse(address is None, "InvalidAllocationID.NotFound", f"The allocation ID '{call.get('AllocationId')}' does not exist")
    refuse(address.association_id, "InvalidIPAddress.InUse", f"Address {address.public_ip} is in use.")
    return call.proceed()


def _used_subnets(double: Account, *, public: bool = False) -> Iterator[Any]:
    """Yield the subnets that have an interface, or one with a public address."""
    yield from (port.subnet for port in double.ec2.enis.values() if port.public_ip or not public)
    for balancer in (*double.elb.load_balancers.values(), *double.lingering):
        if balancer.scheme == "internet-facing" or not public:
            yield from balancer.subnets
