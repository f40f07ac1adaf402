"""Links between resources. Clients write them in full, from "projects/" or from the scope on; the API answers them in full.

Inside the double a resource is named by its path without the project, as "zones/europe-west4-a/instances/node-1".
"""

import ipaddress
import re
from collections.abc import Iterator
from typing import Any

from .documents import Network

LINK = re.compile(
    r"(?:https?://[^/]+/compute/\w+/|/)?(?:projects/(?P<project>[^/]+)/)?"
    r"(?P<path>(?:global|regions/[^/]+|zones/[^/]+)/[^/]+/[^\s]+|(?:zones|regions)/[^/\s]+)"
)
TEXTS = {"description", "labels", "items", "requestPath", "host", "name", "filter"}
"""Fields whose strings are never links; `items`: of metadata and tags"""
NO_USE = {"selfLink", "region", "zone", "targetLink", "kind"}
"""Links that do not keep another resource in use, nor depend on it"""
SOFT = {"sourceSnapshot", "sourceImage", "sourceDisk", "nextHopInstance", "instances", "_members", "_endpoints"}
"""Links to what has to exist when they are written, and may be deleted later"""
ADDRESSES = {"IPAddress": "ip", "networkIP": "ip", "natIP": "ip", "ipv6Address": "ip", "externalIpv6": "ip", "address": "reserved"}
"""Fields with IP addresses: a resource uses them, or keeps them for others"""


def canonical(text: str) -> str:
    """Return an address in its short form and without a prefix length; what is none, as it is."""
    try:
        return ipaddress.ip_address(text.partition("/")[0]).compressed
    except ValueError:
        return text


def is_within(inner: Network, outer: Network) -> bool:
    """Whether a range is part of another, which may be of the other family."""
    return inner.network_address in outer and inner.prefixlen >= outer.prefixlen


class Links:
    """base: the URL of the API up to "projects/"."""

    def __init__(self, base: str, project: str) -> None:
        self.base, self.project = base, project

    def url(self, path: str) -> str:
        """Return the full link of a resource."""
        return f"{self.base}projects/{self.project}/{path}"

    def short(self, path: str) -> str:
        """Return the link as messages have it."""
        return f"projects/{self.project}/{path}"

    def path(self, link: str) -> str:
        """Return the path of a link, "" for what is no link or leads to another project."""
        found = LINK.fullmatch(link)
        return found["path"] if found and found["project"] in (None, self.project) else ""

    def expand(self, value: Any) -> Any:
        """Return a value with all links in full."""
        if isinstance(value, dict):
            return {key: item if key in TEXTS else self.expand(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self.expand(item) for item in value]
        found = LINK.fullmatch(value) if isinstance(value, str) else None
        return f"{self.base}projects/{found['project'] or self.project}/{found['path']}" if found else value

    def references(self, value: Any, soft: bool = False) -> Iterator[tuple[str, bool]]:
        """Yield (path, soft) of all that a resource refers to. IP addresses count as "ip:ADDRESS" and "reserved:ADDRESS"."""
        if isinstance(value, dict):
            soft = soft or "_automatic" in value
            for key, item in value.items():
                if key in ADDRESSES and isinstance(item, str):
                    yield f"{ADDRESSES[key]}:{canonical(item)}", True
                elif key not in NO_USE and key not in TEXTS:
                    yield from self.references(item, soft or key in SOFT)
        elif isinstance(value, list):
            for item in value:
                yield from self.references(item, soft)
        elif isinstance(value, str) and (path := self.path(value)):
            yield path, soft
