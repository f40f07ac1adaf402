"""Names of resources in Compute Engine: projects/P/zones/Z/disks/N, or a URL that ends so."""

import re
from typing import Any, NamedTuple

from moorings_cloud.engine.names import name_of
from moorings_core.ports.disks import DiskNotFound

_PATH = re.compile(r"(?:.*/)?projects/([a-z0-9.:-]+)/(?:(zones|regions)/([a-z0-9-]+)|global)/(disks|instances|snapshots)/([a-z0-9-]+)")
"""Names go into filters and URLs, and volume handles are written by users"""
_NAME = re.compile(r"[a-z]([-a-z0-9]{0,61}[a-z0-9])?")


class Place(NamedTuple):
    """Where resources and operations are. kind: zone, region or global."""

    kind: str
    name: str = ""

    def fields(self) -> dict[str, Any]:
        """Return the fields of requests that say so."""
        return {self.kind: self.name} if self.name else {}


GLOBAL = Place("global")


class Path(NamedTuple):
    """A disk, instance or snapshot."""

    project: str
    place: Place
    collection: str
    name: str

    @property
    def service(self) -> str:
        """The name of its service in Google's client."""
        return f"region_{self.collection}" if self.place.kind == "region" else self.collection

    def __str__(self) -> str:
        where = f"{self.place.kind}s/{self.place.name}" if self.place.name else "global"
        return f"projects/{self.project}/{where}/{self.collection}/{self.name}"


def parse(text: str, collection: str) -> Path:
    """Return the path in an id or a URL. Raises DiskNotFound where it is of no such resource."""
    match = _PATH.fullmatch(text)
    if not match or match[4] != collection:
        raise DiskNotFound(f"{text!r} is not one of the {collection} of Compute Engine")
    return Path(match[1], Place(match[2].removesuffix("s"), match[3]) if match[2] else GLOBAL, collection, match[5])


def resource_name(name: str) -> str:
    """Return a name that Compute Engine takes: the given one, or one with a hash of it."""
    return name if _NAME.fullmatch(name) else name_of(name, facts=name, limit=63, prefix="disk")
