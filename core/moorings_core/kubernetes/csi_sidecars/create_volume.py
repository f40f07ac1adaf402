"""CreateVolume requests from claims and StorageClasses, and PersistentVolumes from the responses. Pure.

Source: CSI CreateVolume; external-provisioner, prepareProvision and Provision.
"""

from collections.abc import Mapping
from typing import Any

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.values.quantity import to_int
from moorings_core.kubernetes.kubelet.csi.capability import volume_capability
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports.objects import Object, name_of, uid_of

from .class_parameters import EXTRA_METADATA, PREFIX, for_driver, fs_type_of
from .quantities import quantity
from .reclaimer import PROVISIONED_BY, VOLUME_FINALIZER


def create_volume_request(claim: Object, storage_class: Object, driver: Driver) -> dict[str, Any]:
    """Return the fields of CreateVolume that claim and class decide."""
    spec, parameters = claim["spec"], storage_class.get("parameters") or {}
    limits = (spec.get("resources") or {}).get("limits") or {}
    size = csi.CapacityRange(required_bytes=_size(claim), limit_bytes=to_int(str(limits.get("storage", "0"))))
    capability = volume_capability(
        spec["accessModes"],
        block=spec.get("volumeMode") == "Block",
        fs_type=fs_type_of(parameters),
        mount_options=storage_class.get("mountOptions") or (),
        many_writers="SINGLE_NODE_MULTI_WRITER" in driver.controller,
    )
    driver_parameters = for_driver(parameters)
    if parameters.get(EXTRA_METADATA) == "true":
        metadata = claim["metadata"]
        driver_parameters |= {f"{PREFIX}pvc/name": metadata["name"], f"{PREFIX}pvc/namespace": metadata["namespace"]}
        driver_parameters[f"{PREFIX}pv/name"] = f"pvc-{metadata['uid']}"
    wanted: dict[str, Any] = {
        "name": f"pvc-{uid_of(claim)}",
        "capacity_range": size,
        "volume_capabilities": [capability],
        "parameters": driver_parameters,
    }
    if driver.topology:  # CSI: a TopologyRequirement that is specified is not empty
        here = csi.Topology(segments=driver.topology)
        wanted["accessibility_requirements"] = csi.TopologyRequirement(requisite=[here], preferred=[here])
    return wanted


def persistent_volume(claim: Object, storage_class: Object, driver: Driver, volume: csi.Volume) -> Object:
    """Return the object of a volume that a driver has made. Raises ValueError where the class names no proper secret."""
    spec, metadata = claim["spec"], claim["metadata"]
    secret = csi_secrets.of_claim(csi_secrets.PROVISIONER, storage_class.get("parameters") or {}, claim)
    source: Object = {"driver": driver.name, "volumeHandle": volume.volume_id}
    fs_type = fs_type_of(storage_class.get("parameters") or {})
    if fs_type and spec.get("volumeMode") != "Block":
        source["fsType"] = fs_type
    source |= secret_references(claim, storage_class)
    if volume.volume_context:
        source["volumeAttributes"] = dict(volume.volume_context)
    claim_ref = {"kind": "PersistentVolumeClaim", "apiVersion": "v1"}
    claim_ref |= {k: metadata[k] for k in ("name", "namespace", "uid", "resourceVersion")}
    body: Object = {
        "capacity": {"storage": quantity(volume.capacity_bytes or _size(claim))},  # 0: unknown, as of a share
        "accessModes": spec["accessModes"],
        "volumeMode": spec.get("volumeMode", "Filesystem"),
        "persistentVolumeReclaimPolicy": storage_class.get("reclaimPolicy", "Delete"),
        "storageClassName": name_of(storage_class),
        "mountOptions": storage_class.get("mountOptions", []),
        "csi": source,
        "claimRef": claim_ref,
    }
    if spec.get("volumeAttributesClassName"):
        body["volumeAttributesClassName"] = spec["volumeAttributesClassName"]
    body |= node_affinity(volume)
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {
            "name": f"pvc-{metadata['uid']}",
            "annotations": {PROVISIONED_BY: driver.name} | csi_secrets.deletion_annotations("PersistentVolume", secret),
            "finalizers": [VOLUME_FINALIZER] if body["persistentVolumeReclaimPolicy"] == "Delete" else [],
        },
        "spec": body,
    }


def secret_references(claim: Object, storage_class: Object) -> dict[str, Object]:
    """Return the secrets of later calls, as a volume's source keeps them. Raises ValueError."""
    parameters = storage_class.get("parameters") or {}
    found = {field: csi_secrets.of_claim(kind, parameters, claim) for kind, field in csi_secrets.OF_VOLUMES.items()}
    return {field: {"name": secret.name, "namespace": secret.namespace} for field, secret in found.items() if secret is not None}


def node_affinity(volume: csi.Volume) -> Object:
    """Return the part of a PersistentVolume's spec that says where a volume can be reached; nothing if that is everywhere."""
    terms = [_term(topology.segments) for topology in volume.accessible_topology if topology.segments]
    return {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}} if terms else {}


def _term(segments: Mapping[str, str]) -> Object:
    return {"matchExpressions": [{"key": k, "operator": "In", "values": [v]} for k, v in sorted(segments.items())]}


def _size(claim: Object) -> int:
    requests = (claim["spec"].get("resources") or {}).get("requests") or {}
    return to_int(str(requests.get("storage", "0")))
