"""Instances: made, stopped, started, deleted, and what can be set on them."""

from __future__ import annotations

from .attachments import attached, detached
from .cloud import fingerprint
from .errors import GceError, invalid, stale
from .interfaces import prepare_interface
from .operations import timestamp
from .registry import ACTIONS, CHANGED, GONE, PREPARE, READY, default, on, only


@on(PREPARE, "instances")
def prepare_instance(cloud, path, instance):
    for field in ("machineType", "networkInterfaces", "disks"):
        if not instance.get(field):
            raise invalid(f"resource.{field}", "", "It must be specified.")
    ports = []
    for port in instance["networkInterfaces"]:
        ports.append(prepare_interface(cloud, path, port, ports))
    instance["networkInterfaces"] = ports
    for field in ("tags", "metadata"):
        instance[field] = marked(instance.get(field, {}))
    default(instance, canIpForward=False, deletionProtection=False, cpuPlatform="Intel Cascade Lake", labels={})
    disks, instance["disks"] = instance["disks"], []
    for disk in disks:
        instance["disks"].append(attached(cloud, path, instance, disk))
    instance["status"] = "PROVISIONING"


def marked(value):
    """Return tags or metadata with a fingerprint of their own."""
    content = {key: item for key, item in value.items() if key != "fingerprint"}
    return content | {"fingerprint": fingerprint(content)}


@on(CHANGED, "instances")
def instance_changed(cloud, path, before, after):
    only(before, after, {"canIpForward", "deletionProtection", "description", "scheduling"})


@on(READY, "instances")
def instance_ready(cloud, path, instance):
    cloud.put(path, instance | {"status": "RUNNING", "lastStartTimestamp": timestamp()})


@on(GONE, "instances")
def instance_gone(cloud, path, instance):
    """Its disks are free or deleted, and the groups are without it."""
    for disk in instance["disks"]:
        detached(cloud, instance, disk)
        if disk.get("autoDelete"):
            cloud.remove(cloud.links.path(disk["source"]))
    link = instance["selfLink"]
    for group in cloud.store.users(path, "instanceGroups"):
        resource = cloud.require(group)
        cloud.put(group, resource | {"_members": [member for member in resource["_members"] if member != link]})
    for group in cloud.store.users(path, "networkEndpointGroups"):
        resource = cloud.require(group)
        cloud.put(group, resource | {"_endpoints": [item for item in resource["_endpoints"] if item.get("instance") != link]})


@on(ACTIONS, "instances.delete")
def delete(cloud, call):
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    if instance["deletionProtection"]:
        raise invalid("resource", instance["name"], "Resource cannot be deleted if it's protected against deletion.")
    cloud.put(call.path, instance | {"status": "STOPPING"})
    return cloud.operations.start(call, lambda: cloud.remove(call.path), exclusive=True)


def becomes(cloud, call, now, then, **changes):
    """Start an operation that brings an instance from one state to another."""
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    cloud.put(call.path, instance | {"status": now})
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"status": then} | changes))


@on(ACTIONS, "instances.stop")
def stop(cloud, call):
    return becomes(cloud, call, "STOPPING", "TERMINATED", lastStopTimestamp=timestamp())


@on(ACTIONS, "instances.start")
def start(cloud, call):
    return becomes(cloud, call, "STAGING", "RUNNING", lastStartTimestamp=timestamp())


@on(ACTIONS, "instances.reset")
def reset(cloud, call):
    return becomes(cloud, call, "RUNNING", "RUNNING", lastStartTimestamp=timestamp())


@on(ACTIONS, "instances.suspend")
def suspend(cloud, call):
    return becomes(cloud, call, "SUSPENDING", "SUSPENDED", lastSuspendedTimestamp=timestamp())


@on(ACTIONS, "instances.resume")
def resume(cloud, call):
    return becomes(cloud, call, "STAGING", "RUNNING", lastStartTimestamp=timestamp())


def set_marked(cloud, call, field):
    """Replace tags or metadata, whose fingerprint has to be up to date."""
    before = cloud.require(call.path)
    if call.body.get("fingerprint") != before[field]["fingerprint"]:
        raise stale()
    value = marked(call.body)
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {field: value}))


@on(ACTIONS, "instances.setTags")
def set_tags(cloud, call):
    return set_marked(cloud, call, "tags")


@on(ACTIONS, "instances.setMetadata")
def set_metadata(cloud, call):
    return set_marked(cloud, call, "metadata")


@on(ACTIONS, "instances.setMachineType")
def set_machine_type(cloud, call):
    if cloud.require(call.path)["status"] != "TERMINATED":
        raise GceError(400, "resourceNotReady", "Instance must be stopped before its machine type can be changed.")
    link = cloud.links.expand(call.body.get("machineType", ""))
    cloud.require_link(link)
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"machineType": link}))
