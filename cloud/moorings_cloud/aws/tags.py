"""Tags: whose a resource is, and which of its tags and attributes this cluster has set. All others belong to somebody else."""

import hashlib
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from moorings_cloud.engine.model import Resource

CLUSTER = "moorings.dev/cluster"
STACK = "moorings.dev/stack"
RESOURCE = "moorings.dev/resource"
MANAGED = "moorings.dev/managed-"
"""Followed by "tags", "attributes" or "listeners": short hashes of the keys that were set, since a value has 256 characters at most"""
Tags = Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Owner:
    """The cluster whose resources these are. cluster: UID of the namespace kube-system; name: its name in AWS' own tags."""

    cluster: str
    name: str

    def tags(self, resource: Resource, managed: Mapping[str, Collection[str]]) -> dict[str, str]:
        """Return all tags of a new resource. managed: the keys that are set, by kind."""
        own = {CLUSTER: self.cluster, STACK: resource.stack, RESOURCE: resource.name, cluster_tag(self.name): "owned"}
        return {**resource.spec.get("tags", {}), **marks(managed), **own}

    def owns(self, tags: Tags) -> bool:
        """Return whether a resource with these tags is this cluster's."""
        return tags.get(CLUSTER) == self.cluster


def cluster_tag(name: str) -> str:
    """Return the key by which AWS' controllers know a cluster's subnets, groups and tables."""
    return f"kubernetes.io/cluster/{name}"


def reserved(key: str) -> bool:
    """Return whether users can't set a tag."""
    return key.startswith(("aws:", "moorings.dev/", "kubernetes.io/cluster/"))


def marks(managed: Mapping[str, Collection[str]]) -> dict[str, str]:
    """Return the tags that say which keys this cluster has set."""
    return {MANAGED + kind: " ".join(sorted(map(_short, keys))) for kind, keys in managed.items() if keys}


def changes(before: Mapping[str, Tags], now: Mapping[str, Tags]) -> tuple[list[str], dict[str, str]]:
    """Return the keys of tags that go, and the tags that come or change. before, now: {"tags": …, "attributes": …}, what is set by kind."""
    old, new = {**before["tags"], **marks(before)}, {**now["tags"], **marks(now)}
    return sorted(old.keys() - new.keys()), {key: value for key, value in new.items() if old.get(key) != value}


def managed(kind: str, tags: Tags, values: Mapping[str, str]) -> dict[str, str]:
    """Return those of the values that this cluster has set."""
    known = tags.get(MANAGED + kind, "").split()
    return {key: value for key, value in values.items() if _short(key) in known}


def pairs(tags: Tags) -> list[dict[str, str]]:
    """Return tags or attributes as AWS takes them."""
    return [{"Key": key, "Value": value} for key, value in sorted(tags.items())]


def of_pairs(given: Sequence[Mapping[str, str]] | None) -> dict[str, str]:
    """Return tags or attributes as AWS gives them."""
    return {each["Key"]: each.get("Value", "") for each in given or ()}


def _short(key: str) -> str:
    return hashlib.sha256(key.encode()).hexdigest()[:6]
