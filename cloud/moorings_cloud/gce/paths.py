"""Names of things in Compute Engine: URLs, provider IDs, and the mark of their owner."""

import ipaddress
import json
from collections.abc import Mapping
from datetime import datetime
from typing import Any, NamedTuple

from moorings_core.base.values.lenient import json_object

Json = dict[str, Any]
"""A resource as the API has it"""
URL = "https://www.googleapis.com/compute/v1/"
"""Source: the API's reference; groups of backends have to be named by a full URL with this host"""
CLUSTER = "moorings.dev/cluster"
STACK = "moorings.dev/stack"
RESOURCE = "moorings.dev/resource"


def path_of(url: str) -> str:
    """Return a URL without its host and version, "projects/P/zones/Z/instances/N": the API writes several hosts."""
    return url[max(url.find("projects/"), 0) :]


def url_of(path: str) -> str:
    """Return the full URL of a path."""
    return URL + path_of(path)


def last(url: str) -> str:
    """Return the last part of a URL: the name."""
    return url.rpartition("/")[2]


class Machine(NamedTuple):
    """What a providerID says, "gce://PROJECT/ZONE/NAME"."""

    project: str
    zone: str
    name: str

    @property
    def path(self) -> str:
        """The path of the instance."""
        return f"projects/{self.project}/zones/{self.zone}/instances/{self.name}"


def machine_of(provider_id: str) -> Machine | None:
    """Return the machine of a Node's spec.providerID; None where it is another cloud's, or not known yet."""
    scheme, _, rest = provider_id.partition("://")
    parts = rest.split("/")
    return Machine(*parts) if scheme == "gce" and len(parts) == 3 and all(parts) else None


def plain_range(text: str) -> str:
    """Return a range in its canonical form, a single address without a prefix length."""
    network = ipaddress.ip_network(text, strict=False)
    return str(network.network_address) if network.prefixlen == network.max_prefixlen else str(network)


def plain_address(text: str) -> str:
    """Return an address in its canonical form. External IPv6 addresses of forwarding rules come with a prefix length."""
    return str(ipaddress.ip_interface(text).ip) if text else ""


def created(resource: Mapping[str, Any]) -> float | None:
    """Return when a resource was created, in seconds since the epoch."""
    stamp = resource.get("creationTimestamp")
    return datetime.fromisoformat(stamp).timestamp() if stamp else None


class Mark(NamedTuple):
    """Who a resource belongs to, as its description says. resource: the name of the whole that it is a part of."""

    cluster: str
    stack: str
    resource: str = ""

    @property
    def description(self) -> str:
        """The text that says so."""
        values = {CLUSTER: self.cluster, STACK: self.stack} | ({RESOURCE: self.resource} if self.resource else {})
        return json.dumps(values)


def mark_of(resource: Mapping[str, Any]) -> Mark:
    """Return the mark of a resource, an empty one for those of others."""
    values = json_object(resource.get("description"))
    return Mark(*(str(values.get(name) or "") for name in (CLUSTER, STACK, RESOURCE)))


def usual_zones(region: str) -> list[str]:
    """Return three zones that a region has. Source: "Regions and zones" in Compute Engine's docs."""
    return [f"{region}-{letter}" for letter in ("bcd" if region in ("us-east1", "europe-west1") else "abc")]
