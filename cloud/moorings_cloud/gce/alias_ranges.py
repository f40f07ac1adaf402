"""Alias ranges: pod ranges that belong to a machine's own network interface, so that the network needs no route for them.

They have no mark of an owner. The secondary range that the cluster file names is this cluster's alone, so what is taken from it is ours.
Its name is unique only within its subnetwork, and many clusters call theirs "pods".
"""

from collections.abc import Sequence

from moorings_cloud.engine.errors import ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType
from moorings_core.base.log import get_logger

from .api import Api, Request
from .api_errors import Outdated
from .paths import Json, last, path_of
from .settings import Settings

log = get_logger(__name__)
SERVICE = "instances"
STACK = "routes"


class AliasRanges(ResourceType):
    """Resources are named "ZONE/INSTANCE". Spec: {"ranges": [CIDR, ...]}, sorted."""

    mutable = frozenset({"ranges"})

    def __init__(self, api: Api, settings: Settings) -> None:
        self._api = api
        self._settings = settings
        self._range = settings.pod_range

    def list(self) -> Sequence[Observed]:
        """Return the machines with ranges of this cluster."""
        if not self._range or not (subnetwork := self._subnetwork()):
            return []
        machines = self._api.machines("name,zone,networkInterfaces/subnetwork,networkInterfaces/aliasIpRanges").items
        inside = [machine for machine in machines if path_of(_first_interface(machine).get("subnetwork", "")) == subnetwork]
        return [observed for observed in map(self._observed, inside) if observed.spec["ranges"]]

    def _subnetwork(self) -> str | None:
        """Return the path of the subnetwork that has the secondary range; None if that is unclear, and nothing may be deleted."""
        settings = self._settings
        paths = [
            path_of(subnetwork["selfLink"])
            for subnetwork in self._api.list_all("subnetworks", project=settings.network_project, region=settings.region)
            if path_of(subnetwork["network"]) == settings.network
            and any(secondary["rangeName"] == self._range for secondary in subnetwork.get("secondaryIpRanges") or ())
        ]
        path = next((path for path in paths if len(paths) == 1 or last(path) == settings.subnetwork), None)
        if path is None:
            log.warning("no single subnetwork has podRange: set cloud.parameters.network and subnetwork", range=self._range, matches=paths)
        return path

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
        if self._own(interface) == sorted(ranges):
            return
        others = [each for each in interface.get("aliasIpRanges") or () if each.get("subnetworkRangeName") != self._range]
        wanted = [{"ipCidrRange": each, "subnetworkRangeName": self._range} for each in ranges]
        body = {"fingerprint": interface["fingerprint"], "aliasIpRanges": others + wanted}
        path = f"{path_of(found['selfLink'])}/updateNetworkInterface"
        self._api.patch(path, body, request, networkInterface=interface["name"])

    def _observed(self, found: Json) -> Observed:
        name = f"{last(found['zone'])}/{found['name']}"
        return Observed("alias-range", name, STACK, {"ranges": self._own(_first_interface(found))}, {"id": name})

    def _own(self, interface: Json) -> Sequence[str]:
        aliases = interface.get("aliasIpRanges") or ()
        return sorted(alias["ipCidrRange"] for alias in aliases if alias.get("subnetworkRangeName") == self._range)


def _first_interface(machine: Json) -> Json:
    interface: Json = (machine.get("networkInterfaces") or [{}])[0]
    return interface


def _named(name: str) -> dict[str, str]:
    zone, _, instance = name.partition("/")
    return {"zone": zone, "instance": instance}
