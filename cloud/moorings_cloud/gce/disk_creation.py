"""Creating persistent disks and hyperdisks, once for each name.

A disk's name is unique only in its zone, so all zones are searched before one is made. One that can't be listed matters only if the
request names it.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from moorings_cloud.disks.sizes import size_of, spread
from moorings_cloud.disks.waiting import until
from moorings_cloud.engine.errors import NoCapacity, OutcomeUnknown, ResourceExists, ResourceNotFound
from moorings_core.ports.disks import DiskError, DiskExists, DiskRefused, DiskRequest

from .disk_operations import Operations
from .disk_parameters import LEAST_GIB, Plan, is_owned, plan_disk
from .disk_paths import Path, Place, parse, resource_name
from .disk_reads import Reads, path_of, source_of, zones_of
from .partial_lists import outage
from .paths import Json, last

Places = Sequence[tuple[Place, Sequence[str]]]
"""Each with its zones"""


class Creation:
    """cluster: value of the owner label; region: where disks without a zone are made; patience: seconds for a new disk."""

    def __init__(self, project: str, reads: Reads, operations: Operations, cluster: str, region: str, patience: float) -> None:
        self._project, self._reads, self._operations, self._patience = project, reads, operations, patience
        self._cluster, self._region = cluster, region

    def create(self, request: DiskRequest) -> Json:
        """Return the disk of a request. Raises DiskExists, DiskRefused, DiskQuota, DiskNotFound for its source."""
        is_clone = request.source.startswith("volume:")
        original = self._reads.existing(parse(request.source.removeprefix("volume:"), "disks")) if is_clone else None
        plan, name = plan_disk(request, self._cluster, original), resource_name(request.name)
        places = self._places(request, plan, original)
        try:
            self._settle(name, places)
        except OutcomeUnknown:  # perhaps of a zone that the disk can do without
            self._settle(name, self._places(request, plan, original, self._reads.disks_named(name).unreachable))
        disks, unreachable = self._reads.disks_named(name)
        if found := self._existing(disks, request, plan):
            return self._wait(path_of(found, self._project))
        if unreachable:
            places = self._places(request, plan, original, unreachable)
        full: Exception = DiskRefused("there is no zone for it")
        for place, zones in places:
            try:
                return self._make(Path(self._project, place, "disks", name), zones, request, plan)
            except NoCapacity as error:
                full = error
        raise full

    def _settle(self, name: str, places: Places) -> None:
        self._operations.settle(*(Path(self._project, place, "disks", name) for place, _ in places))

    def _existing(self, disks: Sequence[Json], request: DiskRequest, plan: Plan) -> Json | None:
        """Return this cluster's disk among those of a name. Raises DiskExists where it is for another request."""
        found = [disk for disk in disks if is_owned(disk, self._cluster)]
        if found:
            self._expect_same(found[0], request, plan)
        return found[0] if found else None

    def _expect_same(self, disk: Json, request: DiskRequest, plan: Plan) -> None:
        mine = is_owned(disk, self._cluster)
        kind = last(disk["type"])
        sizes = (plan.size,) if plan.names_kind else (plan.size, size_of(request, LEAST_GIB.get(kind, 1)))
        same = int(disk["sizeGb"]) in sizes and source_of(disk) == request.source and (kind == plan.kind or not plan.names_kind)
        if not mine or not same or (request.zones and not set(request.zones) & set(zones_of(disk))):
            raise DiskExists(
                f"there is {path_of(disk, self._project)}: {int(disk['sizeGb'])} GiB, {last(disk['type'])}"
                + (f", made from {source_of(disk)}" if source_of(disk) else "")
                + ("" if mine else ", of another owner")
            )

    def _places(self, request: DiskRequest, plan: Plan, source: Json | None, unreachable: Collection[str] = ()) -> Places:
        """Return where a disk may be made, the best first. Raises OutcomeUnknown if a zone that it needs is unreachable."""
        zones = list(request.zones)
        if source:
            near = [zone for zone in zones_of(source) if not zones or zone in zones]
            if not near:
                raise DiskRefused(f"a copy of {request.source} is in {' or '.join(zones_of(source))}, not in {', '.join(zones)}")
            zones = near
        if hidden := [zone for zone in zones if zone in unreachable]:
            raise outage(hidden[0])
        zones = zones or [zone for zone in spread(self._zones(self._region), request.name) if zone not in unreachable]
        zones = [zone for zone in zones if not plan.pools or zone in plan.pools]
        if not plan.replicated:
            return [(Place("zone", zone), (zone,)) for zone in zones]
        if not zones:
            return []
        region = zones[0].rpartition("-")[0]
        more = [zone for zone in [*request.zones, *self._zones(region)] if zone != zones[0] and zone.startswith(f"{region}-")]
        more.sort(key=unreachable.__contains__)
        if not more:
            raise DiskRefused(f"a regional disk needs two zones: {region} has one")
        return [(Place("region", region), (zones[0], more[0]))]

    def _zones(self, region: str) -> Sequence[str]:
        if not region:
            raise DiskRefused("the disk has no location: neither the request nor the parameter region gives one")
        return self._reads.zones(region)

    def _make(self, path: Path, zones: Sequence[str], request: DiskRequest, plan: Plan) -> Json:
        where = f"projects/{path.project}/{path.place.kind}s/{path.place.name}"
        kind, _, source = request.source.partition(":")
        resource = {**plan.resource, "name": path.name, "type": f"{where}/diskTypes/{plan.kind}"}
        if source:
            resource["source_disk" if kind == "volume" else "source_snapshot"] = source
        if plan.replicated:
            resource["replica_zones"] = [f"projects/{path.project}/zones/{zone}" for zone in zones]
        if plan.pools:
            resource["storage_pool"] = plan.pools[path.place.name]
        try:
            self._operations.run(path, "insert", disk_resource=resource)
        except ResourceExists:
            self._expect_same(self._reads.existing(path), request, plan)
        except ResourceNotFound as error:
            if "/diskTypes/" in str(error):
                raise DiskRefused(f"{path.place.name} has no disks of the type {plan.kind}: check the parameter type") from None
            raise
        return self._wait(path)

    def _wait(self, path: Path) -> Json:
        def look() -> Json | None:
            disk = self._reads.existing(path)
            if disk["status"] == "FAILED":
                raise DiskError(f"Compute Engine did not create {path}")
            return disk if disk["status"] == "READY" else None

        return until(look, self._patience, f"{path} is made")
