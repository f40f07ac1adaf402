"""Security groups that are in use stay; routes are written in their canonical form and are not without end.

Sources: DeleteSecurityGroup, AuthorizeSecurityGroupIngress and CreateRoute in botocore's model of EC2; the VPC User Guide, "Amazon VPC
quotas"; the EC2 User Guide, "Find your Amazon EC2 resources" for wildcards in filters.
"""

from __future__ import annotations

import ipaddress
from fnmatch import fnmatchcase
from typing import Any

from moto.core.exceptions import ServiceException
from moto.core.responses import ActionResult
from moto.ec2 import utils
from moto.ec2.models.route_tables import Route
from moto.ec2.models.security_groups import SecurityGroupBackend
from moto.ec2.responses import EC2Response

from .rules import Call, patch, patch_property, refuse, rule

SOURCES = ("IpRanges", "Ipv6Ranges", "UserIdGroupPairs", "PrefixListIds")
patch(SecurityGroupBackend, "_verify_group_will_respect_rule_count_limit")(lambda *_, **__: None)  # moto's limit can't be changed


@patch(EC2Response, "describe_instance_topology")
def describe_instance_topology(response: Any) -> ActionResult:
    """Return nothing: machines as these are not in the answer. moto does not have this operation."""
    return ActionResult({"Instances": []})


@patch_property(Route, "state")
def state(route: Any) -> str:
    """A route to a machine that is gone leads nowhere."""
    machine = route.instance or (route.interface and route.interface.instance)
    return "blackhole" if machine and machine.state == "terminated" else "active"


@rule("ec2.DeleteSecurityGroup")
def delete_security_group(call: Call) -> ActionResult:
    """Refuse while a load balancer, an instance, a network interface or a rule of another group refers to it."""
    group = call.double.ec2.get_security_group_by_name_or_id(call.get("GroupId") or call.get("GroupName"))
    refuse(group is not None and users(call.double, group), "DependencyViolation", f"resource {group and group.id} has a dependent object")
    return call.proceed()


def users(double: Any, group: Any) -> list[str]:
    """Return the ids of what refers to a security group."""
    balancers = [*double.elb.load_balancers.values(), *double.lingering]
    found = [each.arn for each in balancers if group.id in each.security_groups]
    found += [each.id for each in double.ec2.enis.values() if group.id in [one.id for one in each.group_set]]
    others = [each for groups in double.ec2.groups.values() for each in groups.values() if each is not group]
    for other in others:
        sources = [each.source_group for each in (*other.ingress_rules, *other.egress_rules) if each.source_group]
        found += [other.id for source in sources if source.get("GroupId") == group.id]
    return found


@rule("ec2.AuthorizeSecurityGroupIngress", "ec2.AuthorizeSecurityGroupEgress")
def authorize(call: Call) -> ActionResult:
    """Add all rules or none, and not more than a group may have."""
    group = call.double.ec2.get_security_group_by_name_or_id(call.get("GroupId") or call.get("GroupName"))
    incoming = call.operation.endswith("Ingress")
    count = len(group.ingress_rules if incoming else group.egress_rules) if group else 0
    count += sum(len(each.get(kind) or ()) for each in call.get("IpPermissions", []) for kind in SOURCES)
    full = count > call.double.limits["rules-per-security-group"]
    refuse(full, "RulesPerSecurityGroupLimitExceeded", f"The maximum number of rules per security group has been reached: {count}")
    before = (list(group.ingress_rules), list(group.egress_rules)) if group else ([], [])
    try:
        return call.proceed()
    except ServiceException:
        if group is not None:
            group.ingress_rules, group.egress_rules = before
        raise


@rule("ec2.CreateRoute")
def create_route(call: Call) -> ActionResult:
    """Clear the host bits of a destination, as EC2 does, and refuse one route too many."""
    table = call.double.ec2.get_route_table(call.get("RouteTableId"))
    full = len(table.routes) >= call.double.limits["routes-per-route-table"]
    refuse(full, "RouteLimitExceeded", f"The maximum number of routes has been reached for {table.id}")
    if block := call.get("DestinationCidrBlock"):
        call.parameters["DestinationCidrBlock"] = str(ipaddress.ip_network(block, strict=False))
    return call.proceed()


_is_among = utils.instance_value_in_filter_values


@patch(utils, "instance_value_in_filter_values")
def passes_filter(value: Any, wanted: list[str]) -> bool:
    """Filter values may have the wildcard *, which moto knows only for an instance's tags."""
    return _is_among(value, wanted) or any(fnmatchcase(str(value), each) for each in wanted if "*" in each)
