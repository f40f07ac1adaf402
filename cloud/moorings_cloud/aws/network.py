"""Reads of EC2 that several parts need: each list is asked for once, then shared for some seconds."""

import threading
from collections.abc import Sequence
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration

from .client import Api
from .facts import Facts, Machine, facts_of, machine_of, of_another_cluster, subnets_of
from .reads import Shared
from .tags import cluster_tag, of_pairs

MOST_VALUES = 190
"""EC2 refuses more than 200 filter values in a call (FilterLimitExceeded); the VPC and the states are values, too"""
ALIVE = ["pending", "running", "shutting-down", "stopping", "stopped"]


class Network:
    """The VPC of a cluster. vpc: its id, "" to find it by the cluster's tag on its subnets; name: the cluster's."""

    def __init__(self, api: Api, name: str, vpc: str = "") -> None:
        self._api, self._name, self._vpc = api, name, vpc
        self._finding = threading.Lock()
        self.groups = Shared(lambda: self._list("describe_security_groups", "SecurityGroups"))
        self.tables = Shared(lambda: self._list("describe_route_tables", "RouteTables", most=100))
        self.instances = Shared(self._read_instances)
        self.zones = Shared(self._read_zones, seconds=86400)

    @property
    def vpc(self) -> str:
        """The id of the VPC. Raises CloudError."""
        with self._finding:
            if not self._vpc:
                self._vpc = self._find_vpc()
            return self._vpc

    def machines(self) -> dict[str, Machine]:
        """Return the VPC's machines by id."""
        return {each["InstanceId"]: machine_of(each) for each in self.instances.get()}

    def foreign_machines(self) -> set[str]:
        """Return the ids of machines whose tags, with those of their security groups, name only other clusters."""
        tags_by_group = {group["GroupId"]: of_pairs(group.get("Tags")) for group in self.groups.get()}
        foreign = set()
        for instance in self.instances.get():
            keys = set(of_pairs(instance.get("Tags"))).union(*(tags_by_group.get(group, ()) for group in machine_of(instance).groups))
            if of_another_cluster(keys, self._name):
                foreign.add(instance["InstanceId"])
        return foreign

    def machine(self, wanted: str) -> Machine:
        """Return a machine. Raises InvalidConfiguration where the VPC has none with that id."""
        found = self.instances_with("instance-id", [wanted])
        if not found:
            raise InvalidConfiguration(f"{self.vpc} has no instance {wanted}")
        return machine_of(found[0])

    def instances_with(self, name: str, values: Sequence[str]) -> list[Any]:
        """Return the VPC's instances that pass a filter of DescribeInstances. Unlike InstanceIds, a filter may name what is gone."""
        chunks = (values[start : start + MOST_VALUES] for start in range(0, len(values), MOST_VALUES))
        return [each for chunk in chunks for each in self._read_instances({"Name": name, "Values": chunk})]

    def existing(self, ids: Sequence[str]) -> list[str]:
        """Return the ids of machines that are not terminated, of all VPCs."""
        found = list[str]()
        for start in range(0, len(ids), MOST_VALUES):
            wanted = {"instance-id": ids[start : start + MOST_VALUES], "instance-state-name": ALIVE}
            filters = [{"Name": name, "Values": values} for name, values in wanted.items()]
            for reservation in self._api.items("ec2", "describe_instances", "Reservations", Filters=filters):
                found += [each["InstanceId"] for each in reservation["Instances"]]
        return found

    def facts(self) -> Facts:
        """Return the facts for building, without the cache: callers also ask because something was missing a moment ago."""
        for shared in (self.tables, self.groups, self.instances):
            shared.changed()
        tables = self.tables.get()
        subnets = subnets_of(self._list("describe_subnets", "Subnets"), tables, self.zones.get())
        return facts_of(self.vpc, subnets, self.groups.get(), self.instances.get(), tables)

    def _list(self, operation: str, key: str, *filters: Any, most: int = 1000) -> list[Any]:
        wanted = [{"Name": "vpc-id", "Values": [self.vpc]}, *filters]
        return list(self._api.items("ec2", operation, key, Filters=wanted, MaxResults=most))

    def _read_instances(self, *filters: Any) -> list[Any]:
        found = self._list("describe_instances", "Reservations", {"Name": "instance-state-name", "Values": ALIVE}, *filters)
        return [each for reservation in found for each in reservation["Instances"]]

    def _read_zones(self) -> dict[str, Any]:
        return {each["ZoneName"]: each for each in self._api.call("ec2", "describe_availability_zones")["AvailabilityZones"]}

    def _find_vpc(self) -> str:
        tag = cluster_tag(self._name)
        tagged = self._api.items("ec2", "describe_subnets", "Subnets", Filters=[{"Name": "tag-key", "Values": [tag]}], MaxResults=1000)
        found = sorted({str(each["VpcId"]) for each in tagged})
        if len(found) != 1:
            where = f"in {', '.join(found)}" if found else "nowhere"
            raise InvalidConfiguration(f"subnets with the tag {tag} are {where}: write the VPC's id as cloud.parameters.vpc")
        return found[0]
