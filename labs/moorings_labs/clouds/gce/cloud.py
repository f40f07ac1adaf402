"""The project's state: resources, operations, quotas, and what every collection has in common."""

from __future__ import annotations

import base64
import hashlib
import ipaddress
import itertools
import json

from .errors import invalid, not_found
from .links import Links, canonical
from .operations import Operations, number, timestamp
from .quotas import Quotas
from .registry import GONE, READY, VIEW
from .store import Store

KEPT = {
    "addresses", "backendServices", "disks", "diskTypes", "healthChecks", "httpHealthChecks", "images", "instanceGroups", "instances",
    "machineTypes", "networkEndpointGroups", "networks", "regions", "snapshots", "subnetworks", "targetPools", "zones",
}  # fmt: skip
"""Links to these have to lead somewhere; others, as to licenses, are not looked at"""

MARKED = {"instanceGroups": ["namedPorts"]}
"""Fields that a fingerprint covers, where it is not all of them"""


class Cloud:
    """regions: {region: its zones}. hooks: has on_attach, on_detach and guest, as GceDouble."""

    def __init__(self, api, base, project, regions, hooks):
        self.api, self.project, self.regions = api, project, regions
        self.links = Links(base, project)
        self.store = Store(self.links)
        self.operations = Operations(self.store, self.links)
        self.quotas = Quotas(self.store, {zone: region for region, zones in regions.items() for zone in zones})
        self.unhealthy = set()
        self.hooks = hooks
        self.denied = False
        self.last_internal = {}
        self.subnetworks_with_ipv6 = itertools.count(1)
        self.external_addresses = ipaddress.ip_network("198.18.0.0/15").hosts()

    def users_of(self, address, collection=""):
        """Return the paths of the rules and machines that use an IP address."""
        return self.store.users(f"ip:{canonical(address)}", collection)

    def keepers_of(self, address):
        """Return the paths of the `addresses` that reserve an IP address."""
        return self.store.users(f"reserved:{canonical(address)}")

    def taken(self, address):
        return bool(self.users_of(address) or self.keepers_of(address))

    def region(self, path):
        """Return the region of a path, "" for a global one."""
        return self.quotas.region(path)

    def require(self, path):
        """Return a resource. Raises GceError when there is none."""
        resource = self.store.get(path)
        if resource is None:
            raise not_found(self.links.short(path))
        return resource

    def require_link(self, link):
        """Return path and resource of a link, which has to lead to one that is ready."""
        path = self.links.path(link)
        if not path:
            raise not_found(link)
        resource = self.require(path)
        self.operations.require_free(path)
        return path, resource

    def view(self, path):
        """Return a resource as the API shows it."""
        resource = self.require(path)
        shown = {key: value for key, value in resource.items() if not key.startswith("_")}
        compute = VIEW.get(path.split("/")[-2])
        computed = compute(self, path, resource) if compute else {}
        return {key: value for key, value in (shown | computed).items() if value is not None}

    def make(self, path, resource):
        """Keep a new resource, with what the server gives each."""
        collection = path.split("/")[-2]
        fields = self.api.properties(collection)
        given = {"kind": fields["kind"]["default"], "id": number(), "creationTimestamp": timestamp(), "selfLink": self.links.url(path)}
        kind, _, scope = path.partition("/")
        if kind in ("zones", "regions") and kind[:-1] in fields and "/" in scope:
            given[kind[:-1]] = self.links.url("/".join(path.split("/")[:2]))
        self.put(path, resource | given)

    def put(self, path, resource):
        """Keep a resource with fresh fingerprints."""
        fields = self.api.properties(path.split("/")[-2])
        marked = dict(resource)
        if "fingerprint" in fields:
            covered = MARKED.get(path.split("/")[-2], resource.keys() - {"fingerprint"})
            marked["fingerprint"] = fingerprint({key: resource.get(key) for key in covered})
        if "labelFingerprint" in fields:
            marked["labelFingerprint"] = fingerprint(resource.get("labels", {}))
        self.store.put(path, marked)

    def ready(self, path):
        """Finish the making of a resource."""
        if finish := READY.get(path.split("/")[-2]):
            finish(self, path, self.require(path))

    def remove(self, path):
        """Delete a resource, with all that goes with it."""
        resource = self.store.get(path)
        self.store.remove(path)
        if resource and (clean := GONE.get(path.split("/")[-2])):
            clean(self, path, resource)

    def check_references(self, resource, before=None):
        """Check that what a resource newly refers to exists. Raises GceError."""
        known = dict(self.links.references(before or {}))
        for path, _ in self.links.references(resource):
            if path in known or ":" in path or path.split("/")[-2] not in KEPT:
                continue
            if path.split("/")[-2] == "networks" and self.store.get(path) is None:
                raise invalid("resource.network", self.links.url(path), "The referenced network resource cannot be found.")
            self.require(path)
            self.operations.require_free(path)


def fingerprint(value):
    """Return a short hash of a value, as the API has them."""
    text = json.dumps(value, sort_keys=True, default=sorted).encode()
    return base64.b64encode(hashlib.sha1(text, usedforsecurity=False).digest()[:8]).decode()
