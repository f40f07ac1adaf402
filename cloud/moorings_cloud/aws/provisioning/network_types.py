"""The parts of a new VPC as types of the engine."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace

from moorings_cloud.aws.client import Api, Item
from moorings_cloud.aws.shared_access import EVERYONE
from moorings_cloud.engine.model import Observed, Resource, Spec

from .ownership import Mark
from .tagged_type import TaggedType


class Vpcs(TaggedType):
    """used: returns the ids of the VPCs that other resources of the cluster are in."""

    kind = "vpc"
    noun = "Vpc"

    def __init__(self, api: Api, mark: Mark, used: Callable[[], Collection[str]]) -> None:
        super().__init__(api, mark)
        self._used = used

    def _spec(self, item: Item) -> Spec:
        return {"range": item["CidrBlock"]}

    def _arguments(self, resource: Resource, token: str) -> Item:
        return {"CidrBlock": resource.spec["range"]}

    def _is_used(self, observed: Observed) -> bool:
        return observed.outputs["id"] in self._used()


class Gateways(TaggedType):
    """Internet gateways, with the VPC that they are attached to."""

    kind = "internet-gateway"
    noun = "InternetGateway"
    mutable = frozenset({"vpc"})

    def delete(self, observed: Observed, token: str) -> None:
        """Detach it, then delete it."""
        for item in self._describe(self._mark.filters(more={"internet-gateway-id": [observed.outputs["id"]]})):
            if vpc := self._spec(item)["vpc"]:
                self._api.call("ec2", "detach_internet_gateway", InternetGatewayId=observed.outputs["id"], VpcId=vpc)
        super().delete(observed, token)

    def _spec(self, item: Item) -> Spec:
        return {"vpc": next((attachment["VpcId"] for attachment in item.get("Attachments") or ()), "")}

    def _arguments(self, resource: Resource, token: str) -> Item:
        return {}

    def _set(self, spec: Spec, observed: Observed) -> None:
        self._change("attach_internet_gateway", InternetGatewayId=observed.outputs["id"], VpcId=spec["vpc"])


class RouteTables(TaggedType):
    """Route tables, with the gateway of their default route. The routes to pods in them are the controllers'."""

    kind = "route-table"
    noun = "RouteTable"
    mutable = frozenset({"gateway"})

    def _spec(self, item: Item) -> Spec:
        default = next((route for route in item.get("Routes") or () if route.get("DestinationCidrBlock") == EVERYONE), None)
        return {"vpc": item["VpcId"], "gateway": "" if default is None else default.get("GatewayId") or "another target"}

    def _arguments(self, resource: Resource, token: str) -> Item:
        return {"VpcId": resource.spec["vpc"], "ClientToken": token}

    def _set(self, spec: Spec, observed: Observed) -> None:
        operation = "replace_route" if observed.spec["gateway"] else "create_route"
        self._change(operation, RouteTableId=observed.outputs["id"], DestinationCidrBlock=EVERYONE, GatewayId=spec["gateway"])


class Subnets(TaggedType):
    """Subnets, with the cluster's route table that they use. Deleting one ends that association."""

    kind = "subnet"
    noun = "Subnet"
    mutable = frozenset({"table"})

    def list(self) -> Sequence[Observed]:
        """Return the cluster's."""
        subnets = super().list()
        tables = self._api.items("ec2", "describe_route_tables", "RouteTables", Filters=self._mark.filters()) if subnets else ()
        by_subnet = {link.get("SubnetId"): table["RouteTableId"] for table in tables for link in table.get("Associations") or ()}
        return [replace(subnet, spec={**subnet.spec, "table": by_subnet.get(subnet.outputs["id"], "")}) for subnet in subnets]

    def _spec(self, item: Item) -> Spec:
        return {"vpc": item["VpcId"], "zone": item["AvailabilityZone"], "range": item["CidrBlock"], "table": ""}

    def _arguments(self, resource: Resource, token: str) -> Item:
        return {"VpcId": resource.spec["vpc"], "AvailabilityZone": resource.spec["zone"], "CidrBlock": resource.spec["range"]}

    def _set(self, spec: Spec, observed: Observed) -> None:
        self._change("associate_route_table", RouteTableId=spec["table"], SubnetId=observed.outputs["id"])
