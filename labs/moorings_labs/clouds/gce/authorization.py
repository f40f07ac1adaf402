"""The permissions that a call of the Compute Engine API needs: one for its method, and more for what its fields refer to.

Source: "IAM Permissions" of each method and "Authorization requires" of each field in the API's REST reference; "Required
permissions" of the guides to creating instances, disks, snapshots and load balancers. Where they differ, all are required.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from .call import Call
from .cloud import Cloud
from .documents import Json
from .links import LINK

RESOURCES = {"regionDisks": "disks", "regionDiskTypes": "diskTypes"}
VERBS = {
    "insert": ("create",), "patch": ("update", "get"), "update": ("update", "get"), "aggregatedList": ("list",), "wait": ("get",),
    "getHealth": ("get",), "addInstances": ("update",), "removeInstances": ("update",), "listInstances": ("get", "list"),
}  # fmt: skip
"""Methods whose permissions are not named as they are"""
NETWORK_POLICY = {
    "firewalls.insert", "firewalls.patch", "firewalls.update", "firewalls.delete", "routes.insert", "routes.delete", "subnetworks.insert",
    "routers.insert",
}  # fmt: skip
INSTANCE_FIELDS = {"tags": "setTags", "metadata": "setMetadata", "serviceAccounts": "setServiceAccount"}


class Need(NamedTuple):
    """permission: without "compute."; link: the resource it is needed on, whose project may be another one; "" for the call's."""

    permission: str
    link: str = ""

    @property
    def project(self) -> str:
        """The project that the link names, "" if it names none."""
        match = LINK.fullmatch(self.link)
        return match["project"] or "" if match else ""


def needs(cloud: Cloud, call: Call) -> Iterator[Need]:
    """Yield all that the caller must be allowed."""
    service = call.method.partition(".")[0]
    resource = RESOURCES.get(service, service)
    subject = call.body if call.verb == "insert" else cloud.store.get(call.path) or {}
    internal = resource == "addresses" and call.verb in ("insert", "delete") and subject.get("addressType") == "INTERNAL"
    for verb in VERBS.get(call.verb, (call.verb,)):
        yield Need(f"{resource}.{verb}{'Internal' if internal else ''}")
    if call.method in NETWORK_POLICY:
        yield Need("networks.updatePolicy", subject.get("network", ""))
    if call.verb == "insert" and call.body.get("labels"):
        yield Need(f"{resource}.setLabels")
    if call.writes and (fields := FIELDS.get(call.collection)):
        yield from fields(cloud, call)


def _links(body: Json, **permissions: str) -> Iterator[Need]:
    """Yield a need for each of these fields that a body has."""
    return (Need(permission, body[name]) for name, permission in permissions.items() if body.get(name))


def _reserved(cloud: Cloud, address: str) -> Iterator[Need]:
    """Yield the need to use an address, if it is a reserved one."""
    for path in filter(None, [cloud.links.path(address), *cloud.keepers_of(address)]):
        internal = (cloud.store.get(path) or {}).get("addressType") == "INTERNAL"
        yield Need("addresses.useInternal" if internal else "addresses.use", path)


def _disk(cloud: Cloud, call: Call) -> Iterator[Need]:
    if call.verb == "insert":
        yield from _links(call.body, sourceSnapshot="snapshots.useReadOnly", sourceDisk="disks.useReadOnly", storagePool="storagePools.use")
    elif call.verb == "createSnapshot":
        yield Need("snapshots.create")


def _instance(cloud: Cloud, call: Call) -> Iterator[Need]:
    if call.verb == "attachDisk":
        yield from _links(call.body, source="disks.useReadOnly" if call.body.get("mode") == "READ_ONLY" else "disks.use")
    elif call.verb == "updateNetworkInterface":
        for port in (cloud.store.get(call.path) or {}).get("networkInterfaces", ())[:1]:
            yield Need("subnetworks.use", port["subnetwork"])
    elif call.verb == "insert":
        yield from (Need(f"instances.{verb}") for name, verb in INSTANCE_FIELDS.items() if call.body.get(name))
        for disk in call.body.get("disks", ()):
            yield Need("disks.create") if "initializeParams" in disk else Need("disks.use", disk.get("source", ""))
            if disk.get("initializeParams", {}).get("labels"):
                yield Need("disks.setLabels")
        for port in call.body.get("networkInterfaces", ()):
            yield from _interface(cloud, port)


def _interface(cloud: Cloud, port: Json) -> Iterator[Need]:
    yield Need("subnetworks.use", port.get("subnetwork", ""))
    yield from _reserved(cloud, port.get("networkIP", ""))
    for config in port.get("accessConfigs", ()):
        yield Need("subnetworks.useExternalIp", port.get("subnetwork", ""))
        yield from _reserved(cloud, config.get("natIP", ""))


def _backend_service(cloud: Cloud, call: Call) -> Iterator[Need]:
    for backend in call.body.get("backends") or ():
        yield from _links(backend, group="instanceGroups.use")
    for link in call.body.get("healthChecks") or ():
        yield Need("regionHealthChecks.useReadOnly" if "regions/" in link else "healthChecks.useReadOnly", link)


def _forwarding_rule(cloud: Cloud, call: Call) -> Iterator[Need]:
    yield from _links(call.body, backendService="regionBackendServices.use", target="targetPools.use", subnetwork="subnetworks.use")
    yield from _links(call.body, subnetwork="networks.use")
    if call.body.get("loadBalancingScheme") == "EXTERNAL":
        yield from _links(call.body, subnetwork="subnetworks.useExternalIp")
    yield from _reserved(cloud, call.body.get("IPAddress", ""))


def _group(cloud: Cloud, call: Call) -> Iterator[Need]:
    return (need for member in call.body.get("instances", ()) for need in _links(member, instance="instances.use"))


FIELDS: dict[str, Callable[[Cloud, Call], Iterator[Need]]] = {
    "addresses": lambda cloud, call: _links(call.body, subnetwork="subnetworks.use"),
    "backendServices": _backend_service,
    "disks": _disk,
    "forwardingRules": _forwarding_rule,
    "instanceGroups": _group,
    "instances": _instance,
    "routes": lambda cloud, call: _links(call.body, nextHopInstance="instances.use"),
    "snapshots": lambda cloud, call: _links(call.body, sourceDisk="disks.createSnapshot"),
}
