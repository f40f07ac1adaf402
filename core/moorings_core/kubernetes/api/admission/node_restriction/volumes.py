"""NodeRestriction for volumes: PersistentVolumes, claims, VolumeAttachments, CSIStorageCapacities.

Upstream's kubelet writes only the status of its pods' claims; the rest is what upstream gives to the service
accounts of external-provisioner, external-attacher and external-resizer, which the agent stands in for. A volume that a node makes has
to match its claim and its StorageClass: a PersistentVolume decides which Secrets are read for it, and what pods on other nodes
mount. Source: CSI, CreateVolume (a volume's id is that of no other volume of the plugin); external-provisioner, controller.go.
"""

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER
from moorings_core.base.component_helpers.storage_class import MADE_WITH, class_of
from moorings_core.kubernetes.api.access.node_view import INTENT, SELECTED_NODE, SNAPSHOT, STORAGE, MutableFields, NodeView
from moorings_core.ports.objects import Object, annotations_of, finalizers_of, labels_of, name_of, namespace_of, spec_of, status_of, uid_of

SOURCE_TOPOLOGY = "storage.moorings.dev/source-topology"
CLAIM_SOURCE = "snapshot.storage.kubernetes.io/pvc-as-source-protection"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
DELETION_SECRET = csi_secrets.DELETION["PersistentVolume"]
CAPACITIES = "kube-system"
ATTACHER = "external-attacher/"
VOLUME = MutableFields(
    spec=("capacity", "volumeAttributesClassName"),
    finalizers=("external-provisioner.volume.kubernetes.io/finalizer", ATTACHER),
)
ATTACHMENT = MutableFields(
    status=("attached", "attachError", "detachError", "attachmentMetadata"),
    annotations=("csi.alpha.kubernetes.io/node-id",),
    finalizers=(ATTACHER,),
)
CLAIM = MutableFields(annotations=(SELECTED_NODE, SOURCE_TOPOLOGY), finalizers=(INTENT, CLAIM_SOURCE))
CLAIM_STATUS = MutableFields(
    status=(
        *("capacity", "conditions", "allocatedResources", "allocatedResourceStatuses"),
        *("currentVolumeAttributesClassName", "modifyVolumeStatus"),
    )
)
"""The last two are of the drivers that the agent drives"""


def volume(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a PersistentVolume, "" where it may."""
    if operation == "CREATE":
        return _new_volume(view, new)
    driver = (old["spec"].get("csi") or {}).get("driver", "")
    if not view.replaces_sidecars(driver) or not view.has(old):
        return "may only write PersistentVolumes of CSI drivers that are registered on the node, and that the node can reach"
    if operation == "DELETE":
        phase = status_of(old).get("phase")
        return "" if phase in ("Released", "Failed") else "may only delete PersistentVolumes that are released by their claim"
    return "" if VOLUME.covers(new, old) else "may only update capacity, volumeAttributesClassName and finalizers of a PersistentVolume"


def _new_volume(view: NodeView, made: Object) -> str:
    spec, metadata = made["spec"], made["metadata"]
    reference, source = spec.get("claimRef") or {}, spec.get("csi") or {}
    claim = view.find("", "persistentvolumeclaims", reference.get("name"), reference.get("namespace", ""))
    if not claim or uid_of(claim) != reference.get("uid") or metadata.get("name") != f"pvc-{reference['uid']}":
        return "may only create the PersistentVolume of an existing claim"
    if annotations_of(claim).get(SELECTED_NODE) != view.node or claim["spec"].get("volumeName"):
        return f"may only create PersistentVolumes for unbound claims whose annotation {SELECTED_NODE} names the node"
    storage_class = view.find(STORAGE, "storageclasses", class_of(claim))
    driver = source.get("driver")
    if not driver or storage_class.get("provisioner") != driver or not view.replaces_sidecars(driver):
        return "may only create PersistentVolumes of the claim's StorageClass, by its CSI driver, where that is registered on the node"
    if not view.has(made):
        return "may only create PersistentVolumes that the node can reach"
    others = view.indexes.volumes.find((driver, source.get("volumeHandle", "")))
    if any(name_of(other) != metadata["name"] for other in others):
        return f"the volume handle {source.get('volumeHandle')!r} is that of another PersistentVolume"
    return _differs(made, claim, storage_class)


def _differs(made: Object, claim: Object, storage_class: Object) -> str:
    """Return the field of a new volume that does not match its claim and class."""
    spec, metadata = made["spec"], made["metadata"]
    expected = {
        "accessModes": claim["spec"].get("accessModes"),
        "volumeMode": claim["spec"].get("volumeMode") or "Filesystem",
        "persistentVolumeReclaimPolicy": storage_class.get("reclaimPolicy") or "Delete",
        "storageClassName": name_of(storage_class),
        "mountOptions": storage_class.get("mountOptions") or [],
    }
    given = {field: spec.get(field) or ([] if field == "mountOptions" else None) for field in expected}
    wrong = [field for field, value in expected.items() if given[field] != value]
    parameters = storage_class.get("parameters") or {}
    try:
        secrets = {field: csi_secrets.of_claim(kind, parameters, claim) for kind, field in csi_secrets.OF_VOLUMES.items()}
        deletion = csi_secrets.of_claim(csi_secrets.PROVISIONER, parameters, claim)
    except ValueError as error:
        return str(error)
    wrong += [f"csi.{field}" for field, secret in secrets.items() if csi_secrets.of_volume(made, field) != secret]
    if csi_secrets.for_deletion("PersistentVolume", made) != deletion:
        wrong.append(f"annotation {DELETION_SECRET}name")
    annotations = {PROVISIONED_BY, MADE_WITH, f"{DELETION_SECRET}name", f"{DELETION_SECRET}namespace"}
    wrong += [f"annotation {key}" for key in metadata.get("annotations") or () if key not in annotations]
    wrong += [field for field in ("labels", "ownerReferences") if metadata.get(field)]
    return f"PersistentVolume does not match its claim and StorageClass: {', '.join(wrong)}" if wrong else ""


def attachment(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a VolumeAttachment."""
    if operation != "UPDATE":
        return "may only update VolumeAttachments"
    spec = old["spec"]
    attached = view.find("", "persistentvolumes", (spec.get("source") or {}).get("persistentVolumeName"))
    if not view.replaces_sidecars(spec.get("attacher", "")) or (attached and not view.has(attached)):
        return "may only update VolumeAttachments of CSI drivers that are registered on the node, and of volumes that the node can reach"
    return "" if ATTACHMENT.covers(new, old) else "may only update status, finalizers and node id of a VolumeAttachment"


def claim(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a PersistentVolumeClaim."""
    if operation != "UPDATE":
        return "may only update PVC status"
    bound = view.find("", "persistentvolumes", old["spec"].get("volumeName"))
    if subresource == "status":
        if not CLAIM_STATUS.covers(new, old):
            return f'node "{view.node}" is not allowed to update fields other than status.quantity and status.conditions'
        source = bound["spec"] if bound and view.has(bound) else {}
        mine = "local" in source or view.has_driver((source.get("csi") or {}).get("driver", ""))
        return "" if mine else "may only update the status of claims whose volume is local to the node or of a CSI driver registered on it"
    if not CLAIM.covers(new, old):
        return "may only update PVC status"
    return _marks(view, new, old, bound)


def _marks(view: NodeView, new: Object, old: Object, bound: Object) -> str:
    """Return the problem of the annotations and finalizers by which agents share the work on claims."""
    given, had = (annotations_of(each) for each in (new, old))
    selected = {given.get(SELECTED_NODE), had.get(SELECTED_NODE)}
    intends = {INTENT in finalizers_of(each) for each in (new, old)}
    if not selected <= {None, view.node} and (len(selected) > 1 or len(intends) > 1):
        return f"may only set {SELECTED_NODE} to itself, and provision for claims that name no other node"
    storage_class = view.find(STORAGE, "storageclasses", class_of(old))
    driver = (bound["spec"].get("csi") or {}).get("driver", "") if bound else storage_class.get("provisioner")
    if driver and (not view.replaces_sidecars(driver) or (bound and not view.has(bound))):
        return "may only update claims of CSI drivers that are registered on the node"
    chosen = given.get(SELECTED_NODE) is not None and had.get(SELECTED_NODE) is None
    immediate = bool(storage_class) and storage_class.get("volumeBindingMode", "Immediate") == "Immediate"
    if chosen and (old["spec"].get("volumeName") or not immediate):
        return "may only select itself for unbound claims of a StorageClass with volumeBindingMode Immediate"
    if given.get(SOURCE_TOPOLOGY) != had.get(SOURCE_TOPOLOGY) and not (view.is_in(given.get(SOURCE_TOPOLOGY)) and _has_source(view, old)):
        return f"may only set {SOURCE_TOPOLOGY} on claims whose source is on the node, to the source's topology"
    return ""


def _has_source(view: NodeView, claim: Object) -> bool:
    """Whether the snapshot or the claim that a claim is made from is where the node is: pods follow it there."""
    reference, namespace = claim["spec"].get("dataSource") or claim["spec"].get("dataSourceRef") or {}, namespace_of(claim)
    if reference.get("kind") == "VolumeSnapshot":
        snapshot = view.find(SNAPSHOT, "volumesnapshots", reference["name"], namespace)
        content = view.find(SNAPSHOT, "volumesnapshotcontents", status_of(snapshot).get("boundVolumeSnapshotContentName"))
        return bool(content) and view.has_content(content)
    source = view.find("", "persistentvolumeclaims", reference.get("name"), namespace)
    volume = view.find("", "persistentvolumes", spec_of(source).get("volumeName"))
    return bool(volume) and view.has(volume)


def capacity(view: NodeView, operation: str, subresource: str, new: Object, old: Object) -> str:
    """Return why a node may not write a CSIStorageCapacity."""
    obj = old or new
    if obj["metadata"].get("namespace") != CAPACITIES:
        return f'may only write CSIStorageCapacities in the namespace "{CAPACITIES}"'
    driver = labels_of(obj).get(CAPACITY_DRIVER, "")
    topology = (obj.get("nodeTopology") or {}).get("matchLabels") or {}
    if operation == "DELETE" and view.node in topology.values():
        return ""  # also of a driver that has just left the node
    if not view.replaces_sidecars(driver) or not all(view.is_at(label, [value]) for label, value in topology.items()):
        return "may only write CSIStorageCapacities of CSI drivers that are registered on the node, and of its own topology"
    if operation == "CREATE" and view.find(STORAGE, "storageclasses", new.get("storageClassName")).get("provisioner") != driver:
        return f"the StorageClass is not of the CSI driver {driver}"
    if operation == "UPDATE" and any(new.get(part) != old.get(part) for part in ("nodeTopology", "storageClassName")):
        return "may only update the capacity of a CSIStorageCapacity"
    return ""
