"""The two custom roles of a cluster on Compute Engine. The docs show them, and the double of the API enforces them.

Source: "IAM Permissions" and "Authorization requires" of each method and field in the REST references of Compute Engine, IAM,
Resource Manager and Service Usage. Custom roles take no wildcards.
"""

import textwrap
from collections.abc import Collection, Mapping, Sequence

from moorings_cloud.engine.permissions import Role

Group = Mapping[str, str]
"""Verbs by resource: {"compute.disks": "get list"} stands for compute.disks.get and compute.disks.list"""

IDENTITY = "the servers' service account; not needed with machines.parameters.serviceAccount"
BUCKET = "the bucket for backups; optional"

_OPERATIONS: Group = {"compute.globalOperations": "get list", "compute.regionOperations": "get", "compute.zoneOperations": "get"}
SERVER: Mapping[str, Group] = {
    "nodes": {"compute.instances": "get list start"},
    "operations and quotas": {**_OPERATIONS, "compute.projects": "get", "compute.regions": "get"},
    "load balancers": {
        "compute.addresses": "create createInternal delete deleteInternal get list use useInternal",
        "compute.forwardingRules": "create delete get list setLabels update",
        "compute.instanceGroups": "create delete get list update use",
        "compute.instances": "use",
        "compute.networks": "use",
        "compute.regionBackendServices": "create delete get list update use",
        "compute.regionHealthChecks": "create delete get list update useReadOnly",
        "compute.subnetworks": "list use useExternalIp",
    },
    "firewall rules": {"compute.firewalls": "create delete get list update", "compute.networks": "updatePolicy"},
    "routes to pods": {"compute.routes": "create delete get list", "compute.networks": "updatePolicy"},
    "alias ranges for pods": {"compute.instances": "updateNetworkInterface"},
    "disks": {
        "compute.disks": "create delete get list resize setLabels update use useReadOnly",
        "compute.instances": "attachDisk detachDisk",
        "compute.regionOperations": "list",
        "compute.storagePools": "use",
        "compute.zoneOperations": "list",
        "compute.zones": "list",
    },
    "snapshots": {"compute.disks": "createSnapshot", "compute.snapshots": "create delete list setLabels useReadOnly"},
}
CREATOR: Mapping[str, Group] = {
    "checking the project": {
        **_OPERATIONS,
        "compute.images": "useReadOnly",
        "compute.machineTypes": "get",
        "compute.projects": "get",
        "compute.regions": "get",
        "serviceusage.services": "enable get use",
        "serviceusage.operations": "get",
    },
    "network": {
        "compute.addresses": "create createInternal delete deleteInternal get list use useInternal",
        "compute.firewalls": "create delete get list update",
        "compute.networks": "create delete get list updatePolicy",
        "compute.routers": "create delete get list",
        "compute.subnetworks": "create delete get list update use useExternalIp",
    },
    "machines": {
        "compute.disks": "create setLabels",
        "compute.instances": "create delete get getGuestAttributes list resume setLabels setMetadata setServiceAccount setTags start",
        "iam.serviceAccounts": "actAs",
    },
    "resizing servers": {"compute.instances": "setMachineType stop"},
    IDENTITY: {
        "iam.roles": "create delete get list update",
        "iam.serviceAccounts": "create delete getIamPolicy list setIamPolicy",
        "resourcemanager.projects": "getIamPolicy setIamPolicy",
    },
    BUCKET: {
        "storage.buckets": "create delete getIamPolicy list setIamPolicy",
        "storage.objects": "create delete get list",
    },
    "deleting what the cluster has created": {
        "compute.disks": "delete list",
        "compute.forwardingRules": "delete list",
        "compute.instanceGroups": "delete get list",
        "compute.regionBackendServices": "delete list",
        "compute.regionHealthChecks": "delete list",
        "compute.regionOperations": "list",
        "compute.routes": "delete list",
        "compute.snapshots": "delete list",
        "compute.zoneOperations": "list",
    },
}
GROUPS: Mapping[Role, Mapping[str, Group]] = {"creator": CREATOR, "server": SERVER}


def permissions(role: Role, without: Collection[str] = ()) -> list[str]:
    """Return the permissions of a role, sorted. `without` names groups to leave out."""
    groups = [group for purpose, group in GROUPS[role].items() if purpose not in without]
    return sorted({name for group in groups for name in _names(group)})


def policy(role: Role) -> str:
    """Return a role as the YAML file that `gcloud iam roles create --file` takes."""
    lines = [f"title: moorings {role}", "stage: GA", "includedPermissions: ["]
    seen: set[str] = set()
    for purpose, group in GROUPS[role].items():
        names = [name for name in _names(group) if name not in seen]
        seen.update(names)
        lines += [f"  # {purpose}", *_wrapped(names)]
    return "\n".join([*lines, "]"])


def _names(group: Group) -> list[str]:
    return [f"{resource}.{verb}" for resource, verbs in group.items() for verb in verbs.split()]


def _wrapped(names: Sequence[str]) -> list[str]:
    return textwrap.wrap(" ".join(f"{name}," for name in names), 130, initial_indent="  ", subsequent_indent="  ")
