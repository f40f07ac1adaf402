"""All resources of the project by path, and who refers to whom."""

from collections import defaultdict

from .documents import Json
from .links import Links


class Store:
    """Resources are dictionaries as the API shows them; fields that begin with "_" are the double's own."""

    def __init__(self, links: Links) -> None:
        self._links = links
        self._parents: defaultdict[str, dict[str, Json]] = defaultdict(dict)
        self._references: dict[str, dict[str, bool]] = {}
        self._users: defaultdict[str, dict[str, bool]] = defaultdict(dict)

    def get(self, path: str) -> Json | None:
        """Return a resource, or None."""
        parent, _, name = path.rpartition("/")
        return self._parents[parent].get(name) if parent in self._parents else None

    def __getitem__(self, path: str) -> Json:
        parent, _, name = path.rpartition("/")
        return self._parents[parent][name]

    def put(self, path: str, resource: Json) -> None:
        """Keep a resource, new or changed."""
        parent, _, name = path.rpartition("/")
        self._parents[parent][name] = resource
        self._refer(path, dict(self._links.references(resource)))

    def remove(self, path: str) -> None:
        """Forget a resource; one that is gone is no error."""
        parent, _, name = path.rpartition("/")
        self._parents[parent].pop(name, None)
        self._refer(path, {})

    def _refer(self, path: str, references: dict[str, bool]) -> None:
        for target in self._references.pop(path, {}):
            self._users[target].pop(path, None)
        self._references[path] = references
        for target, soft in references.items():
            self._users[target][path] = soft

    def references(self, path: str) -> dict[str, bool]:
        """Return {path of another: whether it may be deleted all the same}."""
        return self._references.get(path, {})

    def users(self, path: str, collection: str = "", *, soft: bool = True) -> list[str]:
        """Return the paths of those that refer to a resource: of one collection, or without those that let it be deleted."""
        users = self._users[path].items() if path in self._users else ()
        return [user for user, is_soft in users if (soft or not is_soft) and (not collection or user.split("/")[-2] == collection)]

    def collection(self, parent: str) -> dict[str, Json]:
        """Return {path: resource} of one collection in one scope, as "zones/europe-west4-a/disks", by name."""
        resources = self._parents.get(parent, {})
        return {f"{parent}/{name}": resources[name] for name in sorted(resources)}

    def everything(self) -> dict[str, Json]:
        """Return all resources by path."""
        return {f"{parent}/{name}": resource for parent, resources in self._parents.items() for name, resource in resources.items()}

    def scopes(self, collection: str) -> list[str]:
        """Return the scopes that have ever had such resources, as "global" and "zones/europe-west4-a"."""
        return sorted(parent[: -len(collection) - 1] for parent in self._parents if parent.endswith(f"/{collection}"))
