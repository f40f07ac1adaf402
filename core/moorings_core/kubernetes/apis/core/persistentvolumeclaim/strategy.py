"""PersistentVolumeClaim (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/api/persistentvolume, persistentvolumeclaim, storage and node, and the strategies of these kinds.
"""

import datetime

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.scheme.field_errors import Path
from moorings_core.base.scheme.printer_column import AGE, NAME, UNSET, Column, field_column
from moorings_core.base.scheme.warnings.common import fraction
from moorings_core.kubernetes.apis.common_columns import access_modes_column, phase_or_terminating
from moorings_core.kubernetes.apis.core.persistentvolumeclaim import data_source
from moorings_core.kubernetes.apis.core.persistentvolumeclaim.validation import validate, validate_status_update, validate_update
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, annotations_of, status_of

SPEC = Path("spec")
ANNOTATIONS = Path("metadata.annotations")
CLASS = "volume.beta.kubernetes.io/storage-class"
_CLASS_WORDS = 'deprecated since v1.8; use "storageClassName" attribute instead'


def set_defaults(obj: Object) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("volumeMode", "Filesystem")
    spec.setdefault("resources", {})
    obj.setdefault("status", {}).setdefault("phase", "Pending")


def warnings_on_write(new: Object, old: Object | None) -> list[str]:
    """Return the warnings about a PersistentVolumeClaim."""
    annotated = CLASS in annotations_of(new)
    return [f"{ANNOTATIONS.at(CLASS)}: {_CLASS_WORDS}"] * annotated + claim_spec(new["spec"], SPEC)


def claim_spec(spec: Object, path: Path) -> list[str]:
    """Return the warnings about the amounts that a claim, or a template of one, asks for."""
    given = spec.get("resources") or {}
    return [text for field in ("requests", "limits") for text in fraction(given.get(field) or {}, "storage", f"{path}.resources.{field}")]


def _claim_capacity(claim: Object, _: datetime.datetime) -> str:
    if not claim["spec"].get("volumeName"):
        return ""
    return str((status_of(claim).get("capacity") or {}).get("storage", "0"))


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare=data_source.normalize_data_sources,
    initial_status=lambda _: {"phase": "Pending"},
    validate=validate,
    validate_update=validate_update,
    validate_status_update=validate_status_update,
    warnings=warnings_on_write,
    columns=(
        NAME,
        Column("Status", phase_or_terminating),
        field_column("Volume", "spec.volumeName", ""),
        Column("Capacity", _claim_capacity),
        access_modes_column("status.accessModes"),
        Column("StorageClass", lambda o, _: class_of(o)),
        field_column("VolumeAttributesClass", "spec.volumeAttributesClassName", UNSET),
        AGE,
        field_column("VolumeMode", "spec.volumeMode", UNSET, priority=1),
    ),
    disabled_fields=(("status.healthStatus",),),
    dropped_fields=("status.healthStatus",),
    returns_deleted=True,
)
