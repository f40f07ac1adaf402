"""IPv6: a subnetwork has a range of 64 bits, instances and load balancers have ranges of 96 bits in it.

External ranges are those for documentation (RFC 3849), which lead nowhere.
"""

import ipaddress
import itertools

from .cloud import Cloud
from .documents import Json, Network
from .errors import invalid
from .links import is_within

PREFIXES = {"EXTERNAL": ("externalIpv6Prefix", "2001:db8:0"), "INTERNAL": ("internalIpv6Prefix", "fd20:0:0")}
LOAD_BALANCERS = 1 << 31
"""Ranges in the upper half of a subnetwork's are for load balancers, those in the lower half for instances"""


def give_prefix(cloud: Cloud, subnetwork: Json) -> None:
    """Give a subnetwork its range once it has IPv6."""
    access = subnetwork.get("ipv6AccessType")
    if subnetwork["stackType"] == "IPV4_ONLY" or "ipv6CidrRange" in subnetwork:
        return
    if access not in PREFIXES:
        raise invalid("resource.ipv6AccessType", access or "", "It must be specified for a subnetwork with IPv6.")
    field, base = PREFIXES[access]
    cloud.issued["ipv6"] += 1
    subnetwork["ipv6CidrRange"] = subnetwork[field] = f"{base}:{cloud.issued['ipv6']:x}::/64"


def free_range(cloud: Cloud, subnetwork: Json, access: str, first: int = 0) -> Network:
    """Return the first range of a subnetwork that is free, as an IPv6Network. first: where to begin, in ranges."""
    if subnetwork.get("ipv6AccessType") != access:
        raise invalid("resource.subnetwork", subnetwork["name"], f"The subnetwork has no {access.lower()} IPv6 range.")
    start = int(ipaddress.ip_network(subnetwork["ipv6CidrRange"]).network_address)
    blocks = (ipaddress.ip_network((start + (number << 32), 96)) for number in itertools.count(first))
    return next(block for block in blocks if not cloud.taken(str(block.network_address)))


def given_range(subnetwork: Json, access: str, wanted: str) -> Network:
    """Return the range that a client wants for a load balancer. An external one needs its prefix length."""
    try:
        block = ipaddress.ip_network(wanted if access == "EXTERNAL" or "/" in wanted else f"{wanted}/96")
    except ValueError as error:
        raise invalid("resource.IPAddress", wanted, "Invalid IP address specified.") from error
    if block.prefixlen != 96 or not is_within(block, ipaddress.ip_network(subnetwork["ipv6CidrRange"])):
        raise invalid("resource.IPAddress", wanted, f"Must be a range of 96 bits in {subnetwork['ipv6CidrRange']}.")
    return block


def expanded(block: Network) -> str:
    """Return a range as forwarding rules have it: all groups, without leading zeros."""
    groups = block.network_address.exploded.split(":")
    return ":".join(f"{int(group, 16):x}" for group in groups) + f"/{block.prefixlen}"


def interface_addresses(cloud: Cloud, port: Json, subnetwork: Json) -> Json:
    """Return the fields of an instance's interface that has IPv6."""
    if port["stackType"] == "IPV4_ONLY":
        return {}
    access = subnetwork.get("ipv6AccessType", "INTERNAL")
    address = str(free_range(cloud, subnetwork, access, 1).network_address)
    if access == "INTERNAL":
        return {"ipv6AccessType": access, "ipv6Address": address, "internalIpv6PrefixLength": 96}
    config = {"kind": "compute#accessConfig", "type": "DIRECT_IPV6", "name": "external-ipv6", "networkTier": "PREMIUM"}
    return {"ipv6AccessType": access, "ipv6AccessConfigs": [config | {"externalIpv6": address, "externalIpv6PrefixLength": 96}]}
