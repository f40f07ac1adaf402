"""What the cluster file says about the infrastructure on AWS. Pure."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Network, ip_network
from typing import cast

from moorings_cloud.aws.tags import cluster_tag, reserved
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.parameters import AWS_VPC_RANGE
from moorings_core.ports.cluster import ClusterConfig

SUBNETS = 8
"""Parts of a new VPC's range. A zone's letter chooses its part, so that adding a zone moves no other"""


@dataclass(frozen=True, slots=True)
class Blueprint:
    """A view of the cluster file."""

    config: ClusterConfig

    @property
    def vpc(self) -> str:
        """The id of an existing VPC, "" for a new one."""
        return str(self.config.cloud.parameters.get("vpc") or "")

    @property
    def vpc_range(self) -> IPv4Network:
        """The range of a new VPC."""
        return IPv4Network(self.config.machines.parameters.get("vpcRange") or AWS_VPC_RANGE)

    @property
    def subnets(self) -> Sequence[str]:
        """The ids or names of the machines' subnets in an existing VPC."""
        return cast("Sequence[str]", self.config.machines.parameters.get("subnets") or ())

    @property
    def external_addresses(self) -> bool:
        """Whether machines get public addresses."""
        return bool(self.config.machines.parameters.get("externalAddresses", True))

    @property
    def instance_profile(self) -> str:
        """The name of the user's own instance profile for servers, "" to create one."""
        return str(self.config.machines.parameters.get("instanceProfile") or "")

    @property
    def tag_name(self) -> str:
        """NAME in the tags kubernetes.io/cluster/NAME."""
        return str(self.config.cloud.parameters.get("clusterName") or self.config.name)

    @property
    def cluster_tags(self) -> dict[str, str]:
        """What tells the controllers that a subnet, route table, security group or instance is the cluster's."""
        return {cluster_tag(self.tag_name): "owned"}

    @property
    def user_tags(self) -> dict[str, str]:
        """`cloud.parameters.tags`."""
        tags = self.config.cloud.parameters.get("tags") or {}
        return {str(key): str(value) for key, value in tags.items() if not reserved(str(key))}

    def subnet_range(self, zone: str) -> str:
        """Return the range of a zone's subnet in a new VPC. Raises InvalidConfiguration."""
        index = ord(zone[-1]) - ord("a")
        if not 0 <= index < SUBNETS:
            raise InvalidConfiguration(f"a new VPC has no range for the zone {zone}: name an existing VPC in cloud.parameters.vpc")
        return str(list(self.vpc_range.subnets(prefixlen_diff=SUBNETS.bit_length() - 1))[index])

    def check_new_vpc(self) -> None:
        """Raise InvalidConfiguration for options that a new VPC can't have."""
        if self.subnets:
            raise InvalidConfiguration("machines.parameters.subnets needs the VPC that they are in: write its id as cloud.parameters.vpc")
        if not self.external_addresses:
            raise InvalidConfiguration(
                "machines.parameters.externalAddresses: without them machines need a NAT gateway, which a new VPC does not get;"
                " name a VPC that has one in cloud.parameters.vpc"
            )
        self.check_ranges([str(self.vpc_range)], "change it, or machines.parameters.vpcRange")

    def check_ranges(self, vpc_ranges: Iterable[str], advice: str) -> None:
        """Raise InvalidConfiguration if the VPC has addresses of Services, or of pods unless those are meant to be the VPC's."""
        inside = self.config.cloud.parameters.get("routes") == "prefixes"
        ranges = {"pod range": () if inside else self.config.network.pod_cidrs, "Service range": self.config.services.cidrs}
        for vpc_range in vpc_ranges:
            for what, cidrs in ranges.items():
                if overlap := next((cidr for cidr in cidrs if ip_network(cidr).overlaps(ip_network(vpc_range))), ""):
                    raise InvalidConfiguration(f"the {what} {overlap} overlaps the VPC's range {vpc_range}: {advice}")
