"""Disks, snapshots and images."""

import re

from .call import Call
from .cloud import READY, VIEW, Cloud
from .disk_rules import check_iops, default_iops
from .documents import Json
from .errors import in_use, invalid
from .registry import ACTIONS, PREPARE, default, on

SOURCES = {"sourceSnapshot": "diskSizeGb", "sourceDisk": "sizeGb", "sourceImage": "diskSizeGb"}
"""What a disk can be made from, and the field with its size"""
TUNABLE = ("hyperdisk", "pd-extreme")
"""Types whose operations a second and throughput are chosen"""
MUTABLE = {"accessMode", "architecture", "labels", "provisionedIops", "provisionedThroughput", "sizeGb", "userLicenses"}


def source_of(cloud: Cloud, resource: Json) -> tuple[str, Json]:
    """Return (field, resource) of what a disk, snapshot or image is made from, ("", {}) for nothing that is known here."""
    for field in SOURCES:
        path = cloud.links.path(resource.get(field, ""))
        if path and cloud.store.get(path):
            return field, cloud.require_link(resource[field])[1]
    return "", {}


@on(PREPARE, "disks")
def prepare_disk(cloud: Cloud, path: str, disk: Json) -> None:
    scope = "/".join(path.split("/")[:2])
    disk.setdefault("type", cloud.links.url(f"{scope}/diskTypes/pd-standard"))
    field, source = source_of(cloud, disk)
    kind = cloud.require_link(disk["type"])[1]
    size = int(source.get(SOURCES.get(field, ""), 0))
    disk.setdefault("sizeGb", str(size or kind["defaultDiskSizeGb"]))
    if int(disk["sizeGb"]) < size:
        raise invalid("resource.sizeGb", disk["sizeGb"], f"Disk size cannot be smaller than that of its source ({size} GB).")
    if field:
        disk[f"{field}Id"] = source["id"]
    if path.startswith("regions/") and len(disk.get("replicaZones", ())) != 2:
        raise invalid("resource.replicaZones", disk.get("replicaZones", ""), "A regional disk must have two zones.")
    default(disk, **default_iops(disk, source if field == "sourceDisk" else {}))
    check_disk(cloud, disk)
    disk.update(status="CREATING", physicalBlockSizeBytes=disk.get("physicalBlockSizeBytes", "4096"))


def check_disk(cloud: Cloud, disk: Json) -> None:
    """Check size and performance by the disk's type.

    Persistent disks may be smaller than their type says: upstream's end-to-end tests have some of 2 GB on Compute Engine.
    """
    kind = cloud.require_link(disk["type"])[1]
    least, most = (int(number) for number in re.findall(r"\d+", kind["validDiskSize"]))
    least = 1 if kind["name"].startswith("pd-") else least
    if not least <= int(disk["sizeGb"]) <= most:
        raise invalid("resource.sizeGb", disk["sizeGb"], f"Disk size must be between {least} and {most} GB for {kind['name']}.")
    for field in ("provisionedIops", "provisionedThroughput"):
        if int(disk.get(field, 0)) and not kind["name"].startswith(TUNABLE):
            raise invalid(f"resource.{field}", disk[field], f"It can't be specified for {kind['name']}.")
    check_iops(disk)


@on(READY, "disks", "snapshots", "images")
def ready(cloud: Cloud, path: str, resource: Json) -> None:
    cloud.faults.check_zone(cloud.project, path)
    cloud.put(path, resource | {"status": "READY"})


@on(VIEW, "disks")
def disk_view(cloud: Cloud, path: str, disk: Json) -> Json:
    return {"users": [cloud.links.url(user) for user in cloud.store.users(path, "instances")] or None}


@on(ACTIONS, "disks.resize")
def resize(cloud: Cloud, call: Call) -> Json:
    return modify(cloud, call, {"sizeGb": call.body.get("sizeGb", "0")}, growing=True)


@on(ACTIONS, "disks.update")
def update(cloud: Cloud, call: Call) -> Json:
    """Change the fields that `paths` or `updateMask` name, without them those in the body.

    In the discovery document `updateMask` is a list with commas, but `paths` is repeated: each value is one field.
    """
    mask = [name for name in (*call.repeated.get("paths", ()), *call.parameters.get("updateMask", "").split(",")) if name]
    chosen = {camel(name.removeprefix("disk.")) for name in mask} or call.body.keys() - {"name", "kind"}
    if wrong := chosen - MUTABLE:
        raise invalid("updateMask", min(wrong), "The field can't be updated.")
    return modify(cloud, call, {name: call.body[name] for name in chosen if name in call.body})


def camel(name: str) -> str:
    return re.sub(r"_([a-z])", lambda match: match[1].upper(), name)


def modify(cloud: Cloud, call: Call, changes: Json, *, growing: bool = False) -> Json:
    before = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    old, new = int(before["sizeGb"]), int(changes.get("sizeGb") or before["sizeGb"])
    if new < old or (growing and new == old):
        raise invalid("resource.sizeGb", new, f"New disk size '{new} GB' must be larger than existing size '{old} GB'.")
    check_disk(cloud, before | changes)
    cloud.quotas.check(call.path, before | changes, before)
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | changes))


@on(PREPARE, "snapshots")
def prepare_snapshot(cloud: Cloud, path: str, snapshot: Json) -> None:
    if not snapshot.get("sourceDisk"):
        raise invalid("resource.sourceDisk", "", "It must be specified.")
    disk = cloud.require_link(snapshot["sourceDisk"])[1]
    snapshot.update(sourceDiskId=disk["id"], diskSizeGb=disk["sizeGb"], status="CREATING", storageBytes="0")
    snapshot.setdefault("snapshotType", "STANDARD")
    snapshot.setdefault("storageLocations", ["eu"])


@on(ACTIONS, "disks.createSnapshot")
def create_snapshot(cloud: Cloud, call: Call) -> Json:
    from .verbs import prepare

    path, snapshot = prepare(cloud, "global/snapshots", call.body | {"sourceDisk": cloud.links.url(call.path)})
    cloud.make(path, snapshot)
    undo = lambda: cloud.remove(path)  # noqa: E731
    return cloud.operations.start(call, lambda: cloud.ready(path), target=path, undo=undo, exclusive=True)


@on(PREPARE, "images")
def prepare_image(cloud: Cloud, path: str, image: Json) -> None:
    field, source = source_of(cloud, image)
    if not field and not image.get("rawDisk"):
        raise invalid("resource.sourceDisk", "", "A source must be specified.")
    users = cloud.store.users(cloud.links.path(image["sourceDisk"]), "instances") if field == "sourceDisk" else ()
    if users and not image.pop("_force", False):
        raise in_use("disk", image["sourceDisk"], cloud.links.short(users[0]))
    image.update(diskSizeGb=source.get(SOURCES.get(field, ""), "10"), status="PENDING", sourceType="RAW", archiveSizeBytes="0")
    if field:
        image[f"{field}Id"] = source["id"]


@on(ACTIONS, "images.insert")
def insert_image(cloud: Cloud, call: Call) -> Json:
    from .verbs import insert

    call.body = call.body | ({"_force": True} if call.parameters.get("forceCreate") == "true" else {})
    return insert(cloud, call)


@on(ACTIONS, "images.getFromFamily")
def get_from_family(cloud: Cloud, call: Call) -> Json:
    family = call.parameters["family"]
    images = cloud.store.collection(call.path).items()
    found = [(image["creationTimestamp"], path) for path, image in images if image.get("family") == family]
    return cloud.view(max(found)[1] if found else f"{call.path}/{family}")
