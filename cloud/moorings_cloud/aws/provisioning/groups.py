"""The machines' security groups. Only rules with the provisioner's description are managed: the controllers and users add others."""

from __future__ import annotations

from collections.abc import Iterable

from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.aws.permissions import INFRASTRUCTURE
from moorings_cloud.aws.rules import of_permissions
from moorings_cloud.aws.security_groups import change_rules
from moorings_cloud.aws.tags import Tags
from moorings_cloud.engine.model import Observed, Resource, Spec

from .calls import patiently
from .ownership import Mark
from .tagged_type import TaggedType

MEMBERS = "all from members"
"""The rule that admits the group's own members, whose id is not known before it exists"""


class Groups(TaggedType):
    """tags: those of the group that all machines have. Controllers expect them on only one group of a machine."""

    kind = "security-group"
    noun = "SecurityGroup"
    mutable = frozenset({"rules"})

    def __init__(self, api: Api, mark: Mark, tags: Tags, existing_vpc: str) -> None:
        super().__init__(api, mark, tags)
        self._existing_vpc = existing_vpc

    def find(self, name: str) -> Observed | None:
        """Return the cluster's group, or a foreign group that has its name in an existing VPC."""
        own = super().find(name)
        if own is not None or not self._existing_vpc:
            return own
        return next(map(self._observed, self._describe(matching({"vpc-id": [self._existing_vpc], "group-name": [name]}))), None)

    @property
    def _id_field(self) -> str:
        return "GroupId"

    def _tags_of(self, resource: Resource) -> Tags | None:
        return self._tags if MEMBERS in resource.spec["rules"] else None

    def _spec(self, item: Item) -> Spec:
        rules = of_permissions(item.get("IpPermissions") or (), INFRASTRUCTURE)
        return {"vpc": item["VpcId"], "rules": sorted(MEMBERS if rule == f"all from {item['GroupId']}" else rule for rule in rules)}

    def _arguments(self, resource: Resource, token: str) -> Item:
        return {"GroupName": resource.name, "VpcId": resource.spec["vpc"], "Description": f"Machines of the cluster {self._mark.name}"}

    def _set(self, spec: Spec, observed: Observed) -> None:
        group = observed.outputs["id"]

        def resolved(rules: Iterable[str]) -> list[str]:
            return [f"all from {group}" if rule == MEMBERS else rule for rule in rules]

        patiently(lambda: change_rules(self._api, group, resolved(spec["rules"]), resolved(observed.spec["rules"]), INFRASTRUCTURE))
