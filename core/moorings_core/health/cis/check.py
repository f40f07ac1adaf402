"""What a check is given, and how it ends: it returns what holds, or raises Failed or Skipped."""

from collections.abc import AsyncIterator, Collection
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.name_lists import some
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.findings import Failed
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.simulation import REAL_NODES


@dataclass(frozen=True, slots=True)
class Target:
    """The cluster: an administrator's client, its cluster file, and the server's directory if that is on this machine."""

    client: HttpClient
    config: ClusterConfig
    data: Path

    def objects(self, resource: Resource, namespace: str = "", fields: str = "") -> AsyncIterator[Object]:
        """Yield a collection, page by page; of nodes only the real ones."""
        return pages_of(self.client, resource, namespace, labels=REAL_NODES if resource.kind == "Node" else "", fields=fields)


def require_none(found: Collection[str], problem: str, advice: str) -> None:
    """Raise Failed with the first of some names, if there are any."""
    if found:
        raise Failed(f"{problem}: {some(found)}; {advice}")
