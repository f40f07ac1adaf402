"""Alias ranges: pod ranges that belong to a machine's own network interface, so that the network needs no route for them.

They have no mark of an owner. The secondary range that the cluster file names is this cluster's alone, so what is taken from it is ours.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from moorings_cloud.engine.errors import ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource

from .api import Api, Request
from .api_errors import Outdated
from .paths import Json, last, path_of

SERVICE, STACK = "instances", "routes"


class AliasRanges:
    """Resources are named "ZONE/INSTANCE". Spec: {"ranges": [CIDR, ...]}, sorted. pod_range: the secondary range, "" for none."""

    mutable = frozenset({"ranges"})

    def __init__(self, api: Api, pod_range: str) -> None:
        self._api, self._range = api, pod_range

    def list(self) -> Sequence[Observed]:
        """Return the machines with ranges of this cluster."""
        found = self._api.machines("name,zone,networkInterfaces/aliasIpRanges") if self._range else []
        return [each for each in map(self._observed, found) if each.spec["ranges"]]

    def find(self, name: str) -> Observed | None:
        """Return the ranges of a machine."""
        found = self._api.get(SERVICE, **_named(name))
        return None if found is None else self._observed(found)

    def create(self, resource: Resource, token: str) -> Observed:
        """Give a machine its ranges."""
        return self._set(resource.name, resource.spec["ranges"], Request(token))

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Give a machine other ranges."""
        return self._set(resource.name, resource.spec["ranges"], Request(token))

    def is_abandoned(self, observed: Observed) -> bool:
        """Never: alias ranges go with their machine."""
        return False

    def delete(self, observed: Observed, token: str) -> None:
        """Take its ranges from a machine."""
        self._set(observed.name, [], Request(token))

    def _set(self, name: str, ranges: Sequence[str], request: Request) -> Observed:
        try:
            self._change(name, ranges, request)
        except Outdated:
            self._change(name, ranges, request)
        return Observed("alias-range", name, STACK, {"ranges": list(ranges)}, {"id": name})

    def _change(self, name: str, ranges: Sequence[str], request: Request) -> None:
        found = self._api.get(SERVICE, **_named(name))
        if found is None:
            raise ResourceNotFound(f"instance {name} is gone")
        interface = found["networkInterfaces"][0]
        others = [each for each in interface.get("aliasIpRanges") or () if each.get("subnetworkRangeName") != self._range]
        wanted = [{"ipCidrRange": each, "subnetworkRangeName": self._range} for each in ranges]
        body = {"fingerprint": interface["fingerprint"], "aliasIpRanges": others + wanted}
        path = f"{path_of(found['selfLink'])}/updateNetworkInterface"
        self._api.patch(SERVICE, path, body, request, networkInterface=interface["name"])

    def _observed(self, found: Json) -> Observed:
        name = f"{last(found['zone'])}/{found['name']}"
        return Observed("alias-range", name, STACK, {"ranges": sorted(self._own(found.get("networkInterfaces") or ()))}, {"id": name})

    def _own(self, interfaces: Iterable[Any]) -> Sequence[str]:
        aliases = [alias for interface in interfaces for alias in interface.get("aliasIpRanges") or ()]
        return [alias["ipCidrRange"] for alias in aliases if alias.get("subnetworkRangeName") == self._range]


def _named(name: str) -> dict[str, str]:
    zone, _, instance = name.partition("/")
    return {"zone": zone, "instance": instance}
