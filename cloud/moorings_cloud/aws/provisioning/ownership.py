"""The tags of a cluster's infrastructure. They are not the controllers' owner tag, so no sweep and no swap of the cloud sees them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from moorings_cloud.aws.client import Item, matching
from moorings_cloud.aws.permissions import INFRASTRUCTURE
from moorings_cloud.aws.tags import RESOURCE, Tags, of_pairs, pairs

UID = f"{INFRASTRUCTURE}-uid"
ROLES = "moorings.dev/roles"


@dataclass(frozen=True, slots=True)
class Mark:
    """A cluster's name and UID. extra: the user's tags, which new resources get."""

    name: str
    uid: str
    extra: Tags = field(default_factory=dict)

    @property
    def identity(self) -> dict[str, str]:
        """The tags by which the cluster is found."""
        return {INFRASTRUCTURE: self.name, UID: self.uid}

    def tags(self, resource: str, more: Tags | None = None) -> list[dict[str, str]]:
        """Return the tags of a new resource."""
        return pairs({"Name": resource, **self.extra, **(more or {}), **self.identity, RESOURCE: resource})

    def specifications(self, resource: str, *kinds: str, more: Tags | None = None) -> list[Item]:
        """Return the TagSpecifications of a call that creates resources of these kinds."""
        return [{"ResourceType": kind, "Tags": self.tags(resource, more)} for kind in kinds]

    def filters(self, resource: str = "", more: Mapping[str, list[str]] | None = None) -> list[Item]:
        """Return the filters for the cluster's resources, or for those with one name."""
        return matching({f"tag:{UID}": [self.uid], **({f"tag:{RESOURCE}": [resource]} if resource else {}), **(more or {})})

    def owns(self, item: Item) -> bool:
        """Whether something that AWS has described is this cluster's."""
        return tag(item, UID) == self.uid


def tag(item: Item, key: str) -> str:
    """Return a tag of something that AWS has described, "" without it."""
    return of_pairs(item.get("Tags")).get(key, "")
