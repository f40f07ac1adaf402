"""Turns a namespace's objects in a backup into those that a running cluster can create. Pure.

Source: Velero's "Restore Reference", for the order of kinds and for the fields that belong to the former cluster.
"""

from __future__ import annotations

import copy
from collections.abc import Iterator
from dataclasses import dataclass

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.client import resources
from moorings_core.client.resources import JOBS, NAMESPACES, PERSISTENT_VOLUME_CLAIMS, PODS, SERVICES
from moorings_core.clusters.access.objects import BINDING_PREFIX
from moorings_core.kubernetes.controllers.pods import is_finished
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import Key, Object, Resource, is_deleting, key_of, labels_of, name_of
from moorings_core.volumes.backup_sets import is_temporary
from moorings_core.volumes.pod_pauses import PAUSE
from moorings_core.volumes.volume_backups import waiting_claim

from .archive import Archive, remove_annotations
from .copies import WORK, forget_requested_addresses, has_ended, suspend
from .namespace_grants import moved_subject

TRANSIENT = frozenset(
    (
        *("Event", "Lease", "ControllerRevision", "CSIStorageCapacity", "VolumeSnapshot", "VolumeGroupSnapshot", "VolumeMove"),
        *resources.BACKUP_TASKS,
    )
)
"""The kinds that only describe what was going on, or whose data is not in a backup"""
RECREATED = frozenset(("Pod", "ReplicaSet", "Job", "Endpoints", "EndpointSlice", "ResourceClaim"))
"""The kinds that a controller creates again, if one owns them"""
ORDER = (
    *("Namespace", "NetworkPolicy", "ServiceAccount", "Secret", "ConfigMap", "Role", "RoleBinding", "LimitRange"),
    *("PersistentVolumeClaim", "Service"),
)
"""These come first, because pods and operators would otherwise start without them, or create their own.
The Secret with an account's token is deleted unless that account exists"""
API_SERVICE = Key("default", "kubernetes")
JOB_LABELS = ("controller-uid", "batch.kubernetes.io/controller-uid")


@dataclass(frozen=True, slots=True)
class Item:
    """stored: an object as the backup has it. manifest: what is created for it."""

    resource: Resource
    stored: Object
    manifest: Object

    @property
    def name(self) -> ObjectName:
        """How a plan names it."""
        return ObjectName(self.resource.kind, "", f"{self.resource.kind}/{name_of(self.manifest)}")

    @property
    def had_data(self) -> bool:
        """Whether it is a claim that had a volume, or was waiting for its data."""
        is_claim = self.resource == PERSISTENT_VOLUME_CLAIMS
        return is_claim and bool(self.stored["spec"].get("volumeName") or volume_marks.awaits_data(self.stored))


def items_of(archive: Archive, namespace: str, target: str) -> list[Item]:
    """Return the Namespace and its objects, in the order of their creation. Under another name they are a copy, which starts no work."""
    items = [Item(resource, obj, _manifest(resource, obj, namespace, target)) for resource, obj in _objects(archive, namespace)]
    if target != namespace:
        items = [item for item in items if not _is_only_for_original(item)]
    return sorted(items, key=_rank)


def _is_only_for_original(item: Item) -> bool:
    """A grant is for the namespaces that it names, and the API's Service is in `default` alone."""
    name = name_of(item.stored)
    if item.resource == resources.ROLE_BINDINGS:
        return name.startswith(BINDING_PREFIX)
    return key_of(item.stored) == API_SERVICE and item.resource in (SERVICES, resources.ENDPOINTS, resources.ENDPOINT_SLICES)


def is_replaceable(resource: Resource, obj: Object) -> bool:
    """Whether an update can bring an object back. A claim would lose its data, and a token would end for all who use it."""
    return resource not in (PERSISTENT_VOLUME_CLAIMS, PODS, JOBS) and not obj.get("immutable") and not _is_token(resource, obj)


def _is_token(resource: Resource, obj: Object) -> bool:
    return resource == resources.SECRETS and obj.get("type") == "kubernetes.io/service-account-token"


def _objects(archive: Archive, namespace: str) -> Iterator[tuple[Resource, Object]]:
    if obj := archive.get(NAMESPACES, namespace):
        yield NAMESPACES, obj
    selecting = {name_of(service) for service in archive.all(SERVICES) if key_of(service).namespace == namespace and _selects(service)}
    for resource, obj in archive.everything():
        if key_of(obj).namespace == namespace and not _is_left_out(resource, obj, selecting):
            yield resource, obj


def _selects(service: Object) -> bool:
    return bool(service["spec"].get("selector"))


def _is_left_out(resource: Resource, obj: Object, selecting: set[str]) -> bool:
    kind = resource.kind
    if kind in TRANSIENT or is_deleting(obj) or (kind in RECREATED and owner_of(obj)):
        return True
    if resource == PERSISTENT_VOLUME_CLAIMS:
        return is_temporary(obj)
    if resource == PODS:
        return is_finished(obj) or volume_marks.is_mover(obj)
    if resource == JOBS:
        return has_ended(obj)  # it would run again
    if resource == resources.ENDPOINTS:
        return name_of(obj) in selecting
    return resource == resources.CONFIG_MAPS and name_of(obj) == "kube-root-ca.crt"


def _manifest(resource: Resource, stored: Object, namespace: str, target: str) -> Object:
    obj = copy.deepcopy(stored)
    if resource == PERSISTENT_VOLUME_CLAIMS and (obj["spec"].get("volumeName") or volume_marks.awaits_data(obj)):
        obj = waiting_claim(obj)
    metadata = {field: obj["metadata"][field] for field in ("name", "labels", "annotations") if field in obj["metadata"]}
    obj["metadata"] = metadata | ({"name": target} if resource == NAMESPACES else {"namespace": target})
    obj.pop("status", None)
    _forget_assignments(resource, obj)
    if target != namespace:
        _fit_to_copy(resource, obj, namespace, target)
    return obj


def _forget_assignments(resource: Resource, obj: Object) -> None:
    """Remove what the cluster has chosen for the former object."""
    if resource == SERVICES and obj["spec"].get("clusterIP") != "None":
        obj["spec"].pop("clusterIP", None)
        obj["spec"].pop("clusterIPs", None)
    elif resource == PODS:
        remove_annotations(obj, [PAUSE])
        for field in ("nodeName", "ephemeralContainers", "priority", "preemptionPolicy"):
            obj["spec"].pop(field, None)
    elif resource == JOBS and not obj["spec"].get("manualSelector"):
        obj["spec"].pop("selector", None)
        for part in (obj, obj["spec"]["template"]):
            part["metadata"]["labels"] = {name: value for name, value in labels_of(part).items() if name not in JOB_LABELS}
    elif _is_token(resource, obj):
        obj.pop("data", None)
        remove_annotations(obj, ["kubernetes.io/service-account.uid"])


def _fit_to_copy(resource: Resource, obj: Object, namespace: str, target: str) -> None:
    if resource in WORK:
        suspend(obj)
    elif resource == SERVICES:
        forget_requested_addresses(obj)
        forget_node_ports(obj)
    elif resource == NAMESPACES:
        remove_annotations(obj, [EGRESS_ADDRESSES])
    elif resource == resources.ROLE_BINDINGS and obj.get("subjects"):
        obj["subjects"] = [moved_subject(subject, namespace, target) or subject for subject in obj["subjects"]]


def forget_node_ports(service: Object) -> None:
    """Let a Service have any node ports."""
    service["spec"].pop("healthCheckNodePort", None)
    for port in service["spec"].get("ports") or ():
        port.pop("nodePort", None)


def _rank(item: Item) -> tuple[int, bool, str]:
    """What an operator owns precedes its owner. A quota is last, because it refuses everything until it has been counted."""
    kind = item.resource.kind
    position = ORDER.index(kind) if kind in ORDER else len(ORDER) + (kind == "ResourceQuota")
    return position, not owner_of(item.stored), str(item.name)
