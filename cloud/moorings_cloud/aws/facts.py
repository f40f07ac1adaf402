"""What building has to know of AWS: a VPC with its subnets, security groups, route tables and machines. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration

from .tags import Tags, cluster_tag, of_pairs

PUBLIC_ROLE = "kubernetes.io/role/elb"
INTERNAL_ROLE = "kubernetes.io/role/internal-elb"


@dataclass(frozen=True, slots=True)
class Subnet:
    """A subnet. public: it has a route to an internet gateway; regular: its zone is neither a local nor a Wavelength zone."""

    id: str
    zone: str
    tags: Tags = field(default_factory=dict)
    public: bool = True
    ipv6: bool = False
    regular: bool = True


@dataclass(frozen=True, slots=True)
class Machine:
    """An instance. interface: its first one; forwards: it may have packets for other addresses than its own."""

    id: str
    groups: Sequence[str] = ()
    interface: str = ""
    running: bool = True
    forwards: bool = False
    prefixes: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Facts:
    """What is there. groups: tags of security groups by id; tables: tags of route tables by id, `main` is the id of the VPC's main one."""

    vpc: str
    subnets: Sequence[Subnet] = ()
    groups: Mapping[str, Tags] = field(default_factory=dict)
    machines: Mapping[str, Machine] = field(default_factory=dict)
    tables: Mapping[str, Tags] = field(default_factory=dict)
    main: str = ""


def subnets_of(given: Iterable[Any], tables: Sequence[Any], zones: Mapping[str, Any]) -> list[Subnet]:
    """Return subnets from what AWS answers."""
    by_subnet = {one["SubnetId"]: table for table in tables for one in table.get("Associations") or () if one.get("SubnetId")}
    main: Mapping[str, Any] = next((table for table in tables if _is_main(table)), {})
    found = []
    for each in given:
        zone = each["AvailabilityZone"]
        routes = by_subnet.get(each["SubnetId"], main).get("Routes") or ()
        regular = (zones.get(zone) or {}).get("ZoneType", "availability-zone") == "availability-zone"
        ipv6 = any(one.get("Ipv6CidrBlock") for one in each.get("Ipv6CidrBlockAssociationSet") or ())
        public = any(str(route.get("GatewayId") or "").startswith("igw-") for route in routes)
        found.append(Subnet(each["SubnetId"], zone, of_pairs(each.get("Tags")), public, ipv6, regular))
    return sorted(found, key=lambda each: each.id)


def machine_of(given: Mapping[str, Any]) -> Machine:
    """Return a machine from what AWS answers."""
    interfaces = sorted(given.get("NetworkInterfaces") or (), key=lambda each: (each.get("Attachment") or {}).get("DeviceIndex", 0))
    first = interfaces[0] if interfaces else {}
    prefixes = [one["Ipv4Prefix"] for one in first.get("Ipv4Prefixes") or ()]
    prefixes += [one["Ipv6Prefix"] for one in first.get("Ipv6Prefixes") or ()]
    return Machine(
        given["InstanceId"],
        tuple(sorted(one["GroupId"] for one in given.get("SecurityGroups") or ())),
        first.get("NetworkInterfaceId", ""),
        given["State"]["Name"] in ("pending", "running"),
        not first.get("SourceDestCheck", given.get("SourceDestCheck", True)),
        tuple(sorted(prefixes)),
    )


def facts_of(vpc: str, subnets: Sequence[Subnet], groups: Iterable[Any], instances: Iterable[Any], tables: Iterable[Any]) -> Facts:
    """Return all facts from what AWS answers."""
    known = list(tables)
    return Facts(
        vpc,
        subnets,
        {each["GroupId"]: of_pairs(each.get("Tags")) for each in groups},
        {each["InstanceId"]: machine_of(each) for each in instances},
        {each["RouteTableId"]: of_pairs(each.get("Tags")) for each in known},
        next((each["RouteTableId"] for each in known if _is_main(each)), ""),
    )


def cluster_tables(facts: Facts, name: str) -> Sequence[str]:
    """Return the route tables that get routes to pods: those with the cluster's tag, or the only one. Raises InvalidConfiguration."""
    tagged = sorted(each for each, tags in facts.tables.items() if cluster_tag(name) in tags)
    if tagged or len(facts.tables) == 1:
        return tagged or [facts.main]
    raise InvalidConfiguration(
        f"{facts.vpc} has {len(facts.tables)} route tables and none has the tag {cluster_tag(name)}: tag those that the nodes' subnets use"
    )


def choose_subnets(facts: Facts, name: str, *, internal: bool, wanted: Sequence[str] = ()) -> list[Subnet]:
    """Return one subnet a zone for a load balancer. wanted: ids or Name tags that the user gives. Raises InvalidConfiguration.

    Without those: subnets with the role's tag, else all that are public (or any, for an internal one); never those of another cluster. In a
    zone, one with the cluster's tag comes first, then the lowest id, so that the choice stays the same.
    """
    if wanted:
        return _named_subnets(facts, wanted)
    role = INTERNAL_ROLE if internal else PUBLIC_ROLE
    mine = [each for each in facts.subnets if each.regular and not of_another_cluster(each.tags, name)]
    tagged = [each for each in mine if each.tags.get(role, "0") in ("", "1")]
    chosen: dict[str, Subnet] = {}
    for each in sorted(tagged or mine, key=lambda each: (cluster_tag(name) not in each.tags, each.id)):
        if tagged or internal or each.public:
            chosen.setdefault(each.zone, each)
    if not chosen and any(of_another_cluster(each.tags, name) for each in facts.subnets):
        advice = f"add the tag {cluster_tag(name)}=shared to them, or name them as `subnets` in the parameters of `cloud` and `machines`"
        raise InvalidConfiguration(f"{facts.vpc} has no subnet with {role}=1, apart from those tagged for another cluster: {advice}")
    if not chosen:
        raise InvalidConfiguration(f"{facts.vpc} has no subnet for this load balancer: tag one subnet per zone with {role}=1")
    return sorted(chosen.values(), key=lambda each: each.id)


def _named_subnets(facts: Facts, wanted: Sequence[str]) -> list[Subnet]:
    """Return subnets in the order in which they are named, since addresses are given in the same order."""
    found: list[Subnet] = []
    for name in wanted:
        same = [each for each in facts.subnets if name in (each.id, each.tags.get("Name"))]
        if len(same) != 1:
            raise InvalidConfiguration(f"{facts.vpc} has {len(same) or 'no'} subnet{'s' * (len(same) > 1)} with the id or name {name!r}")
        found += same
    if len({each.zone for each in found}) < len(found):
        raise InvalidConfiguration(f"subnets {', '.join(wanted)}: a load balancer takes one subnet per zone")
    return found


def of_another_cluster(tags: Iterable[str], name: str) -> bool:
    """Whether the keys of tags name clusters, but not this one."""
    others = [key for key in tags if key.startswith(cluster_tag(""))]
    return bool(others) and cluster_tag(name) not in others


def _is_main(table: Mapping[str, Any]) -> bool:
    return any(one.get("Main") for one in table.get("Associations") or ())
