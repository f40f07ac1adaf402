"""Prefixes of network interfaces, which moto does not know: ranges of the subnet, each in the place of one address.

Source: the EC2 User Guide, "Prefix delegation for Amazon EC2 network interfaces".
"""

from __future__ import annotations

import ipaddress
from typing import Any

from moto.core.responses import ActionResult
from moto.ec2.models.elastic_network_interfaces import NetworkInterface

from .rules import Call, patch, refuse, rule

LENGTH = {4: 28, 6: 80}

patch(NetworkInterface, "ipv4_prefixes")(())
patch(NetworkInterface, "ipv6_prefixes")(())


@rule("ec2.AssignPrivateIpAddresses", "ec2.AssignIpv6Addresses")
def assign(call: Call) -> ActionResult:
    """Give an interface prefixes that are free, or addresses as moto does."""
    family = 4 if call.operation == "ec2.AssignPrivateIpAddresses" else 6
    wanted, count = call.get(f"Ipv{family}Prefixes", []), call.get(f"Ipv{family}PrefixCount", 0)
    if not wanted and not count:
        return call.proceed()
    ec2 = call.double.ec2
    interface = ec2.get_network_interface(call.get("NetworkInterfaceId"))
    taken = {each for one in ec2.enis.values() for each in prefixes(one, family)}
    ranges = subnet_ranges(interface.subnet, family)
    free = (str(each) for network in ranges for each in network.subnets(new_prefix=LENGTH[family]) if str(each) not in taken)
    wanted = wanted or [next(free) for _ in range(count)]
    for each in map(ipaddress.ip_network, wanted):
        fits = each.prefixlen == LENGTH[family] and any(each.subnet_of(network) for network in ranges)
        refuse(not fits, "InvalidParameterValue", f"{each} is no /{LENGTH[family]} of subnet {interface.subnet.id}")
        refuse(str(each) in taken, "InvalidParameterValue", f"{each} is in use")
    mine = [*prefixes(interface, family), *wanted]
    full = len(mine) + 1 > call.double.limits["addresses-per-interface"]
    refuse(full, "PrivateIpAddressLimitExceeded", f"{interface.id} has no room for {len(mine)} prefixes")
    keep(interface, family, mine)
    told = [{"Ipv4Prefix": each} for each in wanted] if family == 4 else wanted
    return ActionResult({"NetworkInterfaceId": interface.id, f"AssignedIpv{family}Prefixes": told})


@rule("ec2.UnassignPrivateIpAddresses", "ec2.UnassignIpv6Addresses")
def unassign(call: Call) -> ActionResult:
    """Take prefixes away, or addresses as moto does."""
    family = 4 if call.operation == "ec2.UnassignPrivateIpAddresses" else 6
    gone = call.get(f"Ipv{family}Prefixes", [])
    if not gone:
        return call.proceed()
    interface = call.double.ec2.get_network_interface(call.get("NetworkInterfaceId"))
    missing = set(gone) - set(prefixes(interface, family))
    refuse(missing, "InvalidParameterValue", f"{sorted(missing)} are not assigned to {interface.id}")
    keep(interface, family, [each for each in prefixes(interface, family) if each not in gone])
    return ActionResult({"NetworkInterfaceId": interface.id} if family == 6 else None)


def prefixes(interface: Any, family: int) -> list[str]:
    """Return the prefixes that an interface has."""
    return [next(iter(each.values())) for each in getattr(interface, f"ipv{family}_prefixes")]


def keep(interface: Any, family: int, found: list[str]) -> None:
    """Let an interface have prefixes."""
    setattr(interface, f"ipv{family}_prefixes", [{f"Ipv{family}Prefix": each} for each in found])


def subnet_ranges(subnet: Any, family: int) -> list[Any]:
    """Return the ranges of a subnet."""
    if family == 4:
        return [ipaddress.ip_network(subnet.cidr_block)]
    return [ipaddress.ip_network(each["ipv6CidrBlock"]) for each in subnet.ipv6_cidr_block_associations.values()]
