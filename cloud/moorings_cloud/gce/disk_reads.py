"""What Compute Engine has: disks, instances and snapshots. Threads that ask at the same time share a call."""

from collections.abc import Iterable, Mapping, Sequence

from moorings_cloud.disks.batch import Batch, ScopedBatch
from moorings_cloud.disks.sizes import GIB
from moorings_core.ports.disks import Disk, DiskNotFound, DiskSnapshot

from .api import Api
from .disk_paths import GLOBAL, Path, Place, parse
from .partial_lists import Listing
from .paths import Json, created, last

MOST_NAMES = 40
"""Names in a filter: it is part of the URL"""


class Reads:
    """interval: seconds between two calls of one kind."""

    def __init__(self, api: Api, interval: float) -> None:
        self._api = api
        self._resources = ScopedBatch(self._read_resources, lambda path: (path.project, path.place), interval=interval)
        self._named = Batch(self._read_named, size=MOST_NAMES, interval=interval)

    def find(self, path: Path) -> Json | None:
        """Return a disk, instance or snapshot, or None where there is none."""
        return self._resources.get(path)

    def find_many(self, paths: Iterable[Path]) -> Mapping[Path, Json]:
        """Return those that exist."""
        return self._resources.get_many(paths)

    def existing(self, path: Path) -> Json:
        """Return a disk, instance or snapshot. Raises DiskNotFound."""
        if (found := self.find(path)) is None:
            raise DiskNotFound(f"there is no {path}")
        return found

    def disks_named(self, name: str) -> Listing:
        """Return the disks of a name in all zones and regions, whoever made them."""
        return self._named.get_many([name])[name]

    def zones(self, region: str, *, include_down: bool = False) -> Sequence[str]:
        """Return the names of a region's zones."""
        zones = [zone for zone in self._api.list_all("zones") if include_down or zone["status"] == "UP"]
        return sorted(zone["name"] for zone in zones if zone["name"].startswith(f"{region}-"))

    def _read_resources(self, paths: Sequence[Path]) -> Mapping[Path, Json]:
        groups: dict[Path, list[str]] = {}
        for path in paths:
            groups.setdefault(path._replace(name=""), []).append(path.name)
        return {
            group._replace(name=each["name"]): each
            for group, names in groups.items()
            for each in list_named(self._api, group.service, group.place, names, group.project)
        }

    def _read_named(self, names: Sequence[str]) -> Mapping[str, Listing]:
        disks, unreachable = self._api.reachable("disks", filter=named(names))
        return {name: Listing([disk for disk in disks if disk["name"] == name], unreachable) for name in names}


def named(names: Sequence[str]) -> str:
    """Return a filter for names."""
    return " OR ".join(f'(name = "{name}")' for name in names)


def list_named(api: Api, service: str, place: Place, names: Sequence[str], project: str) -> Sequence[Json]:
    """Return what a place of a project has with these names."""
    parts = [names[start : start + MOST_NAMES] for start in range(0, len(names), MOST_NAMES)]
    return [each for part in parts for each in api.list_all(service, project=project, **place.fields(), filter=named(part))]


def path_of(disk: Json, project: str) -> Path:
    """Return where a disk is."""
    place = Place("zone", last(disk["zone"])) if disk.get("zone") else Place("region", last(disk["region"]))
    return Path(project, place, "disks", disk["name"])


def zones_of(disk: Json) -> tuple[str, ...]:
    """Return the zones from which a disk can be attached."""
    return tuple(last(each) for each in ([disk["zone"]] if disk.get("zone") else disk["replicaZones"]))


def users_of(disk: Json) -> Sequence[Path]:
    """Return the machines that a disk is attached to."""
    return [parse(each, "instances") for each in disk.get("users") or ()]


def source_disk(attached: Json) -> Path | None:
    """Return the disk of an AttachedDisk; local SSDs are none."""
    return parse(attached["source"], "disks") if attached.get("source") else None


def source_of(disk: Json) -> str:
    """Return what a disk was made from, as the port has it."""
    if disk.get("sourceDisk"):
        return f"volume:{parse(disk['sourceDisk'], 'disks')}"
    return f"snapshot:{parse(disk['sourceSnapshot'], 'snapshots')}" if disk.get("sourceSnapshot") else ""


def to_disk(disk: Json, project: str) -> Disk:
    """Return a disk as the port has it."""
    return Disk(
        id=str(path_of(disk, project)),
        name=disk["name"],
        size=int(disk["sizeGb"]) * GIB,
        zones=zones_of(disk),
        attached=tuple(map(str, users_of(disk))),
        source=source_of(disk),
    )


def to_snapshot(snapshot: Json, project: str) -> DiskSnapshot:
    """Return a snapshot as the port has it."""
    return DiskSnapshot(
        id=str(Path(project, GLOBAL, "snapshots", snapshot["name"])),
        name=snapshot["name"],
        disk=str(parse(snapshot["sourceDisk"], "disks")),
        size=int(snapshot["diskSizeGb"]) * GIB,
        created=created(snapshot) or 0.0,
        ready=snapshot["status"] == "READY",
    )
