"""Instances: made, stopped, started, deleted, and what can be set on them.

Sources: the schemas Instance, Scheduling and Metadata; "Spot VMs", "Instance lifecycle" and "Set and query guest attributes" in the docs.
"""

from __future__ import annotations

import copy
import re
from collections.abc import Iterable

from moorings_labs.clouds.gce.interfaces import marked

from . import verbs
from .addresses import external_address
from .attachments import attached, detached
from .call import Call
from .cloud import GONE, READY, Cloud
from .constraints import check_constraints
from .disk_rules import check_compatible
from .documents import Json
from .errors import GceError, invalid, not_ready, stale
from .interfaces import prepare_interface
from .machine_types import check_instance, provide
from .operations import timestamp
from .registry import ACTIONS, CHANGED, PREPARE, default, on, only

MOST_METADATA_VALUE = 256 << 10


@on(PREPARE, "instances")
def prepare_instance(cloud: Cloud, path: str, instance: Json) -> None:
    for field in ("machineType", "networkInterfaces", "disks"):
        if not instance.get(field):
            raise invalid(f"resource.{field}", "", "It must be specified.")
    ports: list[Json] = []
    for port in instance["networkInterfaces"]:
        ports.append(prepare_interface(cloud, path, port, ports))
    instance["networkInterfaces"] = ports
    for field in ("tags", "metadata"):
        instance[field] = marked(instance.get(field, {}))
    default(instance, canIpForward=False, deletionProtection=False, cpuPlatform="Intel Cascade Lake", labels={})
    check_fields(instance)
    instance["scheduling"] = scheduling(instance.get("scheduling", {}))
    provide(cloud, cloud.links.path(instance["machineType"]))
    machine_type = cloud.require_link(instance["machineType"])[1]
    check_instance(machine_type, instance)
    check_constraints(cloud.faults.constraints, cloud.project, instance)
    instance.update(status="PROVISIONING", _cpus=machine_type["guestCpus"])
    cloud.quotas.check(path, instance)  # before its boot disk exists
    disks, instance["disks"] = instance["disks"], []
    for disk in disks:
        instance["disks"].append(attached(cloud, path, instance, disk))


def check_fields(instance: Json) -> None:
    for tag in instance["tags"].get("items", ()):
        if not re.fullmatch(r"[a-z]([-a-z0-9]{0,61}[a-z0-9])?", tag):
            raise invalid("resource.tags.items", tag, verbs.NAME)
    for item in instance["metadata"].get("items", ()):
        if len(item["value"].encode()) > MOST_METADATA_VALUE:
            raise invalid("resource.metadata.items.value", item["key"], f"It must be at most {MOST_METADATA_VALUE} bytes.")
    if len(instance.get("serviceAccounts", ())) > 1:
        raise invalid("resource.serviceAccounts", "", "Only one service account per instance is supported.")


def scheduling(given: Json) -> Json:
    """Return the scheduling of a new instance, complete."""
    if given.get("provisioningModel") != "SPOT":
        return {"provisioningModel": "STANDARD", "automaticRestart": True, "onHostMaintenance": "MIGRATE", "preemptible": False} | given
    if given.get("automaticRestart") or given.get("onHostMaintenance") == "MIGRATE":
        raise invalid("resource.scheduling", given, "Spot VMs can neither be restarted automatically nor migrated.")
    return {"automaticRestart": False, "onHostMaintenance": "TERMINATE", "preemptible": True, "instanceTerminationAction": "STOP"} | given


@on(ACTIONS, "instances.insert")
def insert(cloud: Cloud, call: Call) -> Json:
    path, instance = verbs.prepare(cloud, call.path, call.body)
    cloud.make(path, instance)

    def effect() -> None:
        cloud.check_may_act_as(call.member, instance)
        for disk in instance["disks"]:
            check_compatible(instance["machineType"], cloud.require_link(disk["source"])[1])
        cloud.ready(path)

    return cloud.operations.start(call, effect, target=path, undo=lambda: cloud.remove(path), exclusive=True)


@on(CHANGED, "instances")
def instance_changed(cloud: Cloud, path: str, before: Json, after: Json) -> None:
    only(before, after, {"canIpForward", "deletionProtection", "description", "scheduling"})


@on(READY, "instances")
def instance_ready(cloud: Cloud, path: str, instance: Json) -> None:
    """A stopped instance has lost its ephemeral external address, and gets another one."""
    cloud.faults.check_zone(cloud.project, path)
    ports = copy.deepcopy(instance["networkInterfaces"])
    for config in [config for port in ports for config in port.get("accessConfigs", ()) if "natIP" not in config]:
        config["natIP"] = external_address(cloud)
    cloud.put(path, instance | {"status": "RUNNING", "lastStartTimestamp": timestamp(), "networkInterfaces": ports})


def terminate(cloud: Cloud, path: str) -> None:
    """Stop an instance. Its disks stay attached, and reserved addresses stay its own."""
    instance = cloud.require(path)
    ports = copy.deepcopy(instance["networkInterfaces"])
    for config in [config for port in ports for config in port.get("accessConfigs", ()) if not cloud.keepers_of(config.get("natIP", ""))]:
        config.pop("natIP", None)
    cloud.put(path, instance | {"status": "TERMINATED", "lastStopTimestamp": timestamp(), "networkInterfaces": ports})


def preempt(cloud: Cloud, path: str) -> None:
    """Take an instance away."""
    if cloud.require(path)["scheduling"].get("instanceTerminationAction") == "DELETE":
        cloud.remove(path)
    else:
        terminate(cloud, path)


def publish_host_keys(cloud: Cloud, path: str, keys: Iterable[str]) -> None:
    """Keep the guest attributes hostkeys/TYPE. A guest can write them only if its metadata enables guest attributes."""
    instance = cloud.require(path)
    if has_guest_attributes(instance) and not cloud.faults.is_queried_too_often(instance["id"]):
        cloud.put(path, instance | {"_hostKeys": {key.split()[0]: key.split()[1] for key in keys}})


def has_guest_attributes(instance: Json) -> bool:
    return any(
        (item["key"], item["value"].lower()) == ("enable-guest-attributes", "true") for item in instance["metadata"].get("items", ())
    )


@on(ACTIONS, "instances.getGuestAttributes")
def guest_attributes(cloud: Cloud, call: Call) -> Json:
    instance = cloud.require(call.path)
    cloud.faults.count_guest_query(instance["id"])
    query = call.parameters.get("queryPath", "")
    if not has_guest_attributes(instance):
        raise GceError(400, "badRequest", "Guest attributes endpoint is disabled.")
    if query not in ("", "hostkeys/") or not instance.get("_hostKeys"):
        raise GceError(404, "notFound", f"The resource '{query}' of type 'Guest Attribute' was not found.")
    items = [{"namespace": "hostkeys", "key": key, "value": value} for key, value in instance["_hostKeys"].items()]
    return {"kind": "compute#guestAttributes", "queryPath": query, "queryValue": {"items": items}}


@on(GONE, "instances")
def instance_gone(cloud: Cloud, path: str, instance: Json) -> None:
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
def delete(cloud: Cloud, call: Call) -> Json:
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    if instance["deletionProtection"]:
        raise invalid("resource", instance["name"], "Resource cannot be deleted if it's protected against deletion.")
    cloud.put(call.path, instance | {"status": "STOPPING"})
    return cloud.operations.start(call, lambda: cloud.remove(call.path), exclusive=True)


def becomes(cloud: Cloud, call: Call, now: str, then: str, **changes: str) -> Json:
    """Start an operation that brings an instance from one state to another."""
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    cloud.put(call.path, instance | {"status": now})
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {"status": then} | changes))


@on(ACTIONS, "instances.stop")
def stop(cloud: Cloud, call: Call) -> Json:
    cloud.operations.require_free(call.path)
    cloud.put(call.path, cloud.require(call.path) | {"status": "STOPPING"})
    return cloud.operations.start(call, lambda: terminate(cloud, call.path))


@on(ACTIONS, "instances.start")
def start(cloud: Cloud, call: Call) -> Json:
    instance = cloud.require(call.path)
    cloud.operations.require_free(call.path)
    if instance["status"] == "RUNNING":
        return cloud.operations.start(call, lambda: None)
    if instance["status"] != "TERMINATED":
        raise not_ready(cloud.links.short(call.path))
    cloud.quotas.check(call.path, instance | {"status": "STAGING"}, instance)
    cloud.put(call.path, instance | {"status": "STAGING"})
    return cloud.operations.start(call, lambda: cloud.ready(call.path), undo=lambda: terminate(cloud, call.path))


@on(ACTIONS, "instances.reset")
def reset(cloud: Cloud, call: Call) -> Json:
    return becomes(cloud, call, "RUNNING", "RUNNING", lastStartTimestamp=timestamp())


@on(ACTIONS, "instances.suspend")
def suspend(cloud: Cloud, call: Call) -> Json:
    return becomes(cloud, call, "SUSPENDING", "SUSPENDED", lastSuspendedTimestamp=timestamp())


@on(ACTIONS, "instances.resume")
def resume(cloud: Cloud, call: Call) -> Json:
    return becomes(cloud, call, "STAGING", "RUNNING", lastStartTimestamp=timestamp())


def set_marked(cloud: Cloud, call: Call, field: str) -> Json:
    """Replace tags or metadata, whose fingerprint has to be up to date."""
    before = cloud.require(call.path)
    if call.body.get("fingerprint") != before[field]["fingerprint"]:
        raise stale()
    value = marked(call.body)
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | {field: value}))


@on(ACTIONS, "instances.setTags")
def set_tags(cloud: Cloud, call: Call) -> Json:
    return set_marked(cloud, call, "tags")


@on(ACTIONS, "instances.setMetadata")
def set_metadata(cloud: Cloud, call: Call) -> Json:
    instance = cloud.require(call.path)
    check_fields(instance | {"metadata": call.body})
    cloud.check_may_act_as(call.member, instance)
    return set_marked(cloud, call, "metadata")


@on(ACTIONS, "instances.setMachineType")
def set_machine_type(cloud: Cloud, call: Call) -> Json:
    if cloud.require(call.path)["status"] != "TERMINATED":
        raise GceError(400, "resourceNotReady", "Instance must be stopped before its machine type can be changed.")
    link = cloud.links.expand(call.body.get("machineType", ""))
    provide(cloud, cloud.links.path(link))
    machine_type = cloud.require_link(link)[1]
    instance = cloud.require(call.path)
    check_instance(machine_type, instance)
    for disk in instance["disks"]:
        check_compatible(link, cloud.require_link(disk["source"])[1])
    change = {"machineType": link, "_cpus": machine_type["guestCpus"]}
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | change))
