"""Groups of backends: instance groups, and groups of network endpoints."""

from __future__ import annotations

from collections.abc import Sequence

from . import listing
from .call import Call
from .cloud import VIEW, Cloud
from .documents import Json
from .errors import GceError, invalid, stale
from .registry import ACTIONS, PREPARE, on

MOST = 2000
"""Instances in a group"""


def members(cloud: Cloud, group: str) -> list[str]:
    """Return the paths of the instances in a group of either kind."""
    resource = cloud.store.get(group) or {}
    endpoints = [item["instance"] for item in resource.get("_endpoints", ()) if "instance" in item]
    return [cloud.links.path(link) for link in [*resource.get("_members", ()), *endpoints]]


def check_single_group(cloud: Cloud, groups: Sequence[str], joining: Sequence[str] = ()) -> None:
    """An instance may be in one instance group only that a load balancer uses."""
    for group in groups:
        for instance in [*members(cloud, group), *joining]:
            for other in cloud.store.users(instance, "instanceGroups"):
                if other != group and (other in groups or cloud.store.users(other, "backendServices")):
                    link = cloud.links.short(instance)
                    message = f"Validation failed for instance '{link}': instance may belong to at most one load-balanced instance group."
                    raise GceError(400, "instanceInMultipleLoadBalancedIgs", message)


@on(PREPARE, "instanceGroups")
def prepare_group(cloud: Cloud, path: str, group: Json) -> None:
    group.update(_members=[])


@on(VIEW, "instanceGroups")
def group_view(cloud: Cloud, path: str, group: Json) -> Json:
    return {"size": len(group["_members"])}


def named(cloud: Cloud, call: Call) -> list[str]:
    """Return the links of the instances that a call names, all in the group's zone."""
    links = [cloud.links.expand(item.get("instance", "")) for item in call.body.get("instances", ())]
    for link in links:
        path, _ = cloud.require_link(link)
        if path.split("/")[:2] != call.path.split("/")[:2]:
            raise invalid("resource.instances", link, "The instance is in another zone than the group.")
    return links


@on(ACTIONS, "instanceGroups.addInstances")
def add_instances(cloud: Cloud, call: Call) -> Json:
    group, links = cloud.require(call.path), named(cloud, call)
    for link in links:
        if link in group["_members"]:
            raise GceError(400, "memberAlreadyExists", f"Resource '{link}' is already a member of '{group['selfLink']}'.")
    if len(group["_members"]) + len(links) > MOST:
        raise GceError(400, "limitExceeded", f"An instance group has at most {MOST} instances.")
    if cloud.store.users(call.path, "backendServices"):
        check_single_group(cloud, [call.path], [cloud.links.path(link) for link in links])

    def effect() -> None:
        present = cloud.require(call.path)
        cloud.put(call.path, present | {"_members": [*dict.fromkeys([*present["_members"], *links])]} | network_of(cloud, links))

    return cloud.operations.start(call, effect)


def network_of(cloud: Cloud, links: Sequence[str]) -> Json:
    """A group has the network of its instances."""
    ports = [port for link in links for port in cloud.require_link(link)[1].get("networkInterfaces", ())[:1]]
    return {field: ports[0][field] for field in ("network", "subnetwork") if ports and field in ports[0]}


@on(ACTIONS, "instanceGroups.removeInstances")
def remove_instances(cloud: Cloud, call: Call) -> Json:
    group = cloud.require(call.path)
    links = [cloud.links.expand(item.get("instance", "")) for item in call.body.get("instances", ())]
    for link in links:
        if link not in group["_members"]:
            raise invalid("resource.instances", link, f"Resource is not a member of '{group['selfLink']}'.")

    def effect() -> None:
        present = cloud.require(call.path)
        cloud.put(call.path, present | {"_members": [link for link in present["_members"] if link not in links]})

    return cloud.operations.start(call, effect)


@on(ACTIONS, "instanceGroups.listInstances")
def list_instances(cloud: Cloud, call: Call) -> Json:
    group = cloud.require(call.path)
    instances = {cloud.links.path(link): cloud.require_link(link)[1] for link in sorted(group["_members"])}
    if call.body.get("instanceState") == "RUNNING":
        instances = {path: instance for path, instance in instances.items() if instance["status"] == "RUNNING"}
    paths, token = listing.page(cloud, call, instances)
    ports = {"namedPorts": group["namedPorts"]} if group.get("namedPorts") else {}
    items = [{"instance": instances[path]["selfLink"], "status": instances[path]["status"]} | ports for path in paths]
    return listing.envelope(cloud, call, call.path, token) | ({"items": items} if items else {})


@on(ACTIONS, "instanceGroups.setNamedPorts")
def set_named_ports(cloud: Cloud, call: Call) -> Json:
    group = cloud.require(call.path)
    if call.body.get("fingerprint", group["fingerprint"]) != group["fingerprint"]:
        raise stale()
    ports = {"namedPorts": call.body.get("namedPorts", [])}
    return cloud.operations.start(call, lambda: cloud.put(call.path, cloud.require(call.path) | ports))
