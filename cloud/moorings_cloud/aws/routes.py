"""Routes to the pods of each node: in the cluster's route tables, or as prefixes of the node's network interface."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal

from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType
from moorings_core.ports.objects import Object
from moorings_core.ports.ranges import routed_ranges

from .client import Api
from .facts import Facts, Machine, cluster_tables
from .instances import instance_id
from .network import Network
from .prefixes import is_within, prefixes_of
from .tags import cluster_tag, of_pairs

STACK = "routes"
Mode = Literal["auto", "prefixes", "none"]


def node_routes(nodes: Sequence[Object], facts: Facts, name: str, mode: Mode) -> list[Resource]:
    """Return the resources by which the VPC reaches the pods of nodes. Raises InvalidConfiguration."""
    ranges = {instance_id(node): routed_ranges(node) for node in nodes if instance_id(node) and routed_ranges(node)}
    if mode == "none" or not ranges:
        return []
    if mode == "prefixes":
        return [Resource("prefixes", each, STACK, {"prefixes": prefixes_of(found)}) for each, found in sorted(ranges.items())]
    tables = cluster_tables(facts, name)
    found = [(f"{table}/{cidr}", each) for each, cidrs in ranges.items() for cidr in cidrs for table in tables]
    return [Resource("route", key, STACK, {"instance": each, "forwards": True}) for key, each in sorted(found)]


class Routes(ResourceType):
    """Routes by "TABLE/RANGE". They have no tags: a cluster owns those in its pod ranges, unless they lead to another's machine."""

    mutable = frozenset({"instance", "forwards"})

    def __init__(self, api: Api, network: Network, name: str, pod_ranges: Sequence[str]) -> None:
        self._api, self._network, self._name, self._ranges = api, network, name, pod_ranges

    def list(self) -> Sequence[Observed]:
        """Return the routes to pods in the cluster's tables."""
        tables = self._network.tables.get()
        mine = [each for each in tables if cluster_tag(self._name) in of_pairs(each.get("Tags"))] or (tables if len(tables) == 1 else [])
        machines = self._network.machines() if mine else {}
        foreign = self._network.foreign_machines() if mine and self._ranges else set()
        found = [self._observed(table, route, machines, foreign) for table in mine for route in table.get("Routes") or ()]
        return [each for each in found if each.owned]

    def find(self, name: str) -> Observed | None:
        """Return a route."""
        table, _, cidr = name.partition("/")
        for found in self._api.call("ec2", "describe_route_tables", RouteTableIds=[table])["RouteTables"]:
            for route in found.get("Routes") or ():
                if _destination(route) == cidr:
                    return self._observed(found, route, self._network.machines(), self._network.foreign_machines())
        return None

    def create(self, resource: Resource, token: str) -> Observed:
        """Let a node forward packets for its pods, then send them to it."""
        return self._set("create_route", resource)

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Replace a route, such as one whose instance is gone."""
        return self._set("replace_route" if "instance" in fields else "", resource)

    def is_abandoned(self, observed: Observed) -> bool:
        """Whether a route leads to no instance."""
        return not observed.spec["instance"]

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a route."""
        table, _, cidr = observed.name.partition("/")
        self._api.call("ec2", "delete_route", RouteTableId=table, **_parameter(cidr))
        self._network.tables.changed()

    def _set(self, operation: str, resource: Resource) -> Observed:
        machine = self._network.machine(resource.spec["instance"])
        if not machine.forwards:
            off = {"Value": False}
            self._api.call("ec2", "modify_network_interface_attribute", NetworkInterfaceId=machine.interface, SourceDestCheck=off)
            self._network.instances.changed()
        table, _, cidr = resource.name.partition("/")
        if operation:
            self._api.call("ec2", operation, RouteTableId=table, NetworkInterfaceId=machine.interface, **_parameter(cidr))
            self._network.tables.changed()
        return Observed(resource.type, resource.name, resource.stack, resource.spec, {"id": resource.name})

    def _observed(self, table: Mapping[str, Any], route: Mapping[str, Any], machines: Mapping[str, Machine], foreign: set[str]) -> Observed:
        """Return a route. One whose instance is gone leads nowhere, and is to be replaced."""
        cidr, interface = _destination(route), route.get("NetworkInterfaceId")
        gone = route.get("State") == "blackhole"
        instance = route.get("InstanceId") or next((each.id for each in machines.values() if interface and each.interface == interface), "")
        owned = bool(instance or gone) and instance not in foreign and is_within(cidr, self._ranges)
        spec = {"instance": "" if gone else instance, "forwards": instance in machines and machines[instance].forwards}
        name = f"{table['RouteTableId']}/{cidr}"
        return Observed("route", name, STACK, spec, {"id": name}, owned)


def _destination(route: Mapping[str, Any]) -> str:
    return str(route.get("DestinationCidrBlock") or route.get("DestinationIpv6CidrBlock") or "")


def _parameter(cidr: str) -> dict[str, str]:
    return {"DestinationIpv6CidrBlock" if ":" in cidr else "DestinationCidrBlock": cidr}
