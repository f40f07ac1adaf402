"""PersistentVolume (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/api/persistentvolume, persistentvolumeclaim, storage and node, and the strategies of these kinds.
"""

import datetime

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.printer_column import AGE, NAME, UNSET, Column, field_column
from moorings_core.base.scheme.warnings.common import ENDED
from moorings_core.base.scheme.warnings.node_labels import expressions
from moorings_core.kubernetes.apis.common_columns import access_modes_column, phase_or_terminating
from moorings_core.kubernetes.apis.core.persistentvolume.validation import validate, validate_update
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotations_of, status_of

ANNOTATIONS = Path("metadata.annotations")
CLASS = "volume.beta.kubernetes.io/storage-class"
OPTIONS = "volume.beta.kubernetes.io/mount-options"
_CLASS_WORDS = 'deprecated since v1.8; use "storageClassName" attribute instead'


_ANNOTATIONS = ((CLASS, _CLASS_WORDS), (OPTIONS, 'deprecated since v1.31; use "mountOptions" attribute instead'))
_ENDED = ("cephfs", "photonPersistentDisk", "scaleIO", "storageos", "glusterfs", "rbd")
"""The volume types without support that upstream warns about here"""


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("volumeMode", "Filesystem")
    spec.setdefault("persistentVolumeReclaimPolicy", "Retain")
    if isinstance(spec.get("hostPath"), dict):
        spec["hostPath"].setdefault("type", "")
    obj.setdefault("status", {}).setdefault("phase", "Pending")


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a PersistentVolume."""
    spec, annotations = new["spec"], annotations_of(new)
    said = [f"{ANNOTATIONS.at(key)}: {words}" for key, words in _ANNOTATIONS if key in annotations]
    if spec.get("persistentVolumeReclaimPolicy") == "Recycle":
        words = "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning."
        said.append(f"spec.persistentVolumeReclaimPolicy: {words}")
    terms = ((spec.get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms") or ()
    for i, term in enumerate(terms):
        said += expressions(term, Path("spec.nodeAffinity.required.nodeSelectorTerms").at(i))
    return said + [f"spec.{ENDED[field]}" for field in _ENDED if spec.get(field) is not None]


def _owner_claim(volume: Object, _: datetime.datetime) -> str:
    reference = volume["spec"].get("claimRef")
    return f"{reference['namespace']}/{reference['name']}" if reference else ""


def initial_status(volume: Object) -> Object:
    return {"phase": "Pending", "lastPhaseTransitionTime": volume["metadata"].get("creationTimestamp")}


def prepare_for_status_update(new: Object, old: Object) -> None:
    """Set lastPhaseTransitionTime of a volume, where the client does not."""
    status, before, field = new.setdefault("status", {}), status_of(old), "lastPhaseTransitionTime"
    if status.get("phase") == before.get("phase"):
        if before.get(field) is not None:
            status.setdefault(field, before[field])
    elif status.get(field) in (None, before.get(field)):
        status[field] = timestamps.now()


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_status_update=prepare_for_status_update,
    initial_status=initial_status,
    validate=validate,
    validate_update=validate_update,
    warnings=warnings_on_write,
    columns=(
        NAME,
        field_column("Capacity", "spec.capacity.storage", ""),
        access_modes_column("spec.accessModes"),
        field_column("Reclaim Policy", "spec.persistentVolumeReclaimPolicy", ""),
        Column("Status", phase_or_terminating),
        Column("Claim", _owner_claim),
        Column("StorageClass", lambda o, _: class_of(o)),
        field_column("VolumeAttributesClass", "spec.volumeAttributesClassName", UNSET),
        field_column("Reason", "status.reason", ""),
        AGE,
        field_column("VolumeMode", "spec.volumeMode", UNSET, priority=1),
    ),
    returns_deleted=True,
)
