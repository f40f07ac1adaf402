"""The resources that a cluster's machines need. Pure."""

import json
from collections.abc import Iterable
from ipaddress import ip_network

from moorings_cloud.aws.permissions import policy
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Reference, Resource

from .blueprint import Blueprint
from .groups import MEMBERS
from .identity import IDENTITY
from .tagged_type import NETWORK

SSH_PORT = 22


def identity(name: str) -> list[Resource]:
    """Return the servers' role and instance profile."""
    role = Resource("role", name, IDENTITY, {"policy": json.loads(policy("server"))})
    return [role, Resource("instance-profile", name, IDENTITY, {"role": Reference("role", name)})]


def new_vpc(blueprint: Blueprint, zones: Iterable[str]) -> list[Resource]:
    """Return a VPC with a public subnet in each zone, and the security groups. Raises InvalidConfiguration."""
    name = blueprint.config.name
    vpc = Reference("vpc", name)
    resources = [
        Resource("vpc", name, NETWORK, {"range": str(blueprint.vpc_range)}),
        Resource("internet-gateway", name, NETWORK, {"vpc": vpc}),
        Resource("route-table", name, NETWORK, {"vpc": vpc, "gateway": Reference("internet-gateway", name)}),
    ]
    for zone in sorted(zones):
        spec = {"vpc": vpc, "zone": zone, "range": blueprint.subnet_range(zone), "table": Reference("route-table", name)}
        resources.append(Resource("subnet", f"{name}-{zone}", NETWORK, spec))
    return resources + groups(blueprint, vpc)


def groups(blueprint: Blueprint, vpc: str | Reference) -> list[Resource]:
    """Return the group of all machines, and that of servers. Raises InvalidConfiguration.

    Packets that the VPC routes for pods come from no member's address, so the pod ranges are admitted by themselves. That is done for
    every pod network, because it may be swapped later.
    """
    config = blueprint.config
    users = [ip_network(cidr, strict=False) for cidr in config.machines.allow_from]
    if not any(cidr.version == 4 for cidr in users):
        raise InvalidConfiguration("machines.allowFrom needs an IPv4 range from which SSH and the API may be used, such as your address")
    machines = {MEMBERS, *(f"all from {cidr}" for cidr in config.network.pod_cidrs)}
    machines |= {f"tcp {config.machines.ssh.port or SSH_PORT} from {cidr}" for cidr in users}
    servers = {f"tcp {config.server.port} from {cidr}" for cidr in users}
    rules = {machines_group(config.name): machines, servers_group(config.name): servers}
    return [Resource("security-group", name, NETWORK, {"vpc": vpc, "rules": sorted(allowed)}) for name, allowed in rules.items()]


def machines_group(cluster: str) -> str:
    """Return the name of the security group that all machines have."""
    return f"moorings-{cluster}-machines"


def servers_group(cluster: str) -> str:
    """Return the name of the security group that opens the API."""
    return f"moorings-{cluster}-servers"
