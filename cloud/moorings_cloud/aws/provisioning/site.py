"""The network and the identity of a cluster: what exists of them, what should, and where a machine goes."""

from collections.abc import Mapping, Sequence
from functools import cached_property

from moorings_cloud.aws.client import Api, matching
from moorings_cloud.aws.facts import INTERNAL_ROLE, PUBLIC_ROLE, choose_subnets, cluster_tables
from moorings_cloud.aws.network import Network
from moorings_cloud.controller.backend import needs_routes
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType
from moorings_core.ports.machines import SERVER, PoolConfig

from . import stacks
from .blueprint import Blueprint
from .groups import Groups
from .identity import IDENTITY, Profiles, Roles, identity_name
from .launch import Placement
from .network_types import Gateways, RouteTables, Subnets, Vpcs
from .ownership import Mark
from .tagged_type import NETWORK

DEFAULT_ZONES = 3


class Site:
    """`existing` in its methods is what `types` have listed."""

    def __init__(self, api: Api, mark: Mark, blueprint: Blueprint) -> None:
        self._api = api
        self._blueprint = blueprint
        self._mark = mark
        self._name = mark.name
        inner: dict[str, ResourceType] = {
            "internet-gateway": Gateways(api, mark),
            "route-table": RouteTables(api, mark, blueprint.cluster_tags),
            "subnet": Subnets(api, mark, {**blueprint.cluster_tags, PUBLIC_ROLE: "1", INTERNAL_ROLE: "1"}),
            "security-group": Groups(api, mark, blueprint.cluster_tags, blueprint.vpc),
        }
        vpcs = Vpcs(api, mark, lambda: {resource.spec["vpc"] for kind in inner.values() for resource in kind.list()})
        identity: dict[str, ResourceType] = {"role": Roles(api, mark), "instance-profile": Profiles(api, mark)}
        self.types: Mapping[str, ResourceType] = {**({} if blueprint.instance_profile else identity), "vpc": vpcs, **inner}

    def desired(self, existing: Sequence[Observed]) -> dict[str, list[Resource]]:
        """Return the resources by stack. Raises InvalidConfiguration.

        The identity comes first: its name is unique, so two commands that start at once can't both go on, and IAM gets time to spread it.
        """
        identity = {} if self._blueprint.instance_profile else {IDENTITY: stacks.identity(self._profile)}
        zones = {zone for pool in self._blueprint.config.machines.pools for zone in pool.zones or self.default_zones(existing)}
        available = self._zones if self._is_own(existing) else self._given_subnets
        if missing := sorted(zones.difference(available)):
            where = self._api.resolved_region if self._is_own(existing) else f"the machines' subnets in {self._blueprint.vpc}"
            raise InvalidConfiguration(f"machines.pools: {missing[0]} is not among the zones of {where}: {', '.join(available)}")
        if not self._is_own(existing):
            return {**identity, NETWORK: stacks.groups(self._blueprint, self._blueprint.vpc)}
        self._blueprint.check_new_vpc()
        return {**identity, NETWORK: stacks.new_vpc(self._blueprint, zones | _subnets(existing).keys())}

    def vpc(self, existing: Sequence[Observed]) -> str:
        """Return the id of the VPC that the cluster is in, "" if it has nothing in any."""
        own = [resource.outputs["id"] for resource in existing if resource.key == ("vpc", self._name)]
        return next(iter(own + [resource.spec["vpc"] for resource in existing if resource.type == "security-group"]), "")

    def default_zones(self, existing: Sequence[Observed]) -> Sequence[str]:
        """Return the zones of a pool that names none."""
        return self._zones[:DEFAULT_ZONES] if self._is_own(existing) else [*self._given_subnets]

    def placement(self, existing: Sequence[Observed], pool: PoolConfig, zone: str) -> Placement:
        """Return where a new machine goes. Raises InvalidConfiguration."""
        subnets = _subnets(existing) if self._is_own(existing) else self._given_subnets
        groups = {resource.name: resource.outputs["id"] for resource in existing if resource.type == "security-group"}
        is_server = SERVER in pool.roles
        names = [stacks.machines_group(self._name), *([stacks.servers_group(self._name)] if is_server else [])]
        if zone not in subnets or not groups.keys() >= set(names):
            raise InvalidConfiguration(f"the cluster has no subnet in {zone} or no security groups: run `moorings cluster create` again")
        return Placement(subnets[zone], [groups[name] for name in names], self._profile if is_server else "")

    def obstacles(self, vpc: str) -> str:
        """Return advice for a network that others still use. GuardDuty and Firewall Manager add groups: kubernetes/kops#9624."""
        groups = self._api.items("ec2", "describe_security_groups", "SecurityGroups", Filters=matching({"vpc-id": [vpc]}))
        foreign = [group for group in groups if group["GroupName"] != "default" and not self._mark.owns(group)]
        names = ", ".join(f"{group['GroupId']} ({group['GroupName']})" for group in foreign) or "none"
        interfaces = f"aws ec2 describe-network-interfaces --region {self._api.resolved_region} --filters Name=vpc-id,Values={vpc}"
        return (
            f"Something that moorings did not create still uses it. Other security groups in the VPC: {names}. `{interfaces}` shows "
            "endpoints and machines. Remove those resources, then repeat this command"
        )

    def _is_own(self, existing: Sequence[Observed]) -> bool:
        """The file that a cluster stores names its own VPC, too."""
        return self._blueprint.vpc in ("", *(resource.outputs["id"] for resource in existing if resource.type == "vpc"))

    @property
    def _profile(self) -> str:
        return self._blueprint.instance_profile or identity_name(self._name, self._api.resolved_region)

    @cached_property
    def _zones(self) -> list[str]:
        zones = self._api.call("ec2", "describe_availability_zones")["AvailabilityZones"]
        return sorted(zone["ZoneName"] for zone in zones if zone.get("ZoneType", "availability-zone") == "availability-zone")

    @cached_property
    def _given_subnets(self) -> dict[str, str]:
        """The machines' subnets in an existing VPC by zone, once that VPC is seen to suit the cluster."""
        blueprint = self._blueprint
        vpcs = [*self._api.items("ec2", "describe_vpcs", "Vpcs", Filters=matching({"vpc-id": [blueprint.vpc]}))]
        if not vpcs:
            raise InvalidConfiguration(f"cloud.parameters.vpc: {self._api.resolved_region} has no {blueprint.vpc}")
        blueprint.check_ranges([block["CidrBlock"] for block in vpcs[0]["CidrBlockAssociationSet"]], "change it in the cluster file")
        facts = Network(self._api, blueprint.tag_name, blueprint.vpc).facts()
        parameters = blueprint.config.cloud.parameters
        if needs_routes(blueprint.config, parameters) and parameters.get("routes") != "prefixes":
            cluster_tables(facts, blueprint.tag_name)
        if not blueprint.subnets and not blueprint.external_addresses:
            raise InvalidConfiguration(
                "machines without external addresses need subnets with NAT: name them in machines.parameters.subnets"
            )
        if not blueprint.subnets and not any(subnet.public for subnet in facts.subnets):
            raise InvalidConfiguration(f"{blueprint.vpc} has no public subnet: set machines.parameters.subnets and externalAddresses")
        subnets = choose_subnets(facts, blueprint.tag_name, internal=False, wanted=blueprint.subnets)
        if blueprint.external_addresses and (private := [subnet.id for subnet in subnets if not subnet.public]):
            raise InvalidConfiguration(
                f"{private[0]} has no route to an internet gateway: set machines.parameters.externalAddresses: false"
            )
        return dict(sorted((subnet.zone, subnet.id) for subnet in subnets))


def _subnets(existing: Sequence[Observed]) -> dict[str, str]:
    return {resource.spec["zone"]: resource.outputs["id"] for resource in existing if resource.type == "subnet"}
