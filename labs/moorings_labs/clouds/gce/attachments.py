"""Disks at instances: attached, detached, and by how many."""

from __future__ import annotations

from .call import Call
from .cloud import Cloud
from .disk_rules import check_compatible, default_type
from .documents import Json
from .errors import GceError, in_use, invalid, not_found
from .machine_types import PUBLIC_IMAGE
from .operations import timestamp
from .registry import ACTIONS, on


def attached(cloud: Cloud, path: str, instance: Json, disk: Json) -> Json:
    """Return a disk as an instance has it, complete; one that is described by initializeParams is made. Raises GceError."""
    if disk.get("initializeParams"):
        disk = {"source": make_disk(cloud, path, instance, disk["initializeParams"])} | disk
    index = len(instance["disks"])
    given: Json = {"mode": "READ_WRITE", "deviceName": f"persistent-disk-{index}", "boot": False, "autoDelete": False, "interface": "SCSI"}
    complete = given | {key: value for key, value in disk.items() if key not in ("initializeParams", "forceAttach")}
    source = cloud.require_link(complete.get("source", ""))[1]
    complete.update(kind="compute#attachedDisk", type="PERSISTENT", index=index, diskSizeGb=source["sizeGb"], source=source["selfLink"])
    return complete


def make_disk(cloud: Cloud, path: str, instance: Json, parameters: Json) -> str:
    """Make a disk together with its instance."""
    from .verbs import prepare

    names = {"diskName": "name", "diskSizeGb": "sizeGb", "diskType": "type"}
    zone = "/".join(path.split("/")[:2])
    body = {"name": instance["name"], "type": f"{zone}/diskTypes/{default_type(instance['machineType'])}"}
    body |= {names.get(key, key): value for key, value in parameters.items()}
    if (image := body.get("sourceImage", "")) and not cloud.links.path(image) and not image.endswith(cloud.images):
        if not PUBLIC_IMAGE.fullmatch(image.removeprefix(cloud.links.base)):
            raise not_found(image.removeprefix(cloud.links.base))
        if int(body.setdefault("sizeGb", "10")) < 10:
            raise invalid("resource.disks[0].initializeParams.diskSizeGb", body["sizeGb"], "It cannot be smaller than the image (10 GB).")
    disk, resource = prepare(cloud, f"{zone}/disks", body)
    cloud.make(disk, resource | {"status": "READY"})
    return cloud.links.url(disk)


def check(cloud: Cloud, path: str, disk: Json, force: bool) -> None:
    """Check that a disk can be attached to an instance: this is done again when the operation takes effect."""
    instance = cloud.require(path)
    source, resource = cloud.require_link(disk["source"])
    zone = path.split("/")[1]
    if zone not in [link.rpartition("/")[2] for link in resource.get("replicaZones", [resource.get("zone", "")])]:
        raise invalid("resource.source", disk["source"], "The disk must be in the same zone as the instance.")
    for user in cloud.store.users(source, "instances"):
        shared = resource.get("multiWriter") or resource.get("accessMode") == "READ_WRITE_MANY"
        others = [other for other in cloud.require(user)["disks"] if other["source"] == disk["source"]]
        reading = disk["mode"] == "READ_ONLY" and all(other["mode"] == "READ_ONLY" for other in others)
        if user == path or not (shared or reading or (force and "replicaZones" in resource)):
            raise in_use("disk", cloud.links.short(source), cloud.links.short(user))
    if any(other["deviceName"] == disk["deviceName"] for other in instance["disks"]):
        raise invalid("resource.deviceName", disk["deviceName"], "The device name is already used by another disk of the instance.")
    most = cloud.require_link(instance["machineType"])[1]["maximumPersistentDisks"]
    if len(instance["disks"]) >= most:
        message = f"Exceeded limit 'maximum_persistent_disks' on resource '{instance['name']}'. Limit: {float(most)}"
        raise GceError(400, "limitExceeded", message)


@on(ACTIONS, "instances.attachDisk")
def attach(cloud: Cloud, call: Call) -> Json:
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    force = call.parameters.get("forceAttach") == "true"
    disk = attached(cloud, call.path, instance, cloud.links.expand(call.body))
    check(cloud, call.path, disk, force)

    def effect() -> None:
        cloud.faults.check_zone(cloud.project, call.path)
        cloud.check_may_act_as(call.member, instance)
        check_compatible(instance["machineType"], cloud.require_link(disk["source"])[1])
        check(cloud, call.path, disk, force)
        if force:
            take_away(cloud, disk["source"])
        present = cloud.require(call.path)
        index = {"index": len(present["disks"])}
        cloud.put(call.path, present | {"disks": [*present["disks"], disk | index]})
        stamp(cloud, disk, "lastAttachTimestamp")
        if cloud.hooks.on_attach:
            cloud.hooks.on_attach(present["name"], disk["deviceName"], cloud.view(cloud.links.path(disk["source"])))

    return cloud.operations.start(call, effect)


def stamp(cloud: Cloud, disk: Json, field: str) -> None:
    path = cloud.links.path(disk["source"])
    if resource := cloud.store.get(path):
        cloud.put(path, resource | {field: timestamp()})


def take_away(cloud: Cloud, source: str) -> None:
    """Detach a regional disk from whoever has it."""
    for user in cloud.store.users(cloud.links.path(source), "instances"):
        for disk in [disk for disk in cloud.require(user)["disks"] if disk["source"] == source]:
            remove(cloud, user, disk["deviceName"])


def remove(cloud: Cloud, path: str, device: str) -> None:
    """Detach a device; one that is gone is no error here."""
    instance = cloud.require(path)
    for disk in [disk for disk in instance["disks"] if disk["deviceName"] == device]:
        cloud.put(path, instance | {"disks": [other for other in instance["disks"] if other is not disk]})
        detached(cloud, instance, disk)


def detached(cloud: Cloud, instance: Json, disk: Json) -> None:
    """Note that an instance no longer has a disk."""
    stamp(cloud, disk, "lastDetachTimestamp")
    if cloud.hooks.on_detach and (path := cloud.links.path(disk["source"])) and cloud.store.get(path):
        cloud.hooks.on_detach(instance["name"], disk["deviceName"], cloud.view(path))


@on(ACTIONS, "instances.detachDisk")
def detach(cloud: Cloud, call: Call) -> Json:
    device = call.parameters["deviceName"]
    if not any(disk["deviceName"] == device for disk in cloud.require(call.path)["disks"]):
        raise invalid("deviceName", device, "No attached disk found with device name.")
    return cloud.operations.start(call, lambda: remove(cloud, call.path, device))


@on(ACTIONS, "instances.setDiskAutoDelete")
def set_auto_delete(cloud: Cloud, call: Call) -> Json:
    device, value = call.parameters["deviceName"], call.parameters["autoDelete"] == "true"

    def effect() -> None:
        instance = cloud.require(call.path)
        disks = [disk | {"autoDelete": value} if disk["deviceName"] == device else disk for disk in instance["disks"]]
        cloud.put(call.path, instance | {"disks": disks})

    return cloud.operations.start(call, effect)
