"""Finds a cluster by its name alone."""

from collections.abc import Iterator

from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.aws.network import ALIVE
from moorings_cloud.aws.permissions import INFRASTRUCTURE
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.cluster import ClusterConfig

from .blueprint import Blueprint
from .calls import advising, api_of
from .identity import identity_name, read
from .ownership import UID, tag

LISTS = {
    "describe_vpcs": "Vpcs",
    "describe_internet_gateways": "InternetGateways",
    "describe_security_groups": "SecurityGroups",
    "describe_addresses": "Addresses",
    "describe_volumes": "Volumes",
    "describe_snapshots": "Snapshots",
}
"""Subnets and route tables exist only in the cluster's own VPC. DescribeTags would also show what was deleted in the last hour"""


@advising()
def cluster_uid(config: ClusterConfig) -> str:
    """Return the UID of the resources with a cluster's name, "" without any. Raises CloudError."""
    api = api_of(config)
    uids = sorted({tag(item, UID) for item in _resources(api, config)} - {""})
    if len(uids) > 1:
        raise InvalidConfiguration(
            f"{api.resolved_region} has resources of several clusters named {config.name}, with the UIDs {', '.join(uids)}:"
            f" delete those that you don't need (their tag {UID} tells them apart), or choose another name"
        )
    return uids[0] if uids else ""


def _resources(api: Api, config: ClusterConfig) -> Iterator[Item]:
    named = {f"tag:{INFRASTRUCTURE}": [config.name]}
    for operation, key in LISTS.items():
        yield from api.items("ec2", operation, key, Filters=matching(named))
    for reservation in api.items("ec2", "describe_instances", "Reservations", Filters=matching({**named, "instance-state-name": ALIVE})):
        yield from reservation["Instances"]
    if not Blueprint(config).instance_profile:
        yield read(api, "get_role", RoleName=identity_name(config.name, api.resolved_region)).get("Role", {})
