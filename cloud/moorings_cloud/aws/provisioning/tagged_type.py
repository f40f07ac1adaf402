"""What the types of a cluster's resources in EC2 have in common.

EC2 has neither unique names nor client tokens for VPCs and gateways, so a lost answer can lead to a second one. It is listed under
another name than the one in use, and the next plan deletes it.
"""

from abc import abstractmethod
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, ClassVar

from moorings_cloud.aws.client import Api, Item
from moorings_cloud.aws.errors import completing
from moorings_cloud.aws.tags import RESOURCE, Tags
from moorings_cloud.engine.model import Observed, Resource, Spec
from moorings_cloud.engine.provider import ResourceType

from .calls import patiently
from .ownership import Mark, tag

NETWORK = "network"


class TaggedType(ResourceType):
    """Resources of EC2 that are found by their tags. kind: as in TagSpecifications; noun: as in operations, such as "RouteTable"."""

    kind: ClassVar[str]
    noun: ClassVar[str]

    def __init__(self, api: Api, mark: Mark, tags: Tags | None = None) -> None:
        self._api = api
        self._mark = mark
        self._tags = tags

    def list(self) -> Sequence[Observed]:
        """Return the cluster's."""
        resources = [self._observed(item) for item in self._describe(self._mark.filters())]
        if len({resource.name for resource in resources}) < len(resources):
            resources.sort(key=lambda resource: (not self._is_used(resource), resource.outputs["id"]))
        named: dict[str, Observed] = {}
        for resource in resources:
            name = f"{resource.name}/{resource.outputs['id']}" if resource.name in named else resource.name
            named[name] = replace(resource, name=name)
        return [*named.values()]

    def create(self, resource: Resource, token: str) -> Observed:
        """Create it with its tags, then set the fields that take calls of their own."""
        tags = self._mark.specifications(resource.name, self.kind, more=self._tags_of(resource))
        answer = self._change(f"create_{self._suffix}", TagSpecifications=tags, **self._arguments(resource, token))
        bare = {**resource.spec, **dict.fromkeys(self.mutable, "")}
        made = Observed(resource.type, resource.name, resource.stack, bare, {"id": answer.get(self.noun, answer)[self._id_field]})
        with completing(resource.name):
            return self.update(resource, made, sorted(self.mutable), token)

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Change the mutable field."""
        if fields:
            self._set(resource.spec, observed)
        return replace(observed, spec=resource.spec)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete it. Raises ResourceInUse."""
        self._api.call("ec2", f"delete_{self._suffix}", **{self._id_field: observed.outputs["id"]})

    @property
    def _suffix(self) -> str:
        return self.kind.replace("-", "_")

    @property
    def _id_field(self) -> str:
        return f"{self.noun}Id"

    def _describe(self, filters: Sequence[Item]) -> Sequence[Item]:
        return [*self._api.items("ec2", f"describe_{self._suffix}s", f"{self.noun}s", Filters=filters)]

    def _observed(self, item: Item) -> Observed:
        return Observed(self.kind, tag(item, RESOURCE), NETWORK, self._spec(item), {"id": item[self._id_field]}, self._mark.owns(item))

    def _change(self, operation: str, **parameters: Any) -> Item:
        return patiently(lambda: self._api.call("ec2", operation, **parameters))

    def _tags_of(self, resource: Resource) -> Tags | None:
        return self._tags

    def _is_used(self, observed: Observed) -> bool:
        return all(observed.spec[field] for field in self.mutable)

    def _set(self, spec: Spec, observed: Observed) -> None:
        raise NotImplementedError(f"a {self.kind} has no mutable field")

    @abstractmethod
    def _spec(self, item: Item) -> Spec: ...

    @abstractmethod
    def _arguments(self, resource: Resource, token: str) -> Item: ...
