"""Security groups of load balancers, and the rules by which the nodes' own groups let them in."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from moorings_cloud.engine.errors import QuotaExceeded, ResourceExists, ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType

from .client import Api
from .errors import completing
from .network import Network
from .rules import of_permissions, permissions
from .shared_access import STACK
from .tags import RESOURCE, Owner, changes, managed, of_pairs, pairs
from .tags import STACK as STACK_TAG


class SecurityGroups(ResourceType):
    """Groups by their names, which are unique in a VPC. All their rules are managed: one more would let in who is not meant to."""

    mutable = frozenset({"rules", "tags"})

    def __init__(self, api: Api, network: Network, owner: Owner) -> None:
        self._api, self._network, self._owner = api, network, owner
        self.names: dict[str, str] = {}
        """The names of this cluster's groups by id"""

    def list(self) -> Sequence[Observed]:
        """Return this cluster's groups."""
        found = [each for each in map(self._observed, self._network.groups.get()) if each.owned]
        self.names.update({each.outputs["id"]: each.name for each in found})
        return found

    def find(self, name: str) -> Observed | None:
        """Return a group by its name."""
        wanted = [{"Name": "vpc-id", "Values": [self._network.vpc]}, {"Name": "group-name", "Values": [name]}]
        found = self._api.call("ec2", "describe_security_groups", Filters=wanted)["SecurityGroups"]
        return self._observed(found[0]) if found else None

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a group and its rules."""
        spec = resource.spec
        tags = self._owner.tags(resource, {"tags": spec["tags"]})
        made = self._api.call(
            "ec2",
            "create_security_group",
            GroupName=resource.name,
            Description=f"Load balancers of Kubernetes: {resource.stack}"[:255],
            VpcId=spec["vpc"],
            TagSpecifications=[{"ResourceType": "security-group", "Tags": pairs(tags)}],
        )["GroupId"]
        self._network.groups.changed()
        self.names[made] = resource.name
        with completing(resource.name):
            change_rules(self._api, made, spec["rules"], ())
        self._network.groups.changed()
        return Observed(resource.type, resource.name, resource.stack, spec, {"id": made})

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change rules, new ones first, or tags."""
        group = observed.outputs["id"]
        if "rules" in fields:
            self._replace_rules(group, resource.spec["rules"], observed.spec["rules"])
        if "tags" in fields:
            gone, changed = changes({"tags": observed.spec["tags"]}, {"tags": resource.spec["tags"]})
            if gone:
                self._api.call("ec2", "delete_tags", Resources=[group], Tags=[{"Key": key} for key in gone])
            if changed:
                self._api.call("ec2", "create_tags", Resources=[group], Tags=pairs(changed))
        self._network.groups.changed()
        return Observed(resource.type, resource.name, resource.stack, {**observed.spec, **resource.spec}, observed.outputs)

    def _replace_rules(self, group: str, wanted: Collection[str], before: Collection[str]) -> None:
        try:
            change_rules(self._api, group, wanted, before)
        except QuotaExceeded:  # old and new rules do not fit together, and the old ones must not stay
            kept = set(wanted) & set(before)
            change_rules(self._api, group, kept, before)
            change_rules(self._api, group, wanted, kept)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a group. Raises ResourceInUse for some minutes after its load balancer was deleted."""
        self._api.call("ec2", "delete_security_group", GroupId=observed.outputs["id"])
        self._network.groups.changed()
        self.names.pop(observed.outputs["id"], None)

    def _observed(self, given: Mapping[str, Any]) -> Observed:
        tags = of_pairs(given.get("Tags"))
        rules = of_permissions(given.get("IpPermissions") or ())
        spec = {"vpc": given.get("VpcId", ""), "rules": rules, "tags": managed("tags", tags, tags)}
        name, stack = given["GroupName"], tags.get(STACK_TAG, "")
        owned = self._owner.owns(tags) and tags.get(RESOURCE) == name
        return Observed("security-group", name, stack, spec, {"id": given["GroupId"]}, owned)


class NodeAccess(ResourceType):
    """What the groups of load balancers may reach in a group of nodes. The resource's name is the id of the nodes' group.

    Rules are known by their description, and others are left alone. group_names: the names of this cluster's groups by id.
    """

    mutable = frozenset({"sources", "rules"})

    def __init__(self, api: Api, network: Network, owner: Owner, group_names: Mapping[str, str]) -> None:
        self._api, self._network, self._names = api, network, group_names
        self._description = f"moorings.dev/cluster={owner.cluster}"

    def list(self) -> Sequence[Observed]:
        """Return the rules of this cluster, by the nodes' group."""
        found = map(self._observed, self._network.groups.get())
        return [each for each in found if each.spec["actual"]]

    def find(self, name: str) -> Observed | None:
        """Return the rules in a group."""
        found = self._api.call("ec2", "describe_security_groups", GroupIds=[name])["SecurityGroups"]
        return self._observed(found[0]) if found else None

    def create(self, resource: Resource, token: str) -> Observed:
        """Add the rules."""
        return self._change(resource, ())

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Add and remove rules."""
        return self._change(resource, observed.spec["actual"])

    def delete(self, observed: Observed, token: str) -> None:
        """Remove the rules."""
        change_rules(self._api, observed.name, (), observed.spec["actual"], self._description)
        self._network.groups.changed()

    def _change(self, resource: Resource, before: Collection[str]) -> Observed:
        wanted = [f"{rule} from {source}" for rule in resource.spec["rules"] for source in resource.spec["sources"].values()]
        change_rules(self._api, resource.name, wanted, before, self._description)
        self._network.groups.changed()
        return Observed(resource.type, resource.name, resource.stack, {**resource.spec, "actual": wanted}, {"id": resource.name})

    def _observed(self, given: Mapping[str, Any]) -> Observed:
        """Return the rules in a group. Those that not every source has are written with theirs, so that they differ from what is wanted."""
        found = of_permissions(given.get("IpPermissions") or (), self._description)
        sources = sorted({rule.partition(" from ")[2] for rule in found})
        plain = {rule.partition(" from ")[0] for rule in found}
        common = {rule for rule in plain if all(f"{rule} from {source}" in found for source in sources)}
        rules = sorted(common) + [rule for rule in found if rule.partition(" from ")[0] not in common]
        spec = {"sources": {self._names.get(each, each): each for each in sources}, "rules": rules, "actual": found}
        return Observed("node-access", given["GroupId"], STACK, spec, {"id": given["GroupId"]})


def change_rules(api: Api, group: str, wanted: Collection[str], before: Collection[str], description: str = "") -> None:
    """Add rules, then remove those that are no longer wanted. It is no error where that was done already."""
    for operation, changed, done in (
        ("authorize_security_group_ingress", sorted(set(wanted) - set(before)), ResourceExists),
        ("revoke_security_group_ingress", sorted(set(before) - set(wanted)), ResourceNotFound),
    ):
        if not changed:
            continue
        try:
            api.call("ec2", operation, GroupId=group, IpPermissions=permissions(changed, description))
        except done:
            _one_by_one(api, operation, group, permissions(changed, description), done)


def _one_by_one(api: Api, operation: str, group: str, changed: Sequence[Any], done: type[Exception]) -> None:
    """Change each rule for itself: AWS refuses all where one is there already, or gone."""
    for each in changed:
        try:
            api.call("ec2", operation, GroupId=group, IpPermissions=[each])
        except done:
            pass
